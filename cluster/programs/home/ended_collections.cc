#include "cluster/programs/home/ended_collections.h"

#include <algorithm>
#include <string>
#include <utility>

#include "commands/node_programs.h"
#include "commands/program_call.h"

namespace cartwheel {

// The deletion also ends elements on a replica that got a PERSIST while it was cut off. So the home
// first asks all replicas. An absent replica delays the deletion for ten minutes at most.
std::optional<ProgramOperation> DeletionOf(const NodeContext& context, const EndedKey& ended,
                                           const Now& now) {
  constexpr int64_t kPatienceMs = 600'000;
  const Key& key = ended.key;
  const uint16_t slot = context.SlotOf(key);
  if (context.homes.Of(slot) != context.self()) return std::nullopt;
  const bool asks_all = now.wall_ms - ended.expired_at_ms < kPatienceMs;
  const auto replicas = context.ring->Replicas(slot);
  const auto is_alive = [&](NodeId node) {
    return node == context.self() || context.liveness.IsAlive(node);
  };
  if (asks_all && !std::ranges::all_of(replicas, is_alive)) return std::nullopt;
  const uint8_t r = asks_all ? context.ring->n() : 0;
  ProgramCall call;
  call.commands.push_back({key.db, &kExpireKey, {kExpireKey.name, key.bytes}});
  std::string bytes;
  EncodeCall(call, &bytes);
  return ProgramOperation{.key = key, .call = std::move(bytes), .r = r};
}

// R replicas are enough here. An extension is a write of the field, which survives the removal.
ProgramOperation RemovalOfExpiredFields(const NodeContext& context, const Key& key) {
  ProgramCall call;
  call.wants_events = (context.event_flags & (kNotifyKeyspace | kNotifyKeyevent)) != 0;
  call.commands.push_back({key.db, &kExpireFields, {kExpireFields.name, key.bytes}});
  std::string bytes;
  EncodeCall(call, &bytes);
  return {.key = key, .call = std::move(bytes)};
}

}  // namespace cartwheel
