// Tests what imports change in a cluster state.
#include "cluster/ring/import_changes.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/unit/cluster/ring/ring_states.h"

namespace cartwheel {
namespace {

class ImportChanges : public testing::Test {
 protected:
  using Step = ToolNote::Kind;

  ImportChanges() {
    EXPECT_EQ(Note({Step::kBegin, "a", "owner", "a:6379"}), "");
    EXPECT_EQ(Note({.kind = Step::kUse, .name = "a", .owner = "owner", .db = 1}, 1000), "");
  }

  // Returns the first word of the refusal, or nothing.
  std::string Note(const ToolNote& note, int64_t wall_ms = 1) {
    const Result<ClusterState> next = WithToolNote(state_, note, 77, {1, wall_ms});
    if (!next) return next.error().message.substr(0, next.error().message.find(' '));
    EXPECT_EQ(DecodeState(Encoded(*next)).value_or(ClusterState()), *next);
    state_ = *next;
    return "";
  }

  ClusterState state_ = RingOf(3);
};

TEST_F(ImportChanges, AClockStandsFromTheFirstUseToTheEndOfTheLastImport) {
  EXPECT_EQ(state_.ViewOf(1, 5000).wall_ms, 1000);
  EXPECT_EQ(state_.ViewOf(1, 5000).true_ms(), 5000);
  EXPECT_EQ(state_.ViewOf(2, 5000).wall_ms, 5000);
  Note({Step::kBegin, "b", "owner", "b:6379"});
  Note({.kind = Step::kUse, .name = "b", .owner = "owner", .db = 1}, 2000);
  Note({Step::kEnd, "a"});
  EXPECT_EQ(state_.ViewOf(1, 5000).wall_ms, 1000);
  Note({Step::kEnd, "b"});
  EXPECT_EQ(state_.ViewOf(1, 5000).wall_ms, 5000);
}

TEST_F(ImportChanges, AnotherClientsWriteForbidsTheFlush) {
  ToolNote empty{.kind = Step::kEmpty, .name = "a", .owner = "owner", .db = 1};
  EXPECT_TRUE(HasToolNote(state_, {.kind = Step::kWritten, .name = "a", .db = 1}));
  EXPECT_TRUE(HasToolNote(state_, {.kind = Step::kWritten, .db = 2}));
  EXPECT_FALSE(HasToolNote(state_, {.kind = Step::kWritten, .db = kAllDbs}));
  Note({.kind = Step::kWritten, .db = 1});
  EXPECT_EQ(Note(empty), "WRITTEN");
  EXPECT_EQ(state_.FlushedBefore(1), 0U);
  empty.forces = true;
  EXPECT_EQ(Note(empty), "");
  EXPECT_EQ(state_.FlushedBefore(1), 77U);
}

TEST_F(ImportChanges, ARingThatHasLostMembersDoesNotKnowWhoWrote) {
  const std::vector<NodeId> gone = {2, 3};
  EXPECT_FALSE(LacksNoteOfWrite(WithForced(state_, gone, 8, kAuthor)->imports, "", 1));
  EXPECT_FALSE(LacksNoteOfWrite(WithBranch(state_, state_).imports, "", 1));
}

TEST_F(ImportChanges, ACutStateIsRefusedOrHasNoImport) {
  const std::string bytes = Encoded(state_);
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_TRUE(DecodeState(bytes.substr(0, size)).value_or(ClusterState()).imports.empty());
  }
}

}  // namespace
}  // namespace cartwheel
