// Workload: the clients of a simulation. A few clients use a few keys of several dbs through every
// node. They send reads, plain SETs, deletes of both kinds, programs and puts. A put is blind, or
// has the context of a read or of an earlier put. Some puts expire. The keys of a group share a
// slot. EXECs write and read a whole group, some of them after a WATCH. Every value is unique. The
// workload gives all answers to the checker.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Workload {
 public:
  // `grace_us`: the time that slow disks may add to an operation's deadline.
  // `resting`: clients write half of the shared keys only in short bursts, and delete them often.
  // This lets dead versions grow old.
  Workload(World* world, Checker* checker, uint32_t ops_per_second, uint64_t seed, int64_t grace_us,
           bool resting);

  // Some clients send several operations at once, so that a turn has several reads in a batch.
  void UsePipelines() { has_pipelines_ = true; }

  // Whether pipelined INCRs must count in their order. They need not if a slot can have two homes.
  void CheckOrder(bool checks) { checks_order_ = checks; }

  // Clients begin, and go on until Stop.
  void Begin();
  void Stop() { going_ = false; }

  // Call these with every answer of the world, and whenever a node's process ends.
  void OnAnswer(int node, const Answer& answer);
  void OnNodeDown(int node);

  // Reads every key once through every node.
  void ReadAll();
  // One client SETs each private key `rounds` times. It waits for each answer, then uses another
  // node. ordered_done() says when it has finished.
  void BeginOrdered(int rounds);
  bool ordered_done() const { return ordered_left_ == 0; }

  size_t key_count() const { return keys_.size(); }
  const Key& key(size_t index) const { return keys_[index].key; }
  // The value that a private key must hold at the end. Returns nothing for a shared key.
  const std::optional<std::string>& last_ordered(size_t index) const {
    return keys_[index].last_ordered;
  }

 private:
  enum class Use : uint8_t {
    kShared,
    kCounter,
    kExactCounter,
    kExpiringCounter,
    kAppended,
    kPrivate,
    kGroup
  };
  struct ClientKey {
    Key key;
    Use use = Use::kShared;
    std::optional<std::string> last_ordered;
    int ordered_rounds = 0;
    bool rests = false;
    int64_t awake_until_us = 0;
    int64_t asleep_until_us = 0;
  };
  struct Seen {
    CausalContext read;
    uint64_t live_version = 0;  // of that read
    CausalContext put;
  };
  struct Asked {
    int node = 0;
    int client = 0;
    size_t key = 0;
    int64_t stood_still_us = 0;  // the node's PausedUs when the client asked
    bool ordered = false;
    uint64_t pipeline = 0;  // of INCRs: the id of the first
  };

  void AddKey(uint32_t db, std::string name, Use use);
  void AddGroup();
  void Next();
  void AskSomething();
  void AskPipelined();
  void AskToCount();
  void CheckCounted(const Asked& asked, const Answer& answer);
  // Returns nothing if the key is not to be used now.
  std::optional<ClientOp> AnyOp(int client, size_t key, int node);
  ClientOp SharedOp(int client, size_t key, int node);
  // While the key sleeps, returns nothing, or now and then a read.
  std::optional<ClientOp> RestingOp(int client, size_t key, int node);
  ClientOp ProgramOp(size_t key, int node);
  ClientOp GroupOp(size_t key);
  // An EXEC over the group. It runs unless the key `watched` has changed since the client read it.
  ClientOp GroupTransaction(std::optional<size_t> watched, int client);
  void AskWatched(int client, size_t key);
  PutOperation Put(size_t key, std::optional<CausalContext> context);
  std::string UniqueValue();
  void Ask(int node, int client, size_t key, ClientOp op, bool ordered = false,
           std::vector<Checker::Watched> watched = {});
  // Gives the operation its id, and tells the checker. The caller must submit it.
  ClientOp Announce(int node, int client, size_t key, ClientOp op, bool ordered = false,
                    std::vector<Checker::Watched> watched = {});
  void AskOrdered(size_t key);
  std::optional<int> AnyNodeUp();

  World* world_;
  Checker* checker_;
  Random random_;
  const int64_t mean_gap_us_;
  const int64_t grace_us_;
  bool going_ = false;
  bool has_pipelines_ = false;
  bool checks_order_ = false;
  std::vector<ClientKey> keys_;
  size_t counted_ = 0;                                      // the key of the pipelined INCRs
  std::map<uint64_t, std::map<uint64_t, int64_t>> counts_;  // their replies, by pipeline and id
  size_t group_ = 0;  // the group's first key; its counter follows its last key
  size_t group_size_ = 0;
  bool has_scripts_ = false;             // some EXECs of the group travel as long scripts
  std::vector<std::vector<Seen>> seen_;  // by client and key
  std::map<uint64_t, Asked> asked_;
  uint64_t last_id_ = 0;
  uint64_t last_value_ = 0;
  size_t ordered_left_ = 0;
};

}  // namespace cartwheel::sim
