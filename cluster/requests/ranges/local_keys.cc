#include "cluster/requests/ranges/local_keys.h"

#include <utility>

#include "storage/collection/merge.h"
#include "storage/record.h"

namespace cartwheel {

LocalPage ScanLocally(const StorageEngine& engine, uint32_t db, uint64_t cursor, uint16_t last_slot,
                      uint32_t count, const View& view) {
  // Dead records and records of other databases cost time, too. So a page looks at this many at
  // most.
  const uint64_t look_at_most = uint64_t{count} * 10 + 1000;
  LocalPage page;
  page.next = CursorAfterSlot(last_slot);
  uint64_t looked = 0;
  uint32_t alive = 0;
  uint64_t last_cursor = kCursorEnd;
  const Position last{last_slot, UINT64_MAX, UINT64_MAX};
  const auto scanned = engine.ScanOutlines(
      FromCursor(cursor), last, [&](const Position& position, ScannedRecord& met) {
        const uint64_t at = ToCursor(position);
        // A page never ends inside a cursor's prefix.
        if ((alive >= count || looked >= look_at_most) && at != last_cursor) {
          page.next = at;
          return false;
        }
        last_cursor = at;
        ++looked;
        const auto& record = met.Head();
        if (!record || record->db != db) return true;
        const Object* const outline = met.Outline();
        if (outline == nullptr) return true;
        const Object& object = *outline;
        const KeyType type = TypeOf(object, view);
        if (type != KeyType::kNone) ++alive;
        page.entries.push_back(
            {std::string(record->key), type,
             object.elements ? Object{.context = SeenIn(object), .siblings = {}} : object});
        return true;
      });
  page.failed = !scanned.has_value();
  return page;
}

uint64_t CountLocally(const Replica& replica, const Ring& ring, uint32_t db, uint32_t partition) {
  uint64_t keys = 0;
  for (uint32_t slot = ring.FirstSlot(partition); slot <= ring.LastSlot(partition); ++slot) {
    keys += replica.ValueCount(db, static_cast<uint16_t>(slot));
  }
  return keys;
}

}  // namespace cartwheel
