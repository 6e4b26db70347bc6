// Liveness: this node's opinion of which peers are alive. It is never gossiped (Dynamo, section
// 4.8.3). A peer is down after node-timeout of silence, until any message arrives. It is also down
// after a lost link or a request that timed out. Then only an answer to our own request or probe
// revives it. So a link that works one way does not flap.
//
// A live peer stalls if its answer is much later than usual, and it also ignores a ping. Reads and
// plain writes then prefer other nodes, until the peer answers anything. The peer still gets every
// write, and no fallback keeps hints for it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {

class Liveness {
 public:
  Liveness(NodeId self, int64_t node_timeout_us) : self_(self), node_timeout_us_(node_timeout_us) {}

  // New members are taken for alive until node-timeout has passed. `site` is this node's.
  void SetMembers(const std::vector<Member>& members, int64_t mono_us, uint8_t site = 0);

  void Heard(NodeId peer, int64_t mono_us);     // any message
  void Answered(NodeId peer, int64_t mono_us);  // an answer to our own request or probe
  void Suspect(NodeId peer);                    // a request timed out, or its link was lost

  // An operation has waited for the peer for half of `patience_us`: the caller must send a ping,
  // once. If the peer then answers nothing for as long again, it stalls.
  enum class Doubted : uint8_t { kPing, kWait, kStalls };
  Doubted Doubt(NodeId peer, int64_t patience_us, int64_t mono_us);
  // Records the round trip of a ping.
  void Measure(NodeId peer, int64_t took_us, int64_t mono_us);
  // Much longer than the peer usually takes to answer.
  int64_t PatienceUs(NodeId peer) const;
  // The usual round trip of a ping; 0: unknown.
  int64_t UsualUs(NodeId peer) const;

  bool IsAlive(NodeId peer) const;
  // Whether the node has peers in its site, and all of them are down.
  bool IsAlone() const {
    const auto is_gone = [](const Peer& peer) {
      return peer.suspect || peer.silent || peer.is_far;
    };
    return has_near_peers_ && std::ranges::all_of(peers_, is_gone);
  }
  // When this node last heard a peer after a general silence, in which it had given one up. The
  // fault may have been its own, so the others may be alive, too.
  int64_t back_us() const { return back_us_; }
  // When the peer's last message arrived.
  int64_t HeardUs(NodeId peer) const;
  // It is alive and does not stall.
  bool IsPrompt(NodeId peer) const;
  // Marks silent peers as down. Call it regularly.
  void Expire(int64_t mono_us);
  // This node was paused for `us`. That time does not count as the peers' silence.
  void Forgive(int64_t us);

  // A peer whose liveness has changed since the last call.
  struct Transition {
    NodeId id;
    bool alive;
  };
  std::vector<Transition> TakeTransitions();
  // Whether IsAlive may have changed for any peer since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }

  // This node's link to the peer is new.
  void NoteLink(NodeId peer, int64_t mono_us);
  // Returns the peers whose links have brought no answer for node-timeout, and counts anew.
  std::vector<NodeId> TakeSilentLinks(int64_t mono_us);
  // Whether to ping the peer now, because it is down and has just spoken.
  bool WantsPingBack(NodeId peer, int64_t mono_us);

  // Returns the peers that are due for a ping. All peers get pings, which measure their round
  // trips.
  std::vector<NodeId> ToProbe(int64_t mono_us);

 private:
  static constexpr int64_t kLeastPatienceUs = 30'000;
  static constexpr int64_t kFirstPatienceUs = 400'000;  // until a ping was answered
  static constexpr int64_t kPingBackUs = 100'000;
  // Pings that waited for the same stall are answered together and count once.
  static constexpr int64_t kMeasureUs = 250'000;

  struct Peer {
    NodeId id;
    int64_t heard_us;
    int64_t link_us;  // its last answer, or the beginning of its link
    int64_t probed_us = 0;
    int64_t pinged_back_us = 0;
    int64_t doubted_us = 0;   // when Doubt asked for a ping; any answer clears it
    int64_t measured_us = 0;  // when usual_us last changed
    int64_t usual_us = 0;     // the usual round trip of a ping; 0: unknown
    bool suspect = false;
    bool silent = false;
    bool stalls = false;
    bool reported_alive = true;
    bool is_far = false;  // it is of another site
  };

  Peer* Find(NodeId id);
  const Peer* Find(NodeId id) const;

  NodeId self_;
  int64_t node_timeout_us_;
  std::vector<Peer> peers_;  // by id
  int64_t heard_any_us_ = 0;
  int64_t back_us_ = INT64_MIN;
  bool gave_up_unheard_ = false;  // a peer went down after `heard_any_us_`
  bool has_near_peers_ = false;
  bool changed_ = false;
};

}  // namespace cartwheel
