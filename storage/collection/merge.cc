#include "storage/collection/merge.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cartwheel {
namespace {

CausalContext Joined(CausalContext a, const CausalContext& b) {
  a.Join(b);
  return a;
}

bool Overlap(const CausalContext& a, const CausalContext& b) {
  CausalContext rest = a;
  rest.Subtract(b);
  return rest != a;
}

CausalContext SeenBy(const CausalContext& context, const Elements& elements) {
  CausalContext seen = Joined(context, elements.cover);
  seen.Join(elements.sibling_cover);
  if (!elements.HasCovers() && !elements.MayHaveStrays()) return seen;
  elements.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
    seen.Join(element.cover);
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

// Whether `theirs` may end an entry of `mine` in an element that `theirs` lacks. An event that put
// an entry into `theirs` has changed no other element.
bool MayEndOthers(const CausalContext& context, const Elements& mine,
                  const CausalContext& their_heard, const Elements& theirs) {
  if (mine.MayHaveStrays()) return true;
  if (!Overlap(their_heard, context)) return false;
  CausalContext ended = their_heard;
  CausalContext put;
  theirs.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
    for (const Entry& entry : element.entries) put.Add(entry.dot);
  });
  ended.Subtract(put);
  return Overlap(ended, context);
}

// The names of the elements that only `mine` has, and that a merge may change.
std::vector<ElementName> ChangedAlone(const Elements& mine, const CausalContext& their_heard,
                                      const Elements& theirs) {
  return mine.NamesOf([&](ElementKind kind, const ElementKey& key, const Element& element) {
    const bool changes =
        !element.cover.empty() ||
        std::any_of(element.entries.begin(), element.entries.end(),
                    [&](const Entry& entry) { return their_heard.Contains(entry.dot); });
    return changes && theirs.Get(kind, key).empty();
  });
}

// `theirs` has fewer elements.
void MergeElements(const CausalContext& context, Elements* mine, const CausalContext& their_context,
                   const Elements& theirs) {
  const CausalContext my_heard = Joined(context, mine->cover);
  const CausalContext their_heard = Joined(their_context, theirs.cover);
  std::vector<ElementName> alone;
  if (mine->HasCovers() || MayEndOthers(context, *mine, their_heard, theirs)) {
    alone = ChangedAlone(*mine, their_heard, theirs);
  }
  // A cover keeps only the dots that neither the context nor a wider cover has.
  const CausalContext known = Joined(context, their_context);
  mine->cover.Join(theirs.cover);
  mine->cover.Subtract(known);
  mine->sibling_cover.Join(theirs.sibling_cover);
  mine->sibling_cover.Subtract(Joined(known, mine->cover));
  const auto merge = [&](ElementKind kind, const ElementKey& key, const Element& other) {
    const Elements::Located old = mine->Locate(kind, key);
    Element merged = Merged(old.element, my_heard, other, their_heard);
    merged.cover.Subtract(known);
    merged.cover.Subtract(mine->cover);
    mine->Set(old, merged);
  };
  for (const ElementName& name : alone) merge(name.kind, name.key(), {});
  theirs.ForEach(merge);
  if (theirs.MayHaveStrays()) mine->NoteStrays();
}

Elements TakeElements(Object* object) {
  Elements elements = object->elements ? std::move(*object->elements) : Elements();
  object->elements = {};
  return elements;
}

// The siblings, with a context that includes all dots known to be dead among them.
Object TakeSiblings(const Elements& elements, Object* object) {
  return {.context = Joined(Joined(object->context, elements.cover), elements.sibling_cover),
          .siblings = std::exchange(object->siblings, {})};
}

}  // namespace

CausalContext SeenIn(const Object& object) {
  return object.elements ? SeenBy(object.context, *object.elements) : object.context;
}

size_t DifferentElements(const Boxed<Elements>& a, const Boxed<Elements>& b) {
  const auto count = [](const Boxed<Elements>& from, const Boxed<Elements>& to, bool missing_only) {
    size_t different = 0;
    if (!from) return different;
    from->ForEach([&](ElementKind kind, const ElementKey& key, const Element& element) {
      const Element other = to ? to->Get(kind, key) : Element();
      different += other.entries.empty() || !missing_only ? other.entries != element.entries : 0;
    });
    return different;
  };
  return count(a, b, false) + count(b, a, true);
}

bool LacksNothing(const Object& object, const Object& other) {
  // The first test is quick, and most deltas fail it.
  return object.context.Covers(other.context) && object.context.Covers(SeenIn(other));
}

void MergeCollections(Object* mine, Object&& theirs) {
  const bool mine_is_enough = LacksNothing(*mine, theirs);
  const bool theirs_is_enough = !mine_is_enough && LacksNothing(theirs, *mine);
  const uint64_t latest = std::max(mine->elements ? mine->elements->latest() : 0,
                                   theirs.elements ? theirs.elements->latest() : 0);
  Elements elements = TakeElements(mine);
  Elements others = TakeElements(&theirs);
  Object siblings = TakeSiblings(elements, mine);
  MergeInto(&siblings, TakeSiblings(others, &theirs));
  mine->siblings = std::move(siblings.siblings);

  if (theirs_is_enough) {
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
