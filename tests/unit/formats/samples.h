// Samples: the frozen bytes in one file of tests/formats/level<N>/. A test compares them with what
// today's code writes, and lets today's code read them (docs/internals/formats.md).
//
//   file := { name { " " run } "\n" }
//   run  := hex | hex "*" count         so many times that byte
//
// With CARTWHEEL_ADD_SAMPLES=1, a check appends its sample if the file lacks it. Nothing replaces a
// sample, and nothing is added to a sealed level.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace cartwheel {

// The file that seals a level's folder. It has the hashes of all other files, as sha256sum prints.
inline constexpr std::string_view kSealName = "SHA256SUMS";

std::filesystem::path FolderOfLevel(int level);
// Empty if there is no such file.
std::string ContentsOf(const std::filesystem::path& file);
void SetContents(const std::filesystem::path& file, std::string_view bytes);

// Bytes as the runs of a line, and back. ParseRuns returns nothing for malformed text.
std::string FormatRuns(std::string_view bytes);
std::optional<std::string> ParseRuns(std::string_view text);

// Eight bytes for each number.
std::string BytesOfNumbers(std::initializer_list<uint64_t> numbers);

class Samples {
 public:
  // Decodes frozen bytes, and returns whether they hold the value that the test expects.
  using Reads = std::function<bool(const std::string& frozen)>;

  Samples(int level, std::string_view file);
  // For the tests of this class.
  Samples(const std::filesystem::path& folder, std::string_view file, bool may_add);
  // Fails the test for each sample that no check has named.
  ~Samples();
  Samples(const Samples&) = delete;
  Samples& operator=(const Samples&) = delete;

  // Fails the test unless `written` equals the sample, and `reads` accepts the sample. Hashes and
  // other results that nobody decodes need no `reads`.
  void Check(const std::string& name, std::string_view written, const Reads& reads = {});
  // The same for a sample that `convert` turns into today's form.
  void CheckOld(const std::string& name, std::string_view written,
                const std::function<std::string(std::string_view)>& convert, const Reads& reads);
  // For a form that today's code reads, but no longer writes in the same way.
  void CheckReads(const std::string& name, const Reads& reads);
  // Another release of zstd may write other bytes. So only the reading is frozen.
  void CheckCompressed(const std::string& name, std::string_view written, const Reads& reads);

  bool Has(const std::string& name) const { return frozen_.contains(name); }

 private:
  void Add(const std::string& name, std::string_view written);

  std::filesystem::path path_;
  bool may_add_;
  std::map<std::string, std::string> frozen_;
  std::set<std::string> checked_;
};

}  // namespace cartwheel
