#include "cluster/replica/sweeps.h"

#include <algorithm>

namespace cartwheel {

bool SweepFlushed(StorageEngine* engine, uint32_t db, uint64_t flushed_before, uint32_t budget,
                  Position* from, const Position& last) {
  if (engine->TakesNothing()) return true;
  constexpr uint32_t kDropCost = 10;
  std::vector<Position> dead;
  bool more = false;
  const auto scanned =
      engine->ScanOutlines(*from, last, [&](const Position& position, ScannedRecord& met) {
        if (budget-- == 0) {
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
        if (AllFlushed(object, flushed_before)) {
          dead.push_back(position);
          budget -= std::min(budget, kDropCost - 1);
        }
        return true;
      });
  for (const Position& position : dead) engine->Drop(position);
  return scanned.has_value() && more;
}

bool SweepExpired(Replica* replica, int64_t wall_ms, uint32_t budget, ExpiryWalk* walk,
                  std::vector<Key>* gone, std::vector<EndedKey>* ended) {
  StorageEngine* const engine = replica->engine();
  if (engine->TakesNothing()) return true;
  const auto leave = [walk](int64_t end_ms) {
    walk->first_end_ms = std::min(walk->first_end_ms, end_ms);
  };
  struct Over {
    Position position;
    Key key;
    bool is_all;  // no string of the key lives
  };
  std::vector<Over> over;
  bool more = false;
  const auto scanned = engine->ScanOutlines(
      walk->from, kLastPosition, [&](const Position& position, ScannedRecord& met) {
        if (budget-- == 0) {
          walk->from = position;
          more = true;
          return false;
        }
        const auto& record = met.Head();
        const Object* const outline = record ? met.Outline() : nullptr;
        if (outline == nullptr) return true;
        const Object& object = *outline;
        const bool is_empty = LacksTombstone(object);
        if (!record->has_value && !is_empty) return true;
        const int64_t over_ms = object.elements && !is_empty ? KeyExpiryOf(*object.elements) : 0;
        if (!IsHint(position) && (is_empty || over_ms != 0)) {
          leave(over_ms);
          // A concurrent write may outlive the expiry. The home would then delete nothing.
          if (over_ms <= wall_ms && !IsAlive(object, {wall_ms, 0})) {
            ended->push_back({{record->db, std::string(record->key)}, over_ms});
          }
        }
        bool any_over = false;
        for (const Sibling& sibling : object.siblings) {
          const int64_t end_ms = EndOf(object, sibling);
          if (end_ms > wall_ms) leave(end_ms);
          any_over = any_over || (end_ms != 0 && end_ms <= wall_ms);
        }
        if (any_over) {
          over.push_back({position,
                          {record->db, std::string(record->key)},
                          object.Newest({wall_ms, 0}) == nullptr});
        }
        return true;
      });
  for (const auto& [position, name, is_all] : over) {
    if (replica->EmptyExpired({position, name.db, name.bytes}, is_all, wall_ms))
      gone->push_back(name);
  }
  if (!scanned) leave(0);  // the next walk tries again
  return scanned.has_value() && more;
}

}  // namespace cartwheel
