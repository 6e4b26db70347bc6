// A backup is taken while the ring serves, and while its nodes miss writes or die.
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/messages/messages.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"
#include "values/rdb/dumped_value.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel::sim {
namespace {

constexpr int kBankAccounts = 3000;  // so the database takes several slices

WorldOptions BackedUpRing(uint64_t seed, int64_t max_read_us, int nodes) {
  WorldOptions options;
  options.nodes = nodes;
  options.seed = seed;
  options.max_read_us = max_read_us;
  return options;
}

class RingBackup : public testing::Test {
 protected:
  // A string's value, or a collection's elements, by database and key.
  using Keys = std::map<std::pair<uint32_t, std::string>, std::vector<std::string>>;

  explicit RingBackup(int64_t max_read_us = 0, int size = 3)
      : ring_(BackedUpRing(1, max_read_us, size)) {
    const uint16_t slot = PositionOf(bank_.db, bank_.bytes, ring_.world.keys()).slot;
    const auto nodes = ring_.world.node(0).cluster().ring().Replicas(slot);
    home_ = ring_.world.IndexOf(nodes[0]);
    asked_ = ring_.world.IndexOf(nodes[2]);
  }

  void Exec(const std::vector<std::vector<std::string>>& commands) {
    const Answer answer = ring_.Ask(asked_, {0, MakeTransaction(bank_, commands)});
    ASSERT_TRUE(std::holds_alternative<ProgramAnswer>(answer.result));
  }
  void OpenAccounts() {
    for (int first = 0; first < kBankAccounts; first += 100) {
      std::vector<std::vector<std::string>> sets;
      for (int i = first; i < first + 100; ++i) sets.push_back({"set", std::to_string(i), "100"});
      Exec(sets);
    }
  }
  Keys WriteKeys(int through) {
    Keys written;
    for (int i = 0; i < 30; ++i) {
      EXPECT_TRUE(ring_.Set(through, "key" + std::to_string(i), "value"));
      written[{0, "key" + std::to_string(i)}] = {"value"};
    }
    return written;
  }
  void BeginTransfer() {
    const auto account = [this] { return std::to_string(random_.Below(kBankAccounts)); };
    const std::string amount = std::to_string(1 + random_.Below(50));
    ring_.Begin(asked_, {0, MakeTransaction(bank_, {{"decrby", account(), amount},
                                                    {"incrby", account(), amount}})});
  }
  static int64_t SumOfAccounts(const Keys& keys) {
    int64_t sum = 0;
    for (const auto& [key, texts] : keys) sum += key.first == 1 ? std::stoll(texts.at(0)) : 0;
    return sum;
  }

  // Whether the bank's home has sent a part of its partition, and has more.
  bool IsWithinBank() const { return is_within_bank_; }

  // Calls `meanwhile` each millisecond.
  Result<Keys> Backup(const std::function<void()>& meanwhile = [] {}) {
    ring_.world.set_tamper([this](Delivery* delivery) {
      if (!delivery->Is(BackupResponse::kType)) return;
      is_within_bank_ = delivery->frame.size() > 300;
      if (loses_every_ != 0 && ++responses_ % loses_every_ == 0) delivery->Lose();
    });
    std::string file;
    for (uint64_t backup = 0;;) {
      const uint64_t id = ring_.Begin(asked_, {0, BackupOperation{.backup = backup}});
      std::map<uint64_t, Answer> answers;
      for (; !answers.contains(id); answers = ring_.Take()) {
        meanwhile();
        ring_.Run(1);
      }
      if (const auto* failure = std::get_if<Status>(&answers[id].result)) {
        return std::unexpected(*failure);
      }
      const BackupAnswer& part = std::get<BackupAnswer>(answers[id].result);
      file += part.bytes;
      backup = part.backup;
      partitions_behind_ = part.partitions_behind;
      if (!part.signature.empty()) return KeysOf(file);
    }
  }

  static Result<Keys> KeysOf(std::string_view file) {
    Keys keys;
    const auto add = [&keys](const RdbEntry& entry, uint64_t) -> Result<void> {
      if (entry.kind != RdbEntry::Kind::kKey || entry.part.dump.empty()) return {};
      std::vector<std::string>& texts = keys[{entry.db, entry.name}];
      EXPECT_TRUE(texts.empty() || !entry.part.is_first) << entry.name << " comes twice";
      auto value = DumpedValue::Read(entry.part.dump, UINT64_MAX);
      if (value->type() == DumpedType::kString) {
        texts.push_back(value->text());
      } else {
        value->ForEach([&texts](const DumpedElement& each) { texts.emplace_back(each.name); });
      }
      return {};
    };
    return CheckRdb(SourceOfBytes(file), add).transform([&keys](uint64_t) { return keys; });
  }

  const Key bank_ = {1, "0"};  // its database stays together
  SmallWorld ring_;
  Random random_{7};
  int home_ = 0;
  int asked_ = 0;
  int loses_every_ = 0;
  uint32_t partitions_behind_ = 0;  // of the last backup

 private:
  bool is_within_bank_ = false;
  int responses_ = 0;
};

class ColdRingBackup : public RingBackup {
 protected:
  ColdRingBackup() : RingBackup(2000) {}
};

class LargeRingBackup : public RingBackup {
 protected:
  LargeRingBackup() : RingBackup(0, 5) {}
};

TEST_F(RingBackup, TearsNoTransferAndSurvivesLostAnswers) {
  OpenAccounts();
  loses_every_ = 97;
  int within = 0;
  const auto keys = Backup([&] {
    within += IsWithinBank() ? 1 : 0;
    if (IsWithinBank() || random_.Below(20) == 0) BeginTransfer();
  });
  ASSERT_TRUE(keys) << keys.error().message;
  EXPECT_GT(within, 10);
  EXPECT_EQ(keys->size(), kBankAccounts);
  EXPECT_EQ(SumOfAccounts(*keys), 100 * kBankAccounts);
}

TEST_F(LargeRingBackup, TearsNoTransferAcrossSlots) {
  int transfers = 0;
  const auto transfer = [&] {
    const auto account = [this] { return std::to_string(random_.Below(300)); };
    ring_.Begin(transfers++ % 5, {0, MakeAcross(0, {{"decr", account()}, {"incr", account()}})});
  };
  for (int backup = 0; backup < 5; ++backup) {
    const auto keys = Backup(transfer);
    ASSERT_TRUE(keys) << keys.error().message;
    int64_t sum = 0;
    for (const auto& [key, texts] : *keys) sum += std::stoll(texts.at(0));
    EXPECT_EQ(sum, 0);
    EXPECT_TRUE(backup == 0 || keys->size() > 100);
  }
}

TEST_F(RingBackup, FailsIfAHomeDiesWhileTransactionsRun) {
  int steps = 0;
  const auto keys = Backup([&] {
    ring_.Begin(asked_, {0, MakeAcross(0, {{"decr", "a"}, {"incr", "b"}})});
    if (++steps == 100) ring_.world.Crash(home_, Loss::kNothing);
  });
  ASSERT_FALSE(keys);
  EXPECT_TRUE(keys.error().message.contains("while transactions ran")) << keys.error().message;
}

TEST_F(RingBackup, KeepsWhatIsDeletedOrFlushedWithinItsSlot) {
  OpenAccounts();
  int within = 0;
  const auto keys = Backup([&] {
    if (!IsWithinBank()) return;
    if (++within == 8) ring_.Begin(home_, {0, FlushOperation{}});
    if (within != 1) return;
    std::vector<std::vector<std::string>> changes;
    for (int i = 0; i < 50; ++i) {
      changes.push_back({"del", std::to_string(i)});
      changes.push_back({"set", "new" + std::to_string(i), "5"});
    }
    ring_.Begin(home_, {0, MakeTransaction(bank_, changes)});
  });
  ASSERT_TRUE(keys) << keys.error().message;
  EXPECT_GT(within, 10);
  EXPECT_EQ(keys->size(), kBankAccounts);
  EXPECT_EQ(SumOfAccounts(*keys), 100 * kBankAccounts);
  EXPECT_EQ(Backup(), Keys());
}

TEST_F(RingBackup, HasTheWritesThatAHomeHasMissed) {
  const auto swallow = [this](bool on) {
    for (int node = 0; node < 3; ++node) ring_.world.network().Swallow(node, home_, on);
  };
  ring_.world.set_anti_entropy(false);
  swallow(true);
  const Keys written = WriteKeys(asked_);
  swallow(false);
  ring_.world.set_anti_entropy(true);
  EXPECT_EQ(Backup(), written);
}

TEST_F(RingBackup, NeedsRReplicas) {
  OpenAccounts();
  ring_.world.Crash(home_, Loss::kNothing);
  const auto keys = Backup();
  ASSERT_TRUE(keys) << keys.error().message;
  EXPECT_EQ(SumOfAccounts(*keys), 100 * kBankAccounts);
  EXPECT_EQ(partitions_behind_, 0U);

  ring_.world.Crash(3 - home_ - asked_, Loss::kNothing);
  const auto refused = Backup();
  ASSERT_FALSE(refused);
  EXPECT_TRUE(refused.error().message.ends_with("R=2 replicas are needed, 1 answered"))
      << refused.error().message;
}

TEST_F(RingBackup, WarnsAfterAPowerLossUntilAllReplicasAreBack) {
  const Keys written = WriteKeys(asked_);
  ring_.Run(3000);
  for (int node = 0; node < 3; ++node) ring_.world.Crash(node, Loss::kTail);
  ring_.world.Start(asked_);
  ring_.world.Start(home_);
  ring_.Run(100);
  EXPECT_EQ(Backup(), written);
  EXPECT_EQ(partitions_behind_, ring_.world.node(asked_).cluster().ring().partition_count());

  ring_.world.Start(3 - home_ - asked_);
  ring_.Run(3000);
  EXPECT_EQ(Backup(), written);
  EXPECT_EQ(partitions_behind_, 0U);
}

TEST_F(RingBackup, WarnsAlsoWhereOnlyThePeerOfTheHomeIsBehind) {
  const Keys written = WriteKeys(asked_);
  ring_.world.Crash(3 - home_ - asked_, Loss::kNothing);
  ring_.world.Crash(home_, Loss::kTail);
  ring_.world.Start(home_);
  ring_.Run(5000);
  EXPECT_EQ(Backup(), written);
  EXPECT_EQ(partitions_behind_, ring_.world.node(asked_).cluster().ring().partition_count());
}

TEST_F(RingBackup, HasTheWritesThatAFullHomeCannotStore) {
  ring_.world.SetFull(home_, true);
  const Keys written = WriteKeys(asked_);
  EXPECT_EQ(Backup(), written);
  EXPECT_EQ(partitions_behind_, 0U);

  for (int node = 0; node < 3; ++node) ring_.world.SetFull(node, true);
  const auto keys = Backup();
  ASSERT_TRUE(keys) << keys.error().message;
  EXPECT_GT(partitions_behind_, 0U);
}

TEST_F(LargeRingBackup, MakesDoWithOneReplicaAsReadsDo) {
  const Keys written = WriteKeys(asked_);
  ring_.Run(1000);
  for (const int next : {1, 2}) ring_.world.Crash((asked_ + next) % 5, Loss::kNothing);
  EXPECT_EQ(Backup(), written);
  EXPECT_GT(partitions_behind_, 0U);
}

TEST_F(RingBackup, FailsIfAHomeRestartsWithinItsPartition) {
  OpenAccounts();
  bool has_died = false;
  const auto keys = Backup([&] {
    if (!IsWithinBank() || std::exchange(has_died, true)) return;
    ring_.world.Crash(home_, Loss::kNothing);
    ring_.world.Start(home_);
  });
  ASSERT_FALSE(keys);
  EXPECT_NE(keys.error().message.find("it has restarted"), std::string::npos);
}

TEST_F(ColdRingBackup, HasALargeListAsItWas) {
  std::vector<std::string> elements;
  for (int batch = 0; batch < 20; ++batch) {
    std::vector<std::string> push = {"rpush", "list"};
    for (int i = 0; i < 200; ++i) {
      push.push_back("element " + std::to_string(elements.size()));
      elements.push_back(push.back());
    }
    Exec({push});
  }
  ring_.Run(70'000);  // a checkpoint
  const auto keys = Backup([this] {
    if (random_.Below(10) != 0) return;
    ring_.Begin(asked_, {0, MakeTransaction(bank_, {{"rpoplpush", "list", "list"}})});
  });
  ASSERT_TRUE(keys) << keys.error().message;
  const std::vector<std::string>& list = keys->at({1, "list"});
  const auto first = std::find(elements.begin(), elements.end(), list.at(0));
  std::rotate(elements.begin(), first, elements.end());
  EXPECT_EQ(list, elements);
}

}  // namespace
}  // namespace cartwheel::sim
