// Additions let a block take a new element without a read or a copy of its page
// (docs/internals/large-collections.md). The block is then an absent node that names the page and
// the new elements. The next checkpoint writes both as one page.
//
// An absent block keeps a *tag* of each element's order. So most new names are known to be new.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "storage/collection/element_block.h"

namespace cartwheel {

struct BlockNode;

// How the contents of a node follow from those of another. Only `base` and `base_page` change, and
// only before a checkpoint's thread sees them.
struct Additions {
  std::shared_ptr<BlockNode> base;  // nullptr once the node is a page itself
  uint64_t base_page = 0;           // from then on; that page goes when the node's is written
  std::string elements = {};        // a block
  // Set for an old version's node whose page is gone. It is its base without the elements.
  bool are_in_base = false;

  std::string AppliedTo(std::string_view block) const;
};

// Appends the tags of the block's elements.
void AppendTags(ElementBlock block, std::string* tags);
bool HasTagOf(std::string_view tags, uint64_t order);

// Returns an absent node with the elements of `node`, and one more. That is not the first one.
// `node` is present, or has tags.
std::shared_ptr<BlockNode> WithAddition(const std::shared_ptr<BlockNode>& node,
                                        const PackedElement& element);

}  // namespace cartwheel
