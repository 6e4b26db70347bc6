#include "storage/collection/difference.h"

#include <algorithm>
#include <array>
#include <span>
#include <vector>

#include "base/check.h"

namespace cartwheel {
namespace {

// Walks some blocks of a table. It holds their nodes, so pages may leave memory between its calls.
class UnsharedBlocks {
 public:
  explicit UnsharedBlocks(const BlockList::Unshared& unshared) {
    blocks_.reserve(unshared.blocks.size());
    for (const Held* const held : unshared.blocks) blocks_.push_back(*held);
  }

  bool AtEnd() const { return block_ == blocks_.size(); }
  PackedElement Read() const {
    constexpr size_t kReadAhead = 32;
    const auto next = std::span(blocks_).subspan(block_);
    const BlockNode& node =
        PageReader::Open(next.front(), next.first(std::min(kReadAhead, next.size())));
    return ElementBlock(node.block).At(index_);
  }
  void Next() {
    if (++index_ == blocks_[block_].elements) NextBlock();
  }
  void NextBlock() {
    ++block_;
    index_ = 0;
  }

 private:
  std::vector<Held> blocks_;
  size_t block_ = 0;
  size_t index_ = 0;
};

std::array<UnsharedBlocks, 2> FindUnshared(const ElementTable* a, const ElementTable* b) {
  const BlockList none;
  const auto [of_a, of_b] =
      BlockList::Compare(a != nullptr ? a->blocks() : none, b != nullptr ? b->blocks() : none);
  return {UnsharedBlocks(of_a), UnsharedBlocks(of_b)};
}

// Otherwise the same bytes may name different actors.
bool NumberActorsAlike(const ActorIndex& a, const ActorIndex& b) {
  for (size_t index = 0; index < std::min(a.size(), b.size()); ++index) {
    if (a[index] != b[index]) return false;
  }
  return true;
}

Element Unpacked(std::string_view data, const Elements& elements) {
  Element element;
  CHECK(data.empty() || DecodeElement(data, elements.actors(), &element));
  return element;
}

}  // namespace

void ForEachDifferent(const Elements& a, const Elements& b, DifferenceVisitor visit,
                      absl::FunctionRef<void(uint64_t)> spend) {
  const bool trusts_bytes = NumberActorsAlike(a.actors(), b.actors());
  for (uint8_t number = 0; number <= static_cast<uint8_t>(kLastElementKind); ++number) {
    const auto kind = static_cast<ElementKind>(number);
    if (a.Find(kind) == nullptr && b.Find(kind) == nullptr) continue;
    auto [in_a, in_b] = FindUnshared(a.Find(kind), b.Find(kind));
    while (!in_a.AtEnd() || !in_b.AtEnd()) {
      // Empty data stands for no element.
      PackedElement of_a = in_a.AtEnd() ? PackedElement() : in_a.Read();
      PackedElement of_b = in_b.AtEnd() ? PackedElement() : in_b.Read();
      if (!in_a.AtEnd() && !in_b.AtEnd() && of_a.key != of_b.key) {
        (of_a.key < of_b.key ? of_b : of_a) = {};
      }
      if (!of_a.data.empty()) in_a.Next();
      if (!of_b.data.empty()) in_b.Next();
      if (trusts_bytes && of_a.data == of_b.data) {
        spend(kCompareWork + of_a.data.size());
        continue;
      }
      const Element one = Unpacked(of_a.data, a);
      const Element other = Unpacked(of_b.data, b);
      if (one != other) visit(kind, of_a.data.empty() ? of_b.key : of_a.key, one, other);
      spend(kReadElementWork + of_a.data.size() + of_b.data.size());
    }
  }
}

void ReadReplacedPages(const Elements& old, const Elements& next,
                       absl::FunctionRef<void(uint64_t)> spend) {
  if (old.file() == nullptr || old.file() != next.file()) return;
  const auto read = [&](const ElementTable* before, const ElementTable* after) {
    for (auto gone = FindUnshared(before, after)[0]; !gone.AtEnd(); gone.NextBlock()) {
      gone.Read();
      spend(kWriteElementWork);
    }
  };
  for (uint8_t kind = 0; kind <= static_cast<uint8_t>(kLastElementKind); ++kind) {
    read(old.Find(static_cast<ElementKind>(kind)), next.Find(static_cast<ElementKind>(kind)));
  }
  read(old.FindScores(), next.FindScores());
  read(old.FindDeadlines(), next.FindDeadlines());
}

}  // namespace cartwheel
