#include "storage/collection/block_list.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"

namespace cartwheel {

size_t BlockList::CountBlocks() const {
  size_t count = 0;
  for (const Shelf& shelf : shelves_) count += shelf.blocks->size();
  return count;
}

BlockList::Spot BlockList::Before(Spot spot) const {
  if (spot.block > 0) return {spot.shelf, spot.block - 1};
  CHECK(spot.shelf > 0);
  return {spot.shelf - 1, static_cast<uint32_t>(shelves_[spot.shelf - 1].blocks->size() - 1)};
}

std::optional<BlockList::Spot> BlockList::Search(const ElementKey& key) const {
  const auto begins_in_time = [&key](const Held& block) {
    if (block.first_order != key.order) return block.first_order < key.order;
    return ElementBlock(*block.bytes).At(0).key.rest <= key.rest;
  };
  const auto behind = std::partition_point(
      shelves_.begin(), shelves_.end(),
      [&](const Shelf& shelf) { return begins_in_time(shelf.blocks->front()); });
  if (behind == shelves_.begin()) return std::nullopt;
  const Blocks& blocks = *std::prev(behind)->blocks;
  const auto next = std::partition_point(blocks.begin() + 1, blocks.end(), begins_in_time);
  return Spot{static_cast<uint32_t>(behind - shelves_.begin() - 1),
              static_cast<uint32_t>(next - blocks.begin() - 1)};
}

size_t BlockList::ElementsBefore(Spot spot) const {
  size_t count = 0;
  for (uint32_t i = 0; i < spot.shelf; ++i) count += shelves_[i].elements;
  for (uint32_t i = 0; i < spot.block; ++i) count += (*shelves_[spot.shelf].blocks)[i].elements;
  return count;
}

BlockList::Spot BlockList::Skip(Spot spot, size_t* count) const {
  while (spot != end()) {
    if (spot.block == 0 && shelves_[spot.shelf].elements <= *count) {
      *count -= shelves_[spot.shelf++].elements;
      continue;
    }
    const size_t in_block = (*shelves_[spot.shelf].blocks)[spot.block].elements;
    if (*count < in_block) break;
    *count -= in_block;
    spot = After(spot);
  }
  return spot;
}

bool BlockList::SkipShared(Spot* spot, const BlockList& other, Spot* other_spot) const {
  const Spot first = *spot;
  while (*spot != end() && *other_spot != other.end()) {
    const Blocks& mine = *shelves_[spot->shelf].blocks;
    const Blocks& theirs = *other.shelves_[other_spot->shelf].blocks;
    if (mine[spot->block].bytes != theirs[other_spot->block].bytes) break;
    const bool same_shelf = &mine == &theirs;
    *spot = same_shelf ? Spot{spot->shelf + 1, 0} : After(*spot);
    *other_spot = same_shelf ? Spot{other_spot->shelf + 1, 0} : other.After(*other_spot);
  }
  return *spot != first;
}

void BlockList::Append(std::string block) {
  if (empty() || shelves_.back().blocks->size() == kMostOnShelf) shelves_.emplace_back();
  Shelf* const shelf = Own(end().shelf - 1);
  shelf->blocks->push_back({std::make_shared<std::string>(std::move(block))});
  Note(shelf, &shelf->blocks->back());
}

void BlockList::Replace(Spot spot, std::span<std::string> blocks) {
  Shelf* const shelf = Own(spot.shelf);
  Blocks& all = *shelf->blocks;
  Forget(shelf, all[spot.block]);
  auto at = all.erase(all.begin() + spot.block);
  for (std::string& block : blocks) {
    if (block.empty()) continue;
    at = all.insert(at, {std::make_shared<std::string>(std::move(block))});
    Note(shelf, at++);
  }
  if (all.empty()) {
    shelves_.erase(shelves_.begin() + spot.shelf);
  } else if (all.size() > kMostOnShelf) {
    Divide(spot.shelf);
  }
}

BlockList::Shelf* BlockList::Own(uint32_t shelf) {
  std::shared_ptr<Blocks>& blocks = shelves_[shelf].blocks;
  if (blocks.use_count() > 1) blocks = std::make_shared<Blocks>(*blocks);
  return &shelves_[shelf];
}

// A copy is made for a change, which often adds an element.
std::shared_ptr<std::string> BlockList::RoomyCopy(const std::string& block) {
  constexpr size_t kUsualGrowth = 256;
  auto copy = std::make_shared<std::string>();
  copy->reserve(
      std::max(block.size(), std::min(block.size() + kUsualGrowth, ElementBlock::kMostBytes)));
  copy->append(block);
  return copy;
}

void BlockList::Note(Shelf* shelf, Held* block) {
  block->first_order = ElementBlock(*block->bytes).OrderAt(0);
  block->elements = ElementBlock(*block->bytes).count();
  shelf->elements += block->elements;
  elements_ += block->elements;
  bytes_ += block->bytes->size();
}

void BlockList::Forget(Shelf* shelf, const Held& block) {
  shelf->elements -= block.elements;
  elements_ -= block.elements;
  bytes_ -= block.bytes->size();
}

void BlockList::Divide(uint32_t shelf) {
  Blocks& first = *shelves_[shelf].blocks;
  const auto middle = first.begin() + first.size() / 2;
  Shelf second;
  second.blocks->assign(std::make_move_iterator(middle), std::make_move_iterator(first.end()));
  first.erase(middle, first.end());
  for (const Held& block : *second.blocks) second.elements += block.elements;
  shelves_[shelf].elements -= second.elements;
  shelves_.insert(shelves_.begin() + shelf + 1, std::move(second));
}

}  // namespace cartwheel
