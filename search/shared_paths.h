// SharedPaths matches several JSON paths in one document. It walks each large object on their way
// once for all of them, and charges that walk to no bound. So a member that no path names, such as
// a photo, costs one scan, and cannot make the reading fail.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "commands/json/document/document.h"
#include "commands/json/path/path.h"

namespace cartwheel {

class SharedPaths {
 public:
  // The collection must not change while this is in use.
  SharedPaths(Collection* elements, JsonBudget* budget);
  SharedPaths(const SharedPaths&) = delete;

  bool has_root() const { return root_.has_value(); }
  // Call it once. Each item has a `path`, which may be nullptr.
  template <typename Items>
  void Prepare(const Items& items) {
    if (!root_ || !IsLarge(*root_)) return;
    for (const auto& item : items) starts_.push_back({item.path.get(), root_});
    Descend();
  }
  // `index` is that of the path's item.
  void Match(size_t index, const JsonPath& path, JsonVisitor visit);

  JsonDocument* document() { return &document_; }
  // That of Prepare.
  uint64_t work() const { return meter_.spent(); }

 private:
  // The value to which a path's first segments lead.
  struct Start {
    const JsonPath* path = nullptr;
    std::optional<JsonNode> node;
    size_t passed = 0;
  };

  static bool IsLarge(const JsonNode& node);
  void Descend();
  void Descend(const JsonNode& object, std::vector<Start*> starts);

  JsonDocument document_;
  const std::optional<JsonNode> root_;
  WorkMeter meter_;
  JsonBudget free_budget_{&meter_};
  JsonDocument walker_;  // the nodes of `starts_` have views of it
  std::vector<Start> starts_;
};

}  // namespace cartwheel
