#include "server/execution/key_load.h"

#include <absl/container/inlined_vector.h>

#include "base/coding.h"
#include "commands/key_options.h"
#include "server/table/command_keys.h"

namespace cartwheel {
namespace {

using LoadedKeys = absl::InlinedVector<std::string_view, 16>;

bool HasOnlyFirstKey(const Command& command) {
  const KeyRange& range = command.keys[0];
  return range.first == 1 && range.last == 1 && command.keys[1].first == 0 &&
         (range.flags & kKeyNotKey) == 0;
}

LoadedKeys LoadedKeysOf(const Command& command, std::span<const std::string_view> words) {
  LoadedKeys keys;
  for (const UsedKey& key : KeysUsedBy(command, words)) {
    if ((key.flags & kKeyNotKey) == 0) keys.push_back(key.name);
  }
  return keys;
}

void AddToKeys(Server* server, uint32_t db, std::span<const std::string_view> keys,
               const Load& load) {
  HotKeys* const hot = TrackingHotKeys(*server);
  std::vector<Load>& slots = server->stats.slots;
  const bool is_sampled = hot != nullptr && hot->Samples();
  const bool needs_slot = !slots.empty() || (hot != nullptr && hot->selects_slots());
  for (size_t i = 0; i < keys.size(); ++i) {
    const Load part = load.Part(i, keys.size());
    const uint16_t slot =
        needs_slot ? server->node->cluster().state().settings.keys.SlotOf(db, keys[i]) : 0;
    if (!slots.empty()) slots[slot].Add(part);
    if (hot != nullptr && hot->Selects(slot, part, is_sampled)) hot->AddKey(db, keys[i], part);
  }
}

[[gnu::noinline]] void AddToKeysOf(Server* server, uint32_t db, const Command& command,
                                   std::span<const std::string_view> words, const Load& load) {
  if (HasOnlyFirstKey(command)) return AddToKeys(server, db, words.subspan(1, 1), load);
  if (command.keys[0].first != 0) AddToKeys(server, db, LoadedKeysOf(command, words), load);
}

}  // namespace

// The usual command has one key, and needs no slot.
void CountLoad(Server* server, uint32_t db, const Command& command,
               std::span<const std::string_view> words, const Load& load) {
  HotKeys* const hot = TrackingHotKeys(*server);
  if (hot != nullptr) hot->AddCommand(load);
  if (hot == nullptr || hot->selects_slots() || !server->stats.slots.empty() ||
      !HasOnlyFirstKey(command))
    return AddToKeysOf(server, db, command, words, load);
  if (hot->Samples()) hot->AddKey(db, words[1], load);
}

void PackKeys(const Command& command, std::span<const std::string_view> words,
              std::string* packed) {
  for (const std::string_view key : LoadedKeysOf(command, words)) PutBytes(packed, key);
}

void CountPackedLoad(Server* server, uint32_t db, std::string_view packed, const Load& load) {
  if (HotKeys* const hot = TrackingHotKeys(*server)) hot->AddCommand(load);
  LoadedKeys keys;
  for (Reader in(packed); !in.done();) keys.push_back(in.Bytes());
  AddToKeys(server, db, keys, load);
}

void ShareExecTime(Server* server, uint32_t db, const std::deque<QueuedCommand>& commands,
                   int64_t duration_us) {
  const Load whole{.us = static_cast<uint64_t>(duration_us)};
  size_t index = 0;
  for (const QueuedCommand& queued : commands) {
    if (queued.command->name == "select")
      db = ParseDatabase(queued.words[1], server->options.databases).value_or(db);
    const LoadedKeys words(queued.words.begin(), queued.words.end());
    AddToKeys(server, db, LoadedKeysOf(*queued.command, words),
              whole.Part(index++, commands.size()));
  }
}

void ShareExecTime(Server* server, const CommandRun& run, const CommandRun::Command& transaction,
                   int64_t duration_us) {
  const Load whole{.us = static_cast<uint64_t>(duration_us)};
  if (transaction.keys.count == 1) {
    const std::string_view key = run.KeyOf(transaction);
    return AddToKeys(server, transaction.db, {&key, 1}, whole);
  }
  size_t index = 0;
  run.ForEachPart(transaction, [&](const CommandRow& row, CommandRun::Words words) {
    AddToKeys(server, transaction.db, LoadedKeysOf(AsCommand(row), words),
              whole.Part(index++, transaction.queued + 1U));
  });
}

}  // namespace cartwheel
