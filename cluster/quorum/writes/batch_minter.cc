#include "cluster/quorum/writes/batch_minter.h"

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "cluster/leases/grants.h"
#include "cluster/messages/written.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/writes/tombstone.h"

namespace cartwheel {
namespace {

// Whether ReplicaService::OnMint would mint at once.
bool MintsAtOnce(const NodeContext& context, const Now& now, const Position& place, bool may_pass) {
  return !context.waits.WouldPark(place) && !context.HoldOf(place.slot, 0, now).waits &&
         (!may_pass || context.MintsPlain(place.slot));
}

// Answers with a MintResponse.
void MintSingly(NodeContext* context, ReplicaService* service, const NodeStep& step, NodeId from,
                const MintsRequest& request, MintRequest single) {
  NewVersion version;
  std::string replaces;
  if (request.deletes) {
    CODE_PROBE(context, "quorum/minter-lacks-deleted-cell");
    auto tombstone = TombstoneOverCell(context->replica, std::exchange(single.bytes, {}));
    if (!tombstone) {
      ++context->counters.messages_bad;
      return;
    }
    version = *std::move(tombstone);
    EncodeReplaces(version.replaces, version.cuts, &replaces);
    single.kind = Kind::kTombstone;
  }
  std::string given;
  EncodeContext(version.context, &given);
  single.context = given;
  single.replaces = replaces;
  // This step has no frame of its own.
  service->OnMint({step.now, step.effects}, from, single);
}

MintRequest SingleRequest(const MintsRequest& request, size_t index, const BatchedPut& put,
                          uint16_t slot) {
  return {.request = request.request + index,
          .epoch = request.epoch,
          .operation = request.request + index,
          .may_pass = request.may_pass,
          .expires_at_ms = put.expires_at_ms,
          .patience_us = request.patience_us,
          .db = put.db,
          .stamp = request.stamp,
          .key = put.key,
          .context = {},
          .replaces = {},
          .bytes = put.value,
          .slot = slot};
}

// The replicas to which this node sends the new cells. If it has none, the coordinator does that.
NodeList ReceiversOf(const NodeContext& context, NodeId coordinator, const MintsRequest& request,
                     uint16_t slot) {
  NodeList receivers;
  if (!request.spreads || request.epoch != context.epoch()) return receivers;
  for (const NodeId node : context.ring->Replicas(slot)) {
    if (node == coordinator || node == context.self()) continue;
    if (!context.liveness.IsPrompt(node)) return {};
    receivers.push_back(node);
  }
  return receivers;
}

}  // namespace

std::optional<StoredBytes> MintBatched(NodeContext* context, const Now& now, const Position& place,
                                       const BatchedPut& put, uint64_t operation, bool deletes) {
  if (context->holds.Delays(place)) return std::nullopt;
  const KeyRef key{place, put.db, put.key};
  if (deletes) return context->local_writes.DeleteCell(key, operation, put.value, now);
  return context->local_writes.MintCell(key, operation, {put.expires_at_ms, put.value},
                                        context->expired_events.AreWanted(), now);
}

void AnswerMintsRequest(NodeContext* context, ReplicaService* service, const NodeStep& step,
                        NodeId from, const MintsRequest& request) {
  absl::InlinedVector<Position, MintsRequest::kMostPuts> places;
  for (Reader in(request.puts); !in.done();) {
    const BatchedPut put = BatchedPut::Read(&in);
    if (!in.ok() || places.size() == MintsRequest::kMostPuts) {
      ++context->counters.messages_bad;
      return;
    }
    places.push_back(context->Locate(put.db, put.key).position);
  }
  context->replica.LookAhead(places);
  // No request is late before half of its patience. OnMint judges the others.
  const bool is_timely =
      context->transit.Waited(from, request.stamp, step.now.mono_us) <= request.patience_us / 2;
  constexpr size_t kUsualHeadBytes = 64;
  std::string heads;
  heads.reserve(places.size() * kUsualHeadBytes);
  uint64_t after = 0;
  const NodeList receivers =
      places.empty() ? NodeList() : ReceiversOf(*context, from, request, places[0].slot);
  std::string writes;
  if (!receivers.empty()) writes.reserve(request.puts.size() + heads.capacity());
  Reader in(request.puts);
  for (size_t i = 0; i < places.size(); ++i) {
    const BatchedPut put = BatchedPut::Read(&in);
    std::optional<StoredBytes> minted;
    if (is_timely && MintsAtOnce(*context, step.now, places[i], request.may_pass)) {
      minted = MintBatched(context, step.now, places[i], put, request.request + i, request.deletes);
    }
    if (minted) {
      const size_t value_bytes = request.deletes ? 0 : put.value.size();
      PutBytes(&heads, minted->object.substr(0, minted->object.size() - value_bytes));
      after = std::max(after, minted->sequence);
      if (!receivers.empty()) AppendWritten({put.db, put.key}, minted->object, &writes);
      continue;
    }
    PutBytes(&heads, {});
    MintSingly(context, service, step, from, request,
               SingleRequest(request, i, put, places[i].slot));
  }
  step.Respond(from,
               MintsResponse{request.request, context->placement(), heads, !writes.empty(),
                             context->grants.HoldersOf(step.now, places, &Position::slot)},
               after);
  if (writes.empty()) return;
  for (const NodeId node : receivers) {
    step.Request(node,
                 WritesRequest{.request = request.request + MintsRequest::kMostPuts,
                               .epoch = context->epoch(),
                               .stamp = context->StampOf(step.now),
                               .writes = writes,
                               .slot = places[0].slot,
                               .is_plain = !request.deletes,
                               .answer_to = from},
                 after);
  }
}

}  // namespace cartwheel
