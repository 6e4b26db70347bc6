#include "cluster/requests/ranges/local_keys.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "storage/collection/merge.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// Skipping a record costs this much less than listing it.
constexpr uint64_t kSkipsPerLook = 16;

bool IsWanted(const Replica& replica, const ScanRequest& request, uint32_t slot) {
  return slot <= request.last_slot &&
         (!request.lean || replica.sums().ValueCount(request.db, static_cast<uint16_t>(slot)) > 0);
}

// Lists the records of one run of slots after another.
class PageFiller {
 public:
  PageFiller(const ScanRequest& request, const View& view, LocalPage* page)
      : request_(request), view_(view), page_(page) {}

  // The page also ends with the bounds of the stretch.
  void Limit(const Stretch& stretch, const SliceTimer& timer) {
    most_records_ = stretch.most_records;
    most_bytes_ = stretch.most_bytes;
    timer_ = timer;
  }
  bool is_full() const { return is_full_; }
  bool Visit(const Position& position, ScannedRecord& met) {
    // Dead records and records of other databases cost time, too.
    const uint64_t most_spent = (uint64_t{request_.count} * 10 + 1000) * kSkipsPerLook;
    const uint64_t at = ToCursor(position);
    // A page never ends inside a cursor's prefix.
    const bool is_limited =
        records_ >= most_records_ || bytes_ >= most_bytes_ || (records_ > 0 && timer_.IsOver());
    if ((alive_ >= request_.count || spent_ >= most_spent || is_limited) && at != last_cursor_) {
      page_->next = at;
      is_full_ = true;
      return false;
    }
    last_cursor_ = at;
    ++records_;
    bytes_ += std::min(met.ByteSize(), kLargeObjectBytes);
    const bool skips = request_.lean && !met.HoldsValueOf(request_.db);
    spent_ += skips ? 1 : kSkipsPerLook;
    if (!skips) List(met);
    return true;
  }

 private:
  void List(ScannedRecord& met) {
    const auto& record = met.Head();
    const Object* const object = record && record->db == request_.db ? met.Outline() : nullptr;
    if (object == nullptr) return;
    const KeyType type = TypeOf(*object, view_);
    if (type != KeyType::kNone) ++alive_;
    Object head = HasCollection(*object) ? Object{.context = SeenIn(*object), .siblings = {}}
                                         : WithoutBytes(*object);
    page_->entries.push_back({std::string(record->key), type, std::move(head)});
  }

  const ScanRequest& request_;
  const View view_;
  LocalPage* const page_;
  uint64_t most_records_ = UINT64_MAX;
  uint64_t most_bytes_ = UINT64_MAX;
  SliceTimer timer_;
  uint64_t records_ = 0;
  uint64_t bytes_ = 0;
  uint64_t spent_ = 0;
  uint32_t alive_ = 0;
  uint64_t last_cursor_ = kCursorEnd;
  bool is_full_ = false;
};

}  // namespace

Stretch StretchOfPage(const Replica& replica, const ScanRequest& request) {
  // One thread reads them page by page, well within replica-timeout.
  constexpr uint64_t kMostBytes = 256 << 10;
  constexpr uint32_t kMostRecords = 4096;
  constexpr uint32_t kLeastRecords = 64;
  Position first = FromCursor(request.cursor);
  while (first.slot < request.last_slot && !IsWanted(replica, request, first.slot)) {
    first = {static_cast<uint16_t>(first.slot + 1), 0, 0};
  }
  const uint32_t records = 2 * std::min(request.count, kMostRecords) + kLeastRecords;
  return {first, {request.last_slot, UINT64_MAX, UINT64_MAX}, records, kMostBytes};
}

LocalPage ScanLocally(const Replica& replica, const ScanRequest& request, const View& view,
                      const SliceTimer& timer) {
  // Bounds the search for the end of a run: most pages end long before that.
  constexpr uint32_t kLongestRun = 64;
  const auto is_wanted = [&](uint32_t slot) { return IsWanted(replica, request, slot); };
  LocalPage page;
  page.next = CursorAfterSlot(request.last_slot);
  PageFiller filler(request, view, &page);
  if (replica.MayBeCold()) filler.Limit(StretchOfPage(replica, request), timer);
  WalkBudget budget;  // the page has its own bounds
  const Position from = FromCursor(request.cursor);
  for (uint32_t slot = from.slot; slot <= request.last_slot; ++slot) {
    if (!is_wanted(slot)) continue;
    const Position first = std::max(from, {static_cast<uint16_t>(slot), 0, 0});
    while (slot + 1 < first.slot + kLongestRun && is_wanted(slot + 1)) ++slot;
    const Position last{static_cast<uint16_t>(slot), UINT64_MAX, UINT64_MAX};
    page.failed = !replica.Walk(first, last, &budget, std::bind_front(&PageFiller::Visit, &filler));
    if (page.failed || filler.is_full()) break;
  }
  return page;
}

KeyCount CountLocally(const Replica& replica, const Ring& ring, uint32_t db, uint32_t partition) {
  return replica.CountKeys(db, ring.FirstSlot(partition), ring.LastSlot(partition));
}

std::vector<uint32_t> DatabasesInUse(const NodeContext& context) {
  std::vector<uint32_t> in_use;
  for (uint32_t db = 0; db < context.options.programs.databases; ++db) {
    const std::optional<uint16_t> only = context.state->settings.keys.SlotOfAll(db);
    const KeyCount count =
        context.replica.CountKeys(db, only.value_or(0), only.value_or(kSlotCount - 1));
    if (count.keys > 0) in_use.push_back(db);
  }
  return in_use;
}

}  // namespace cartwheel
