// Right and wrong EXECs over two keys. The checker must pass the right ones and name the others.
#include <gtest/gtest.h>

#include "storage/record.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

class CheckerProgramsTest : public testing::Test {
 protected:
  CheckerProgramsTest() : checker_(false) {
    for (const Key& key : kKeys) checker_.AddKey(key, At(key));
    checker_.AddGroup(0, 2, 2);
    checker_.CountExactly(2);
  }

  static Position At(const Key& key) { return PositionOf(key.db, key.bytes, Partitioner::kSlot); }

  uint64_t Ask(ProgramOperation&& program, std::vector<Checker::Watched> watched = {}) {
    const ClientOp op{++last_id_, std::move(program)};
    now_us_ += 1000;
    checker_.Begin(op.id, 0, op, now_us_, now_us_ + 1'000'000);
    if (!watched.empty()) checker_.Watch(op.id, std::move(watched));
    return op.id;
  }
  void Answered(uint64_t id, std::string reply) {
    now_us_ += 1000;
    ProgramAnswer answer;
    answer.outcome.reply = std::move(reply);
    checker_.End(id, {id, 0, std::move(answer)}, now_us_, 0);
  }

  uint64_t AskWrite(const std::string& value, std::vector<Checker::Watched> watched = {}) {
    return Ask(MakeTransaction(kKeys[0], {{"set", "{g}:0", value}, {"set", "{g}:1", value}}),
               std::move(watched));
  }
  // The home writes the value over all that it has of the key.
  void Store(size_t key, const std::string& value) {
    Object& object = objects_[key];
    Sibling sibling;
    sibling.dot = {{1, 100 + key}, ++counters_[key]};
    sibling.time = time_;
    sibling.operation = time_;
    sibling.bytes = value;
    PutInto(&object, CausalContext(object.context), std::move(sibling));
    const std::string image = EncodeRecord(At(kKeys[key]), 0, kKeys[key].bytes, object, 0);
    checker_.OnPut(1, At(kKeys[key]), image, nullptr, now_us_);
  }
  void Write(const std::string& value, std::vector<Checker::Watched> watched = {}) {
    const uint64_t id = AskWrite(value, std::move(watched));
    ++time_;
    Store(0, value);
    Store(1, value);
    Answered(id, "+OK\r\n+OK\r\n");
  }
  uint64_t AskRead() {
    return Ask(MakeTransaction(kKeys[0], {{"get", "{g}:0"}, {"get", "{g}:1"}}));
  }

  void ExpectFailure(std::string_view part) {
    ASSERT_TRUE(checker_.failed()) << "nothing was seen of: " << part;
    EXPECT_NE(checker_.failure()->find(part), std::string::npos) << *checker_.failure();
  }

  inline static const Key kKeys[] = {{0, "{g}:0"}, {0, "{g}:1"}, {0, "{g}:count"}};
  Checker checker_;
  Object objects_[2];
  uint64_t counters_[2] = {0, 0};
  uint64_t time_ = 0;
  int64_t now_us_ = 0;
  uint64_t last_id_ = 0;
};

TEST_F(CheckerProgramsTest, PassesWholeTransactions) {
  Write("a");
  Answered(AskRead(), "$1\r\na\r\n$1\r\na\r\n");
  const CausalContext read = objects_[0].context;
  Write("b", {{0, read}});
  Answered(AskWrite("c", {{0, read}}), "*-1\r\n");
  for (size_t key = 0; key < 2; ++key) checker_.Final(key, objects_[key]);
  checker_.FinalGroups();
  EXPECT_FALSE(checker_.failed()) << *checker_.failure();
  EXPECT_EQ(checker_.counts().watches_kept, 1U);
  EXPECT_EQ(checker_.counts().watches_lost, 1U);
}

TEST_F(CheckerProgramsTest, FindsAPartOfAnAcknowledgedTransaction) {
  Write("a");
  Write("b");
  Answered(AskRead(), "$1\r\nb\r\n$1\r\na\r\n");
  ExpectFailure("a part of an acknowledged EXEC");
}

TEST_F(CheckerProgramsTest, AProgramThatBeganBeforeTheAnswerMaySeeAPart) {
  Write("a");
  const uint64_t read = AskRead();
  Write("b");
  Answered(read, "$1\r\nb\r\n$1\r\na\r\n");
  EXPECT_FALSE(checker_.failed()) << *checker_.failure();
}

TEST_F(CheckerProgramsTest, FindsAHalfWrittenTransaction) {
  const uint64_t id = AskWrite("a");
  Store(0, "a");
  Answered(id, "+OK\r\n+OK\r\n");
  ExpectFailure("of the 2 writes of an EXEC 1 are there");
}

TEST_F(CheckerProgramsTest, FindsALostUpdate) {
  Write("a");
  const CausalContext read = objects_[0].context;
  Write("b", {{0, read}});
  Write("c", {{0, read}});
  ExpectFailure("had not seen");
}

TEST_F(CheckerProgramsTest, FindsTwoTransactionsSideBySideAtTheEnd) {
  Write("a");
  ++time_;
  AskWrite("b");
  Store(1, "b");
  for (size_t key = 0; key < 2; ++key) checker_.Final(key, objects_[key]);
  checker_.FinalGroups();
  ExpectFailure("show different EXECs");
}

}  // namespace
}  // namespace cartwheel::sim
