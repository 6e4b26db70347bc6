#include "server/options/config_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>
#include <vector>

#include "base/memory_budgets.h"
#include "base/text.h"
#include "server/options/config_text.h"
#include "server/options/redis_directives.h"

namespace cartwheel {
namespace {

constexpr std::string_view kHeading = "# Written by CONFIG REWRITE";

std::string LineOf(const OptionRow& row, const Options& options) {
  const std::string value = row.print(options);
  return fmt::format("{} {}", row.name,
                     row.has_words && !value.empty() ? value : AsConfigWord(value));
}

// Returns the option that the line sets, and puts its value into `trial`. Returns nullptr for a
// line that sets no option.
const OptionRow* OptionOf(std::string_view line, Options* trial) {
  const std::optional<std::vector<std::string>> words = WordsOfLine(LineWithoutComment(line));
  if (!words || words->empty()) return nullptr;
  const OptionRow* const row = FindOptionOrAlias(LowerCase(words->front()));
  if (row != nullptr && !row->parse(trial, std::span(*words).subspan(1)).empty()) {
    return FindOption(words->front());  // Redis's name may stand for "not set"
  }
  return row;
}

std::unexpected<Status> Failed() { return Error(ErrorCode::kIo, std::strerror(errno)); }

std::unexpected<Status> FileTooLarge() {
  return Error(ErrorCode::kIo, fmt::format("it has more than {} MB", kMostTextFileBytes >> 20));
}

// Reads a file's text and attributes. Refuses a symbolic link: through one, the node might copy a
// file that others may not read.
Result<std::string> ReadRegular(const std::string& path, struct stat* attributes) {
  const int fd = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
  if (fd < 0 && errno == ELOOP) return Error(ErrorCode::kIo, "it is a symbolic link");
  if (fd < 0) return Failed();
  errno = EINVAL;
  const bool regular = fstat(fd, attributes) == 0 && S_ISREG(attributes->st_mode);
  if (regular && std::cmp_greater(attributes->st_size, kMostTextFileBytes)) {
    close(fd);
    return FileTooLarge();
  }
  std::string text(regular ? static_cast<size_t>(attributes->st_size) : 0, '\0');
  const bool whole =
      regular && read(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  const int error = errno;
  close(fd);
  errno = error;
  if (!whole) return Failed();
  return text;
}

// Writes a new file with the attributes of the old one, and renames it over the old one.
Result<void> Replace(const std::string& path, const std::string& text, const struct stat& old) {
  std::string made = path + ".XXXXXX";
  const int fd = mkostemp(made.data(), O_CLOEXEC);
  if (fd < 0) return Failed();
  const bool written = write(fd, text.data(), text.size()) == static_cast<ssize_t>(text.size()) &&
                       fchown(fd, old.st_uid, old.st_gid) == 0 &&
                       fchmod(fd, old.st_mode & 07777) == 0 && fsync(fd) == 0;
  const int error = errno;
  close(fd);
  errno = error;
  if (written && rename(made.c_str(), path.c_str()) == 0) return {};
  const auto failed = Failed();
  unlink(made.c_str());
  return failed;
}

}  // namespace

std::string AsConfigWord(std::string_view value) {
  const auto plain = [](char c) {
    return c > ' ' && c < 0x7f && c != '"' && c != '\'' && c != '\\' && c != '#';
  };
  if (!value.empty() && std::all_of(value.begin(), value.end(), plain)) return std::string(value);
  std::string quoted;
  AppendQuoted(value, &quoted);
  return quoted;
}

Result<std::string> ReadTextFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Failed();
  if (std::filesystem::is_directory(path)) return Error(ErrorCode::kIo, std::strerror(EISDIR));
  // A pipe or a device has no size to ask for.
  std::string text;
  std::array<char, 16 << 10> piece{};
  while (file && text.size() <= kMostTextFileBytes) {
    file.read(piece.data(), piece.size());
    text.append(piece.data(), static_cast<size_t>(file.gcount()));
  }
  if (file.bad()) return Failed();
  if (text.size() > kMostTextFileBytes) return FileTooLarge();
  return text;
}

Result<void> ReplaceTextFile(const std::string& path, const std::string& text) {
  struct stat before {};
  return ReadRegular(path, &before).and_then([&](const auto&) {
    return Replace(path, text, before);
  });
}

std::string RewriteConfig(std::string_view text, const Options& options) {
  std::string rewritten;
  // The lines of `seeds` add up. So do those of `save`, which lmdb ignores.
  Options before;
  [[maybe_unused]] const Result<void> known = ParseConfig(text, "", &before);
  const bool keeps_seeds = before.seeds == options.seeds;
  const bool keeps_saves =
      options.engine == EngineKind::kLmdb || before.save_points == options.save_points;
  for (const std::string_view line : LinesOf(text)) {
    Options trial;
    const OptionRow* const row = OptionOf(line, &trial);
    if (row != nullptr && row->name == "save") {
      if (keeps_saves) rewritten.append(line).push_back('\n');
      continue;
    }
    // If several lines set one option, the last one counts. So all of them get the current value.
    const bool kept = row == nullptr || row->print(trial) == row->print(options) ||
                      (keeps_seeds && row->name == "seeds");
    rewritten += kept ? std::string(line) : LineOf(*row, options);
    rewritten += '\n';
  }
  // An included file may set an option already, or override a line above it.
  Options read;
  [[maybe_unused]] const Result<void> parsed = ParseConfig(rewritten, "", &read);
  CompleteOptions(&read);
  bool headed = rewritten.find(kHeading) != std::string::npos;
  for (const OptionRow& row : OptionTable()) {
    if (!options.Given(row.name) || row.print(options) == row.print(read)) continue;
    if (row.name == "reset-users") continue;  // it holds for one start
    if (row.name == "save" && keeps_saves) continue;
    if (!std::exchange(headed, true)) rewritten.append(kHeading).append("\n");
    if (row.name == "seeds" && !read.seeds.empty() && !options.seeds.empty()) {
      rewritten += "seeds \"\"\n";
    }
    if (row.name == "save" && !read.save_points.empty()) rewritten += "save \"\"\n";
    rewritten += LineOf(row, options) + "\n";
  }
  return rewritten;
}

Result<void> RewriteConfigFile(const std::string& path, const Options& options) {
  struct stat before {};
  const Result<std::string> text = ReadRegular(path, &before);
  if (!text) return std::unexpected(text.error());
  return Replace(path, RewriteConfig(*text, options), before);
}

}  // namespace cartwheel
