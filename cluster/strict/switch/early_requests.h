// EarlyRequests keeps the requests of peers that know a later state, while a database is closed
// here. That state may have another layout, so this node cannot tell the slots of their keys yet.
// It keeps such a peer's scans at any time, because that state may have a flush.
// To the sender, it is a delay of the link. See docs/internals/layouts.md.
#pragma once

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "base/memory_budgets.h"
#include "cluster/shared/node_step.h"

namespace cartwheel::strict {

class EarlyRequests {
 public:
  // Keeps the step's frame. Past a bound it drops the frame, as a link may do.
  void Keep(const NodeStep& step, NodeId from) {
    if (bytes_ > kMostEarlyRequestBytes) return;
    Request request{from, step.source, {}};
    for (const std::string_view field : step.fields) {
      request.fields.push_back(step.source.Keep(field));
      bytes_ += sizeof(Request) + field.size();
    }
    requests_.push_back(std::move(request));
  }
  void OnPeerLost(NodeId peer) {
    std::erase_if(requests_, [peer](const Request& request) { return request.from == peer; });
  }
  // Calls run(step, from) for each request, in their order. It may keep a request again.
  template <typename Run>
  void Resume(const NodeStep& step, const Run& run) {
    bytes_ = 0;
    for (const Request& request : std::exchange(requests_, {})) {
      const FrameFields fields(request.fields.begin(), request.fields.end());
      run(NodeStep{step.now, step.effects, request.source, fields}, request.from);
    }
  }

 private:
  struct Request {
    NodeId from = 0;
    Bytes source;
    std::vector<Bytes> fields;
  };

  std::vector<Request> requests_;
  size_t bytes_ = 0;  // of all that were kept since the last Resume
};

}  // namespace cartwheel::strict
