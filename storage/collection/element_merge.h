// The parts of the merge of two collections (merge.cc). MergeCollections runs them in one step, and
// SlicedMerge in many.
#pragma once

#include "storage/object.h"

namespace cartwheel {

// The rule for one element. It depends only on the heads of both sides.
struct ElementMerge {
  ElementMerge(const CausalContext& context, const Elements& mine,
               const CausalContext& their_context, const Elements& theirs);

  // Equal elements merge to themselves.
  Element Apply(const Element& mine, const Element& theirs) const;
  void SetHead(Elements* merged) const;
  // Whether the other side brings dots that the covers of my elements have.
  bool FillsGap(const Elements& mine) const;
  // Estimates from a sample whether the other side ends most of my elements. It is then cheaper to
  // add the survivors to that side.
  bool EndsMost(const Elements& mine, const Elements& theirs) const;

  // The dots that each side knows for all its elements.
  CausalContext my_heard;
  CausalContext their_heard;
  // The result's context, and its wide covers.
  CausalContext known;
  CausalContext cover;
  CausalContext sibling_cover;
  bool has_strays;
};

// Whether `theirs` may end an entry of `mine` in an element that `theirs` lacks.
bool MayEndOthers(const CausalContext& context, const Elements& mine,
                  const CausalContext& their_heard, const Elements& theirs);

// MergeCollections. Unless `merged` is nullptr, it takes the merged elements from there.
void MergeCollections(Object* mine, Object&& theirs, Elements* merged);

}  // namespace cartwheel
