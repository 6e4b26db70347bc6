// Tracking: client-side caching
// (https://redis.io/docs/latest/develop/reference/client-side-caching/). It remembers the keys that
// this node's clients have read. It tells the clients when the core announces a change
// (cluster/tracking/change_follower.h). It may invalidate too much, never too little. Clients and
// changes are in tracking.cc, calls in tracking_calls.cc. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/effects.h"
#include "cluster/node/node.h"
#include "io/time/timers.h"
#include "server/options/options.h"
#include "server/session/sessions.h"
#include "server/session/tracking_state.h"
#include "server/tracking/invalidations.h"
#include "server/tracking/tracking_table.h"

namespace cartwheel {

class Tracking {
 public:
  // A command that is about to run.
  struct Request {
    Session& session;
    const Command& command;
    std::span<const std::string_view> words;
    bool in_transaction;  // EXEC runs it
  };

  Tracking(const Options* options, const Now* now, Timers* timers, const Sessions* sessions)
      : options_(options), now_(now), timers_(timers), invalidations_(sessions, now) {}
  void set_node(Node* node) { node_ = node; }

  // Lets the node follow the ring's changes, until no client has tracked for two seconds.
  void Follow();
  // The prefixes are added to those that the client has.
  void Enable(Session* client, const TrackingMode& mode, std::span<const std::string> prefixes);
  void Disable(Session* client);
  void OnChanged(const ChangedKeys& changed);
  // BCAST names only the keys that the user may use. So the client must forget those it has lost.
  void OnRightsChanged(Session* client);

  // --- the calls of a client that tracks ---
  // Before the handler runs. Returns nullptr if the call is of no interest.
  std::unique_ptr<TrackedCall> Begin(const Request& request);
  // `has_changed`: the answer is that of a put or a delete that has made a version.
  static void NoteAnswer(const Command& command, const Answer& answer, bool has_changed,
                         TrackedCall* tracked);
  // The call's reply is in the client's output, so invalidations come behind it.
  void End(Session* client, const TrackedCall& tracked);

  size_t clients() const { return clients_.size(); }
  size_t prefixes() const { return by_prefix_.size(); }
  const TrackingTable& table() const { return table_; }

 private:
  void Tick();
  void InvalidateAll();
  void Broadcast(std::span<const Key> keys);
  void Charge(uint64_t bytes) { spare_bytes_ -= std::min(spare_bytes_, bytes); }
  void InvalidateLeftOut();
  void Evict();
  // The client, if it still tracks the keys that it reads.
  Session* FindReader(uint64_t id) const;
  ChangeCount& LastChangeOf(std::string_view key);
  void EndReads(Session* client, const TrackedCall& tracked);
  void EndWrites(Session* client, const TrackedCall& tracked);

  const Options* options_;
  const Now* now_;
  Timers* timers_;
  Node* node_ = nullptr;
  Invalidations invalidations_;
  TrackingTable table_;
  std::set<uint64_t> clients_;
  std::map<std::string, std::set<uint64_t>> by_prefix_;  // the clients with BCAST
  int64_t follow_until_us_ = 0;
  // The invalidations of a turn have one budget. Past it, a client is told to drop all its keys.
  int64_t turn_us_ = -1;
  uint64_t spare_bytes_ = 0;
  std::set<uint64_t> left_out_;
  ChangeCount changes_ = kBeforeAllChanges + 1;
  ChangeCount last_change_of_all_ = changes_;
  // Indexed by the hash of a key, so keys may share an entry. Empty while the node does not follow.
  std::vector<ChangeCount> last_changes_;
};

}  // namespace cartwheel
