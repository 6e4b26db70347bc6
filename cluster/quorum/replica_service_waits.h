// ReplicaService, at requests that wait for a large value. Only its own files include this.
#pragma once

#include <algorithm>

#include "cluster/links/pulls.h"
#include "cluster/quorum/replica_service.h"

namespace cartwheel {

// If the asker waits for an answer, tells it to wait longer.
inline void SayLarge(const NodeStep& step, NodeId asker, uint64_t request, uint16_t slot,
                     size_t bytes) {
  if (request == 0 || bytes == 0) return;
  const auto most = static_cast<uint32_t>(std::min<size_t>(bytes, UINT32_MAX));
  step.Respond(asker, LargeAnswer{request, most, slot});
}

// Pulls::ReadyToMerge. If the request waits, tells its sender to wait longer.
template <typename Request>
bool MayMergeNow(NodeContext* context, const NodeStep& step, NodeId from, const Request& request,
                 const KeyRef& key, std::string_view object) {
  if (context->pulls.ReadyToMerge(step, from, key, object)) return true;
  SayLarge(step, from, request.request, request.slot, context->replica.OpenBytes(key.place()));
  return false;
}

template <typename Request>
bool ReplicaService::HasValues(const NodeStep& step, NodeId from, const Request& request,
                               std::span<const Position> places, size_t bytes) {
  if (!context_->waits.IsLarge(bytes)) return true;
  if (context_->waits.Ready(step, from, request, {.places = places, .value_bytes = bytes})) {
    return true;
  }
  if constexpr (requires { request.request; }) {
    SayLarge(step, from, request.request, request.slot, bytes);
  }
  return false;
}

template <typename Request>
bool ReplicaService::HasPulled(const NodeStep& step, NodeId from, const Request& request,
                               const KeyRef& key, std::string_view object) {
  if (context_->pulls.Ready(step, from, key, object, Pulls::Purpose::kMerge)) return true;
  SayLarge(step, from, request.request, request.slot, Pulls::SizeOf(object));
  return false;
}

}  // namespace cartwheel
