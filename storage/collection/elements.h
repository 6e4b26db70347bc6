// Elements: the part that a collection adds to its key's object. All elements share the object's
// context.
//
// An object whose key is a string has no elements. So strings pay nothing for this.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/work_meter.h"
#include "storage/causal_context.h"
#include "storage/collection/element.h"
#include "storage/collection/element_table.h"

namespace cartwheel {

struct ElementName {
  ElementKind kind;
  uint64_t order;
  std::string rest;

  ElementKey key() const { return {order, rest}; }
};

class Elements {
 public:
  // These dots are dead in all elements and siblings, although the object's context lacks them.
  CausalContext cover;
  // The same for the siblings alone.
  CausalContext sibling_cover;

  // All elements of a kind, including those that have only a cover; nullptr for none.
  const ElementTable* Find(ElementKind kind) const;
  // How many elements of the kind have entries.
  size_t Count(ElementKind kind) const;
  bool HasEntries() const;
  bool empty() const { return groups_.empty() && cover.empty() && sibling_cover.empty(); }

  // The views in the result last until the elements change.
  Element Get(ElementKind kind, const ElementKey& key) const { return Locate(kind, key).element; }
  Element At(ElementKind kind, ElementTable::Place place) const;
  // If the element is empty, removes it. The arguments' views may point into these elements.
  void Set(ElementKind kind, const ElementKey& key, const Element& element) {
    Set(Locate(kind, key), element);
  }
  // A Get and a Set with one search. The result lasts until the elements change.
  struct Located {
    ElementKind kind;
    ElementKey key;
    ElementTable::Place place = {};  // the key's LowerBound
    Element element = {};            // empty if it is not there
  };
  Located Locate(ElementKind kind, const ElementKey& key) const;
  void Set(const Located& old, const Element& element);

  // The members of a sorted set by score and name. This order is derived: it is never stored, sent
  // or hashed. Once a reader has built it, all unchanged copies have it, and Set keeps it true.
  const ElementTable* FindScores() const { return scores_ && *scores_ ? &**scores_ : nullptr; }
  // Builds the order if it is missing. There must be a sorted set. The meter may be nullptr.
  const ElementTable& OrderByScore(WorkMeter* meter) const;

  // Calls visit(kind, key, element) for all elements.
  template <typename Visit>
  void ForEach(const Visit& visit) const {
    Element element;
    for (const Group& group : groups_) {
      const ElementTable& table = group.table;
      for (auto place = table.AtRank(0); place != table.end(); place = table.After(place)) {
        const ElementTable::Element at = table.At(place);
        Read(at.data, &element);
        visit(group.kind, at.key, element);
      }
    }
  }

  // The names of all elements for which is_wanted(kind, key, element) is true. Unlike places, they
  // stay valid while the elements change.
  template <typename Wanted>
  std::vector<ElementName> NamesOf(const Wanted& is_wanted) const {
    std::vector<ElementName> names;
    ForEach([&](ElementKind kind, const ElementKey& key, const Element& element) {
      if (is_wanted(kind, key, element)) names.push_back({kind, key.order, std::string(key.rest)});
    });
    return names;
  }

  // Whether some elements may have covers, or strays: entries whose dots the context lacks.
  bool HasCovers() const { return covered_ > 0; }
  bool MayHaveStrays() const { return strays_; }
  void NoteStrays() { strays_ = true; }
  // No entry has an earlier hybrid time.
  uint64_t earliest() const { return earliest_; }
  // The hybrid time of the latest event, which may have removed something.
  uint64_t latest() const { return latest_; }
  void NoteTime(uint64_t time) { latest_ = std::max(latest_, time); }
  // Whether an entry may have noted an expiry.
  bool MayExpire() const { return expires_; }
  static bool MayExpire(std::string_view encoded);

  // For VersionHash: does not depend on how the elements are stored.
  uint64_t Hash() const;
  size_t ByteSize() const;
  // The bytes that the allocator holds for these elements and their order by score.
  size_t Allocated() const;
  size_t size() const;

  // Grammar:
  //   elements := actors sum:fixed64 latest:fixed64 age:varint flags:byte covered:varint
  //               cover:runs sibling_cover:runs { kind:byte bare:varint table }*
  // `sum` is that of the elements' hashes, `age` is latest - earliest. flags & 1: MayHaveStrays,
  // flags & 2: MayExpire. `covered` elements have covers, `bare` ones have nothing else.
  void Encode(std::string* out) const;
  // Decodes into empty elements. Accepts only Encode's form. `context` is the object's.
  bool Decode(Reader* reader, const CausalContext& context);
  // For bytes that this node has written and that are intact: does not look at single elements.
  bool DecodeIntact(Reader* reader);
  // Like DecodeIntact, but takes only the head and the key's own expiry.
  bool DecodeExpiry(Reader* reader);
  // Like Encode, with the changes since `old` in place of each table. Gives up and returns false
  // once `out` has more than `most` bytes.
  bool EncodeChanges(const Elements& old, size_t most, std::string* out) const;
  // Like DecodeIntact, for those bytes.
  bool DecodeChanges(Reader* reader, const Elements& old);

  // Ignores how the elements are stored.
  bool operator==(const Elements& other) const;

 private:
  void EncodeHead(std::string* out) const;
  bool DecodeHead(Reader* reader);
  // Whether the head matches the elements, and every element has EncodeElement's form.
  bool IsSound(const CausalContext& context) const;

  struct Group {
    ElementKind kind;
    ElementTable table = {};
    size_t bare = 0;  // elements without entries
  };

  Group* FindGroup(ElementKind kind);
  const Group* FindGroup(ElementKind kind) const;
  void Read(std::string_view data, Element* element) const;
  void Note(Group* group, const ElementKey& key, const Element& element);
  void Forget(Group* group, const ElementKey& key, const Element& element);
  void AddGroup(Group&& group);
  void MoveScore(std::string_view name, const Element& old, const Element& next);

  using Scores = std::optional<ElementTable>;

  ActorIndex actors_;
  std::vector<Group> groups_;       // by kind; none is empty
  std::shared_ptr<Scores> scores_;  // set if there is a sorted set
  uint64_t sum_ = 0;                // of the elements' hashes
  size_t covered_ = 0;
  bool strays_ = false;
  bool expires_ = false;
  uint64_t earliest_ = UINT64_MAX;
  uint64_t latest_ = 0;
};

}  // namespace cartwheel
