#include "storage/collection/elements.h"

#include <algorithm>
#include <utility>

#include "base/allocated.h"
#include "base/check.h"
#include "storage/collection/deadlines.h"
#include "storage/collection/element_number.h"
#include "storage/collection/journal.h"
#include "storage/collection/page_cache.h"
#include "storage/counter/counter_coding.h"
#include "storage/object.h"

namespace cartwheel {
namespace {

constexpr uint64_t kCoverSeed = 0xe3;
constexpr uint64_t kSiblingCoverSeed = 0xe4;
constexpr uint8_t kMayHaveStrays = 1;
constexpr uint8_t kMayExpire = 2;
constexpr uint8_t kHasDeadlines = 4;
constexpr std::string_view kNoCovers{"\0\0", 2};  // two empty lists of runs

// The covers may have actors that the entries lack.
[[gnu::noinline]] void EncodeActorsWithCovers(const Elements& elements, Writer* out,
                                              std::string* covers) {
  ActorIndex actors = elements.actors();
  EncodeRuns(elements.cover, &actors, covers);
  EncodeRuns(elements.sibling_cover, &actors, covers);
  actors.Encode(out);
}

}  // namespace

Elements::Elements() = default;
Elements::Elements(const Elements&) = default;
Elements::Elements(Elements&&) noexcept = default;
Elements& Elements::operator=(const Elements&) = default;
Elements& Elements::operator=(Elements&&) noexcept = default;
Elements::~Elements() = default;

const Elements::Group* Elements::FindGroup(ElementKind kind) const {
  for (const Group& group : groups_) {
    if (group.kind == kind) return &group;
  }
  return nullptr;
}

Elements::Group* Elements::FindGroup(ElementKind kind) {
  return const_cast<Group*>(std::as_const(*this).FindGroup(kind));
}

const ElementTable* Elements::Find(ElementKind kind) const {
  const Group* group = FindGroup(kind);
  return group == nullptr ? nullptr : &group->table;
}

size_t Elements::Count(ElementKind kind) const {
  const Group* group = FindGroup(kind);
  return group == nullptr ? 0 : group->table.size() - group->bare;
}

[[gnu::noinline]] bool Elements::HasRoot(const Group& group) const {
  const BlockList& blocks = group.table.blocks();
  if (blocks.first_order() != 0 || !blocks.root()->first_rest().bytes.empty()) return false;
  if (group.bare == 0) return true;
  // Engines count keys by this answer, so it must not depend on which pages are in memory.
  PageReader reader(file_ ? &file_->cache() : nullptr, PageReader::IfCold::kRead);
  const PageReader::Scope scope(&reader);
  bool is_bare = false;
  (void)RunInterruptible([&] { is_bare = At(group.kind, {}).IsBare(); });
  return !is_bare;
}

bool Elements::HasValue(ElementKind kind) const {
  return Count(kind) != 0 && (!IsRooted(kind) || HasRoot(*FindGroup(kind)));
}

bool Elements::HasValue() const {
  for (const Group& group : groups_) {
    if (group.kind == ElementKind::kExpiry || group.table.size() == group.bare) continue;
    if (!IsRooted(group.kind) || HasRoot(group)) return true;
  }
  return false;
}

bool Elements::HasEntries() const {
  return std::any_of(groups_.begin(), groups_.end(), [](const Group& group) {
    return group.kind != ElementKind::kExpiry && group.table.size() > group.bare;
  });
}

void Elements::Read(std::string_view data, Element* element) const {
  CHECK(DecodeElement(data, actors_, element));
}

Element Elements::At(ElementKind kind, ElementTable::Place place) const {
  Element element;
  Read(Find(kind)->At(place).data, &element);
  return element;
}

[[gnu::flatten, gnu::noinline]] Elements::Sought Elements::Seek(ElementKind kind,
                                                                const ElementKey& key,
                                                                const Near& near) const {
  const ElementTable* table = Find(kind);
  if (table == nullptr) return {};
  const Near known = near ? table->FindNear(*near, key) : std::nullopt;
  const ElementTable::Place place = known ? *known : table->Find(key);
  if (place.index == ElementTable::kUnread || place == table->end()) return {place};
  const ElementBlock block = table->blocks()[place.block];
  if (block.OrderAt(place.index) != key.order) return {place};
  const PackedElement found = block.At(place.index);
  return {place, found.key.rest == key.rest ? found.data : std::string_view()};
}

[[gnu::flatten, gnu::noinline]] Elements::Located Elements::Locate(ElementKind kind,
                                                                   const ElementKey& key,
                                                                   const Near& near) const {
  const auto [place, data] = Seek(kind, key, near);
  Located located{kind, key, place, {}, data};
  if (!data.empty()) Read(data, &located.element);
  return located;
}

void Elements::VisitBlock(ElementKind kind, ElementBlock block, Visitor visit) const {
  Element element;
  for (size_t index = 0; index < block.count(); ++index) {
    const PackedElement at = block.At(index);
    Read(at.data, &element);
    visit(kind, at.key, element);
  }
}

[[gnu::noinline]] void Elements::ForEach(Visitor visit) const {
  for (const Group& group : groups_) {
    const BlockList& blocks = group.table.blocks();
    for (BlockList::Spot spot; spot != blocks.end(); spot = blocks.After(spot)) {
      VisitBlock(group.kind, blocks[spot], visit);
    }
  }
}

void Elements::ForEachWhileReadable(Visitor visit) const {
  (void)RunInterruptible([&] { ForEach(visit); });
}

void Elements::ForEachCovered(Visitor visit) const {
  for (const Group& group : groups_) {
    group.table.blocks().ForEachCovered(
        [&](ElementBlock block) { VisitBlock(group.kind, block, visit); });
  }
}

void Elements::AddGroup(Group&& group) {
  groups_.reserve(groups_.size() +
                  (group.kind == ElementKind::kExpiry ? 2 : 1));  // a value follows
  if (group.kind == ElementKind::kSortedSet) scores_ = std::make_shared<Scores>();
  groups_.push_back(std::move(group));
}

uint64_t Elements::Hash() const {
  if (cover.empty() && sibling_cover.empty()) return sum_;
  return sum_ + ContextHash(cover, kCoverSeed) + ContextHash(sibling_cover, kSiblingCoverSeed);
}

size_t Elements::size() const {
  size_t size = 0;
  for (const Group& group : groups_) size += group.table.size();
  return size;
}

size_t Elements::ByteSize() const {
  constexpr size_t kElementsBytes = 296;  // fixed, because offers carry this size
  size_t bytes = kElementsBytes + actors_.size() * sizeof(Actor) +
                 (cover.size() + sibling_cover.size()) * sizeof(DotRun);
  for (const Group& group : groups_) bytes += sizeof(Group) + group.table.byte_size();
  return bytes;
}

size_t Elements::Allocated() const {
  size_t bytes = AllocatedFor(sizeof(Elements)) + actors_.Allocated() +
                 (cover.size() + sibling_cover.size() + covers_.size()) * sizeof(DotRun) +
                 AllocatedBy(groups_);
  for (const Group& group : groups_) bytes += group.table.allocated();
  if (scores_) bytes += AllocatedForShared(sizeof(Scores));
  if (const ElementTable* const scores = FindScores()) bytes += scores->allocated();
  if (deadlines_) bytes += AllocatedFor(sizeof(ElementTable)) + deadlines_->allocated();
  return bytes;
}

[[gnu::flatten, gnu::noinline]] void Elements::EncodeHead(Writer* out) const {
  const bool has_covers = !cover.empty() || !sibling_cover.empty();
  std::string covers;
  has_covers ? EncodeActorsWithCovers(*this, out, &covers) : actors_.Encode(out);
  out->Fixed64(sum_);
  out->Fixed64(latest_);
  out->Varint(latest_ - std::min(earliest_, latest_));
  out->Byte((strays_ ? kMayHaveStrays : 0) | (expires_ ? kMayExpire : 0) |
            (deadlines_ ? kHasDeadlines : 0));
  if (deadlines_) out->Varint(static_cast<uint64_t>(FirstDeadline()));
  out->Varint(covered_);
  has_covers ? out->Raw(covers) : out->Raw(kNoCovers);
}

[[gnu::flatten, gnu::noinline]] void Elements::Encode(std::string* out) const {
  Writer writer(out);
  EncodeHead(&writer);
  (void)RunInterruptible([&] {
    for (const Group& group : groups_) {
      writer.Byte(static_cast<uint8_t>(group.kind));
      writer.Varint(group.bare);
      group.table.Encode(&writer);
    }
  });
}

bool Elements::EncodeChanges(const Elements& old, size_t most, std::string* out) const {
  Writer writer(out);
  EncodeHead(&writer);
  writer.Flush();
  const ElementTable nothing;
  for (const Group& group : groups_) {
    out->push_back(static_cast<char>(group.kind));
    PutVarint(out, group.bare);
    const ElementTable* const before = old.Find(group.kind);
    const bool splices = group.kind == ElementKind::kChunk;
    if (!group.table.EncodeChanges(before != nullptr ? *before : nothing, most, out, splices)) {
      return false;
    }
  }
  return out->size() <= most;
}

void Elements::EncodeChanges(const Journal& journal, std::string* out) const {
  Writer writer(out);
  EncodeHead(&writer);
  for (const Group& group : groups_) {
    writer.Byte(static_cast<uint8_t>(group.kind));
    writer.Varint(group.bare);
    for (size_t i = 0; i < journal.size(); ++i) {
      if (journal[i].kind == group.kind) writer.Raw(journal[i].change);
    }
    writer.Byte(0);
  }
}

bool Elements::DecodeChanges(Reader* reader, const Elements& old) {
  if (!DecodeHead(reader)) return false;
  file_ = old.file_;
  shape_ = old.shape_;
  if (covered_ > 0) covers_ = old.covers_;
  while (!reader->done()) {
    const auto kind = static_cast<ElementKind>(reader->Byte());
    AddGroup({.kind = kind, .table = ElementTable({}, shape_), .bare = reader->Varint()});
    ElementTable& table = groups_.back().table;
    if (const ElementTable* const before = old.Find(kind)) table = *before;
    const bool has_scores = kind == ElementKind::kSortedSet && old.FindScores() != nullptr;
    if (has_scores) scores_ = old.scores_;
    if (kind == ElementKind::kHash) deadlines_ = old.deadlines_;
    const auto observe = [&](const ElementKey& key, std::string_view was, std::string_view is) {
      Element before;
      Element after;
      if (!was.empty()) old.Read(was, &before);
      if (!is.empty()) Read(is, &after);
      if (covered_ > 0) covers_.Join(after.cover);
      if (has_scores) MoveScore(key.rest, old, was, is);
      if (kind == ElementKind::kHash) MoveDeadline(key.rest, DeadlineOf(before), DeadlineOf(after));
    };
    if (!table.ApplyChanges(reader, observe) || table.empty()) return false;
  }
  return true;
}

void Elements::EncodeWholeHead(std::string* out) const {
  Writer writer(out);
  EncodeHead(&writer);
  writer.Flush();
  PutBytesBy(out, [this](std::string* covers) { EncodeContext(covers_, covers); });
}

bool Elements::DecodeWholeHead(Reader* reader, int64_t* first_deadline_ms) {
  if (!DecodeHead(reader, first_deadline_ms)) return false;
  auto covers = DecodeContext(reader->Bytes());
  if (covers) covers_ = *std::move(covers);
  return covers.has_value();
}

[[gnu::flatten, gnu::noinline]] bool Elements::DecodeHead(Reader* reader,
                                                          int64_t* first_deadline_ms) {
  if (!actors_.Decode(reader)) return false;
  sum_ = reader->Fixed64();
  latest_ = reader->Fixed64();
  const uint64_t age = reader->Varint();
  earliest_ = latest_ - age;
  const uint8_t flags = reader->Byte();
  strays_ = (flags & kMayHaveStrays) != 0;
  expires_ = (flags & kMayExpire) != 0;
  if ((flags & kHasDeadlines) != 0) {
    const auto first_ms = static_cast<int64_t>(reader->Varint());
    if (first_ms <= 0) return false;
    if (first_deadline_ms != nullptr) *first_deadline_ms = first_ms;
  }
  covered_ = reader->Varint();
  if (latest_ > kLatestTime || age > latest_ ||
      flags > (kMayHaveStrays | kMayExpire | kHasDeadlines))
    return false;
  if (reader->rest().starts_with(kNoCovers)) return !reader->Raw(kNoCovers.size()).empty();
  return DecodeRuns(reader, actors_, &cover) && DecodeRuns(reader, actors_, &sibling_cover);
}

Elements::Ends Elements::EndsOf(std::string_view encoded) {
  Reader reader(encoded);
  const auto actors = ReadCount(&reader, sizeof(Actor));
  reader.Raw(actors.value_or(0) * sizeof(Actor) + sizeof(uint64_t));
  const uint64_t latest = reader.Fixed64();
  reader.Varint();
  const uint8_t flags = reader.Byte();
  return {
      .may_expire = (flags & kMayExpire) != 0,
      .first_deadline_ms = (flags & kHasDeadlines) != 0 ? static_cast<int64_t>(reader.Varint()) : 0,
      .latest = latest,
      .rest = reader.rest()};
}

std::string_view Elements::ExpiryIn(const Ends& ends) {
  // Three zeros for the covers. Then the table of kExpiry, with no bare element and one block.
  constexpr std::string_view kUsual{"\0\0\0\0\0\1", 6};
  Reader reader(ends.rest);
  if (reader.Raw(kUsual.size()) != kUsual) return {};
  const ElementBlock block(reader.Bytes());
  return block.IsSound() ? block.At(0).data : std::string_view();
}

bool Elements::Recycle() {
  const auto is_reusable = [](const Group& group) { return group.table.blocks().IsReusable(); };
  if (file_ != nullptr || deadlines_ || !CoversNothing() || shape_ != BlockShape() ||
      groups_.size() > 2 || !std::ranges::all_of(groups_, is_reusable))
    return false;
  actors_.Shorten(0);
  covers_.Clear();
  lone_expiry_ = {};
  scores_.use_count() == 1 ? scores_->reset() : scores_.reset();
  return true;
}

// The small block of an expiry and the larger one of a value never change places.
Elements::Group* Elements::ReuseGroup(size_t index, ElementKind kind) {
  const bool is_expiry = kind == ElementKind::kExpiry;
  if (index < groups_.size() && !is_expiry && groups_[index].kind == ElementKind::kExpiry)
    EraseGroup(&groups_[index]);
  if (index == groups_.size()) {
    AddGroup({.kind = kind});
  } else if (is_expiry && groups_[index].kind != kind) {
    InsertGroup(kind);
  }
  groups_[index].kind = kind;
  return &groups_[index];
}

bool Elements::DecodeIntact(Reader* reader) {
  int64_t first_deadline_ms = 0;
  if (!DecodeHead(reader, &first_deadline_ms)) return false;
  size_t count = 0;
  while (!reader->done()) {
    Group* const group = ReuseGroup(count++, static_cast<ElementKind>(reader->Byte()));
    group->bare = reader->Varint();
    if (!group->table.DecodeIntact(reader)) return false;
    if (group->kind == ElementKind::kExpiry && !group->table.empty())
      NoteExpiry(group->table.At({}).data);
  }
  while (groups_.size() > count) groups_.pop_back();
  if (FindGroup(ElementKind::kSortedSet) == nullptr) {
    scores_.reset();
  } else if (scores_ == nullptr) {
    scores_ = std::make_shared<Scores>();
  }
  if (first_deadline_ms != 0) OrderByDeadline();
  if (covered_ == 0) return true;
  ForEach([this](ElementKind, const ElementKey&, const Element& element) {
    covers_.Join(element.cover);
  });
  return true;
}

bool Elements::Decode(Reader* reader, const CausalContext& context) {
  int64_t first_deadline_ms = 0;
  if (!DecodeHead(reader, &first_deadline_ms)) return false;
  while (!reader->done()) {
    const uint8_t kind = reader->Byte();
    if (kind > static_cast<uint8_t>(kLastElementKind)) return false;
    Group group{.kind = static_cast<ElementKind>(kind)};
    if (!groups_.empty() && groups_.back().kind >= group.kind) return false;
    group.bare = reader->Varint();
    if (!group.table.Decode(reader) || group.table.empty()) return false;
    AddGroup(std::move(group));
  }
  if (empty() || !IsSound(context, first_deadline_ms != 0, &covers_)) return false;
  if (first_deadline_ms != 0) OrderByDeadline();
  return FirstDeadline() == first_deadline_ms;
}

bool Elements::IsSound(const CausalContext& context, bool has_deadlines,
                       CausalContext* covers) const {
  Elements counted;
  Element element;
  for (const Group& group : groups_) {
    Group counts{.kind = group.kind};
    const ElementTable& table = group.table;
    for (auto place = table.AtRank(0); place != table.end(); place = table.After(place)) {
      const ElementTable::Element at = table.At(place);
      if (!DecodeElement(at.data, actors_, &element)) return false;
      counted.Note(&counts, FactsOf(group.kind, at.key, element, at.data));
      if (!element.cover.empty()) covers->Join(element.cover);
      if (group.kind == ElementKind::kChunk) {
        if (IsChunk(at.key, element)) continue;
        return false;
      }
      if (!IsKeyOf(group.kind, at.key) || (!has_deadlines && DeadlineOf(element) != 0))
        return false;
      for (const Entry& entry : element.entries) {
        if (!IsEntryOf(group.kind, entry)) return false;
        if (!strays_ && !context.Contains(entry.dot)) return false;
      }
    }
    if (counts.bare != group.bare) return false;
  }
  return counted.sum_ == sum_ && counted.covered_ == covered_ && counted.latest_ <= latest_ &&
         counted.earliest_ >= earliest_ && (expires_ || !counted.expires_);
}

bool Elements::operator==(const Elements& other) const {
  bool same =
      size() == other.size() && cover == other.cover && sibling_cover == other.sibling_cover;
  ForEach([&](ElementKind kind, const ElementKey& key, const Element& element) {
    same = same && element == other.Get(kind, key);
  });
  return same;
}

}  // namespace cartwheel
