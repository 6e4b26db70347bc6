#include "storage/collection/block_list.h"

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/allocated.h"
#include "base/check.h"
#include "base/prefetch.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {
namespace {

const std::vector<Held>& ShelfOf(const Held& held) { return PageReader::Open(held).shelf; }

// Whether the node's first key is not behind `key`. `shelf` holds the node. A run of look-ups opens
// each block here first, so this must let the reader read ahead.
bool BeginsInTime(const Held& held, std::span<const Held> shelf, const ElementKey& key) {
  if (held.first_order != key.order) return held.first_order < key.order;
  const auto [rest, is_whole] = held.node->first_rest();
  if (is_whole || !key.rest.starts_with(rest)) return rest <= key.rest;
  const BlockNode* first = &PageReader::Open(held, shelf);
  while (!first->shelf.empty()) first = &PageReader::Open(first->shelf.front(), first->shelf);
  return first->first_rest().bytes <= key.rest;
}

// The last node whose first order is not greater, or else the first. No branch depends on the
// orders.
const Held* LastNotBehind(std::span<const Held> shelf, uint64_t order) {
  const Held* held = shelf.data();
  for (size_t left = shelf.size(); left > 1; left -= left / 2)
    held += held[left / 2].first_order <= order ? left / 2 : 0;
  return held;
}

// The last node of the shelf that begins in time. `last` is the last one that may.
[[gnu::noinline]] const Held* SearchEqualOrders(std::span<const Held> shelf, const Held* last,
                                                const ElementKey& key) {
  // Queues change at their ends.
  if (const auto [rest, is_whole] = last->node->first_rest(); is_whole && rest <= key.rest)
    return last;
  const auto begins_in_time = [&](const Held& below) { return BeginsInTime(below, shelf, key); };
  return std::partition_point(shelf.data() + 1, last + 1, begins_in_time) - 1;
}

void VisitCovered(const Held& held, absl::FunctionRef<void(ElementBlock)> visit) {
  const BlockNode& node = PageReader::Open(held);
  if (node.shelf.empty()) visit(ElementBlock(node.block));
  for (const Held& below : node.shelf) {
    if (below.sums.covered > 0) VisitCovered(below, visit);
  }
}

void SummarizeBlock(ElementBlock block, Held* held) {
  held->first_order = block.OrderAt(0);
  held->elements = block.count();
  held->bytes = block.bytes().size();
}

// The nodes of one level.
using NodeRow = absl::InlinedVector<const Held*, 64>;

void DropShared(NodeRow* a, NodeRow* b) {
  const auto is_same = [](const Held* x, const Held* y) { return x->node == y->node; };
  const auto [a_back, b_back] =
      std::mismatch(a->rbegin(), a->rend(), b->rbegin(), b->rend(), is_same);
  a->erase(a_back.base(), a->end());
  b->erase(b_back.base(), b->end());
  const auto [a_front, b_front] =
      std::mismatch(a->begin(), a->end(), b->begin(), b->end(), is_same);
  a->erase(a->begin(), a_front);
  b->erase(b->begin(), b_front);
  if (a->empty() || b->empty() || a->size() + b->size() == 2) return;
  absl::flat_hash_set<const BlockNode*> only_in_a(a->size());
  for (const Held* const held : *a) only_in_a.insert(held->node.get());
  const auto is_in_a = [&](const Held* held) { return only_in_a.erase(held->node.get()) != 0; };
  b->erase(std::remove_if(b->begin(), b->end(), is_in_a), b->end());
  const auto is_in_b = [&](const Held* held) { return !only_in_a.contains(held->node.get()); };
  a->erase(std::remove_if(a->begin(), a->end(), is_in_b), a->end());
}

}  // namespace

size_t BlockList::CountBlocks() const {
  size_t count = 0;
  for (Spot spot; spot != end(); spot = After(spot)) ++count;
  return count;
}

BlockList::Path<const Held> BlockList::PathTo(Spot spot) const {
  Path<const Held> path = {};
  path[height_] = &root_;
  for (size_t level = height_; level-- > 0;) {
    path[level] = &ShelfOf(*path[level + 1])[spot.on_shelf[level]];
  }
  return path;
}

[[gnu::noinline]] BlockList::Spot BlockList::After(Spot spot) const {
  if (!has_shelves()) return end();
  const Path<const Held> path = PathTo(spot);
  for (size_t level = 0; level < height_; ++level) {
    if (++spot.on_shelf[level] < path[level + 1]->node->shelf.size()) return spot;
    spot.on_shelf[level] = 0;
  }
  return end();
}

BlockList::Spot BlockList::LastIn(const Held* held, Spot spot, size_t level) {
  while (level-- > 0) {
    const std::vector<Held>& shelf = ShelfOf(*held);
    spot.on_shelf[level] = static_cast<uint8_t>(shelf.size() - 1);
    held = &shelf.back();
  }
  return spot;
}

[[gnu::noinline]] BlockList::Spot BlockList::Before(Spot spot) const {
  CHECK(spot != Spot());
  if (spot == end()) return LastIn(&root_, {}, height_);
  size_t level = 0;
  while (spot.on_shelf[level] == 0) ++level;
  --spot.on_shelf[level];
  return LastIn(PathTo(spot)[level], spot, level);
}

std::optional<BlockList::Spot> BlockList::Search(const ElementKey& key,
                                                 const BlockNode** found) const {
  if (empty() || !BeginsInTime(root_, {}, key)) return std::nullopt;
  Spot spot;
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    const std::vector<Held>& shelf = ShelfOf(*held);
    held = LastNotBehind(shelf, key.order);
    if (held->first_order == key.order) held = SearchEqualOrders(shelf, held, key);
    spot.on_shelf[level] = static_cast<uint8_t>(held - shelf.data());
  }
  if (found != nullptr) *found = held->node.get();
  return spot;
}

// One pass for each place in memory that a look-up visits, so that the cache misses overlap.
void BlockList::LookAhead(std::span<const uint64_t> orders) const {
  std::array<const Held*, kMostLookedAhead> found;
  found.fill(&root_);
  const auto for_each = [&](const auto& visit) {
    for (size_t i = 0; i < orders.size(); ++i) {
      if (!found[i]->node->is_absent) visit(&found[i], orders[i]);
    }
  };
  for (size_t level = 0; level < height_; ++level) {
    for_each([](const Held** held, uint64_t order) {
      *held = LastNotBehind((*held)->node->shelf, order);
      PrefetchWhole((*held)->node.get());
    });
  }
  for (const Held* const held : std::span(found).first(orders.size())) {
    const BlockNode& node = *held->node;
    if (!node.is_absent) continue;
    PrefetchRange(node.block.data(), node.block.data() + node.block.size());
    if (node.additions != nullptr) PrefetchWhole(node.additions.get());
  }
  for_each([](const Held** held, uint64_t) {
    const char* const block = (*held)->node->block.data();
    PrefetchRange(block, block + ElementBlock::HeadBytes((*held)->elements));
  });
  for_each([](const Held** held, uint64_t order) {
    const ElementBlock block((*held)->node->block);
    const std::string_view bytes =
        block.BytesAt(std::min(block.FirstOfOrder(order), block.count() - 1));
    PrefetchLine(bytes.data());
    PrefetchLine(&bytes.back());
  });
}

template <typename NumberOf>
uint64_t BlockList::SumBefore(Spot spot, const NumberOf& number_of) const {
  if (spot == end()) return number_of(root_);
  uint64_t sum = 0;
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    held = ShelfOf(*held).data();
    for (size_t left = spot.on_shelf[level]; left > 0; --left) sum += number_of(*held++);
  }
  return sum;
}

size_t BlockList::ElementsBefore(Spot spot) const {
  return SumBefore(spot, [](const Held& held) { return held.elements; });
}

uint64_t BlockList::PrintBefore(Spot spot) const {
  if (spot == Spot()) return 0;
  if (has_shelves()) return SumBefore(spot, [](const Held& held) { return held.sums.print; });
  return (*this)[{}].SumsBefore(elements()).print;
}

void BlockList::ForEachCovered(absl::FunctionRef<void(ElementBlock)> visit) const {
  if (!empty()) VisitCovered(root_, visit);
}

[[gnu::noinline]] BlockList::Spot BlockList::Skip(Spot spot, size_t* count) const {
  if (spot == end() || *count < PathTo(spot)[0]->elements) return spot;
  *count += ElementsBefore(spot);
  if (*count >= elements()) {
    *count -= elements();
    return end();
  }
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    const Held* const first = ShelfOf(*held).data();
    for (held = first; held->elements <= *count; ++held) *count -= held->elements;
    spot.on_shelf[level] = static_cast<uint8_t>(held - first);
  }
  return spot;
}

std::array<BlockList::Unshared, 2> BlockList::Compare(const BlockList& a, const BlockList& b) {
  const std::array<const BlockList*, 2> lists = {&a, &b};
  std::array<Unshared, 2> unshared;
  std::array<NodeRow, 2> rows;
  for (size_t level = std::max(a.height_, b.height_) + 1; level-- > 0;) {
    for (size_t side = 0; side < 2; ++side) {
      NodeRow& row = rows[side];
      Unshared::Nodes& shelves = unshared[side].shelves;
      const size_t above = shelves.size();
      shelves.insert(shelves.end(), row.begin(), row.end());
      row.clear();
      for (size_t i = above; i < shelves.size(); ++i) {
        for (const Held& held : ShelfOf(*shelves[i])) row.push_back(&held);
      }
      const BlockList& list = *lists[side];
      if (list.height_ == level && !list.empty()) row.push_back(&list.root_);
    }
    DropShared(rows.data(), &rows[1]);
  }
  for (size_t side = 0; side < 2; ++side) {
    unshared[side].blocks.assign(rows[side].begin(), rows[side].end());
  }
  return unshared;
}

[[gnu::noinline]] void BlockList::Append(std::string block) {
  if (empty()) {
    root_ = {std::make_shared<BlockNode>(std::move(block))};
    height_ = 0;
    return Summarize(&root_);
  }
  const Spot last = Before(end());
  const Path<Held> path = OwnShelves(last);
  Several fresh;
  fresh.push_back(has_shelves() ? std::move(*path[0]) : HoldBlock(std::move(Own(&root_)->block)));
  fresh.push_back(HoldBlock(std::move(block)));
  Splice(path, last, std::move(fresh), true);
}

bool BlockList::IsReusable() const {
  const BlockNode* const node = root_.node.get();
  return !has_shelves() && root_.node.use_count() == 1 && node->IsPlain() &&
         node->cache == nullptr && node->block.capacity() <= 2 * ElementBlock::kMostBytes &&
         shape_ == BlockShape();
}

void BlockList::Assign(std::string_view block, size_t most_bytes) {
  if (empty() || root_.node->block.capacity() < most_bytes) {
    std::string bytes;
    bytes.reserve(most_bytes);
    root_ = {};
    return Append(std::move(bytes.append(block)));
  }
  root_.node->block.clear();
  root_.node->block.append(block);
  SummarizeBlock(ElementBlock(block), &root_);
}

[[gnu::noinline]] void BlockList::Replace(Spot spot, std::span<std::string> blocks) {
  Several fresh;
  for (std::string& block : blocks) {
    if (!block.empty()) fresh.push_back(HoldBlock(std::move(block)));
  }
  Splice(OwnShelves(spot), spot, std::move(fresh), false);
}

void BlockList::Splice(const Path<Held>& path, Spot spot, Several fresh, bool appends) {
  const auto moving = [](auto at) { return std::make_move_iterator(at); };
  for (size_t level = 0; level < height_; ++level) {
    std::vector<Held>& shelf = path[level + 1]->node->shelf;
    const auto at = shelf.erase(shelf.begin() + spot.on_shelf[level]);
    shelf.insert(at, moving(fresh.begin()), moving(fresh.end()));
    fresh.clear();
    if (shelf.empty()) continue;
    fresh.push_back(std::move(*path[level + 1]));
    if (shelf.size() > shape_.most_on_shelf) {
      const auto middle = shelf.end() - (appends ? 1 : std::ssize(shelf) / 2);
      fresh.push_back(HoldShelf({moving(middle), moving(shelf.end())}));
      shelf.erase(middle, shelf.end());
      shelf.shrink_to_fit();
    }
    Summarize(&fresh.front());
  }
  if (fresh.empty()) {
    *this = BlockList(shape_);
    return;
  }
  CHECK(height_ < kMostHeight);
  if (fresh.size() == 1) {
    root_ = std::move(fresh.front());
  } else {
    root_ = HoldShelf({moving(fresh.begin()), moving(fresh.end())});
    ++height_;
  }
  for (; root_.node->shelf.size() == 1; --height_) {
    root_ = Held(root_.node->shelf.front());
    Own(&root_);
    Summarize(&root_);
  }
}

BlockNode* BlockList::Own(Held* held) {
  const BlockNode& node = PageReader::Open(*held);
  if (held->node.use_count() > 1 || !node.IsPlain()) {
    held->node = node.shelf.empty() ? std::make_shared<BlockNode>(node.block)
                                    : std::make_shared<BlockNode>(node.shelf);
  }
  return held->node.get();
}

BlockList::Path<Held> BlockList::OwnShelves(Spot spot, PageFile* file) {
  Path<Held> path = {};
  path[height_] = &root_;
  bool has_copied = false;
  for (size_t level = height_; level-- > 0;) {
    const BlockNode* const before = path[level + 1]->node.get();
    BlockNode* const owned = Own(path[level + 1]);
    has_copied = has_copied || owned != before;
    path[level] = &owned->shelf[spot.on_shelf[level]];
    if (file != nullptr) file->NoteReplaced(*path[level]);
  }
  // A copy may take less memory than its original.
  for (size_t level = 1; has_copied && level <= height_; ++level) Summarize(path[level]);
  return path;
}

// More elements often follow. But a string that doubles would leave a third of the memory unused.
bool BlockList::OwnBlock(Held* held, size_t most_bytes) {
  constexpr size_t kUsualGrowth = 256;
  const BlockNode& node = PageReader::Open(*held);
  const std::string& block = node.block;
  if (held->node.use_count() == 1 && node.IsPlain() && block.capacity() >= most_bytes) return false;
  auto copy = std::make_shared<BlockNode>();
  copy->block.reserve(std::max(
      {most_bytes, block.size(), std::min(block.size() + kUsualGrowth, ElementBlock::kMostBytes)}));
  copy->block.append(block);
  held->node = std::move(copy);
  return true;
}

Held BlockList::HoldBlock(std::string block) {
  Held held{std::make_shared<BlockNode>(std::move(block))};
  Summarize(&held);
  held.sums = ElementBlock(held.node->block).SumsBefore(held.elements);
  return held;
}

Held BlockList::HoldShelf(std::vector<Held> shelf) {
  Held held{std::make_shared<BlockNode>(std::move(shelf))};
  Summarize(&held);
  return held;
}

void BlockList::SummarizeEdit(const Path<Held>& path, const ElementSums& change, bool is_new,
                              PageFile* file) {
  const Held& block = *path[0];
  const ElementBlock now(block.node->block);
  const size_t elements = now.count() - block.elements;
  const size_t bytes = now.bytes().size() - block.bytes;
  const size_t allocated = is_new ? AllocatedForShared(sizeof(BlockNode)) +
                                        AllocatedBy(block.node->block) - block.allocated
                                  : 0;
  for (size_t level = 0; level <= height_; ++level) {
    Held* const held = path[level];
    held->first_order = level == 0 ? now.OrderAt(0) : held->node->shelf.front().first_order;
    held->elements += elements;
    held->bytes += bytes;
    held->allocated += allocated;
    held->sums += change;
    if (file != nullptr && level < height_) file->NoteAdded(*held);
  }
}

[[gnu::noinline]] void BlockList::Summarize(Held* held) {
  const BlockNode& node = *held->node;
  held->allocated = AllocatedForShared(sizeof(BlockNode));
  if (node.shelf.empty()) {
    SummarizeBlock(ElementBlock(node.block), held);
    held->allocated += AllocatedBy(node.block);
    return;
  }
  held->first_order = node.shelf.front().first_order;
  held->elements = held->bytes = 0;
  held->sums = {};
  held->allocated += AllocatedBy(node.shelf);
  for (const Held& below : node.shelf) {
    held->elements += below.elements;
    held->bytes += below.bytes;
    held->allocated += below.allocated;
    held->sums += below.sums;
  }
}

}  // namespace cartwheel
