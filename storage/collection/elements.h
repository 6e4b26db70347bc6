// Elements: the part that a collection adds to its key's object. All elements share the object's
// context.
//
// A string has no elements, unless it is chunked. So most strings pay nothing for this.
//
// A page that is cold or lost interrupts the work on elements (storage/collection/interruption.h).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/boxed.h"
#include "base/work_meter.h"
#include "storage/causal_context.h"
#include "storage/collection/element.h"
#include "storage/collection/element_table.h"
#include "storage/collection/interruption.h"

namespace cartwheel {

class Journal;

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

  Elements();
  Elements(const Elements&);
  Elements(Elements&&) noexcept;
  Elements& operator=(const Elements&);
  Elements& operator=(Elements&&) noexcept;
  ~Elements();

  // All elements of a kind, including those that have only a cover; nullptr for none.
  const ElementTable* Find(ElementKind kind) const;
  // The table in which a search by name waits for memory, and gains from BlockList::LookAhead.
  // nullptr if there is none.
  const BlockList* FindScattered() const {
    constexpr size_t kCachedBytes = 256 << 10;
    if (groups_.empty() || groups_.back().kind > ElementKind::kSortedSet) return nullptr;
    const BlockList& blocks = groups_.back().table.blocks();
    return blocks.bytes() > kCachedBytes ? &blocks : nullptr;
  }
  // How many elements of the kind are not bare.
  size_t Count(ElementKind kind) const;
  // Whether the elements of the kind make a value: there are some, and a rooted kind has its root.
  // It is never interrupted, and reads a page only while elements of a rooted kind are bare.
  bool HasValue(ElementKind kind) const;
  // The same for any kind.
  bool HasValue() const;
  // Unlike HasValue, it counts elements without their root.
  bool HasEntries() const;
  // The kind of a collection that has just one beside its expiry, with entries and no deadline.
  std::optional<ElementKind> OnlyKind() const {
    const bool has_one =
        groups_.size() == 1 || (groups_.size() == 2 && groups_[0].kind == ElementKind::kExpiry);
    if (!has_one || deadlines_ || groups_.back().table.size() == groups_.back().bare)
      return std::nullopt;
    return groups_.back().kind;
  }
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
    ElementTable::Place place = {};  // from ElementTable::Find
    Element element = {};            // empty if it is not there
    std::string_view data = {};      // its bytes
  };
  // `near` is as for ElementTable::FindNear.
  using Near = std::optional<ElementTable::Place>;
  Located Locate(ElementKind kind, const ElementKey& key, const Near& near = {}) const;
  // The two halves of Locate.
  struct Sought {
    ElementTable::Place place = {};
    std::string_view data = {};  // empty if it is not there
  };
  Sought Seek(ElementKind kind, const ElementKey& key, const Near& near) const;
  void Read(std::string_view data, Element* element) const;
  // An open journal notes the change.
  void Set(const Located& old, const Element& element, Journal* journal = nullptr);
  // The same for an element without a cover, whose bytes use the numbers of these actors.
  void Set(ElementKind kind, const ElementKey& key, const Sought& old, const ElementFacts& next,
           Journal* journal);
  // Adds the actor if it is new.
  size_t NumberOf(const Actor& actor) { return actors_.Note(actor); }

  // --- for a Journal's rollback
  // What the elements do not show by themselves.
  struct Summary {
    uint64_t sum = 0;
    uint64_t earliest = UINT64_MAX;
    uint64_t latest = 0;
    size_t actors = 0;
    bool expires = false;
  };
  Summary summary() const { return {sum_, earliest_, latest_, actors_.size(), expires_}; }
  // Gives an element its old bytes again. Empty ones remove it.
  void Restore(ElementKind kind, const ElementKey& key, std::string_view data, PageFile* file);
  void Restore(const Summary& summary);

  // The members of a sorted set by score and name. This order is derived: it is never sent or
  // hashed, and only pages store it. Once a reader has built it, all unchanged copies have it, and
  // Set keeps it true.
  const ElementTable* FindScores() const { return scores_ && *scores_ ? &**scores_ : nullptr; }
  // Builds the order if it is missing. There must be a sorted set. The meter may be nullptr.
  const ElementTable& OrderByScore(WorkMeter* meter) const;
  // Calls visit(score, name) for the members as they are stored. It needs no order.
  using ScoreVisitor = absl::FunctionRef<void(double, std::string_view)>;
  void ForEachScore(ScoreVisitor visit) const;
  // Builds it while that is still cheap, if a sorted set has just grown to some hundred members.
  void OrderEarly() const;

  // The fields of a hash that have a deadline, by deadline and name; nullptr for none. This order
  // is derived, too. Decoding builds it, so it is always there (elements_deadlines.cc).
  const ElementTable* FindDeadlines() const { return deadlines_ ? &*deadlines_ : nullptr; }
  // The earliest of those deadlines, 0: none. Reads no page.
  int64_t FirstDeadline() const;
  // How many fields have expired (storage/collection/deadlines.h).
  size_t CountExpired(int64_t wall_ms) const;

  // Calls visit(kind, key, element) for all elements.
  using Visitor = absl::FunctionRef<void(ElementKind, const ElementKey&, const Element&)>;
  void ForEach(Visitor visit) const;
  // The same, but an interruption only ends the walk. It is for questions that anybody may ask, and
  // whose answer no write rests on. A program learns of it from its PageReader.
  void ForEachWhileReadable(Visitor visit) const;
  // Visits at least the elements with covers.
  void ForEachCovered(Visitor visit) const;
  // The numbers that the bytes of these elements use.
  const ActorIndex& actors() const { return actors_; }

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
  size_t CountCovered() const { return covered_; }
  bool CoversNothing() const { return !HasCovers() && cover.empty() && sibling_cover.empty(); }
  // All dots of these covers. It may also have dots that the context or `cover` has.
  const CausalContext& covers() const { return covers_; }
  bool MayHaveStrays() const { return strays_; }
  void NoteStrays() { strays_ = true; }
  // No entry has an earlier hybrid time.
  uint64_t earliest() const { return earliest_; }
  // The hybrid time of the latest event, which may have removed something.
  uint64_t latest() const { return latest_; }
  void NoteTime(uint64_t time) { latest_ = std::max(latest_, time); }
  // Whether an entry may have noted an expiry.
  bool MayExpire() const { return expires_; }
  // The one entry of the key's own expiry, which nearly every command asks for.
  struct LoneExpiry {
    uint64_t time = 0;  // 0: only the element itself can tell
    int64_t expires_at_ms = 0;
  };
  const LoneExpiry& lone_expiry() const { return lone_expiry_; }
  // MayExpire, FirstDeadline and latest, from the head alone of encoded or saved elements.
  struct Ends {
    bool may_expire = false;
    int64_t first_deadline_ms = 0;
    uint64_t latest = 0;
    std::string_view rest;  // behind the deadline
  };
  static Ends EndsOf(std::string_view encoded);
  // The data of the key's own expiry in encoded elements. Empty if they have none, or have covers.
  static std::string_view ExpiryIn(const Ends& ends);

  // For VersionHash: does not depend on how the elements are stored.
  uint64_t Hash() const;
  size_t ByteSize() const;
  // The bytes that the allocator holds for these elements and their derived orders.
  size_t Allocated() const;
  size_t size() const;

  // Grammar:
  //   elements := actors sum:fixed64 latest:fixed64 age:varint flags:byte
  //               [first_deadline_ms:varint when flags & 4] covered:varint
  //               cover:runs sibling_cover:runs { kind:byte bare:varint table }*
  // `sum` is that of the elements' hashes, `age` is latest - earliest. flags & 1: MayHaveStrays,
  // flags & 2: MayExpire. `covered` elements have covers, `bare` ones have no value.
  // flags & 4 exists from level 1 on.
  // An interruption ends the bytes early. Decode then refuses them.
  void Encode(std::string* out) const;
  // Decodes into empty elements. Accepts only Encode's form. `context` is the object's.
  bool Decode(Reader* reader, const CausalContext& context);
  // For bytes that this node has written and that are intact. It looks at single elements only
  // if some have covers or deadlines. These elements are empty, or recycled.
  bool DecodeIntact(Reader* reader);
  // Keeps the memory for a DecodeIntact, which must be the next use of these elements. Returns
  // false, and changes nothing, unless they are small and share no block.
  bool Recycle();
  // Like Encode, with the changes since `old` in place of each table. Gives up and returns false
  // once `out` has more than `most` bytes.
  bool EncodeChanges(const Elements& old, size_t most, std::string* out) const;
  // The same bytes, if the journal has all those changes.
  void EncodeChanges(const Journal& journal, std::string* out) const;
  // Like DecodeIntact, for those bytes.
  bool DecodeChanges(Reader* reader, const Elements& old);

  // Ignores how the elements are stored.
  bool operator==(const Elements& other) const;

  // --- pages (elements_pages.cc)
  // The file of the version that these elements grew from, if that was paged.
  PageFile* file() const { return file_.get(); }
  bool HasShelves() const;
  // Calls visit(const BlockList&) for the blocks of all tables. Stops at the first false.
  bool AllBlocks(absl::FunctionRef<bool(const BlockList&)> visit) const;
  // The next Save makes the elements pages of the file. They must have no pages yet.
  void BeginPages(std::shared_ptr<PageFile> file);
  // These elements have taken the place of `old`, as the newest version in their file.
  void Succeed(const Elements& old) const;
  //   paged := head covers:bytes { kind:byte bare:varint root [root of the derived order] }*
  // A sorted set has its order by score there, and a hash with deadlines its order by those.
  // `head` is all before the tables in Encode's form.
  void Save(std::string* out) const;
  bool Load(Reader* reader, std::shared_ptr<PageFile> file);
  // Reads all pages, and leaves the file. With `all`, it shares no block with a copy afterwards.
  void Unpage(bool all = false);
  // For elements without pages.
  void Reshape(BlockShape shape);
  // Makes the pages absent. Returns false if one must stay, or if a copy may have it.
  bool DropPages() const;
  // The first cold page on the way to each element that the delta changes.
  std::vector<Stretch> ColdPagesFor(const Elements& delta) const;
  // The elements that can still be read, without pages.
  Elements Salvaged() const;

 private:
  friend class PartGiver;
  friend class PartTaker;

  // The head with `covers_`, which Encode leaves to be found again.
  void EncodeWholeHead(std::string* out) const;
  bool DecodeWholeHead(Reader* reader, int64_t* first_deadline_ms = nullptr);
  void EncodeHead(Writer* out) const;
  bool DecodeHead(Reader* reader, int64_t* first_deadline_ms = nullptr);
  // Whether the head matches the elements, and every element has EncodeElement's form.
  bool IsSound(const CausalContext& context, bool has_deadlines, CausalContext* covers) const;

  struct Group {
    ElementKind kind;
    ElementTable table = {};
    size_t bare = 0;  // see Element::IsBare
  };

  bool HasRoot(const Group& group) const;
  Group* FindGroup(ElementKind kind);
  const Group* FindGroup(ElementKind kind) const;
  void VisitBlock(ElementKind kind, ElementBlock block, Visitor visit) const;
  void AddGroup(Group&& group);
  // The group at that index of recycled elements, or else a new last one.
  Group* ReuseGroup(size_t index, ElementKind kind);

  // --- changes (elements_changes.cc)
  struct Change {
    ElementKind kind;
    const ElementKey& key;
    ElementTable::Place place;  // from ElementTable::Find
    const ElementFacts& old;
    const ElementFacts& next;
  };
  void Make(const Change& change, Journal* journal);
  // The caller joins a cover into `covers_`. With a `file`, these keep its accounts.
  void Store(const Change& change, PageFile* file);
  Group* InsertGroup(ElementKind kind);
  void EraseGroup(const Group* group);
  void Note(Group* group, const ElementFacts& element);
  void Forget(Group* group, const ElementFacts& element);
  void NoteExpiry(std::string_view data);
  // Reads the pages of a derived order that the change needs.
  void ReadDerivedPlaces(const Change& change) const;
  // A member's place in the order by score. Nothing if it is missing or bare.
  std::optional<uint64_t> ScoreOrderOf(std::string_view data) const;
  // For a member whose bytes in `before` were `old`.
  void MoveScore(std::string_view name, const Elements& before, std::string_view old,
                 std::string_view next, PageFile* file = nullptr);
  void MoveDeadline(std::string_view name, int64_t old_ms, int64_t next_ms,
                    PageFile* file = nullptr);
  void OrderByDeadline();

  using Scores = std::optional<ElementTable>;

  ActorIndex actors_;
  std::vector<Group> groups_;       // by kind; none is empty
  std::shared_ptr<Scores> scores_;  // set if there is a sorted set
  Boxed<ElementTable> deadlines_;   // never empty
  uint64_t sum_ = 0;                // of the elements' hashes
  BlockShape shape_;
  bool strays_ = false;
  bool expires_ = false;
  size_t covered_ = 0;
  CausalContext covers_;
  std::shared_ptr<PageFile> file_;
  uint64_t earliest_ = UINT64_MAX;
  uint64_t latest_ = 0;
  LoneExpiry lone_expiry_;
};

}  // namespace cartwheel
