#include "server/commands/slot_keys.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "server/commands/readable_keys.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// A slot may hold millions of keys, with few in this db. Serve other clients after this many.
constexpr uint32_t kSliceRecords = 10'000;
constexpr int64_t kSlotPauseUs = 1000;

struct SlotKeysState : CallState {
  Position from;
  uint64_t count = 0;  // how many keys to list
  std::vector<std::string> keys;
};

void ReplySlotKeys(Call& call) {
  std::vector<std::string>& keys = call.StateAs<SlotKeysState>().keys;
  if (HidesKeys(call)) KeepReadable(call, &keys);
  ReplyWriter reply = call.Reply();
  reply.Array(keys.size());
  for (const std::string& key : keys) reply.Bulk(key);
}

void ListKeysInSlot(Call& call) {
  SlotKeysState& state = call.StateAs<SlotKeysState>();
  uint32_t looked = 0;
  bool more = false;
  const auto visit = [&](const Position& position, ScannedRecord& met) {
    if (looked++ == kSliceRecords) {
      state.from = position;
      more = true;
      return false;
    }
    const auto& record = met.Head();
    if (record && record->has_value && record->db == call.db()) {
      state.keys.emplace_back(record->key);
    }
    return state.keys.size() < state.count;
  };
  if (state.count > 0) {
    const auto scanned = call.server().engine->Scan(
        state.from, Position{state.from.slot, UINT64_MAX, UINT64_MAX}, visit);
    if (!scanned) return call.Error("ERR " + scanned.error().message);
  }
  if (more) return call.Later(kSlotPauseUs, ListKeysInSlot);
  ReplySlotKeys(call);
}

// A script's call has no owner, and cannot wait for other nodes.
bool AsksReplicas(Call& call, uint16_t slot) {
  const Node& node = *call.server().node;
  if (call.is_abandoned() || !node.cluster().serves()) return false;
  // An unsharded database has no keys in its other slots.
  if (node.cluster().state().settings.keys.SlotOfAll(call.db()).value_or(slot) != slot)
    return false;
  const auto replicas = node.cluster().ring().Replicas(slot);
  return Contains(replicas, node.id()) ? replicas.size() > 1
                                       : call.server().options.ActsAsOneRedis();
}

// Counts the slot's keys in the call's counter. If the state asks for keys, it lists them instead.
void ScanSlot(Call& call, uint64_t cursor) {
  constexpr uint32_t kPageKeys = 1000;
  const ScanOperation next{.db = call.db(),
                           .cursor = cursor,
                           .count = kPageKeys,
                           .r = call.r(),
                           .whole = true,
                           .last_slot = call.StateAs<SlotKeysState>().from.slot};
  call.Start(next, [](Call& asked, Answer& answer) {
    ScanAnswer* const page = asked.Expect<ScanAnswer>(answer);
    if (page == nullptr) return;
    SlotKeysState& state = asked.StateAs<SlotKeysState>();
    const KeyPlacement& placement = asked.server().node->cluster().state().settings.keys;
    for (ScanAnswer::Found& found : page->keys) {
      if (placement.SlotOf(asked.db(), found.key) != state.from.slot) continue;
      ++asked.counter;
      if (state.keys.size() < state.count) state.keys.push_back(std::move(found.key));
    }
    const bool lists = state.count > 0;
    const bool has_more = page->cursor != 0 && page->cursor >> kCursorHashBits == state.from.slot;
    if (has_more && (!lists || state.keys.size() < state.count))
      return ScanSlot(asked, page->cursor);
    lists ? ReplySlotKeys(asked) : asked.Reply().Integer(asked.counter);
  });
}

void BeginSlotKeys(Call& call, uint16_t slot, uint64_t count) {
  auto state = std::make_unique<SlotKeysState>();
  state->from.slot = slot;
  state->count = count;
  call.state = std::move(state);
}

}  // namespace

void ClusterCountKeysInSlot(Call& call) {
  const auto number = ParseInteger(call.arg(2));
  if (!number) return call.Error("ERR value is not an integer or out of range");
  if (*number < 0 || *number >= kSlotCount) return call.Error("ERR Invalid slot");
  const auto slot = static_cast<uint16_t>(*number);
  if (!AsksReplicas(call, slot))
    return call.Reply().Integer(
        static_cast<int64_t>(call.server().engine->ValueCount(call.db(), slot)));
  BeginSlotKeys(call, slot, 0);
  ScanSlot(call, CursorOfSlot(slot));
}

void ClusterGetKeysInSlot(Call& call) {
  const auto number = ParseInteger(call.arg(2));
  const auto count = ParseInteger(call.arg(3));
  if (!number || !count) return call.Error("ERR value is not an integer or out of range");
  if (*number < 0 || *number >= kSlotCount || *count < 0) {
    return call.Error("ERR Invalid slot or number of keys");
  }
  const auto slot = static_cast<uint16_t>(*number);
  BeginSlotKeys(call, slot, static_cast<uint64_t>(*count));
  *count > 0 && AsksReplicas(call, slot) ? ScanSlot(call, CursorOfSlot(slot))
                                         : ListKeysInSlot(call);
}

}  // namespace cartwheel
