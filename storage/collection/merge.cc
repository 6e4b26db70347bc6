#include "storage/collection/merge.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "storage/collection/difference.h"
#include "storage/collection/element_merge.h"

namespace cartwheel {
namespace {

CausalContext Joined(CausalContext a, const CausalContext& b) {
  a.Join(b);
  return a;
}

CausalContext Without(CausalContext a, const CausalContext& b) {
  a.Subtract(b);
  return a;
}

bool Overlap(const CausalContext& a, const CausalContext& b) { return Without(a, b) != a; }

CausalContext SeenBy(const CausalContext& context, const Elements& elements) {
  CausalContext seen = Joined(context, elements.cover);
  seen.Join(elements.sibling_cover);
  seen.Join(elements.covers());
  if (!elements.MayHaveStrays()) return seen;
  elements.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
    for (const Entry& entry : element.entries) seen.Add(entry.dot);
  });
  return seen;
}

bool HasHeard(const CausalContext& heard, const Element& element, const Dot& dot) {
  return heard.Contains(dot) || element.cover.Contains(dot);
}

// `my_heard` and `their_heard` hold the dots that each side knows for all its elements.
Element Merged(const Element& mine, const CausalContext& my_heard, const Element& theirs,
               const CausalContext& their_heard) {
  Element merged;
  for (const Entry& entry : mine.entries) {
    if (theirs.Find(entry.dot) != nullptr || !HasHeard(their_heard, theirs, entry.dot)) {
      merged.entries.push_back(entry);
    }
  }
  for (const Entry& entry : theirs.entries) {
    if (mine.Find(entry.dot) == nullptr && !HasHeard(my_heard, mine, entry.dot)) {
      merged.entries.push_back(entry);
    }
  }
  if (merged.entries.size() > 1) {
    std::sort(merged.entries.begin(), merged.entries.end(),
              [](const Entry& a, const Entry& b) { return a.NewerThan(b); });
  }
  merged.cover = Joined(mine.cover, theirs.cover);
  return merged;
}

// The elements that a merge may change, each once: after its merge, an element has lost the cover
// that keeps an ended entry of `theirs` away. Unless `ends_others`, it leaves out those of
// `theirs`.
std::vector<ElementName> NamesToMerge(const ElementMerge& rule, const Elements& mine,
                                      const Elements& theirs, bool ends_others) {
  std::vector<ElementName> names;
  const auto add = [&](ElementKind kind, const ElementKey& key) {
    names.push_back({kind, key.order, std::string(key.rest)});
  };
  const auto add_if_changed = [&](ElementKind kind, const ElementKey& key, const Element& own,
                                  const Element& other) {
    if (rule.Apply(own, other) != own) add(kind, key);
  };
  if (ends_others) ForEachDifferent(mine, theirs, add_if_changed, [](uint64_t) {});
  if (!rule.FillsGap(mine)) return names;
  mine.ForEachCovered([&](ElementKind kind, const ElementKey& key, const Element& element) {
    if (element.cover.empty()) return;
    if (ends_others || theirs.Get(kind, key).empty()) add(kind, key);
  });
  const auto parts = [](const ElementName& name) {
    return std::tie(name.kind, name.order, name.rest);
  };
  std::ranges::sort(names, {}, parts);
  const auto same = [&parts](const auto& a, const auto& b) { return parts(a) == parts(b); };
  names.erase(std::unique(names.begin(), names.end(), same), names.end());
  return names;
}

void MergeByRule(const ElementMerge& rule, bool ends_others, Elements* mine,
                 const Elements& theirs) {
  const auto names = NamesToMerge(rule, *mine, theirs, ends_others);
  rule.SetHead(mine);
  const auto merge = [&](ElementKind kind, const ElementKey& key, const Element& other) {
    const Elements::Located old = mine->Locate(kind, key);
    const Element merged = rule.Apply(old.element, other);
    if (merged != old.element) mine->Set(old, merged);
  };
  for (const ElementName& name : names) {
    merge(name.kind, name.key(), theirs.Get(name.kind, name.key()));
  }
  if (!ends_others) theirs.ForEach(merge);
}

// `theirs` has fewer elements.
void MergeElements(const CausalContext& context, Elements* mine, const CausalContext& their_context,
                   const Elements& theirs) {
  const ElementMerge rule(context, *mine, their_context, theirs);
  const bool ends_others = MayEndOthers(context, *mine, rule.their_heard, theirs);
  if (!ends_others || !rule.EndsMost(*mine, theirs)) {
    return MergeByRule(rule, ends_others, mine, theirs);
  }
  const Elements ended = std::exchange(*mine, theirs);
  MergeByRule({their_context, theirs, context, ended}, true, mine, ended);
}

Elements TakeElements(Object* object) {
  Elements elements = object->elements ? std::move(*object->elements) : Elements();
  object->elements = {};
  return elements;
}

// The siblings, with a context that includes all dots known to be dead among them.
Object TakeSiblings(const Elements& elements, Object* object) {
  return {Joined(Joined(object->context, elements.cover), elements.sibling_cover),
          std::exchange(object->siblings, {})};
}

// A tombstone's context may name an event without its cover. The receiver then keeps the entry that
// this event has ended, and only a merge with another copy removes it.
bool MayKeepEnded(const Object& object, const Object& other) {
  if (!object.elements || other.context.empty()) return false;
  if (other.elements && other.elements->Hash() == object.elements->Hash()) return false;
  if (object.context == other.context) return true;
  // Such an entry is older than the tombstone.
  return !object.siblings.empty() && object.elements->earliest() < object.siblings.front().time;
}

}  // namespace

// A cover keeps only the dots that neither the context nor a wider cover has.
ElementMerge::ElementMerge(const CausalContext& context, const Elements& mine,
                           const CausalContext& their_context, const Elements& theirs)
    : my_heard(Joined(context, mine.cover)),
      their_heard(Joined(their_context, theirs.cover)),
      known(Joined(context, their_context)),
      cover(Without(Joined(mine.cover, theirs.cover), known)),
      sibling_cover(Joined(mine.sibling_cover, theirs.sibling_cover)),
      has_strays(mine.MayHaveStrays() || theirs.MayHaveStrays()) {
  sibling_cover.Subtract(known);
  sibling_cover.Subtract(cover);
}

Element ElementMerge::Apply(const Element& mine, const Element& theirs) const {
  Element merged = Merged(mine, my_heard, theirs, their_heard);
  merged.cover.Subtract(known);
  merged.cover.Subtract(cover);
  return merged;
}

void ElementMerge::SetHead(Elements* merged) const {
  merged->cover = cover;
  merged->sibling_cover = sibling_cover;
  if (has_strays) merged->NoteStrays();
}

// A replica that has missed a write keeps covers until it gets that write.
bool ElementMerge::FillsGap(const Elements& mine) const {
  return mine.HasCovers() && Overlap(Without(their_heard, my_heard), mine.covers());
}

bool ElementMerge::EndsMost(const Elements& mine, const Elements& theirs) const {
  constexpr size_t kSamples = 16;
  if (mine.size() / 2 < theirs.size() + kSamples) return false;
  size_t ended = 0;
  for (uint8_t number = 0; number <= static_cast<uint8_t>(kLastElementKind); ++number) {
    const auto kind = static_cast<ElementKind>(number);
    const ElementTable* const table = kind != ElementKind::kChunk ? mine.Find(kind) : nullptr;
    for (size_t sample = 0; table != nullptr && sample < kSamples; ++sample) {
      const ElementTable::Place place = table->AtRank(table->size() * sample / kSamples);
      const Element other = theirs.Get(kind, table->At(place).key);
      if (Apply(mine.At(kind, place), other).empty()) ended += table->size() / kSamples;
    }
  }
  return ended > mine.size() / 2;
}

// An event that put an entry into `theirs` has changed no other element.
bool MayEndOthers(const CausalContext& context, const Elements& mine,
                  const CausalContext& their_heard, const Elements& theirs) {
  if (mine.MayHaveStrays()) return true;
  if (!Overlap(their_heard, context)) return false;
  // Then `theirs` is no delta, and the test would cost more than it saves.
  constexpr size_t kManyElements = 4096;
  if (theirs.size() > kManyElements) return true;
  CausalContext ended = their_heard;
  CausalContext put;
  theirs.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
    for (const Entry& entry : element.entries) put.Add(entry.dot);
  });
  ended.Subtract(put);
  return Overlap(ended, context);
}

CausalContext SeenIn(const Object& object) {
  return object.elements ? SeenBy(object.context, *object.elements) : object.context;
}

size_t DifferentElements(const Boxed<Elements>& a, const Boxed<Elements>& b) {
  const Elements none;
  const Elements& in_a = a ? *a : none;
  const Elements& in_b = b ? *b : none;
  size_t different = 0;
  const auto count = [&](ElementKind, const ElementKey&, const Element& one, const Element& other) {
    different += one.entries != other.entries ? 1 : 0;
  };
  (void)RunInterruptible([&] { ForEachDifferent(in_a, in_b, count, [](uint64_t) {}); });
  return different;
}

bool LacksNothing(const Object& object, const Object& other) {
  // The first test is quick, and most deltas fail it.
  return object.context.Covers(other.context) && object.context.Covers(SeenIn(other));
}

bool NeedsNoMerge(const Object& object, const Object& other) {
  if (!LacksNothing(object, other)) return false;
  if (!MayKeepEnded(object, other)) return true;
  // A late delta must not cost a walk over a large collection. Once the other copy has caught up,
  // the contexts are equal, and a repair compares the elements.
  constexpr size_t kManyElements = 1024;
  return object.elements->size() > kManyElements && object.context != other.context;
}

bool MayTakeElementsOf(const Object& theirs, const Object& mine) {
  return LacksNothing(theirs, mine) && !MayKeepEnded(theirs, mine);
}

void MergeCollections(Object* mine, Object&& theirs) {
  MergeCollections(mine, std::move(theirs), nullptr);
}

void MergeCollections(Object* mine, Object&& theirs, Elements* merged) {
  const bool mine_is_enough = NeedsNoMerge(*mine, theirs);
  const bool theirs_is_enough = !mine_is_enough && MayTakeElementsOf(theirs, *mine);
  const uint64_t latest = std::max(mine->elements ? mine->elements->latest() : 0,
                                   theirs.elements ? theirs.elements->latest() : 0);
  Elements elements = TakeElements(mine);
  Elements others = TakeElements(&theirs);
  Object siblings = TakeSiblings(elements, mine);
  MergeInto(&siblings, TakeSiblings(others, &theirs));
  mine->siblings = std::move(siblings.siblings);

  if (merged != nullptr) {
    elements = std::move(*merged);
  } else if (theirs_is_enough) {
    elements = std::move(others);
  } else if (!mine_is_enough && elements.size() >= others.size()) {
    MergeElements(mine->context, &elements, theirs.context, others);
  } else if (!mine_is_enough) {
    MergeElements(theirs.context, &others, mine->context, elements);
    elements = std::move(others);
  }
  mine->context.Join(theirs.context);
  if (elements.empty()) return;
  elements.NoteTime(latest);
  mine->elements = std::move(elements);
}

}  // namespace cartwheel
