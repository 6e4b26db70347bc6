// SegmentReceiver joins segments (cluster/links/segment_sender.h), and delivers their message as
// if it had come in one frame. It keeps unfinished contents through a lost link.
//
// Invariant: a content has at most `size` bytes, and `hash` is their hash.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "cluster/shared/node_step.h"

namespace cartwheel {

struct NodeContext;

class SegmentReceiver {
 public:
  explicit SegmentReceiver(NodeContext* context) : context_(context) {}

  // Calls run(step, from) with the message that the segment completes.
  using Run = absl::FunctionRef<void(const NodeStep&, NodeId)>;
  void OnSegment(const NodeStep& step, NodeId from, const FrameSegment& segment, Run run);
  // Call it regularly.
  void Expire(int64_t mono_us);

 private:
  struct Content {
    size_t size = 0;
    std::string part = {};  // until it is whole
    Bytes whole = {};
    uint64_t hash = 0;
    int64_t used_us = 0;

    size_t received() const { return part.size() + whole.size(); }
  };
  using Contents = std::map<uint64_t, Content>;  // by name

  static void Append(std::string_view bytes, Content* content);
  void Deliver(const NodeStep& step, NodeId from, const FrameSegment& last, const Bytes& content,
               Run run);

  NodeContext* context_;
  std::map<NodeId, Contents> contents_;
};

}  // namespace cartwheel
