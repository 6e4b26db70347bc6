#include "tests/unit/formats/samples.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/coding.h"
#include "base/text.h"
#include "tests/source_tree.h"

namespace cartwheel {
namespace {

constexpr size_t kShortestRun = 16;

constexpr std::string_view kWhenChanged =
    "Released nodes have these bytes on their disks, or expect them from their peers. Do not edit "
    "the sample.\nIf the change is a mistake, take it back. Otherwise give the format a new "
    "version, write it only from a new level on,\nand add samples for that level: see \"Change a "
    "format\" in docs/internals/formats.md.";
constexpr std::string_view kWhenUnread =
    "Released nodes write these bytes, so every later version must read them. Do not edit the "
    "sample.\nKeep a decoder for the old form: see \"Change a format\" in "
    "docs/internals/formats.md.";
constexpr std::string_view kWhenMissing =
    "A new form belongs to the newest level. To add its sample, run this test once with "
    "CARTWHEEL_ADD_SAMPLES=1:\nsee \"Add samples\" in docs/internals/formats.md.";

bool AddingIsAskedFor() {
  const char* const value = std::getenv("CARTWHEEL_ADD_SAMPLES");
  return value != nullptr && std::string_view(value) == "1";
}

std::string FirstDifference(std::string_view frozen, std::string_view written) {
  constexpr size_t kShown = 24;
  const auto at = static_cast<size_t>(std::ranges::mismatch(frozen, written).in1 - frozen.begin());
  return fmt::format("From offset {} on:\n  frozen  {} ({} bytes in all)\n  written {} ({})", at,
                     Hex(frozen.substr(at, kShown)), frozen.size(), Hex(written.substr(at, kShown)),
                     written.size());
}

}  // namespace

std::filesystem::path FolderOfLevel(int level) {
  return fmt::format("{}/tests/formats/level{}", SourceTree(), level);
}

std::string ContentsOf(const std::filesystem::path& file) {
  std::ostringstream bytes;
  bytes << std::ifstream(file, std::ios::binary).rdbuf();
  return bytes.str();
}

void SetContents(const std::filesystem::path& file, std::string_view bytes) {
  EXPECT_TRUE((std::ofstream(file, std::ios::binary) << bytes).flush()) << file;
}

std::string FormatRuns(std::string_view bytes) {
  std::string text;
  bool is_in_hex = false;
  while (!bytes.empty()) {
    const size_t same = std::min(bytes.find_first_not_of(bytes[0]), bytes.size());
    const bool is_long = same >= kShortestRun;
    if (is_long || !is_in_hex) text += ' ';
    text +=
        is_long ? fmt::format("{}*{}", Hex(bytes.substr(0, 1)), same) : Hex(bytes.substr(0, same));
    is_in_hex = !is_long;
    bytes.remove_prefix(same);
  }
  return text;
}

std::optional<std::string> ParseRuns(std::string_view text) {
  std::string bytes;
  std::istringstream runs{std::string(text)};
  for (std::string run; runs >> run;) {
    const size_t star = run.find('*');
    const std::string hex = run.substr(0, star);
    if (hex.size() % 2 != 0 || !std::ranges::all_of(hex, absl::ascii_isxdigit)) return std::nullopt;
    const std::string part = absl::HexStringToBytes(hex);
    size_t count = 0;
    if (star == std::string::npos) {
      bytes += part;
    } else if (part.size() == 1 && absl::SimpleAtoi(run.substr(star + 1), &count)) {
      bytes.append(count, part[0]);
    } else {
      return std::nullopt;
    }
  }
  return bytes;
}

std::string BytesOfNumbers(std::initializer_list<uint64_t> numbers) {
  std::string bytes;
  for (const uint64_t number : numbers) PutFixed64(&bytes, number);
  return bytes;
}

Samples::Samples(int level, std::string_view file)
    : Samples(FolderOfLevel(level), file, AddingIsAskedFor()) {}

Samples::Samples(const std::filesystem::path& folder, std::string_view file, bool may_add)
    : path_(folder / fmt::format("{}.txt", file)), may_add_(may_add) {
  std::ifstream lines(path_);
  for (std::string line; std::getline(lines, line);) {
    const std::string name = line.substr(0, line.find(' '));
    const auto bytes = ParseRuns(std::string_view(line).substr(name.size()));
    if (!bytes || !frozen_.emplace(name, *bytes).second) {
      ADD_FAILURE() << path_ << ": the line of " << name << " is malformed, or comes twice";
    }
  }
}

Samples::~Samples() {
  for (const auto& [name, bytes] : frozen_) {
    if (checked_.contains(name)) continue;
    ADD_FAILURE() << path_ << ": nothing reads " << name << " any more.\n" << kWhenUnread;
  }
}

void Samples::Check(const std::string& name, std::string_view written, const Reads& reads) {
  if (may_add_ && !Has(name)) {
    if (std::filesystem::exists(path_.parent_path() / kSealName)) {
      ADD_FAILURE() << path_.parent_path() << " is sealed, so " << name << " needs a later level.";
      return;
    }
    Add(name, written);
  }
  if (Has(name) && frozen_[name] != written) {
    ADD_FAILURE() << path_ << ": the format of " << name << " has changed. "
                  << FirstDifference(frozen_[name], written) << "\n"
                  << kWhenChanged;
  }
  CheckReads(
      name, reads ? reads : [](const std::string&) { return true; });
}

void Samples::CheckOld(const std::string& name, std::string_view written,
                       const std::function<std::string(std::string_view)>& convert,
                       const Reads& reads) {
  if (!Has(name) || convert(frozen_[name]) == frozen_[name]) return Check(name, written, reads);
  CheckReads(
      name, [&](const std::string& frozen) { return convert(frozen) == written && reads(frozen); });
}

void Samples::CheckReads(const std::string& name, const Reads& reads) {
  EXPECT_TRUE(checked_.insert(name).second) << "two checks have the name " << name;
  if (!Has(name)) {
    ADD_FAILURE() << path_ << " has no sample " << name << ".\n" << kWhenMissing;
  } else if (!reads(frozen_[name])) {
    ADD_FAILURE() << path_ << ": " << name << " no longer reads as the same value.\n"
                  << kWhenUnread;
  }
}

void Samples::CheckCompressed(const std::string& name, std::string_view written,
                              const Reads& reads) {
  Has(name) ? CheckReads(name, reads) : Check(name, written, reads);
}

void Samples::Add(const std::string& name, std::string_view written) {
  std::filesystem::create_directories(path_.parent_path());
  std::ofstream file(path_, std::ios::app);
  EXPECT_TRUE((file << name << FormatRuns(written) << "\n").flush()) << path_;
  frozen_.emplace(name, written);
}

}  // namespace cartwheel
