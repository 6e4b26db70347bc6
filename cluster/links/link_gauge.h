// LinkGauge: what this node has measured of its link to each peer (docs/internals/transfers.md).
// All transfers ask it how much they may have in flight, and whether a late answer may still come.
// It sends nothing. Times are in mono_us.
//
// Invariant: each window lies between kLeastWindowBytes and kMostWindowBytes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>

#include "cluster/api/types.h"

namespace cartwheel {

struct NodeContext;

class LinkGauge {
 public:
  enum class Direction : uint8_t { kOut, kIn };

  explicit LinkGauge(const NodeContext* context) : context_(context) {}

  // Whether the peer is a member of another site.
  bool IsFar(NodeId peer) const;

  // A transfer sends no more while it has this many bytes unanswered.
  size_t Window(NodeId peer, Direction direction) const;
  struct Sample {
    size_t bytes = 0;      // that are answered now
    size_t in_flight = 0;  // including those
    int64_t took_us = 0;
    int64_t most_delay_us = 0;  // beyond the round trip; a later answer shrinks the window
  };
  void FitWindow(NodeId peer, Direction direction, const Sample& sample);
  // After a loss.
  void ResetWindow(NodeId peer, Direction direction);

  // A transfer has sent these bytes without waiting for the window.
  void NoteBurst(NodeId peer, size_t bytes) { peers_[peer].burst_bytes += bytes; }
  // Whether such bytes have lately held up a ping.
  bool IsCongested(NodeId peer, int64_t now_us) const;

  // A transfer of `size` bytes in all, to or from the peer, has advanced.
  void NoteProgress(NodeId peer, int64_t began_us, size_t size, int64_t now_us);
  // Whether the link explains why a request has no answer yet: no later ping has one either, or a
  // transfer that is about as old or older still advances. Later transfers do not count, so the
  // result turns false even on a link that is never idle.
  bool IsUnderWay(NodeId peer, int64_t sent_us, int64_t now_us) const;
  // Whether such a transfer advances on any link.
  bool AnyAdvances(int64_t sent_us, int64_t now_us) const;
  // When the latest answered ping had left, or when the link was lost.
  int64_t EchoUs(NodeId peer) const { return Of(peer).echo_us; }

  void OnPong(NodeId peer, int64_t sent_us, int64_t now_us);
  void OnPeerLost(NodeId peer, int64_t now_us);
  // Call it regularly.
  void Expire(int64_t now_us);

 private:
  static constexpr size_t kLeastWindowBytes = 64 << 10;
  static constexpr size_t kMostWindowBytes = 2 << 20;

  struct Peer {
    std::array<size_t, 2> windows{kLeastWindowBytes, kLeastWindowBytes};  // by direction
    int64_t trip_us = 0;  // the shortest usual round trip; 0: unknown
    int64_t echo_us = 0;
    size_t burst_bytes = 0;  // halves at each prompt pong
    int64_t congested_until_us = 0;
    // For the beginning of each slow transfer: until when it counts as advancing.
    std::map<int64_t, int64_t> advancing = {};
  };

  const Peer& Of(NodeId peer) const;
  bool Advances(const Peer& peer, int64_t sent_us, int64_t now_us) const;

  const NodeContext* context_;
  std::map<NodeId, Peer> peers_;
  Peer unknown_;
};

}  // namespace cartwheel
