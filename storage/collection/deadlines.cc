#include "storage/collection/deadlines.h"

#include <algorithm>
#include <utility>

#include "base/sort.h"
#include "storage/collection/interruption.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {
namespace {

bool IsPastDeadline(const Entry& entry, int64_t wall_ms) {
  return entry.deadline_ms != 0 && entry.deadline_ms <= wall_ms;
}

// Whether `live` is the same number as `ended`, and was not begun anew after that had ended.
bool CarriesOn(const Entry& live, const Entry& ended) {
  return (live.counter || ended.counter) && live.base() == ended.base() &&
         static_cast<int64_t>(live.Inserted().time >> 16) < ended.deadline_ms;
}

}  // namespace

int64_t DeadlineOf(const Element& field) {
  int64_t last_ms = 0;
  for (const Entry& entry : field.entries) {
    if (entry.deadline_ms == 0) return 0;
    last_ms = std::max(last_ms, entry.deadline_ms);
  }
  return last_ms;
}

[[gnu::noinline]] void KeepShownEntries(int64_t wall_ms, Element* field) {
  auto& entries = field->entries;
  if (entries.size() < 2) {
    if (HasExpired(*field, wall_ms)) entries.clear();
    return;
  }
  // An extension keeps the increments that the other side has made before the deadline.
  const auto is_shown = [&](const Entry& entry) {
    if (entry.is_tombstone()) return true;
    return !IsPastDeadline(entry, wall_ms) || std::ranges::any_of(entries, [&](const Entry& other) {
      return !IsPastDeadline(other, wall_ms) && CarriesOn(other, entry);
    });
  };
  Element shown;
  for (const Entry& entry : entries) {
    if (is_shown(entry)) shown.entries.push_back(entry);
  }
  StableSort(&shown.entries, std::greater<>(), &Entry::Written);
  entries = std::move(shown.entries);
}

size_t CountExpiredIfReadable(const Elements& elements, int64_t wall_ms) {
  size_t count = 0;
  if (elements.FindDeadlines() == nullptr) return count;
  (void)RunInterruptible([&] { count = elements.CountExpired(wall_ms); });
  return count;
}

size_t CountExpiredInMemory(const Elements& elements, int64_t wall_ms) {
  PageFile* const file = elements.file();
  PageReader reader(file != nullptr ? &file->cache() : nullptr, PageReader::IfCold::kInterrupt);
  const PageReader::Scope scope(&reader);
  return CountExpiredIfReadable(elements, wall_ms);
}

bool HaveAllFieldsExpired(const Elements& elements, int64_t wall_ms) {
  const ElementTable* const deadlines = elements.FindDeadlines();
  return deadlines != nullptr && deadlines->size() == elements.Count(ElementKind::kHash) &&
         CountExpiredIfReadable(elements, wall_ms) == deadlines->size();
}

}  // namespace cartwheel
