#include "tests/simulation/pipelines/key_history.h"

#include <gtest/gtest.h>

namespace cartwheel::sim {
namespace {

KeyHistory SetAndAppended() {
  KeyHistory history;
  history.NoteWrite("1,", true, true);
  history.NoteWrite("11,", false, true);
  return history;
}

TEST(KeyHistory, NoReadMayShowALaterWriteOrOneTwice) {
  const KeyHistory history = SetAndAppended();
  EXPECT_FALSE(history.Judge("1,", ReadPromise::kNothing));
  EXPECT_EQ(history.Judge("1,11,12,", ReadPromise::kNothing), "12, is no earlier write");
  EXPECT_EQ(history.Judge("1,11,11,", ReadPromise::kNothing), "11, has run twice");
}

TEST(KeyHistory, OnlyAWriteWithAnUnknownOutcomeMayRunBehindALaterOne) {
  KeyHistory history = SetAndAppended();
  history.NoteWrite("12,", false, false);
  history.NoteWrite("13,", false, true);
  EXPECT_FALSE(history.Judge("1,11,13,12,", ReadPromise::kNothing));
  EXPECT_EQ(history.Judge("1,13,11,", ReadPromise::kNothing), "11, has run behind a later write");
  EXPECT_EQ(history.Judge("1,12,11,", ReadPromise::kNothing), "11, has run behind a later write");
}

TEST(KeyHistory, OnlyACacheMayLoseTheFirstWrites) {
  const KeyHistory history = SetAndAppended();
  EXPECT_FALSE(history.Judge("1,11,", ReadPromise::kAll));
  for (const char* const value : {"", "11,"}) {
    EXPECT_TRUE(history.Judge(value, ReadPromise::kAll));
    EXPECT_FALSE(history.Judge(value, ReadPromise::kLatestOrMiss));
  }
  for (const char* const value : {"1,", "11,1,"})
    EXPECT_TRUE(history.Judge(value, ReadPromise::kLatestOrMiss));
}

TEST(KeyHistory, AStrictReadShowsAcknowledgedWritesBesideUnknownOnes) {
  KeyHistory history = SetAndAppended();
  history.NoteWrite("12,", false, false);
  history.NoteWrite("13,", true, false);
  for (const char* const value : {"1,11,", "1,11,12,", "13,"})
    EXPECT_FALSE(history.Judge(value, ReadPromise::kStrict));
  EXPECT_TRUE(history.Judge("1,12,", ReadPromise::kStrict));
}

}  // namespace
}  // namespace cartwheel::sim
