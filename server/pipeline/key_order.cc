#include "server/pipeline/key_order.h"

#include <algorithm>

#include "base/hash.h"
#include "server/execution/programs.h"
#include "server/process/server.h"

namespace cartwheel {
namespace {

constexpr size_t kFewReads = 32;

uint64_t HashKey(uint32_t db, std::string_view key) { return Hash64(key, db); }

bool RunsScript(const Command& command) { return (command.flags & kRunsScript) != 0; }
bool MayUseAllKeys(const Command& command) {
  return (command.flags & (kAllKeys | kRunsScript)) != 0;
}
bool IsPlainRead(const Command& command) { return !MayWrite(command) && !RunsScript(command); }

// Calls mostly finish in their order, so the hash is near the front.
bool EraseOne(uint64_t hash, std::vector<uint64_t>* hashes) {
  const auto found = std::ranges::find(*hashes, hash);
  if (found == hashes->end()) return false;
  hashes->erase(found);
  return true;
}

}  // namespace

// A script stays in the slot of its first key. Without keys it may go to any slot.
std::optional<uint64_t> KeyOrder::SlotHashOf(const Command& script, uint32_t db,
                                             Words words) const {
  std::optional<uint64_t> hash;
  if (!server_->node->serves()) return hash;
  ForEachKey(script, words, [&](size_t index) {
    if (!hash) hash = Hash64("slot", server_->node->SlotOf({db, words[index]}));
  });
  return hash;
}

bool KeyOrder::ConflictsWithClaims(const Command& command, uint32_t db, Words words) const {
  const bool writes = MayWrite(command);
  if (all_.Against(writes) == 0) return false;
  if (const auto slot = RunsScript(command) ? SlotHashOf(command, db, words) : std::nullopt) {
    const auto found = keys_.find(*slot);
    return all_.Against(writes) > of_slots_.Against(writes) ||
           (found != keys_.end() && found->second.Against(writes) > 0);
  }
  // Publish only after pending writes finish, so that subscribers can read them.
  if ((command.flags & kPubSub) != 0 && (command.flags & kMayReplicate) != 0) {
    return all_.writers > 0;
  }
  if (MayUseAllKeys(command)) return all_.Against(writes) > 0;
  const bool at_home = RunsAtHome(command);
  bool conflict = false;
  ForEachKey(command, words, [&](size_t index) {
    if (of_all_keys_.Against(writes) > 0) conflict = true;
    const uint64_t hash = HashKey(db, words[index]);
    if (writes && std::ranges::count(few_reads_, hash) > 0) conflict = true;
    const auto found = keys_.find(hash);
    if (found == keys_.end()) return;
    const Claims& claims = found->second;
    // Programs of one key run in their order, and need not wait for each other here.
    if (at_home && claims.readers == 0 && claims.writers == claims.at_home) return;
    conflict = conflict || claims.Against(writes) > 0;
  });
  return conflict;
}

void KeyOrder::Claim(const Command& command, uint32_t db, Words words,
                     std::vector<uint64_t>* hashes) {
  const bool writes = MayWrite(command);
  ++all_.Of(writes);
  if (MayUseAllKeys(command)) ++of_all_keys_.Of(writes);
  const bool at_home = RunsAtHome(command);
  const auto claim = [&](uint64_t hash) {
    hashes->push_back(hash);
    if (IsPlainRead(command) && few_reads_.size() < kFewReads) return few_reads_.push_back(hash);
    Claims& claims = keys_[hash];
    ++claims.Of(writes);
    claims.at_home += at_home ? 1 : 0;
  };
  if (!RunsScript(command)) {
    ForEachKey(command, words, [&](size_t index) { claim(HashKey(db, words[index])); });
  } else if (const auto slot = SlotHashOf(command, db, words)) {
    ++of_slots_.Of(writes);
    claim(*slot);
  }
}

void KeyOrder::Release(const Command& command, std::span<const uint64_t> hashes) {
  const bool writes = MayWrite(command);
  --all_.Of(writes);
  if (MayUseAllKeys(command)) --of_all_keys_.Of(writes);
  if (RunsScript(command) && !hashes.empty()) --of_slots_.Of(writes);
  const bool at_home = RunsAtHome(command);
  for (const uint64_t hash : hashes) {
    if (IsPlainRead(command) && EraseOne(hash, &few_reads_)) continue;
    const auto found = keys_.find(hash);
    Claims& claims = found->second;
    --claims.Of(writes);
    claims.at_home -= at_home ? 1 : 0;
    if (claims.readers + claims.writers == 0) keys_.erase(found);
  }
}

}  // namespace cartwheel
