// SiteSubscribers subscribe, unsubscribe and publish at the nodes of all sites.
//
// Each message has a twin, which goes directly to each node with a confirmed subscription. If the
// twin arrives, the message must arrive, too, whatever happens to the other nodes. A node gets the
// messages of a far node at most once, and in order.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class SiteSubscribers {
 public:
  SiteSubscribers(World* world, uint64_t seed) : world_(world), random_(seed) {}

  void Act(int node);
  // Returns false if the answer is for another client.
  bool OnAnswer(int node, const Answer& answer);
  void OnPublished(int node, const Published& published);
  void OnNodeDown(int node);
  // Call it before a node takes a frame.
  void OnFrame(const Delivery& delivery) { WatchLink(delivery.to, delivery.from); }
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  static constexpr uint64_t kFirstId = uint64_t{1} << 52;

  struct Listener {
    uint64_t request = 0;
    bool is_confirmed = false;
  };
  struct Process {
    uint64_t life = 0;
    std::map<std::pair<Subscription, std::string>, Listener> listeners = {};
    std::map<std::pair<int, uint64_t>, size_t> next_from = {};  // by an origin and its life
  };
  struct Message {
    int origin;
    uint64_t life;
    int64_t sent_us;
    uint64_t delays;                       // of all frames until then
    std::map<int, uint64_t> excuses = {};  // ExcusesOf each node with a listener, at that time
    std::set<int> have_twin = {};
    std::set<int> have_message = {};
  };

  void Toggle(int node, Subscription kind, const std::string& name);
  void Send(int node, bool sharded, const std::string& channel);
  void WatchLink(int from, int to);
  // Rises with each fault that may cost a message between these two.
  uint64_t ExcusesOf(int from, int to);
  void CheckOldMessages();

  World* world_;
  Random random_;
  std::map<int, Process> processes_;
  std::map<std::pair<int, int>, uint64_t> doubts_;  // how often one found the other down
  std::vector<Message> messages_;                   // a message's text is its index
  size_t checked_ = 0;
  uint64_t last_id_ = kFirstId;
  std::optional<std::string> failure_;
};

}  // namespace cartwheel::sim
