#include "cluster/quorum/ranges/script_keys.h"

#include <algorithm>
#include <utility>

#include "cluster/quorum/ranges/local_keys.h"

namespace cartwheel {

bool ScriptKeys::Covers(uint32_t db) const {
  return context_->state->settings.keys.SlotOfAll(db) == slot_ && !context_->state->IsStrict(db);
}

template <typename T>
std::optional<T> ScriptKeys::Await(const KeyQuestions::Asked& operation, WorkMeter* meter) {
  if (!meter->pauses()) meter->Stop();  // the script runs again, in slices
  if (meter->stopped()) return std::nullopt;
  has_asked_ = true;
  const uint64_t slice_work = context_->options.programs.slice_work;
  const KeyQuestions::Pending pending = context_->key_questions.Ask(operation);
  while (!pending->has_value() && !meter->stopped()) meter->Spend(slice_work);
  T* const result = meter->stopped() ? nullptr : std::get_if<T>(&(*pending)->result);
  return result != nullptr ? std::optional(std::move(*result)) : std::nullopt;
}

std::optional<KeyPage> ScriptKeys::List(uint32_t db, uint64_t cursor, uint32_t count,
                                        WorkMeter* meter) {
  if (KnowsSlot()) return ListHere(db, cursor, count, meter);
  constexpr uint32_t kLeastAskedKeys = 1000;  // each page takes a round trip
  auto answer = Await<ScanAnswer>(
      ScanOperation{db, cursor, std::max(count, kLeastAskedKeys), r_, true}, meter);
  if (!answer) return std::nullopt;
  KeyPage page{{}, answer->cursor};
  for (auto& [key, type] : answer->keys) page.keys.emplace_back(std::move(key), type);
  return page;
}

std::optional<KeyPage> ScriptKeys::ListHere(uint32_t db, uint64_t cursor, uint32_t count,
                                            WorkMeter* meter) {
  const uint64_t end = CursorAfterSlot(slot_);
  const ScanRequest request{.db = db,
                            .cursor = std::clamp(cursor, CursorOfSlot(slot_), end - 1),
                            .last_slot = slot_,
                            .count = count,
                            .lean = true};
  LocalPage local =
      ScanLocally(context_->replica, request, context_->ViewOf(db, now_).ForClients());
  KeyPage page{{}, local.next < end ? local.next : 0};
  for (LocalPage::Entry& entry : local.entries) {
    if (entry.type != KeyType::kNone) page.keys.emplace_back(std::move(entry.key), entry.type);
  }
  meter->Spend(local.entries.size() * kCommandWork);
  // A page ends early after very many dead keys. Slices then take over.
  if (local.failed || (page.next != 0 && page.keys.size() < count)) meter->Stop();
  return meter->stopped() ? std::nullopt : std::optional(std::move(page));
}

std::optional<uint64_t> ScriptKeys::Count(uint32_t db, WorkMeter* meter) {
  if (KnowsSlot()) return context_->replica.ValueCount(db, slot_);
  const auto answer = Await<CountAnswer>(CountOperation{.db = db, .whole = true}, meter);
  return answer ? std::optional(answer->keys) : std::nullopt;
}

bool ScriptKeys::IsCounted(const KeyName& key) const {
  const Position position = context_->Locate(key.db, key.bytes).position;
  // An expired key counts until the sweep reaches it.
  const View view{.wall_ms = 0, .flushed_before = context_->ViewOf(key.db, now_).flushed_before};
  const auto record = context_->replica.RecordAt(position);
  return record && record->key.db == key.db && TypeOf(record->object, view) != KeyType::kNone;
}

uint64_t ScriptKeys::CursorOf(const KeyName& key) const {
  return ToCursor(context_->Locate(key.db, key.bytes).position);
}

}  // namespace cartwheel
