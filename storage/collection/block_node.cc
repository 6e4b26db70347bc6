#include "storage/collection/block_node.h"

#include "storage/collection/element_block.h"
#include "storage/collection/page_cache.h"

namespace cartwheel {

BlockNode::~BlockNode() {
  if (in_cache) cache->Remove(this);
}

BlockNode::FirstRest BlockNode::first_rest() const {
  if (is_absent) return {block, has_whole_rest};
  if (!shelf.empty()) return shelf.front().node->first_rest();
  return {ElementBlock(block).At(0).key.rest, true};
}

}  // namespace cartwheel
