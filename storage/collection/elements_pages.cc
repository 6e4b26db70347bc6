// Elements, as pages (storage/collection/page_cache.h). A paged sorted set always has its order by
// score.
#include <algorithm>
#include <utility>

#include "storage/collection/deadlines.h"
#include "storage/collection/element_number.h"
#include "storage/collection/elements.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {

bool Elements::AllBlocks(absl::FunctionRef<bool(const BlockList&)> visit) const {
  const ElementTable* const scores = FindScores();
  return std::ranges::all_of(groups_, [&](const Group& g) { return visit(g.table.blocks()); }) &&
         (scores == nullptr || visit(scores->blocks())) &&
         (!deadlines_ || visit(deadlines_->blocks()));
}

bool Elements::HasShelves() const {
  return !AllBlocks([](const BlockList& blocks) { return !blocks.has_shelves(); });
}

void Elements::BeginPages(std::shared_ptr<PageFile> file) {
  file_ = std::move(file);
  Succeed({});
}

void Elements::Succeed(const Elements& old) const {
  if (Find(ElementKind::kSortedSet) != nullptr) OrderByScore(nullptr);
  const auto succeed = [this](const ElementTable* table, const ElementTable* before) {
    const BlockList none;
    if (table == nullptr && before == nullptr) return;
    (table != nullptr ? table->blocks() : none)
        .Succeed(before != nullptr ? before->blocks() : none, file_.get());
  };
  for (uint8_t kind = 0; kind <= static_cast<uint8_t>(kLastElementKind); ++kind) {
    succeed(Find(static_cast<ElementKind>(kind)), old.Find(static_cast<ElementKind>(kind)));
  }
  succeed(FindScores(), old.FindScores());
  succeed(FindDeadlines(), old.FindDeadlines());
}

void Elements::Save(std::string* out) const {
  EncodeWholeHead(out);
  for (const Group& group : groups_) {
    out->push_back(static_cast<char>(group.kind));
    PutVarint(out, group.bare);
    group.table.blocks().SaveRoot(file_.get(), out);
    if (group.kind == ElementKind::kSortedSet) FindScores()->blocks().SaveRoot(file_.get(), out);
    if (group.kind == ElementKind::kHash && deadlines_) {
      deadlines_->blocks().SaveRoot(file_.get(), out);
    }
  }
}

bool Elements::Load(Reader* reader, std::shared_ptr<PageFile> file) {
  file_ = std::move(file);
  shape_ = file_->cache().shape();
  int64_t first_deadline_ms = 0;
  if (!DecodeWholeHead(reader, &first_deadline_ms)) return false;
  const ElementTable empty({}, shape_);
  while (!reader->done()) {
    AddGroup({static_cast<ElementKind>(reader->Byte()), empty, reader->Varint()});
    Group& group = groups_.back();
    if (!group.table.blocks().LoadRoot(file_.get(), reader)) return false;
    if (group.kind == ElementKind::kHash && first_deadline_ms != 0) {
      deadlines_ = empty;
      if (!deadlines_->blocks().LoadRoot(file_.get(), reader)) return false;
    }
    if (group.kind != ElementKind::kSortedSet) continue;
    if (!scores_->emplace(empty).blocks().LoadRoot(file_.get(), reader)) return false;
  }
  return true;
}

void Elements::Reshape(BlockShape shape) {
  if (std::exchange(shape_, shape) == shape) return;
  for (Group& group : groups_) group.table = group.table.Reshaped(shape);
  if (deadlines_) *deadlines_ = deadlines_->Reshaped(shape);
  if (FindScores() != nullptr) scores_ = std::make_shared<Scores>(FindScores()->Reshaped(shape));
  if (FindScores() == nullptr && scores_) scores_ = std::make_shared<Scores>();
}

void Elements::Unpage(bool all) {
  for (Group& group : groups_) group.table.blocks().Unpage(all);
  if (deadlines_) deadlines_->blocks().Unpage(all);
  if (FindScores() != nullptr) {
    scores_ = std::make_shared<Scores>(*scores_);
    (*scores_)->blocks().Unpage(all);
  }
  file_.reset();
}

bool Elements::DropPages() const {
  return scores_.use_count() <= 1 &&
         AllBlocks([](const BlockList& blocks) { return blocks.DropPages(); });
}

std::vector<Stretch> Elements::ColdPagesFor(const Elements& delta) const {
  PageReader reader(&file_->cache(), PageReader::IfCold::kInterrupt);
  const PageReader::Scope scope(&reader);
  const auto visit_orders = [this](ElementKind kind, std::string_view name,
                                   const Element& element) {
    const auto deadline_ms = static_cast<uint64_t>(DeadlineOf(element));
    if (deadlines_ && deadline_ms != 0) deadlines_->LowerBound({deadline_ms, name});
    const ElementTable* const scores = kind == ElementKind::kSortedSet ? FindScores() : nullptr;
    if (scores == nullptr || element.entries.empty()) return;
    scores->LowerBound({OrderOfScore(ShownScore(element)), name});
  };
  constexpr uint64_t kMostPages = 1024;
  delta.ForEachWhileReadable([&](ElementKind kind, const ElementKey& key, const Element& element) {
    if (reader.misses() >= kMostPages) return;
    (void)RunInterruptible([&] { visit_orders(kind, key.rest, Get(kind, key)); });
    (void)RunInterruptible([&] { visit_orders(kind, key.rest, element); });
  });
  return reader.TakeWanted();
}

Elements Elements::Salvaged() const {
  Elements rest;
  rest.cover = cover;
  rest.sibling_cover = sibling_cover;
  rest.strays_ = strays_;
  rest.latest_ = latest_;
  const auto keep = [&rest](ElementKind kind, const ElementKey& key, const Element& element) {
    rest.Set(kind, key, element);
  };
  for (const Group& group : groups_) {
    group.table.blocks().ForEachReadable(
        [&](ElementBlock block) { VisitBlock(group.kind, block, keep); });
  }
  return rest;
}

}  // namespace cartwheel
