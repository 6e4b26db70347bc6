// Feeds: simulated clients that add entries to streams, and clients that share the entries through
// a group. They check these rules:
//   - Consumers get only entries that a client added.
//   - A consumer gets each acknowledged entry, whichever side of a network partition added it.
//   - In the end consumers can acknowledge every entry, and then none is pending.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Feeds {
 public:
  Feeds(World* world, uint64_t seed);

  void Begin();
  void Stop() { going_ = false; }
  // Takes and acknowledges all remaining entries. Call it once the world is whole.
  void Close();
  // Returns false if the answer is for another client.
  bool OnAnswer(const Answer& answer);
  void OnNodeDown(int node);
  // Disks lose their unsynced data. Writes acknowledged since `since_us` may be gone.
  void Lost(int64_t since_us);

  static bool Owns(std::string_view image);
  const std::vector<Key>& keys() const { return keys_; }
  // Checks a stream's final state. Call it after all replicas were found equal.
  void Final(size_t feed, const Object& object);
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  static constexpr int64_t kNever = INT64_MAX;

  struct Item {
    int64_t added_us = kNever;  // when its addition was acknowledged
    std::string id;
    bool taken = false;
  };
  struct Feed {
    std::map<std::string, Item> items;
    bool closed = false;
  };
  enum class What : uint8_t { kAdd, kCreate, kClaim, kRead, kAcknowledge };
  struct Asked {
    What what;
    size_t feed;
    bool closes = false;    // for Close
    bool waits = false;     // until there is an entry
    std::string item = {};  // the item to add
    int node = 0;
    int64_t began_us = 0;
  };

  void Next();
  void Ask(Asked asked, const std::vector<std::string>& words);
  void AskAnew(const Asked& asked);
  void Claim(size_t feed, bool closes);
  void Read(size_t feed, bool closes);
  void TakeReply(const Asked& asked, const std::string& reply);
  // Returns the ids of the entries.
  std::vector<std::string> TakeEntries(size_t feed, const std::vector<std::string>& texts);
  void Fail(size_t feed, const std::string& what);

  World* const world_;
  Random random_;
  bool going_ = false;
  std::vector<Key> keys_;
  std::vector<Feed> feeds_;  // by key
  std::map<uint64_t, Asked> asked_;
  uint64_t last_id_;
  uint64_t last_item_ = 0;
  int64_t lost_us_ = -1;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
