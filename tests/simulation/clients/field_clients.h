// FieldClients: simulated clients that set, extend, shorten and remove fields of a few hashes,
// through all nodes. Each write also looks at its field, and reads look at all fields of a hash.
// FieldHistory judges every look.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/clients/field_history.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class FieldClients {
 public:
  FieldClients(World* world, uint64_t seed);

  // Sends one operation through a node that is up.
  void Act(int node);
  void OnAnswer(int node, const Answer& answer);
  void OnNodeDown(int node);
  // Call it whenever the node may have read its clock.
  void NoteClock(int node);

  size_t key_count() const { return hashes_.size(); }
  const Key& key(size_t hash) const { return hashes_[hash].key; }
  // Checks the state on which all replicas agree.
  void Final(size_t hash, const Object& object);
  const std::optional<std::string>& failure() const { return failure_; }
  const Checker::Counts& counts() const { return counts_; }

 private:
  struct Field {
    FieldHistory history;
    int uses = 0;
    bool is_asked = false;
  };
  struct Hash {
    Key key;
    bool is_brief;                    // all its fields expire soon, and so the key comes and goes
    std::vector<std::string> in_use;  // the other fields get no more writes
    std::map<std::string, Field> fields = {};
  };
  struct Asked {
    size_t hash = 0;
    std::string field;  // empty for a read
    int node = 0;
    int64_t began_us = 0;
    int64_t earliest_ms = INT64_MAX;  // of all clocks since then
  };

  std::vector<std::string> DrawWrite(const Hash& hash, const std::string& name, int node,
                                     FieldHistory::Write* write);
  void Ask(Asked asked, decltype(ClientOp::operation) operation);
  void TakeReplies(const Asked& asked, bool is_sure, const std::vector<std::string>& replies);
  void CheckAll(const Hash& hash, const Object& object, FieldHistory::Look look);
  void Fail(const Hash& hash, const std::string& what);

  World* const world_;
  Random random_;
  std::vector<Hash> hashes_;
  std::map<uint64_t, Asked> asked_;
  uint64_t last_id_ = 0;
  int64_t latest_ms_ = 0;  // of all clocks so far
  Checker::Counts counts_;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
