// JsonItems: the items of one array, by index. It merges the own items that are left with the
// inserted ones. It finds the inserted ones by rank, so it does not walk them to count or to
// append.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "commands/json/document/document.h"

namespace cartwheel {

class JsonItems {
 public:
  JsonItems(JsonDocument* document, const JsonNode& array);

  size_t size() const { return size_; }
  const JsonNode& array() const { return array_; }
  // Cuts the range to the array.
  void ForEach(size_t first, size_t end, JsonVisitor visit);
  // Visits until `visit` returns false.
  void Walk(size_t first, size_t end, absl::FunctionRef<bool(const JsonNode&)> visit);
  // The item's place (storage/collection/list_place.h). Empty if there is no such item.
  std::string PlaceAt(size_t index);

 private:
  void FindOwnItems();
  size_t CountOwnBefore(std::string_view place) const;
  size_t CountNewBefore(size_t index);
  Collection::Cursor NewItem(size_t number);
  // Returns the index in the text of the own item that is left with this number, or kNotOwn.
  uint32_t OwnIndex(size_t number) const;

  JsonDocument* const document_;
  const JsonNode array_;
  JsonRanges left_;  // the own items without a mark, or with a patch
  size_t first_new_rank_ = 0;
  size_t new_count_ = 0;
  size_t size_ = 0;  // new_count_, plus the items of left_
};

}  // namespace cartwheel
