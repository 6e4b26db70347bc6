// SlicedMerge: merges another version of a large collection with this node's, a slice at a time
// (docs/internals/large-collections.md). It works on copies, so the key takes writes meanwhile.
//
// The first *pass* merges the elements in which the two versions differ. Each later pass merges
// again those that the writes since then have affected. Finish runs the last one in one step.
//
// Invariant: after each pass, `merged_` has the elements that MergeCollections makes of `mine_` and
// `theirs_`. `taken_` has each entry of those that `mine_` lacks.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <utility>

#include "storage/collection/element_merge.h"
#include "storage/collection/pausing_work.h"
#include "storage/object.h"

namespace cartwheel {

class SlicedMerge {
 public:
  // Whether the merge of the two must look at single elements. Only then is this class of use.
  static bool Applies(const Object& mine, const Object& theirs);
  // Whether that merge would visit many elements of `mine` that `theirs` lacks.
  static bool ReachesFar(const Object& mine, const Object& theirs);

  SlicedMerge(Object theirs, const Slicing& slicing);
  const Object& theirs() const { return theirs_; }

  // Does one slice. Returns whether it is time for Finish. `load` gives this node's newest version.
  bool Work(absl::FunctionRef<Object()> load);
  // Merges theirs() into `mine`, once. Returns false and changes nothing if the work was in vain:
  // a page is lost, or `mine` has not grown from the versions that Work has loaded.
  [[nodiscard]] bool Finish(Object* mine);

  int passes() const { return passes_; }
  // All work so far, in the units of base/work_meter.h.
  uint64_t spent() const { return spent_; }

 private:
  enum class Stage : uint8_t { kBetweenPasses, kInPass, kEnded };

  const Elements& ElementsOf(const Object& object) const {
    return object.elements ? *object.elements : none_;
  }
  bool MayFollow(const Object& next) const;
  void RunPasses();
  void FirstPass();
  void LaterPass();
  // Merges an element of `mine_` and of `theirs_`, and notes the entries that it takes.
  Element Merge(ElementKind kind, const ElementKey& key, const Element& mine,
                const Element& theirs);
  void MergeAgain(ElementKind kind, const ElementKey& key);
  void MergeTakenAgain(const DotRun& run);
  // The covers in `merged_` already lack the dots `dropped`.
  void TrimCovers(const CausalContext& dropped);
  void Put(ElementKind kind, const ElementKey& key, const Element& element);
  void Spend(uint64_t work);

  const Elements none_ = {};
  const Object theirs_;
  Object mine_;
  Object before_;                     // during a pass, the last one's `mine_`
  std::optional<ElementMerge> rule_;  // for `mine_` and `theirs_`
  Elements merged_;
  // With their places in `theirs_`. This node may hear of such an entry and of its removal, and
  // then no element of its own shows that.
  absl::btree_multimap<Dot, std::pair<ElementKind, ElementTable::Place>> taken_;
  Stage stage_ = Stage::kBetweenPasses;
  int passes_ = 0;
  uint64_t spent_ = 0;
  PausingWork work_;
};

}  // namespace cartwheel
