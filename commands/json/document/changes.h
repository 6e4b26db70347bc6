// JsonChanges: the writes of one command to a document. The command plans all of them while it
// reads, and applies them last. So a command that fails has written nothing.
//
// Invariant: Apply writes nothing inside a value that the same plan replaces or removes.
#pragma once

#include <absl/container/inlined_vector.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/json/document/document.h"
#include "commands/json/document/items.h"
#include "commands/json/text/compact.h"

namespace cartwheel {

// Puts compact JSON into one element. A container gets a new id.
void PutJsonText(std::string_view name, std::string_view json, Collection* elements,
                 WorkMeter* meter);

class JsonChanges {
 public:
  explicit JsonChanges(JsonDocument* document) : document_(document) {}

  // `node` may be a root or a member that does not exist yet.
  void Set(const JsonNode& node, CompactText text);
  // `sum` is `amount` more than the node's number.
  void SetSum(const JsonNode& node, std::string sum, std::optional<Amount> amount);
  // RFC 7396. `patch` is compact JSON. The caller checks its depth.
  void Merge(const JsonNode& node, std::string_view patch);
  // Not for the root, which goes with its key.
  void Remove(const JsonNode& node);
  void Insert(JsonItems* items, size_t index, std::span<const CompactText> texts);

  // Whether the node lies inside a value that the plan replaces or removes.
  bool IsGone(const JsonNode& node) const {
    return node.depth > 0 && IsDropped({node.parent.id, node.parent.offset});
  }
  bool empty() const { return writes_.empty() && marks_.empty(); }
  // About the bytes that the plan writes.
  size_t bytes() const { return bytes_; }
  // About the size of a key that has `stored_bytes` now.
  size_t SizeAfter(size_t stored_bytes) const {
    return bytes_ + (replaces_all_ ? 0 : stored_bytes - std::min(stored_bytes, freed_bytes_));
  }
  // The document and its nodes are invalid afterwards.
  void Apply(WorkMeter* meter);

 private:
  using Address = std::pair<uint64_t, uint32_t>;  // a text's id, and an offset there
  enum class Verb : uint8_t { kPut, kAdd, kRemove, kInsert, kInsertNext };
  struct Write {
    Verb verb;
    Address container;
    std::string name;  // of kInsert: the place before the new item
    std::string json = {};
    std::string behind = {};  // of kInsert: the place behind it
    std::optional<Amount> amount = {};
  };
  struct Mark {
    Address container;
    uint32_t first;
    uint32_t end;
  };

  void Plan(Write write);
  void CheckDepth(size_t depth) const;
  void MarkOwn(const JsonNode& node);
  void PutMark(Mark mark);
  bool IsDropped(const Address& address) const;
  // Returns whether the node has an element.
  bool DropBelow(const JsonNode& node, std::string_view name);
  void AppendWithoutNulls(std::string_view patch, std::string* out) const;

  JsonDocument* document_;
  absl::InlinedVector<Write, 1> writes_;
  std::vector<Mark> marks_;
  std::map<Address, uint32_t> dropped_;  // ranges of texts with their ends; none overlap
  std::vector<std::string> below_;       // the elements in those ranges
  size_t bytes_ = 0;
  size_t freed_bytes_ = 0;
  bool replaces_all_ = false;
};

}  // namespace cartwheel
