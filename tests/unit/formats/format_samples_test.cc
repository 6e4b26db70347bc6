// The samples themselves: a sealed level does not change, and Samples notices what it must.
#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <set>
#include <sstream>
#include <string>

#include "base/hash.h"
#include "base/text.h"
#include "cluster/api/release.h"
#include "tests/unit/formats/samples.h"
#include "tests/unit/storage/engine_harness.h"

namespace cartwheel {
namespace {

// The lines that sha256sum prints for the files of a level.
std::set<std::string> SumsOfFiles(const std::filesystem::path& folder) {
  std::set<std::string> lines;
  for (const auto& file : std::filesystem::directory_iterator(folder)) {
    if (file.path().filename() == kSealName) continue;
    const auto sum = Sha256(ContentsOf(file.path()));
    lines.insert(Hex(std::string(sum.begin(), sum.end())) + "  " + file.path().filename().string());
  }
  return lines;
}

TEST(FormatSamples, SealedLevelsAreUntouched) {
  ASSERT_TRUE(std::filesystem::exists(FolderOfLevel(4) / kSealName));
  for (int level = 0; std::filesystem::exists(FolderOfLevel(level)); ++level) {
    const std::filesystem::path folder = FolderOfLevel(level);
    if (!std::filesystem::exists(folder / kSealName)) {
      EXPECT_FALSE(std::filesystem::exists(FolderOfLevel(level + 1)))
          << "Seal " << folder << " before the next level begins (docs/internals/formats.md).";
      continue;
    }
    std::set<std::string> sealed;
    std::istringstream lines(ContentsOf(folder / kSealName));
    for (std::string line; std::getline(lines, line);) sealed.insert(line);
    EXPECT_TRUE(SumsOfFiles(folder) == sealed)
        << folder << " holds what a release wrote, and a file was changed, added or removed.\n"
        << "Restore the folder from git. New samples belong to a new level.";
  }
}

TEST(FormatSamples, EachLevelHasItsFolder) {
  for (int level = 0; level <= int{kHighestLevel} + 1; ++level) {
    EXPECT_EQ(std::filesystem::exists(FolderOfLevel(level)), level <= int{kHighestLevel})
        << FolderOfLevel(level) << ": the levels up to kHighestLevel have samples, and no others "
        << "(docs/internals/formats.md).";
  }
}

TEST(FormatSamples, RunsKeepAllBytes) {
  const std::string bytes = "ab" + std::string(20, '\0') + std::string(16, 'x') + "\xff\xff";
  EXPECT_EQ(FormatRuns(bytes), " 6162 00*20 78*16 ffff");
  EXPECT_EQ(ParseRuns(FormatRuns(bytes)), bytes);
  for (const char* text : {"6", "6g", "6162*3", "61*", "61*x"}) EXPECT_FALSE(ParseRuns(text));
}

class SampleFile : public testing::Test {
 protected:
  SampleFile() { SetContents(file_, "old 01\n"); }

  // Checks the old sample, and the new one if it has bytes.
  void Check(bool may_add, std::string_view old, std::string_view added = {}) {
    Samples samples(folder_, "sample", may_add);
    samples.Check("old", old);
    if (!added.empty()) samples.Check("new", added);
  }

  ScratchDirectory directory_;
  std::filesystem::path folder_ = directory_.path();
  std::filesystem::path file_ = folder_ / "sample.txt";
};

TEST_F(SampleFile, AddingNeverReplacesASample) {
  EXPECT_NONFATAL_FAILURE(Check(true, "\x02"), "the format of old has changed");
  EXPECT_EQ(ContentsOf(file_), "old 01\n");
}

TEST_F(SampleFile, GetsAMissingSampleOnlyOnRequest) {
  EXPECT_NONFATAL_FAILURE(Check(false, "\x01", "\x02"), "has no sample new");
  Check(true, "\x01", "\x02");
  EXPECT_EQ(ContentsOf(file_), "old 01\nnew 02\n");
}

TEST_F(SampleFile, GetsNothingOnceItsLevelIsSealed) {
  SetContents(folder_ / kSealName, "");
  EXPECT_NONFATAL_FAILURE(Check(true, "\x01", "\x02"), "is sealed");
  EXPECT_EQ(ContentsOf(file_), "old 01\n");
}

TEST_F(SampleFile, FailsForASampleThatIsNotRead) {
  EXPECT_NONFATAL_FAILURE({ const Samples unused(folder_, "sample", false); }, "nothing reads old");
  Samples samples(folder_, "sample", false);
  EXPECT_NONFATAL_FAILURE(samples.Check("old", "\x01", [](const std::string&) { return false; }),
                          "no longer reads");
}

}  // namespace
}  // namespace cartwheel
