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

[[gnu::flatten, gnu::noinline]] void Elements::ForEachScore(ScoreVisitor visit) const {
  const BlockList& blocks = Find(ElementKind::kSortedSet)->blocks();
  for (BlockList::Spot spot; spot != blocks.end(); spot = blocks.After(spot)) {
    const ElementBlock block = blocks[spot];
    for (size_t index = 0, count = block.count(); index < count; ++index) {
      const PackedElement member = block.At(index);
      if (const auto score = LoneScoreOf(member.data)) [[likely]] {
        visit(*score, member.key.rest);
        continue;
      }
      Element element;
      Read(member.data, &element);
      if (!element.IsBare()) visit(ShownScore(element), member.key.rest);
    }
  }
}

[[gnu::noinline]] const ElementTable& Elements::OrderByScore(WorkMeter* meter) const {
  if (const ElementTable* const scores = FindScores()) return *scores;
  std::vector<ElementTable::Element> places;
  places.reserve(Count(ElementKind::kSortedSet));
  // A short script would gain nothing if it gave up after this work.
  WorkMeter* const pausing = meter != nullptr && meter->pauses() ? meter : nullptr;
  ForEachScore([&](double score, std::string_view name) {
    Spend(pausing, kReadElementWork);
    places.push_back({{OrderOfScore(score), name}, {}});
  });
  SortMetered(meter, &places, [](const auto& a, const auto& b) {
    return a.key.order != b.key.order ? a.key.order < b.key.order : a.key.rest < b.key.rest;
  });
  // Another program may have built this order during our pauses, and may be reading it.
  if (!*scores_) *scores_ = ElementTable(places, shape_);
  return **scores_;
}

std::optional<uint64_t> Elements::ScoreOrderOf(std::string_view data) const {
  if (data.empty()) return std::nullopt;
  if (const auto score = LoneScoreOf(data)) [[likely]]
    return OrderOfScore(*score);
  Element element;
  Read(data, &element);
  return element.IsBare() ? std::nullopt : std::optional(OrderOfScore(ShownScore(element)));
}

[[gnu::noinline]] void Elements::MoveScore(std::string_view name, const Elements& before,
                                           std::string_view old, std::string_view next,
                                           PageFile* file) {
  if (scores_.use_count() != 1) scores_ = std::make_shared<Scores>(scores_ ? *scores_ : Scores());
  Scores& scores = *scores_;
  if (!scores) return;
  const std::optional<uint64_t> from = before.ScoreOrderOf(old);
  const std::optional<uint64_t> to = ScoreOrderOf(next);
  if (from == to) return;
  if (from) scores->Erase({*from, name}, file);
  if (to) scores->Put({*to, name}, {}, file);
}

}  // namespace cartwheel
