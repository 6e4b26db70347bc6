// Racers: the clients of `--races`. A *race* is a few requests of three clients on two new keys.
// Each client waits for its answer, and may then choose another node. A last request
// reads all that the race has left.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/races/slot_history.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim::races {

struct RacedType;

class Racers {
 public:
  struct Habits {
    uint32_t db = 0;
    // Otherwise these commands are programs, as within MULTI.
    bool has_plain_gets = false;
    bool has_plain_dels = false;
    // Each race then has one key, and only the commands that FindConflict knows.
    bool meets_two_faults = false;
    // The keys then lie in two slots, and more requests are transactions.
    bool goes_across = false;
    // Across slots: both keys are strings, and half of the transactions watch them.
    bool watches = false;
    // Most races are on long strings whose expiry changes. Not with two faults.
    bool renews = false;
  };

  Racers(World* world, uint64_t seed, Habits habits)
      : world_(world), random_(seed), habits_(habits) {}

  void BeginRace();
  // Sends the last request of each race. Call it when the ring is calm, and no race is under way.
  void ReadResults();
  bool IsIdle() const { return racing_ == 0; }
  // Judges all races so far, and forgets them.
  std::optional<std::string> Judge();

  void OnAnswer(const Answer& answer);
  void OnNodeDown(int node);
  // Counts the versions of each plain SET.
  void OnPut(std::string_view image);

  const Checker::Counts& counts() const { return counts_; }

 private:
  struct RacedKey {
    std::string name;
    const RacedType* type = nullptr;
  };
  struct Race {
    std::vector<RacedKey> keys;
    std::vector<Request> history = {};
    std::string last_value = "0";
  };
  struct Client {
    Race* race = nullptr;
    int requests_left = 0;
    int node = 0;
    size_t request = 0;  // the open one, in the race's history
    uint64_t hold = 0;   // if set, only the hold of that request is under way
    // If set, it reads the keys that this transaction will watch.
    std::vector<Words> watching = {};
    Texts seen = {};
    std::vector<uint64_t> versions = {};
  };

  int AnyReadyNode();
  Words Fill(std::string_view pattern, const RacedKey& key, Race* race);
  Words Draw(Race* race);
  AnyOperation OperationOf(const std::vector<Words>& commands);
  void Send(Client client, std::vector<Words> commands);
  void Submit(const Client& client, AnyOperation operation);
  void Watch(Client client);
  void OnWatched(Client client, const Answer& answer);
  void GoOn(Client client);
  void AddVersions(Request* request) const;

  World* world_;
  Random random_;
  const Habits habits_;
  std::deque<Race> races_;
  std::map<uint64_t, Client> open_;  // by the ids of their operations
  int racing_ = 0;                   // clients
  uint64_t moment_ = 0;
  uint64_t last_number_ = 0;
  // By value: the operation and the dot of each version that is no copy.
  std::map<std::string, std::set<std::pair<uint64_t, Dot>>, std::less<>> versions_;
  Checker::Counts counts_;
};

}  // namespace cartwheel::sim::races
