#include "storage/collection/additions.h"

#include <cstring>

#include "storage/collection/block_node.h"

namespace cartwheel {
namespace {

using Tag = uint16_t;

// Scores and times differ only in some of their bits.
Tag TagOf(uint64_t order) { return static_cast<Tag>((order * 0x9e3779b97f4a7c15) >> 48); }

void AppendTag(uint64_t order, std::string* tags) {
  const Tag tag = TagOf(order);
  tags->append(reinterpret_cast<const char*>(&tag), sizeof(tag));
}

}  // namespace

std::string Additions::AppliedTo(std::string_view block) const {
  std::string result;
  result.reserve(block.size() + elements.size());
  result.append(block);
  const ElementBlock added(elements);
  for (size_t i = 0; i < added.count(); ++i) {
    const PackedElement element = added.At(i);
    const size_t index = ElementBlock(result).LowerBound(element.key);
    are_in_base ? EraseFrom(&result, index) : InsertInto(&result, index, element);
  }
  return result;
}

void AppendTags(ElementBlock block, std::string* tags) {
  const size_t begin = tags->size();
  tags->resize(begin + block.count() * sizeof(Tag));
  for (size_t i = 0; i < block.count(); ++i) {
    const Tag tag = TagOf(block.OrderAt(i));
    std::memcpy(tags->data() + begin + i * sizeof(tag), &tag, sizeof(tag));
  }
}

bool HasTagOf(std::string_view tags, uint64_t order) {
  const Tag tag = TagOf(order);
  bool has = false;
  for (size_t at = 0; at < tags.size(); at += sizeof(tag)) {
    has |= ElementBlock::GetFixed16(tags.data() + at) == tag;
  }
  return has;
}

std::shared_ptr<BlockNode> WithAddition(const std::shared_ptr<BlockNode>& node,
                                        const PackedElement& element) {
  auto next = std::make_shared<BlockNode>();
  next->cache = node->cache;
  next->BecomeAbsent(*node, sizeof(Tag));
  AppendTag(element.key.order, &next->block);

  Additions& additions = *(next->additions = std::make_shared<Additions>());
  if (!node->HasUnsavedAdditions()) {
    additions.base = node;
    additions.elements = BlockOf({&element, 1});
    return next;
  }
  const ElementBlock before(node->additions->elements);
  additions.base = node->additions->base;
  additions.elements.reserve(before.bytes().size() + ElementBlock::BytesFor(element));
  additions.elements.append(before.bytes());
  InsertInto(&additions.elements, before.LowerBound(element.key), element);
  return next;
}

}  // namespace cartwheel
