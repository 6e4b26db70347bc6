// Queues: simulated clients that push elements to lists and sorted sets, and clients that wait for
// the elements at any node. They check these rules:
//   - Clients get only elements that were pushed.
//   - A client pops each acknowledged element. One may be missing if its client never heard of the
//     pop and a process has ended since.
//   - A moved element is in the other list, unless a disk lost data after such an unheard move.
//   - While homes agree, clients pop each element once, and in the order of its producer.
//   - A wait ends in time. No client waits for ever while there is an element.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/random.h"
#include "storage/collection/element.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class Queues {
 public:
  // `homes_agree`: no fault gives a slot two homes. `grace_us`: the time that slow disks may add to
  // an operation's deadline.
  Queues(World* world, uint64_t seed, bool homes_agree, int64_t grace_us);

  // Producers push until Stop. Clients wait for elements until EndWaits.
  void Begin();
  void Stop() { pushes_ = false; }
  // Each producer pushes one more element. Call it once the world is whole.
  void PushLast();
  void EndWaits();
  // Returns false if the answer is for another client.
  bool OnAnswer(int node, const Answer& answer);
  void OnNodeDown(int node);
  // Disks lose their unsynced data. Writes acknowledged since `since_us` may be gone.
  void Lost(int64_t since_us);

  static bool Owns(std::string_view image);
  // The queues, and the lists that elements are moved to.
  const std::vector<Key>& keys() const { return keys_; }
  // Checks a key's final state. Call it after all replicas were found equal.
  void Final(size_t key, const Object& object);
  // Call this after Final has seen all keys.
  const std::optional<std::string>& Judge();
  const std::optional<std::string>& failure() const { return failure_; }
  uint64_t popped() const { return popped_; }

 private:
  struct Item {
    int64_t pushed_us = INT64_MAX;  // when its push was acknowledged
    int popped = 0;
    int taker = -1;  // the coordinator of its last pop
    int64_t popped_us = 0;
    bool sloppy = false;       // its push or pop needed fallbacks, so other quorums may miss that
    bool may_return = false;   // that node died soon after
    bool may_be_late = false;  // its push has an unknown outcome, so it may show up at any time
  };
  struct Queue {
    ElementKind kind = ElementKind::kList;
    bool moves = false;  // clients move its elements to the next key
    std::map<std::string, Item> items;
    // The start times of the clients that may have popped an element and never heard of it.
    std::vector<int64_t> unheard_us = {};
    bool may_put_back = false;  // a node has told a client that the outcome is unknown
  };
  struct Producer {
    size_t queue = 0;
    int64_t last = 0;
  };
  struct Consumer {
    std::map<int64_t, int64_t> last;  // by producer
  };
  struct Asked {
    int node = 0;
    bool pushes = false;
    size_t client = 0;
    std::vector<size_t> queues;  // the queues that a consumer waits for
    std::string item;            // the item that a producer pushes
    int64_t began_us = 0;
    int64_t stood_still_us = 0;  // the node's PausedUs when the client asked
    int64_t timeout_us = 0;      // 0: for ever
  };

  void Later(int64_t most_us, void (Queues::*act)(size_t), size_t client);
  void Push(size_t producer);
  void Consume(size_t consumer);
  std::optional<int> AnyNodeUp();
  void Ask(Asked asked, ProgramOperation operation);
  void EndWait(uint64_t id, const Asked& asked, WaitEnd how);
  void Take(const Asked& asked, const std::string& reply, bool sloppy);
  void TakeElement(const Asked& asked, const std::vector<std::string>& texts, bool sloppy);
  void CheckTimeout(const Asked& asked);
  void NoteUnheard(const Asked& asked);
  void Fail(size_t queue, const std::string& what);

  World* const world_;
  Random random_;
  const bool homes_agree_;
  const int64_t grace_us_;
  bool pushes_ = false;
  bool waits_ = false;
  std::vector<Key> keys_;
  std::vector<Queue> queues_;  // by key
  std::vector<Producer> producers_;
  std::vector<Consumer> consumers_;
  std::map<uint64_t, Asked> asked_;
  uint64_t last_id_;
  uint64_t popped_ = 0;
  int64_t lost_us_ = -1;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
