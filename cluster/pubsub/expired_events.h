// ExpiredEvents: decides which nodes announce that a key has expired. Every replica's sweep finds
// the key, and commands may meet it before that. A node remembers each expiry by its key and time,
// so its subscribers hear it once.
//
// A node announces what the first live replica's sweep finds, and what any command meets. With
// `redis-mode cluster`, it does so only for the slots of which it is the first live replica.
//
// The event must precede those of the command, which come from its coordinator. So the coordinator
// hears of the expiry before it gets its answer, and tells the peers that listen.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "cluster/replica/ends.h"
#include "cluster/shared/node_context.h"
#include "commands/notification.h"

namespace cartwheel {

class ExpiredEvents {
 public:
  explicit ExpiredEvents(NodeContext* context) : context_(context) {}

  void Start(const Now& now) { started_ms_ = now.wall_ms; }
  bool AreWanted() const {
    const uint32_t flags = context_->event_flags;
    return (flags & kNotifyExpired) != 0 && (flags & (kNotifyKeyspace | kNotifyKeyevent)) != 0;
  }

  // The node has stood still, so its peers' writes may wait in its sockets. It reads them faster
  // than they came.
  void OnPause(const Now& now, int64_t paused_us) {
    reads_until_us_ = now.mono_us + std::min(paused_us, kMostReadingUs);
  }
  // Whether the sweep might announce a key that a write has renewed, which this node still lacks.
  bool MayBeFalse(const Now& now) const;

  void OnSwept(const NodeStep& step, const EndedKey& ended);
  // A command of that coordinator has met the key. `at_ms` is the key's ExpiredAt, and may be 0.
  void OnMet(const NodeStep& step, const KeyName& key, int64_t at_ms, NodeId coordinator) {
    if (at_ms != 0 && AreWanted()) Meet(step, key, at_ms, coordinator);
  }
  // This node has read the key for a client.
  void OnRead(const NodeStep& step, const KeyName& key, const Object& object);
  void OnNotice(const NodeStep& step, const ExpiredNotice& notice);
  // For an event that no client's coordinator publishes, such as that of expired fields.
  void PublishOwn(const NodeStep& step, const KeyName& key, std::string_view event,
                  uint32_t event_class) const;

 private:
  static constexpr int64_t kMostReadingUs = 1'000'000;
  // With more than this, a node forgets even recent expiries.
  static constexpr size_t kMostRemembered = 400'000;

  void Meet(const NodeStep& step, const KeyName& key, int64_t at_ms, NodeId coordinator);
  // Returns false if the expiry is no news.
  bool Announce(const NodeStep& step, const KeyName& key, int64_t at_ms);
  void TellListeners(const NodeStep& step, const KeyName& key, int64_t at_ms) const;

  NodeContext* context_;
  int64_t started_ms_ = 0;
  int64_t reads_until_us_ = 0;
  absl::flat_hash_set<uint64_t> newer_;  // hashes of expiries
  absl::flat_hash_set<uint64_t> older_;
  int64_t newer_since_us_ = 0;
};

}  // namespace cartwheel
