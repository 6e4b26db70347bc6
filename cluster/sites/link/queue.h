// Queue: the writes that wait in this node's memory for one other site. It has a *line* for each
// receiver there. A line's writes leave in their order, in compressed messages, and stay until the
// receiver has answered. If a receiver is down or full, its writes go to another replica.
//
// The queue drops what is too old or too much. A comparison makes up for that
// (cluster/sites/link/comparer.h).
//
// Invariant: `bytes_` counts the writes of all parcels, and a line's `sent_bytes` its sent ones.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "base/compression.h"
#include "cluster/sites/link/far_site.h"

namespace cartwheel::sites {

class Queue {
 public:
  Queue(NodeContext* context, const FarSite* site, Compressor* compressor, int64_t mono_us);

  // As OtherSites::Send.
  void Add(int64_t mono_us, const Rope& writes, uint16_t first_slot);
  // The writes so far leave without the usual wait for more.
  void Hurry(int64_t mono_us);

  void OnStored(const NodeStep& step, NodeId from, const SiteStored& stored);
  void OnPeerLost(NodeId peer);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return next_us_; }

  // What has become of the writes that were added between these times.
  enum class Fate : uint8_t { kStored, kWaits, kDropped };
  Fate FateOf(int64_t from_us, int64_t to_us) const;
  // The same, but only for the partitions that have had a receiver all the time.
  Fate FateOfRouted(int64_t from_us, int64_t to_us) const;
  // Whether a write of that time, or a later one, has found no receiver for the partition.
  bool HasLackedReceiver(uint32_t partition, int64_t from_us) const;
  size_t bytes() const { return bytes_; }
  // The bytes that have a receiver, with a share for each collection that it must pull.
  size_t BacklogBytes() const;
  // Whether a large value that was added before that time is still on its way.
  bool HasLargeBefore(int64_t mono_us) const;
  // Whether any waiting write has a receiver.
  bool IsSending() const;
  // When the oldest waiting write was added.
  std::optional<int64_t> OldestUs() const;
  // No dropped write is later. A start counts as a drop.
  int64_t dropped_us() const { return dropped_us_; }
  uint64_t dropped_bytes() const { return dropped_bytes_; }

 private:
  static constexpr size_t kParcelBytes = 64 << 10;

  // The writes of one message.
  struct Parcel {
    Rope writes = {};
    uint16_t slot = 0;  // if the writes are not flat
    int64_t first_us = 0;
    int64_t last_us = 0;
    bool takes_more = true;
    size_t offered_bytes = 0;  // of the collections that its receiver must pull
    uint64_t request = 0;
    int64_t first_sent_us = 0;
    int64_t sent_us = 0;
    int sends = 0;
    uint64_t ticket = 0;  // of its segments

    bool is_large() const { return offered_bytes > 0 || writes.size() >= kSlowBytes; }
  };
  struct Line {
    std::deque<Parcel> sent;  // by the time of sending
    std::deque<Parcel> unsent;
    size_t sent_bytes = 0;
    int64_t answered_us = 0;
    int64_t took_us = 0;           // how long a parcel takes at present
    int64_t answered_sent_us = 0;  // when the latest answered parcel had left
    uint64_t addition = 0;         // the last one that had a write for this line
  };

  void Route(const Rope& writes, uint16_t first_slot, int64_t first_us, int64_t last_us);
  Parcel& ParcelFor(Line* line, int64_t first_us, int64_t last_us);
  void FollowSite();
  bool IsOld(const Parcel& parcel, int64_t mono_us) const;
  void DropOld(int64_t mono_us);
  void DropOldest();
  Line& LineFor(uint16_t slot, int64_t last_us);
  void NoteDropped(NodeId to, const Parcel& parcel);
  void Pump(const NodeStep& step, NodeId to, Line* line);
  int64_t TookUs(const Parcel& parcel, int64_t mono_us) const;
  int64_t RepeatUs(const Line& line, const Parcel& first) const;
  void RepeatLost(const NodeStep& step, NodeId to, Line* line);
  void KeepOffers(int64_t mono_us);
  bool AwaitsSite(const Parcel& parcel, int64_t mono_us) const;
  template <typename Visit>
  void ForEachParcel(Visit visit, bool only_routed = false) const;
  Fate FateOfKept(int64_t from_us, int64_t to_us, bool only_routed) const;
  bool HasRoom(NodeId to, const Line& line, int64_t mono_us) const;
  void Transmit(const NodeStep& step, NodeId to, Line* line, Parcel parcel);

  NodeContext* context_;
  const FarSite* site_;
  Compressor* compressor_;
  std::map<NodeId, Line> lines_;   // 0: no replica lives
  std::vector<NodeId> receivers_;  // by partition
  uint64_t shape_ = 0;
  uint64_t additions_ = 0;
  uint64_t last_request_;  // starts at random, so that answers to an earlier run match nothing
  size_t bytes_ = 0;
  int64_t dropped_us_;
  int64_t routed_dropped_us_ = dropped_us_;
  std::map<uint32_t, int64_t> unrouted_us_;  // by partition: its latest write without a receiver
  uint64_t dropped_bytes_ = 0;
  int64_t hurried_us_ = 0;
  int64_t silent_us_ = INT64_MIN;  // when the site was last found silent
  int64_t kept_us_ = 0;            // of the last KeepOffers
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel::sites
