#include "cluster/replica/sweeps.h"

#include <algorithm>
#include <string>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/replica/ends.h"

namespace cartwheel {

bool SweepFlushed(StorageEngine* engine, uint32_t db, uint64_t flushed_before, uint32_t budget,
                  Position* from, const Position& last, const SliceTimer& timer,
                  const BeforeDrop& before_drop, const KeyPlacement* keys, const OnKept& on_kept) {
  if (engine->TakesNothing() || engine->HoldsBulkWork()) return true;
  constexpr uint32_t kDropCost = 10;
  std::vector<Position> dead;
  bool more = false;
  const auto scanned = engine->Scan(*from, last, [&](const Position& position, ScannedRecord& met) {
    if (budget-- == 0 || (position != *from && timer.IsOver())) {
      *from = position;
      more = true;
      return false;
    }
    const auto& record = met.Head();
    const bool is_in =
        record && (record->db == db || (db == UINT32_MAX && record->db < kSelectableDatabases));
    if (!is_in) return true;
    const Object* const outline = met.Outline();
    if (outline == nullptr) return true;
    const Object& object = *outline;
    if (AllFlushed(object, flushed_before) ||
        (keys != nullptr && keys->SlotOf(record->db, record->key) != position.slot % kSlotCount)) {
      if (before_drop && !before_drop(position, met)) return true;
      dead.push_back(position);
      budget -= std::min(budget, kDropCost - 1);
    } else if (on_kept) {
      on_kept(position, met);
    }
    return true;
  });
  for (const Position& position : dead) engine->Drop(position);
  return scanned.has_value() && more;
}

Result<std::optional<StoredRecord>> LookAt(StorageEngine* engine, const Position& position) {
  const auto show = [](const OpenRecord* open) {
    return StoredRecord{ScannedRecord({}, open), open->sequence};
  };
  if (const OpenRecord* const open = engine->FindOpen(position)) return show(open);
  auto found = engine->Peek(position);
  if (found && found->has_value() && (*found)->is_open) return show(engine->FindOpen(position));
  if (found && found->has_value() && (*found)->unread && !HasOutline((*found)->image)) {
    found = engine->Get(position);
  }
  if (!found) return std::unexpected(found.error());
  if (!found->has_value()) return std::nullopt;
  return StoredRecord{ScannedRecord((*found)->image, nullptr, engine->disk_reads()),
                      (*found)->sequence};
}

std::optional<KeyOutline> OutlineAt(StorageEngine* engine, const Position& position) {
  auto stored = LookAt(engine, position);
  if (!stored || !stored->has_value()) return std::nullopt;
  ScannedRecord& record = (*stored)->record;
  if (record.Outline() == nullptr) return std::nullopt;
  const RecordView& head = *record.Head();
  return KeyOutline{{head.db, std::string(head.key)}, record.TakeOutline(), head.version_hash};
}

}  // namespace cartwheel
