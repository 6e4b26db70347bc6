#include "cluster/quorum/ranges/local_conflicts.h"

#include <algorithm>
#include <utility>

namespace cartwheel {
namespace {

// Returns the next positions in the index, and sets the page's end.
std::vector<Position> NextConflicts(const Replica& replica, const ScanRequest& request,
                                    LocalPage* page) {
  constexpr size_t kMostRecords = 1000;
  constexpr size_t kMostColdRecords = 64;
  constexpr size_t kMostEntries = 10 * kMostRecords;  // the index keeps outdated ones for a while
  const size_t most =
      std::clamp<size_t>(request.count, 1, replica.MayBeCold() ? kMostColdRecords : kMostRecords);
  std::vector<Position> positions;
  size_t entries = 0;
  uint64_t last_cursor = kCursorEnd;
  page->next = CursorAfterSlot(request.last_slot);
  const auto visit = [&](const Due& entry, bool is_current) {
    if (entry.position.slot > request.last_slot) return false;
    // A page never ends inside a cursor's prefix.
    const uint64_t at = ToCursor(entry.position);
    if ((positions.size() >= most || ++entries > kMostEntries) && at != last_cursor) {
      page->next = at;
      return false;
    }
    last_cursor = at;
    if (is_current) positions.push_back(entry.position);
    return true;
  };
  const Due after{kConflictDueMs, FromCursor(request.cursor)};
  page->failed = !replica.due().ScanDue(DueKind::kConflict, after, visit);
  return positions;
}

}  // namespace

LocalPage ListConflictsLocally(const Replica& replica, const ScanRequest& request,
                               const View& view) {
  LocalPage page;
  for (const Position& position : NextConflicts(replica, request, &page)) {
    auto record = replica.RecordAt(position);
    if (!record || record->key.db != request.db) continue;
    // The index learns of an expiry or a flush only from the sweep.
    const Object& object = record->object;
    const auto is_live = [&](const Sibling& sibling) { return object.IsLive(sibling, view); };
    if (std::ranges::count_if(object.siblings, is_live) < 2) continue;
    page.entries.push_back({std::move(record->key.bytes), KeyType::kString, WithoutBytes(object)});
  }
  return page;
}

std::vector<Stretch> StretchesOfConflicts(const Replica& replica, const ScanRequest& request) {
  LocalPage page;
  std::vector<Stretch> stretches;
  for (const Position& position : NextConflicts(replica, request, &page))
    stretches.push_back(Stretch::Of(position, Reach::kOutline));
  return stretches;
}

}  // namespace cartwheel
