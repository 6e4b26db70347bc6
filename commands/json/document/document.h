// JsonDocument reads the values of a key's texts, patches and marks (docs/internals/json.md). It
// builds no tree, and needs no Execution. The collection must not change while it is in use.
//
// Forged elements may show wrong JSON, but always a finite tree: an id counts for one text only,
// and a value at kMostJsonDepth has no children.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/container/node_hash_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/json/document/budget.h"
#include "commands/json/document/stored.h"
#include "commands/json/text/scan.h"
#include "storage/collection/collection.h"

namespace cartwheel {

// A value, and where it stands. Its views last as long as its document.
// JsonNode{{text}} is the root of any compact text.
struct JsonNode {
  static constexpr uint32_t kNotOwn = UINT32_MAX;
  static constexpr uint32_t kNotSought = UINT32_MAX - 1;

  JsonPart part;
  JsonPart parent = {};
  std::string_view step = {};  // a member's name with its escapes, or an inserted item's place
  uint32_t own = kNotOwn;      // its index among the parent's own children
  uint32_t depth = 0;

  JsonType type() const { return JsonTypeOf(part.json); }
  JsonNode Child(const JsonPart& child, std::string_view at, uint32_t index = kNotOwn) const {
    return {child, part, at, index, depth + 1};
  }
  // The name of the element that holds or replaces this value.
  std::string ElementName() const;
};

using JsonVisitor = absl::FunctionRef<void(const JsonNode&)>;
// Pairs of a first index and an end. They ascend, and do not overlap.
using JsonRanges = std::vector<std::pair<uint32_t, uint32_t>>;

class JsonDocument {
 public:
  // Without elements it reads only plain texts.
  JsonDocument(Collection* elements, JsonBudget* budget) : elements_(elements), budget_(budget) {}

  std::optional<JsonNode> Root();
  // The name has the escapes of compact JSON, and must outlive the result.
  std::optional<JsonNode> Member(const JsonNode& object, std::string_view name);
  void ForEachChild(const JsonNode& node, JsonVisitor visit);
  size_t CountChildren(const JsonNode& node);
  // It seldom needs to walk a large object.
  bool HasMoreChildren(const JsonNode& node, size_t than);
  // Appends compact JSON.
  void Print(const JsonNode& node, std::string* out);
  // The order of members plays no part. If `exact`, 3 differs from 3.0.
  bool Equal(const JsonNode& a, const JsonNode& b, bool exact);

  Collection* elements() const { return elements_; }
  JsonBudget* budget() const { return budget_; }

 private:
  friend class JsonItems;
  using ElementVisitor = absl::FunctionRef<void(std::string_view step, Collection::Cursor& at)>;

  // The same node, with an exact JsonPart::is_plain.
  JsonNode Examined(JsonNode node);
  std::optional<JsonPart> PartOf(std::string_view name);
  std::string_view Keep(std::string_view bytes) { return *kept_bytes_.emplace(bytes).first; }
  Collection::Cursor Seek(const JsonPart& container, JsonTag tag, std::string_view rest = {});
  void ForEachElement(const JsonPart& container, JsonTag tag, ElementVisitor visit);
  JsonRanges MarksOf(const JsonPart& container);
  void ForEachMember(const JsonNode& object, JsonVisitor visit);

  Collection* const elements_;
  JsonBudget* const budget_;
  // Copies of names and of sums, whose views in the collection do not last.
  absl::node_hash_set<std::string> kept_bytes_;
  absl::flat_hash_map<uint64_t, uint64_t> name_hash_of_id_;
};

}  // namespace cartwheel
