// Replica, the sweeps: they walk over the records of this node, some at a time, and drop the values
// that have ended.
#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/replica/ends.h"
#include "cluster/replica/replica.h"
#include "storage/object_outline.h"

namespace cartwheel {

bool Replica::SweepFlushed(uint32_t db, uint64_t flushed_before, uint32_t budget, Position* from,
                           const Position& last) {
  if (engine_->TakesNothing()) return true;
  constexpr uint32_t kDropCost = 10;
  std::vector<Position> dead;
  bool more = false;
  const auto scanned =
      engine_->Scan(*from, last, [&](const Position& position, std::string_view image) {
        if (budget-- == 0) {
          *from = position;
          more = true;
          return false;
        }
        const auto record = ReadOutline(image);
        const bool is_in =
            record && (record->db == db || (db == UINT32_MAX && record->db < kSelectableDatabases));
        if (!is_in) return true;
        Object object;
        if (!DecodeOutline(record->outline, &object)) return true;
        if (AllFlushed(object, flushed_before)) {
          dead.push_back(position);
          budget -= std::min(budget, kDropCost - 1);
        }
        return true;
      });
  for (const Position& position : dead) engine_->Drop(position);
  return scanned.has_value() && more;
}

bool Replica::SweepExpired(int64_t wall_ms, uint32_t budget, Position* from, bool* later,
                           std::vector<Key>* gone, std::vector<EndedKey>* ended) {
  if (engine_->TakesNothing()) {
    *later = true;
    return true;
  }
  struct Over {
    Position position;
    Key key;
    bool is_all;  // no string of the key lives
  };
  std::vector<Over> over;
  bool more = false;
  const auto scanned =
      engine_->Scan(*from, kLastPosition, [&](const Position& position, std::string_view image) {
        if (budget-- == 0) {
          *from = position;
          more = true;
          return false;
        }
        const auto record = ReadOutline(image);
        Object object;
        if (!record || !DecodeOutline(record->outline, &object)) return true;
        const bool is_empty = LacksTombstone(object);
        if (!record->has_value && !is_empty) return true;
        const int64_t over_ms = object.elements && !is_empty ? KeyExpiryOf(*object.elements) : 0;
        if (!IsHint(position) && (is_empty || over_ms != 0)) {
          *later = true;
          // A concurrent write may outlive the expiry. The home would then delete nothing.
          if (over_ms <= wall_ms && !IsAlive(object, {wall_ms, 0})) {
            ended->push_back({{record->db, std::string(record->key)}, over_ms});
          }
        }
        bool any_over = false;
        for (const Sibling& sibling : object.siblings) {
          const int64_t end_ms = EndOf(object, sibling);
          if (end_ms != 0) (end_ms <= wall_ms ? any_over : *later) = true;
        }
        if (any_over) {
          over.push_back({position,
                          {record->db, std::string(record->key)},
                          object.Newest({wall_ms, 0}) == nullptr});
        }
        return true;
      });
  for (const auto& [position, name, is_all] : over) {
    const KeyRef key{position, name.db, name.bytes};
    StoredVersion version;
    if (!Load(key, &version, {.all = is_all}) || version.hash == 0) continue;
    DropDeadBytes(&version.object, {wall_ms, 0});
    if (!IsAlive(version.object, {wall_ms, 0})) gone->push_back(name);
    Store(key, version.object, version.hash, version.mark, {});
  }
  return scanned.has_value() && more;
}

}  // namespace cartwheel
