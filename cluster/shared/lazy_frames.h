// LazyFrames keeps the frames for which no client waits, such as a write's third copy, until they
// can share a packet (docs/internals/requests.md). A lazy frame leaves ahead of the next other
// frame of its link, or when its time or room is up. So it keeps its place, and is only late.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/api/effects.h"

namespace cartwheel {

class LazyFrames {
 public:
  static constexpr int64_t kMostUs = 4000;
  static constexpr size_t kMostBytes = 64 << 10;  // of one link

  // Takes the lazy sends out of the outbox that must wait, and puts those in that are due.
  void EndTurn(int64_t mono_us, Outbox* outbox) {
    if (due_us_ <= mono_us || !outbox->sends.empty()) Sort(mono_us, outbox);
  }
  // No frame waits until then.
  void PauseUntil(int64_t mono_us) {
    paused_until_us_ = std::max(paused_until_us_, mono_us);
    if (!empty()) due_us_ = 0;
  }
  bool empty() const { return due_us_ == INT64_MAX; }
  int64_t NextDeadline() const { return due_us_; }

 private:
  // Requests and responses have a connection each.
  struct Link {
    NodeId to = 0;
    bool response = false;
    int64_t due_us = INT64_MAX;
    Outbox kept = {};
    // Of the present turn:
    size_t new_bytes = 0;
    bool leaves = false;
  };

  void Sort(int64_t mono_us, Outbox* outbox);
  Link* Find(const Send& send);
  void Release(Link* link, Outbox* outbox);

  std::vector<Link> links_;  // those that have had a lazy frame
  int64_t due_us_ = INT64_MAX;
  int64_t paused_until_us_ = INT64_MIN;
};

}  // namespace cartwheel
