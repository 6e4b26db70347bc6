#include "server/pipeline/key_order.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/hash.h"
#include "server/execution/programs.h"
#include "server/execution/server.h"

namespace cartwheel {
namespace {

constexpr size_t kFewReads = 32;

uint64_t HashKey(uint32_t db, std::string_view key) { return Hash64(key, db) << 1; }

bool RunsScript(const Command& command) { return (command.flags & kRunsScript) != 0; }
bool MayUseAllKeys(const Command& command) {
  return (command.flags & (kAllKeys | kRunsScript)) != 0;
}

// Calls mostly finish in their order, so the hash is near the front.
bool EraseOne(uint64_t hash, std::vector<uint64_t>* hashes) {
  const auto found = std::ranges::find(*hashes, hash);
  if (found == hashes->end()) return false;
  hashes->erase(found);
  return true;
}

// A large call takes another link to its home, and a blocking one may run again later.
bool HomeKeepsOrder(const KeyOrder::Request& request) {
  if (request.command.action.program == nullptr ||
      ((request.command.flags & kBlocking) != 0 && !request.in_run))
    return false;
  if (request.stays_direct && request.command.handler != RunProgram) return false;
  size_t bytes = 0;
  for (const std::string_view word : request.words) bytes += word.size() + 1;
  return bytes < Bytes::kLarge;
}

}  // namespace

uint16_t KeyOrder::SlotOf(const Request& request, size_t index) const {
  return server_->node->cluster().state().settings.keys.SlotOf(request.db, request.words[index]);
}

// A script stays in the slot of its first key. Without keys it may go to any slot.
std::optional<uint16_t> KeyOrder::FirstSlotOf(const Request& request) const {
  std::optional<uint16_t> slot;
  ForEachKey(request.command, request.words, [&](size_t index) {
    if (!slot) slot = SlotOf(request, index);
  });
  return slot;
}

bool KeyOrder::ReadMustWait(const Request& request) const {
  const Command& command = request.command;
  // Publish only after pending writes finish, so that subscribers can read them.
  const bool publishes = (command.flags & kPubSub) != 0 && (command.flags & kMayReplicate) != 0;
  if (publishes || request.in_exec || MayUseAllKeys(command)) return true;
  bool waits = false;
  ForEachKey(command, request.words, [&](size_t index) {
    const auto found = keys_.find(HashKey(request.db, request.words[index]));
    waits =
        waits || all_.all_keys_writers > 0 || (found != keys_.end() && found->second.writers > 0);
  });
  return waits;
}

bool KeyOrder::ScriptMustWait(const Request& request) const {
  if (request.in_exec || all_.all() > all_.slot_writers ||
      all_.all_keys_writers > all_.slot_scripts)
    return true;
  const std::optional<uint16_t> slot = FirstSlotOf(request);
  if (!slot) return true;
  const auto before = slots_.find(*slot);
  return before != slots_.end() &&
         (!request.in_run || before->second.at_home < before->second.writers);
}

bool KeyOrder::KnowsSlotsOf(uint32_t db) const {
  const Layouts& layouts = server_->node->cluster().state().layouts;
  return slots_.empty() || (layout_epoch_ == layouts.epoch && layouts.closed != db);
}

bool KeyOrder::WaitsForOtherKind(const Request& request) const {
  if (!WaitsBehind(WriteKindOf(request.command, request.counts_as_write), kinds_)) return false;
  return slots_.size() != 1 || all_.writers != all_.slot_writers ||
         FirstSlotOf(request) != slots_.begin()->first;
}

bool KeyOrder::IsBeingRead(const Request& request) const {
  bool is_read = false;
  ForEachKey(request.command, request.words, [&](size_t index) {
    const uint64_t hash = HashKey(request.db, request.words[index]);
    const auto found = keys_.find(hash);
    is_read = is_read || std::ranges::count(few_reads_, hash) > 0 ||
              (found != keys_.end() && found->second.readers > 0);
  });
  return is_read;
}

// Whether more writes of the slot are likely to follow. They would have to wait for a direct one,
// unless this node stores it alone and at once.
bool KeyOrder::BeginsRun(const Request& request) const {
  const ClusterState& state = server_->node->cluster().state();
  if (state.IsStrict(request.db)) return true;
  return request.is_followed && state.members.size() > 1 &&
         (waits_for_slot_ || state.settings.keys.together.Contains(request.db));
}

KeyOrder::Verdict KeyOrder::JudgeWrite(const Request& request) {
  const Command& command = request.command;
  if (!KnowsSlotsOf(request.db)) return Verdict::kWaits;
  if (kinds_ != 0 && WaitsForOtherKind(request)) return Verdict::kWaits;
  if (MayUseAllKeys(command)) {
    const bool waits = all_.all() > 0 && (!RunsScript(command) || ScriptMustWait(request));
    return waits ? Verdict::kWaits : Verdict::kBegins;
  }
  const bool wants_home = command.handler == RunProgram || BeginsRun(request);
  if (all_.all() == 0 && !wants_home) {
    waits_for_slot_ = false;
    return Verdict::kBegins;
  }
  if (all_.all() == 0 && KeysOf(command, request.words).count == 1) {
    waits_for_slot_ = false;
    return HomeKeepsOrder(request) ? Verdict::kBeginsAtHome : Verdict::kBegins;
  }
  if (all_.all_keys_readers > 0 || all_.all_keys_writers > all_.slot_scripts ||
      (all_.readers > 0 && IsBeingRead(request)))
    return Verdict::kWaits;
  std::optional<uint16_t> last;
  bool has_one_slot = true;
  SlotClaims before;
  ForEachKey(command, request.words, [&](size_t index) {
    const uint16_t slot = SlotOf(request, index);
    if (last == slot) return;
    has_one_slot = !std::exchange(last, slot);
    if (const auto found = slots_.find(slot); found != slots_.end()) before = found->second;
  });
  const bool at_home =
      (wants_home || before.at_home > 0) && has_one_slot && HomeKeepsOrder(request);
  if (before.writers > 0 && !(at_home && before.at_home == before.writers)) {
    waits_for_slot_ = true;
    return Verdict::kWaits;
  }
  if (!last && all_.slot_scripts > 0) return Verdict::kWaits;
  if (request.in_exec && all_.all() > before.writers) return Verdict::kWaits;
  waits_for_slot_ = false;
  return at_home ? Verdict::kBeginsAtHome : Verdict::kBegins;
}

void KeyOrder::Claim(const Request& request, QueuePlace* place) {
  const Command& command = request.command;
  const bool writes = request.Writes();
  const auto count = [&](uint32_t ClaimCounts::*kind) {
    ++(all_.*kind);
    ++(place->claims.*kind);
  };
  count(writes ? &ClaimCounts::writers : &ClaimCounts::readers);
  if (MayUseAllKeys(command))
    count(writes ? &ClaimCounts::all_keys_writers : &ClaimCounts::all_keys_readers);
  if (writes) {
    const WriteKind kind = WriteKindOf(command, request.counts_as_write);
    if ((place->write_kinds & BitOf(kind)) == 0) ++of_kind_[std::to_underlying(kind)];
    place->write_kinds |= BitOf(kind);
    kinds_ |= BitOf(kind);
  }
  bool has_slot = false;
  const auto claim_slot = [&](uint16_t slot) {
    if (!std::exchange(has_slot, true)) count(&ClaimCounts::slot_writers);
    const std::pair claim(slot, place->at_home);
    if (!place->slots.empty() && place->slots.back() == claim) return;
    place->slots.push_back(claim);
    if (slots_.empty()) layout_epoch_ = server_->node->cluster().state().layouts.epoch;
    SlotClaims& claims = slots_[slot];
    claims = {claims.writers + 1, claims.at_home + (place->at_home ? 1 : 0)};
  };
  if (RunsScript(command)) {
    if (const std::optional<uint16_t> slot = FirstSlotOf(request)) {
      count(&ClaimCounts::slot_scripts);
      claim_slot(*slot);
    }
    return;
  }
  ForEachKey(command, request.words, [&](size_t index) {
    const uint64_t hash = HashKey(request.db, request.words[index]);
    place->key_hashes.push_back(hash + (writes ? 1 : 0));
    if (!writes && few_reads_.size() < kFewReads) return few_reads_.push_back(hash);
    ++keys_[hash].Of(writes);
    if (writes) claim_slot(SlotOf(request, index));
  });
}

void KeyOrder::Release(const QueuePlace& place) {
  all_.Subtract(place.claims);
  for (unsigned kinds = place.write_kinds; kinds != 0; kinds &= kinds - 1) {
    const int kind = std::countr_zero(kinds);
    if (--of_kind_[kind] == 0) kinds_ &= ~BitOf(static_cast<WriteKind>(kind));
  }
  for (const uint64_t claim : place.key_hashes) {
    const bool writes = claim % 2 != 0;
    if (!writes && EraseOne(claim, &few_reads_)) continue;
    const auto found = keys_.find(claim - claim % 2);
    --found->second.Of(writes);
    if (found->second.sum() == 0) keys_.erase(found);
  }
  for (const auto& [slot, at_home] : place.slots) {
    const auto found = slots_.find(slot);
    found->second.at_home -= at_home ? 1 : 0;
    if (--found->second.writers == 0) slots_.erase(found);
  }
}

}  // namespace cartwheel
