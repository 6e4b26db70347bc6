// CacheClients: the clients of a simulated cache. They use strings, counters and hashes, and keep a
// history of each key. Every write leaves a value that no other write leaves.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "tests/simulation/cache/cache_history.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class CacheClients : public WorldObserver {
 public:
  // With `is_volatile` there are only strings, and most have an expiry.
  CacheClients(World* world, uint64_t seed, bool is_volatile)
      : world_(world), random_(seed), is_volatile_(is_volatile) {}

  // One operation on some key.
  void Act(int node);
  // Suppose that the node acknowledges a write now, with a fallback's help. Returns the time from
  // which that write binds.
  std::function<int64_t(int node)> sloppy_binds_us;
  // When all replicas will have the notes of a write that is acknowledged now.
  std::function<int64_t()> notes_taken_us;

  // These may cost a key, or all keys that are written until that time.
  void NoteEviction(const std::string& key);
  void NoteFault(int64_t until_us);

  std::optional<std::string> Violation() const;
  const Checker::Counts& counts() const { return counts_; }

 private:
  struct Asked {
    std::string key;
    int64_t began_us = 0;
    std::optional<size_t> write = {};  // in the key's history
    bool tells_value = false;          // its reply has the value that it leaves
    bool lasts = false;                // it leaves a value that does not expire soon
    bool must_hit = false;
  };
  using Operation = decltype(ClientOp::operation);

  Operation MakeWrite(int node, const Key& key, Asked* asked, CacheHistory::Write* write);
  std::string ShownBy(int node, const Asked& asked, const Answer& answer) const;

  void OnAnswer(int node, const Answer& answer) override;
  void OnPut(int, const Position&, std::string_view) override { ++counts_.versions; }
  void OnDrop(int, const Position&, std::string_view) override { ++counts_.dropped; }

  World* world_;
  Random random_;
  bool is_volatile_;
  std::map<uint64_t, Asked> asked_;
  std::map<std::string, CacheHistory> histories_;
  Checker::Counts counts_;
  int64_t calm_us_ = 0;                        // no fault has an effect from then on
  std::map<std::string, int64_t> evicted_us_;  // when some node last evicted the key
  std::set<std::string> held_;                 // keys that nothing can have cost
  uint64_t owed_hits_ = 0;
  uint64_t lost_hits_ = 0;
};

}  // namespace cartwheel::sim
