#include "cluster/quorum/ranges/listed_key.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

void ListedKey::Add(KeyType type, Object&& head) {
  ++pages_;
  if (type == KeyType::kNone || type == KeyType::kString) {
    if (head.elements) others_lack_.Join(head.elements->cover);
    head.elements = {};
    MergeInto(&others_, std::move(head));
    return;
  }
  collections_.push_back({type, head.context, head.context});
  if (head.elements) collections_.back().applied.Subtract(head.elements->cover);
}

std::optional<KeyType> ListedKey::Type(const View& view) const {
  const KeyType plain = others_.Newest(view) != nullptr ? KeyType::kString : KeyType::kNone;
  if (collections_.empty()) return plain;
  Copy rest{plain, others_.context, others_.context};
  rest.applied.Subtract(others_lack_);
  const auto knows_all = [&](const Copy& copy) {
    const auto includes = [&copy](const Copy& other) {
      return &copy == &other ||
             (copy.seen.Covers(other.seen) && copy.applied.Covers(other.applied));
    };
    return includes(rest) && std::ranges::all_of(collections_, includes);
  };
  // Among equal copies a dead one wins, because its node has seen an expiry or a flush first.
  if (knows_all(rest)) return plain;
  const auto best = std::ranges::find_if(collections_, knows_all);
  return best != collections_.end() ? std::optional(best->type) : std::nullopt;
}

}  // namespace cartwheel
