#include "cluster/quorum/ranges/local_keys.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "storage/collection/merge.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// Skipping a record costs this much less than listing it.
constexpr uint64_t kSkipsPerLook = 16;
// While records may be cold, one thread reads them page by page, well within replica-timeout.
constexpr uint64_t kMostColdBytes = 256 << 10;

uint32_t MostColdRecords(const ScanRequest& request) {
  constexpr uint32_t kMostRecords = 4096;
  constexpr uint32_t kLeastRecords = 64;
  return 2 * std::min(request.count, kMostRecords) + kLeastRecords;
}

bool IsWanted(const Replica& replica, const ScanRequest& request, uint32_t slot) {
  return slot <= request.last_slot &&
         (!request.lean || replica.sums().ValueCount(request.db, static_cast<uint16_t>(slot)) > 0);
}

void DescribeEvents(const Object& collection, Object* head) {
  head->context = SeenIn(collection);
  if (collection.context.Covers(head->context)) return;
  head->elements = Elements();
  head->elements->cover = head->context;
  head->elements->cover.Subtract(collection.context);
  head->elements->NoteTime(collection.elements->latest());
}

// Lists the records of one run of slots after another.
class PageFiller {
 public:
  PageFiller(const ScanRequest& request, const View& view, bool checks_all, LocalPage* page)
      : request_(request), view_(view), checks_all_(checks_all), page_(page) {}

  // The page also ends with the records that a thread has read first.
  void LimitForCold(const SliceTimer& timer) {
    most_records_ = MostColdRecords(request_);
    most_bytes_ = kMostColdBytes;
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
    if (!skips || (checks_all_ && !met.Head())) List(position, met);
    return true;
  }

 private:
  void List(const Position& position, ScannedRecord& met) {
    const auto& record = met.Head();
    const Object* const object = record && record->db == request_.db ? met.Outline() : nullptr;
    if (!record) page_->damaged.push_back(position);
    if (object == nullptr) return;
    const KeyType type = TypeOf(*object, view_);
    if (type != KeyType::kNone) ++alive_;
    const bool shows_string = !HasCollection(*object) || type == KeyType::kString;
    Object head = shows_string ? WithoutBytes(*object) : Object();
    if (HasCollection(*object)) DescribeEvents(*object, &head);
    page_->entries.push_back({std::string(record->key), type, std::move(head)});
  }

  const ScanRequest& request_;
  const View view_;
  // Damage may hide a value. In a strict database, no second replica would list it.
  const bool checks_all_;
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

// Calls `visit` with the parts of the slot from `from` on that may hold values, until it returns
// false.
template <typename Visit>
void ForEachRunOfValues(const LeafTable& table, Position from, const Visit& visit) {
  while (const std::optional<FineRun> run = table.NextValues(from)) {
    if (!visit(std::max(from, run->first_position()), run->last_position())) return;
    if (run->end == kFineLeavesPerSlot) return;
    from = FineRun{from.slot, run->end, kFineLeavesPerSlot}.first_position();
  }
}

// nullptr if the page must pass all records of the slot.
const LeafTable* MapFor(const Replica& replica, const ScanRequest& request, uint32_t slot) {
  return request.lean ? replica.MapOfValues(static_cast<uint16_t>(slot)) : nullptr;
}

}  // namespace

std::vector<Stretch> StretchesOfPage(const Replica& replica, const ScanRequest& request) {
  constexpr size_t kMostStretches = 32;
  Position from = FromCursor(request.cursor);
  while (from.slot < request.last_slot && !IsWanted(replica, request, from.slot)) {
    from = {static_cast<uint16_t>(from.slot + 1), 0, 0};
  }
  const uint32_t records = MostColdRecords(request);
  const LeafTable* const map = MapFor(replica, request, from.slot);
  if (map == nullptr) {
    return {{from, {request.last_slot, UINT64_MAX, UINT64_MAX}, records, kMostColdBytes}};
  }
  std::vector<Stretch> stretches;
  uint64_t expected = 0;
  ForEachRunOfValues(*map, from, [&](const Position& first, const Position& last) {
    stretches.push_back({first, last, static_cast<uint32_t>(records - expected), kMostColdBytes});
    const uint64_t leaves = last.fine_leaf() - first.fine_leaf() + 1;
    expected += 1 + leaves * map->records(first.slot) / kFineLeavesPerSlot;
    return expected < records && stretches.size() < kMostStretches;
  });
  for (Stretch& stretch : stretches) stretch.most_bytes /= stretches.size();
  return stretches;
}

LocalPage ScanLocally(const Replica& replica, const ScanRequest& request, const View& view,
                      const SliceTimer& timer) {
  // Bounds the search for the end of a run: most pages end long before that.
  constexpr uint32_t kLongestRun = 64;
  const auto joins_run = [&](uint32_t slot) {
    return IsWanted(replica, request, slot) && MapFor(replica, request, slot) == nullptr;
  };
  LocalPage page;
  page.next = CursorAfterSlot(request.last_slot);
  PageFiller filler(request, view, replica.IsStrict(request.db), &page);
  if (replica.MayBeCold()) filler.LimitForCold(timer);
  WalkBudget budget;  // the page has its own bounds
  const auto goes_on = [&] { return !page.failed && !filler.is_full(); };
  const auto walk = [&](const Position& first, const Position& last) {
    page.failed = !replica.Walk(first, last, &budget, std::bind_front(&PageFiller::Visit, &filler));
    return goes_on();
  };
  const Position from = FromCursor(request.cursor);
  for (uint32_t slot = from.slot; slot <= request.last_slot && goes_on(); ++slot) {
    if (!IsWanted(replica, request, slot)) continue;
    const Position first = std::max(from, {static_cast<uint16_t>(slot), 0, 0});
    if (const LeafTable* const map = MapFor(replica, request, slot)) {
      ForEachRunOfValues(*map, first, walk);
      continue;
    }
    while (slot + 1 < first.slot + kLongestRun && joins_run(slot + 1)) ++slot;
    walk(first, {static_cast<uint16_t>(slot), UINT64_MAX, UINT64_MAX});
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
