// SiteClients: clients of all sites, and the checks of their answers. They count, fill and empty a
// set, write and delete keys, and write pairs of keys together. In database 1 they draw numbers and
// share a queue. They also collect counted elements, and write collections anew.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/simulation/checks/checker.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class SiteClients {
 public:
  static constexpr uint32_t kHomedDb = 1;

  // What a run promises beyond the final values.
  struct Promises {
    bool pairs_are_whole = false;
    bool numbers_rise = false;  // each is drawn once, and is above all that were drawn before
    bool pops_once = false;
    bool never_refuses = false;  // outside database 1
    // The writes of that site, and those of database 1, count only if they have waited for sites.
    int lost_site = -1;
    bool may_lose_home = false;
  };
  SiteClients(World* world, uint64_t seed, const Promises& promises)
      : world_(world), random_(seed), promises_(promises) {}

  void Act(int node);
  // site_clients_large.cc. Each round has its own set and string.
  void WriteLarge(int node, int round);
  // The two nodes must not hear each other.
  void DeleteLargeBesideAdd(int deleter, int adder, int round);
  // Returns false for an answer to somebody else.
  bool OnAnswer(const Answer& answer);
  void OnNodeDown(int node);
  // Reads everything through the node, in a ring at rest.
  void ReadAll(int node, const std::function<void()>& await_answers);
  bool IsIdle() const { return open_.empty(); }

  const std::optional<std::string>& failure() const { return failure_; }
  const Checker::Counts& counts() const { return counts_; }

 private:
  // A slow disk serves the reads of one set one by one, and each has a deadline.
  static constexpr size_t kMostOpenReads = 32;

  struct Reply {
    bool is_answered = false;
    bool lasts = false;  // no loss of a site may take the write away
    std::vector<std::string> texts = {};
  };
  using Then = std::function<void(const Reply&)>;
  struct Open {
    int node = 0;
    bool lasts = false;
    bool must_succeed = false;
    Then then;
  };
  struct Counted {
    int64_t least = 0;
    int64_t most = 0;
  };
  // A key, or an element of the set.
  struct Thing {
    bool must_stay = false;
    bool must_go = false;
    bool is_removed = false;  // somebody has tried
  };
  // A field or score. Each increment is another bit.
  struct CountedElement {
    int bits = 0;
    std::map<int, int64_t> collected_in;  // by site: the bits that removals have seen
  };
  struct Renewed {
    int steps = 0;
    bool is_new = false;   // a client has deleted the old value, and written a new one
    bool expires = false;  // an EXPIRE has seen the new value
  };

  void Submit(int node, ClientOp op, uint32_t db, Then then);
  void Ask(int node, uint32_t db, const std::vector<std::string_view>& words, Then then);
  void Count(int node, uint32_t db, const std::string& key);
  void Create(int node, const std::string& name);
  void Remove(int node);
  void WritePair(int node);
  void ReadPair(int node);
  void UseQueue(int node);
  void ReadLarge(int node);
  void Fail(std::string why);
  // site_clients_merges.cc
  void Exec(int node, const std::vector<std::vector<std::string>>& commands, Then then);
  void UseTally(int node);
  void UseRenewed(int node);
  void ReadMerged(int node, const std::function<void()>& await_answers);

  World* world_;
  Random random_;
  Promises promises_;
  std::map<uint64_t, Open> open_;
  uint64_t last_id_ = 0;
  bool is_final_ = false;
  std::map<std::pair<uint32_t, std::string>, Counted> counters_;
  std::map<std::string, Thing> things_;  // elements begin with 'e'
  std::vector<std::string> names_;
  std::vector<CountedElement> tallies_;
  std::vector<Renewed> renewed_;
  std::map<std::pair<std::string, std::string>, std::string> last_replies_;  // by command and key
  std::set<int64_t> drawn_{0};
  std::set<std::string> popped_;
  std::optional<std::string> failure_;
  Checker::Counts counts_;
};

}  // namespace cartwheel::sim
