// Elements, at the derived order of a sorted set by score.
#include <optional>
#include <vector>

#include "storage/collection/element_number.h"
#include "storage/collection/elements.h"

namespace cartwheel {

void Elements::OrderEarly() const {
  constexpr size_t kMembers = 512;
  if (Count(ElementKind::kSortedSet) == kMembers) OrderByScore(nullptr);
}

[[gnu::noinline]] const ElementTable& Elements::OrderByScore(WorkMeter* meter) const {
  if (const ElementTable* const scores = FindScores()) return *scores;
  std::vector<ElementTable::Element> places;
  places.reserve(Count(ElementKind::kSortedSet));
  // A short script would gain nothing if it gave up after this work.
  WorkMeter* const pausing = meter != nullptr && meter->pauses() ? meter : nullptr;
  const BlockList& blocks = Find(ElementKind::kSortedSet)->blocks();
  const bool has_bare = Find(ElementKind::kSortedSet)->size() != Count(ElementKind::kSortedSet);
  for (BlockList::Spot spot; spot != blocks.end(); spot = blocks.After(spot)) {
    const ElementBlock block = blocks[spot];
    for (size_t index = 0; index < block.count(); ++index) {
      const PackedElement member = block.At(index);
      Spend(pausing, kReadElementWork);
      if (LoneEntry entry; !has_bare && ReadLoneEntry(member.data, &entry)) {
        places.push_back({{OrderOfScore(ScoreOf(entry.value)), member.key.rest}, {}});
        continue;
      }
      Element element;
      Read(member.data, &element);
      if (!element.IsBare())
        places.push_back({{OrderOfScore(ShownScore(element)), member.key.rest}, {}});
    }
  }
  SortMetered(meter, &places, [](const auto& a, const auto& b) { return a.key < b.key; });
  // Another program may have built this order during our pauses, and may be reading it.
  if (!*scores_) *scores_ = ElementTable(places, shape_);
  return **scores_;
}

[[gnu::noinline]] void Elements::MoveScore(std::string_view name, const Element& old,
                                           const Element& next, PageFile* file) {
  if (scores_.use_count() != 1) scores_ = std::make_shared<Scores>(scores_ ? *scores_ : Scores());
  Scores& scores = *scores_;
  if (!scores) return;
  const auto order_of = [](const Element& element) {
    return element.IsBare() ? std::nullopt : std::optional(OrderOfScore(ShownScore(element)));
  };
  const std::optional<uint64_t> from = order_of(old);
  const std::optional<uint64_t> to = order_of(next);
  if (from == to) return;
  if (from) scores->Erase({*from, name}, file);
  if (to) scores->Put({*to, name}, {}, file);
}

}  // namespace cartwheel
