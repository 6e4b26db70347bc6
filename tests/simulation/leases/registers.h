// Registers: keys that each have one writer, which counts up. Readers ask at all nodes, also right
// after each acknowledgement. These rules are checked:
//   - A read shows the last write that was acknowledged before it, or a later one. That needs
//     R + W > N, and no fallback. A cache may show nothing.
//   - A read under a lease shows no key from before an acknowledged flush.
//   - A read under a lease shows no less than the earlier reads at its node.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Registers {
 public:
  static constexpr size_t kKeys = 4;

  struct Rules {
    bool is_cache = false;
    bool only_sets = false;  // with the ring's quorums
    bool keeps_order = false;
  };
  Registers(World* world, uint64_t seed, const Rules& rules)
      : world_(world), random_(seed), rules_(rules) {}

  static Key KeyOf(size_t key) { return {0, "register" + std::to_string(key)}; }
  void Read(int node, size_t key);
  // Does nothing while the key's last write is open.
  void Write(int node, size_t key);
  void Flush(int node);
  // The node's clients only write until then.
  void KeepQuiet(int node, int64_t until_us) { quiet_until_us_[node] = until_us; }
  // Writes through the other nodes must succeed within this time.
  void Demand(int victim, int64_t longest_us) { demand_ = {victim, longest_us}; }

  bool OnAnswer(const Answer& answer);
  void OnNodeDown(int node);

  const std::optional<std::string>& failure() const { return failure_; }
  const Checker::Counts& counts() const { return counts_; }

 private:
  enum class What : uint8_t { kRead, kWrite, kFlush };
  struct Asked {
    What what = What::kRead;
    int node = 0;
    size_t key = 0;
    int64_t value = 0;  // of a write; the least that a read must show; a flush's number
    int64_t began_us = 0;
    bool binds = true;       // a write that later reads must show
    bool is_leased = false;  // a read that its node has answered at once, and alone
    uint64_t flushed_before = 0;
    uint64_t epoch = 0;
  };
  struct Shown {
    int64_t value = 0;
    bool is_leased = false;
    uint64_t epoch = 0;
  };
  struct Demanded {
    int victim = 0;
    int64_t longest_us = 0;
  };

  uint64_t LatestFlush() const;
  void OnRead(uint64_t id, const Asked& asked, const ReadAnswer& read, bool is_sloppy);
  void OnWritten(const Asked& asked, const Answer& answer);
  void OnFlushed(int node);
  void CheckOrder(uint64_t id, const Asked& asked, int64_t value);
  void Fail(const Asked& asked, const std::string& what);

  World* world_;
  Random random_;
  const Rules rules_;
  std::map<uint64_t, Asked> open_;
  uint64_t last_id_ = 0;
  int64_t last_value_ = 0;
  std::array<bool, kKeys> is_writing_ = {};
  std::array<int64_t, kKeys> floors_ = {};  // the last write that binds
  std::set<int64_t> unknown_;               // these may take effect at any time
  int64_t flushes_ = 0;
  uint64_t flushed_before_ = 0;
  std::map<std::pair<int, size_t>, std::map<uint64_t, Shown>> shown_;  // the last few, by id
  std::map<int, int64_t> quiet_until_us_;
  std::optional<Demanded> demand_;
  uint64_t submitted_ = 0;      // the read that a node is taking
  uint64_t leased_before_ = 0;  // that node's count until then
  std::optional<std::string> failure_;
  Checker::Counts counts_;
};

}  // namespace cartwheel::sim
