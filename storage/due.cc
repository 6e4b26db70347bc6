#include "storage/due.h"

#include <algorithm>
#include <optional>

#include "storage/cell.h"
#include "storage/collection/liveness.h"
#include "storage/collection/paged_record.h"
#include "storage/collection/removal.h"
#include "storage/collection/roots.h"
#include "storage/conflict.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr int64_t kAtOnceMs = kDueStepMs;

int64_t RoundedUp(int64_t ms) {
  if (ms > kLatestDueMs - kDueStepMs) return kNotDue;
  return std::max(kAtOnceMs, (ms + kDueStepMs - 1) / kDueStepMs * kDueStepMs);
}

void NoteEnd(int64_t expires_at_ms, DueTimes* times) {
  int64_t& first_ms = (*times)[DueKind::kExpiry];
  if (expires_at_ms != 0) first_ms = std::min(first_ms, RoundedUp(expires_at_ms));
}

void NoteFirstDeadline(int64_t deadline_ms, DueTimes* times) {
  if (deadline_ms != 0) (*times)[DueKind::kFields] = RoundedUp(deadline_ms);
}

int64_t LastEventOf(uint64_t hybrid_time, int64_t expires_at_ms) {
  return RoundedUp(std::max(static_cast<int64_t>(hybrid_time >> 16), expires_at_ms));
}

[[gnu::noinline]] DueTimes DueOfDecoded(std::string_view image) {
  const auto record = ReadOutline(image);
  Object object;
  if (!record || !DecodeOutline(record->outline, &object)) return {};
  DueTimes times = DueOf(object);
  const bool may_conflict = object.siblings.size() > 1 && HoldsValue(object);
  const bool is_in_conflict = may_conflict && ShowsConflict(record->outline, HasOutline(image));
  times[DueKind::kConflict] = is_in_conflict ? kConflictDueMs : kNotDue;
  return times;
}

}  // namespace

void DueTimes::Lower(const DueTimes& other) {
  for (const DueKind kind : kDueKinds) (*this)[kind] = std::min((*this)[kind], other[kind]);
}

[[gnu::noinline]] DueTimes DueOf(const Object& object) {
  DueTimes times;
  if (LacksTombstone(object)) NoteEnd(kAtOnceMs, &times);
  if (object.elements) {
    NoteEnd(KeyExpiryOf(*object.elements), &times);
    if (!object.siblings.empty()) NoteEnd(RemnantsEndOf(object), &times);
    NoteFirstDeadline(object.elements->FirstDeadline(), &times);
    const int64_t from_ms = object.elements->CoversNothing() ? 0 : AwaitsRootFrom(object);
    if (from_ms != 0) times[DueKind::kReaping] = RoundedUp(from_ms);
  }
  bool may_go = object.context.size() > kLongContext;
  int64_t last_ms = 0;
  for (const Sibling& sibling : object.siblings) {
    if (sibling.kind == Kind::kValue) NoteEnd(object.ExpiryOf(sibling), &times);
    may_go = may_go || sibling.kind == Kind::kTombstone;
    last_ms = std::max(last_ms, LastEventOf(sibling.time, sibling.EndMs()));
  }
  if (may_go && !object.siblings.empty() && !object.elements) times[DueKind::kReaping] = last_ms;
  if (object.siblings.size() > 1 && IsInConflict(object))
    times[DueKind::kConflict] = kConflictDueMs;
  return times;
}

DueTimes DueOf(const Cell& cell) {
  static_assert(Cell::kMostActors < kLongContext);
  DueTimes times;
  if (cell.has_value()) {
    NoteEnd(cell.expires_at_ms(), &times);
  } else {
    times[DueKind::kReaping] = LastEventOf(cell.hybrid_time(), cell.expires_at_ms());
  }
  return times;
}

// The usual objects are not decoded.
[[gnu::flatten, gnu::noinline]] DueTimes DueOf(std::string_view image) {
  if (image.empty()) return {};
  if (IsPaged(image)) [[unlikely]] {
    DueTimes times;
    if (const auto head = PagedHeadOf(image)) {
      times[DueKind::kExpiry] = head->due_ms;
      NoteFirstDeadline(head->first_deadline_ms, &times);
    }
    return times;
  }
  const auto record = ParseRecord(image);
  if (!record) return {};
  Glance glance;
  if (!GlanceAt(record->outline, kLongContext, &glance)) return DueOfDecoded(image);
  if (!record->has_value && (!glance.kind || !glance.elements.empty())) return DueOfDecoded(image);
  DueTimes times;
  if (glance.kind == Kind::kValue) NoteEnd(glance.expires_at_ms, &times);
  if (!glance.elements.empty()) {
    const Elements::Ends ends = Elements::EndsOf(glance.elements);
    NoteFirstDeadline(ends.first_deadline_ms, &times);
    if (!ends.may_expire) return times;
    const std::optional<int64_t> expires_at_ms = OwnExpiryOf(ends);
    if (!expires_at_ms) return DueOfDecoded(image);
    NoteEnd(*expires_at_ms, &times);
  } else if (glance.kind == Kind::kTombstone) {
    times[DueKind::kReaping] = LastEventOf(glance.time, glance.expires_at_ms);
  }
  return times;
}

}  // namespace cartwheel
