#include "storage/collection/element_number.h"

#include <algorithm>
#include <bit>
#include <charconv>
#include <utility>

#include "base/coding.h"
#include "base/whole_number.h"
#include "storage/collection/removal.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// A tombstone's 0 replaces the number that it has removed, and no plain write that it has not seen.
bool HasRemovedOriginIn(const Element& element, const Entry& tombstone) {
  return element.IsBare() || std::ranges::any_of(element.entries, [&](const Entry& copy) {
           return !copy.is_tombstone() && copy.counter && copy.written > Entry::kFromNothing &&
                  copy.written <= tombstone.written;
         });
}

// Such an entry has the time of the removed origin, and ranks just above that origin's copies.
[[gnu::noinline]] void RankAfterRemoval(const Element& element, const Entry& entry,
                                        Origin* origin) {
  origin->dot.actor = {UINT64_MAX, UINT64_MAX};
  if (entry.is_tombstone() && !HasRemovedOriginIn(element, entry)) origin->from_nothing = true;
}

}  // namespace

bool MayAddUp(const Element& element) {
  return element.entries.size() > 1 &&
         std::any_of(element.entries.begin(), element.entries.end(),
                     [](const Entry& entry) { return bool(entry.counter); });
}

[[gnu::noinline]] Sibling NumberOf(ElementKind kind, const Element& element) {
  Object versions;
  for (const Entry& entry : element.entries) {
    Sibling sibling;
    sibling.dot = entry.dot;
    sibling.time = entry.Written();
    sibling.operation = entry.base();
    sibling.bytes =
        kind == ElementKind::kSortedSet ? TextOfScore(ScoreOf(entry.value)) : entry.value;
    sibling.counter = entry.counter;
    if (sibling.has_cuts() && entry.written != 0) {
      sibling.origin = sibling.OwnOrigin();
      sibling.origin->from_nothing = entry.written == Entry::kFromNothing;
      if (sibling.operation == BaseAfterRemoval(entry.written))
        RankAfterRemoval(element, entry, &*sibling.origin);
    }
    versions.siblings.push_back(std::move(sibling));
  }
  UniteSiblings(&versions, {});
  const auto shown = static_cast<size_t>(versions.Newest({}) - versions.siblings.data());
  return std::move(versions.siblings[shown]);
}

[[gnu::noinline]] void KeepCuts(const Element& replaced, const Dot& dot, Entry* entry) {
  entry->dot = dot;
  Counter kept = entry->counter ? std::move(*entry->counter) : Counter{.base = entry->base()};
  Counter all;
  for (const Entry& old : replaced.entries) {
    if (old.counter) all.Join(old.counter->parts);
  }
  kept.has_cuts = true;
  kept.TakeAsCut(all.parts);
  entry->counter = std::move(kept);
}

[[gnu::noinline]] double ShownScore(const Element& element) {
  if (!MayAddUp(element)) return ScoreOf(element.entries.front().value);
  const Bytes text = NumberOf(ElementKind::kSortedSet, element).bytes;
  double score = 0;
  std::from_chars(text.data(), text.data() + text.size(), score);
  return score;
}

std::string BytesOfScore(double score) {
  std::string bytes;
  PutFixed64(&bytes, std::bit_cast<uint64_t>(score));
  return bytes;
}

std::string TextOfScore(double score) {
  if (const auto whole = AsWholeNumber(score)) return std::to_string(*whole);
  char text[400];
  const auto end = std::to_chars(text, text + sizeof(text), score, std::chars_format::fixed);
  return {text, end.ptr};
}

uint64_t OrderOfScore(double score) {
  constexpr uint64_t kSignBit = uint64_t{1} << 63;
  const auto bits = std::bit_cast<uint64_t>(score + 0.0);
  return (bits & kSignBit) != 0 ? ~bits : bits | kSignBit;
}

double ScoreOfOrder(uint64_t order) {
  constexpr uint64_t kSignBit = uint64_t{1} << 63;
  return std::bit_cast<double>((order & kSignBit) != 0 ? order ^ kSignBit : ~order);
}

}  // namespace cartwheel
