#include "storage/collection/block_node.h"

#include "storage/collection/element_block.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {

BlockNode::~BlockNode() {
  if (in_cache) cache->Remove(this);
}

BlockNode::FirstRest BlockNode::first_rest() const {
  if (is_absent) return {std::string_view(block).substr(0, tags_from), has_whole_rest};
  if (!shelf.empty()) return shelf.front().node->first_rest();
  return {ElementBlock(block).At(0).key.rest, true};
}

BlockNode::FirstRest BlockNode::short_rest() const {
  const auto [bytes, is_whole] = first_rest();
  return {bytes.substr(0, FirstRest::kMostBytes),
          is_whole && bytes.size() <= FirstRest::kMostBytes};
}

BlockNode::Source BlockNode::source() const {
  if (!is_absent) return {};
  if (additions == nullptr) return {file.get(), page};
  return additions->base ? additions->base->source() : Source{file.get(), additions->base_page};
}

void BlockNode::BecomeAbsent(const BlockNode& like, size_t room) {
  const auto [rest, is_whole] = like.short_rest();
  const bool has_tags = like.shelf.empty() && heirs == 0;
  std::string kept;
  if (like.is_absent) {
    kept.reserve(like.block.size() + room);
    kept.append(like.block);
  } else if (has_tags) {
    kept.reserve(rest.size() + ElementBlock(like.block).count() * sizeof(uint16_t) + room);
    AppendTags(ElementBlock(like.block), &kept.append(rest));
  } else {
    kept = rest;
  }
  tags_from = has_tags ? static_cast<uint8_t>(rest.size()) : kNoTags;
  has_whole_rest = is_whole;
  is_absent = true;
  block.swap(kept);
  std::vector<Held>().swap(shelf);
}

void BlockNode::DropTags() {
  if (!is_absent || tags_from == kNoTags) return;
  block.substr(0, std::exchange(tags_from, kNoTags)).swap(block);
}

}  // namespace cartwheel
