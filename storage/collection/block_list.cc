#include "storage/collection/block_list.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/allocated.h"
#include "base/check.h"

namespace cartwheel {

size_t BlockList::CountBlocks() const {
  size_t count = 0;
  for (Spot spot; spot != end(); spot = After(spot)) ++count;
  return count;
}

BlockList::Path<const BlockList::Held> BlockList::PathTo(Spot spot) const {
  Path<const Held> path = {};
  path[height_] = &root_;
  for (size_t level = height_; level-- > 0;) {
    path[level] = &path[level + 1]->node->shelf[spot.on_shelf[level]];
  }
  return path;
}

BlockList::Spot BlockList::Behind(const Path<const Held>& path, Spot spot, size_t level) const {
  std::fill_n(spot.on_shelf.begin(), level, 0);
  for (; level < height_; ++level) {
    if (++spot.on_shelf[level] < path[level + 1]->node->shelf.size()) return spot;
    spot.on_shelf[level] = 0;
  }
  return end();
}

BlockList::Spot BlockList::LastIn(const Held* held, Spot spot, size_t level) {
  while (level-- > 0) {
    spot.on_shelf[level] = static_cast<uint8_t>(held->node->shelf.size() - 1);
    held = &held->node->shelf.back();
  }
  return spot;
}

BlockList::Spot BlockList::Before(Spot spot) const {
  CHECK(spot != Spot());
  if (spot == end()) return LastIn(&root_, {}, height_);
  size_t level = 0;
  while (spot.on_shelf[level] == 0) ++level;
  --spot.on_shelf[level];
  return LastIn(PathTo(spot)[level], spot, level);
}

std::optional<BlockList::Spot> BlockList::Search(const ElementKey& key) const {
  const auto begins_in_time = [&key](const Held& held) {
    if (held.first_order != key.order) return held.first_order < key.order;
    const Node* first = held.node.get();
    while (!first->shelf.empty()) first = first->shelf.front().node.get();
    return ElementBlock(first->block).At(0).key.rest <= key.rest;
  };
  if (empty() || !begins_in_time(root_)) return std::nullopt;
  Spot spot;
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    const std::vector<Held>& shelf = held->node->shelf;
    held = &*std::prev(std::partition_point(shelf.begin() + 1, shelf.end(), begins_in_time));
    spot.on_shelf[level] = static_cast<uint8_t>(held - shelf.data());
  }
  return spot;
}

size_t BlockList::ElementsBefore(Spot spot) const {
  if (spot == end()) return elements();
  size_t count = 0;
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    held = held->node->shelf.data();
    for (size_t left = spot.on_shelf[level]; left > 0; --left) count += held++->elements;
  }
  return count;
}

BlockList::Spot BlockList::Skip(Spot spot, size_t* count) const {
  if (spot == end() || *count < PathTo(spot)[0]->elements) return spot;
  *count += ElementsBefore(spot);
  if (*count >= elements()) {
    *count -= elements();
    return end();
  }
  const Held* held = &root_;
  for (size_t level = height_; level-- > 0;) {
    const Held* const first = held->node->shelf.data();
    for (held = first; held->elements <= *count; ++held) *count -= held->elements;
    spot.on_shelf[level] = static_cast<uint8_t>(held - first);
  }
  return spot;
}

bool BlockList::SkipShared(Spot* spot, const BlockList& other, Spot* other_spot) const {
  const Spot first = *spot;
  const size_t height = std::min(height_, other.height_);
  while (*spot != end() && *other_spot != other.end()) {
    const Path<const Held> mine = PathTo(*spot);
    const Path<const Held> theirs = other.PathTo(*other_spot);
    if (mine[0]->node != theirs[0]->node) break;
    size_t level = 0;
    while (level < height && mine[level + 1]->node == theirs[level + 1]->node) ++level;
    *spot = Behind(mine, *spot, level);
    *other_spot = other.Behind(theirs, *other_spot, level);
  }
  return *spot != first;
}

void BlockList::Append(std::string block) {
  Held added = Hold({std::move(block), {}});
  if (empty()) {
    root_ = std::move(added);
    height_ = 0;
    return;
  }
  const Spot last = Before(end());
  const Path<Held> path = OwnShelves(last);
  Several fresh;
  fresh.push_back(std::move(*path[0]));
  fresh.push_back(std::move(added));
  Splice(path, last, std::move(fresh), true);
}

void BlockList::Replace(Spot spot, std::span<std::string> blocks) {
  Several fresh;
  for (std::string& block : blocks) {
    if (!block.empty()) fresh.push_back(Hold({std::move(block), {}}));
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
    if (shelf.size() > kMostOnShelf) {
      const auto middle = shelf.end() - (appends ? 1 : std::ssize(shelf) / 2);
      fresh.push_back(Hold({{}, {moving(middle), moving(shelf.end())}}));
      shelf.erase(middle, shelf.end());
      shelf.shrink_to_fit();
    }
    Summarize(&fresh.front());
  }
  if (fresh.empty()) {
    *this = {};
    return;
  }
  CHECK(height_ < kMostHeight);
  if (fresh.size() == 1) {
    root_ = std::move(fresh.front());
  } else {
    root_ = Hold({{}, {moving(fresh.begin()), moving(fresh.end())}});
    ++height_;
  }
  for (; root_.node->shelf.size() == 1; --height_) root_ = Held(root_.node->shelf.front());
}

BlockList::Path<BlockList::Held> BlockList::OwnShelves(Spot spot) {
  Path<Held> path = {};
  path[height_] = &root_;
  for (size_t level = height_; level-- > 0;) {
    std::shared_ptr<Node>& node = path[level + 1]->node;
    if (node.use_count() > 1) node = std::make_shared<Node>(*node);
    path[level] = &node->shelf[spot.on_shelf[level]];
  }
  return path;
}

// More elements often follow. But a string that doubles would leave a third of the memory unused.
std::string* BlockList::OwnBlock(Held* held, size_t most_bytes) {
  constexpr size_t kUsualGrowth = 256;
  const std::string& block = held->node->block;
  if (held->node.use_count() > 1 || block.capacity() < most_bytes) {
    auto copy = std::make_shared<Node>();
    copy->block.reserve(
        std::max({most_bytes, block.size(),
                  std::min(block.size() + kUsualGrowth, ElementBlock::kMostBytes)}));
    copy->block.append(block);
    held->node = std::move(copy);
  }
  return &held->node->block;
}

BlockList::Held BlockList::Hold(Node&& node) {
  Held held{std::make_shared<Node>(std::move(node))};
  Summarize(&held);
  return held;
}

void BlockList::Summarize(Held* held) {
  const Node& node = *held->node;
  held->allocated = AllocatedForShared(sizeof(Node));
  if (node.shelf.empty()) {
    held->first_order = ElementBlock(node.block).OrderAt(0);
    held->elements = ElementBlock(node.block).count();
    held->bytes = node.block.size();
    held->allocated += AllocatedBy(node.block);
    return;
  }
  held->first_order = node.shelf.front().first_order;
  held->elements = held->bytes = 0;
  held->allocated += AllocatedBy(node.shelf);
  for (const Held& below : node.shelf) {
    held->elements += below.elements;
    held->bytes += below.bytes;
    held->allocated += below.allocated;
  }
}

}  // namespace cartwheel
