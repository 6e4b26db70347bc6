#include "storage/collection/derived_places.h"

#include <optional>

#include "storage/collection/deadlines.h"
#include "storage/collection/element_number.h"

namespace cartwheel {

[[gnu::noinline]] void ReadDerivedPlaces(const Elements& elements, const Elements::Located& old,
                                         const Element& next) {
  const bool is_member = old.kind == ElementKind::kSortedSet;
  const ElementTable* const table = is_member ? elements.FindScores() : elements.FindDeadlines();
  if (table == nullptr || (!is_member && old.kind != ElementKind::kHash)) return;
  const auto order_of = [is_member](const Element& element) -> std::optional<uint64_t> {
    if (element.IsBare()) return std::nullopt;
    if (is_member) return OrderOfScore(ShownScore(element));
    const auto deadline_ms = static_cast<uint64_t>(DeadlineOf(element));
    return deadline_ms != 0 ? std::optional(deadline_ms) : std::nullopt;
  };
  const std::optional<uint64_t> from = order_of(old.element);
  const std::optional<uint64_t> to = order_of(next);
  if (from == to) return;
  if (from) (void)table->Find({*from, old.key.rest});
  if (!to) return;
  const ElementKey key{*to, old.key.rest};
  const ElementTable::Place place = table->Find(key);
  if (place.index == ElementTable::kUnread) (void)table->ReadyFor(place, {key, {}});
}

}  // namespace cartwheel
