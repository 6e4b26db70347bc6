// The elements of a document (docs/internals/json.md). Numbers in names are big endian.
//
//   name  := kRootName | id:8 offset:4 child       the container at that offset of that text
//   child := 0 first:4 end:4                       a mark: these own children are deleted
//          | 1 name                                a member's patch; the name keeps its escapes
//          | 2 index:4                             the patch of an own item
//          | 3 place                               an inserted item
//   value := scalar | 1 id:fixed64 length:varint {span} container        a mark's value is empty
//   span  := offset:fixed32 bytes:fixed32 children:fixed32               by offset
//
// The *own* children of a container are those in its text. Each container of 4 KiB or more has a
// span, so that a reader can skip it or count its children without a scan.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/work_meter.h"
#include "commands/json/document/budget.h"

namespace cartwheel {

enum class JsonTag : uint8_t { kMark, kMember, kOwnItem, kNewItem, kEnd };
inline constexpr size_t kJsonPrefixBytes = 13;  // of a name, with its tag

// A value within a text, without the patches below it.
struct JsonPart {
  std::string_view json;
  std::string_view spans = {};
  uint64_t id = 0;
  uint32_t offset = 0;
  bool is_plain = true;  // true: no element lies below it; false: some may

  uint32_t end() const { return offset + static_cast<uint32_t>(json.size()); }
};

std::string JsonName(uint64_t id, uint32_t offset, JsonTag tag, std::string_view rest = {});
inline std::string JsonName(const JsonPart& container, JsonTag tag, std::string_view rest = {}) {
  return JsonName(container.id, container.offset, tag, rest);
}
std::string EncodeJsonIndex(uint32_t index);
// Returns UINT32_MAX if the bytes are too few.
uint32_t DecodeJsonIndex(std::string_view bytes, size_t at = 0);

std::string EncodeJsonContainer(uint64_t id, std::string_view json, WorkMeter* meter);
// Accepts any bytes. The result is plain exactly if it has no id.
JsonPart DecodeJsonValue(std::string_view value);

// Walks the own children of a container. It starts before the first.
class OwnChildren {
 public:
  OwnChildren(const JsonPart& container, JsonBudget* budget)
      : container_(container), budget_(budget), child_(container) {}

  bool Next();
  // Counts all children. It ends the walk.
  uint32_t Count();

  uint32_t passed() const { return passed_; }
  uint32_t index() const { return passed_ - 1; }
  std::string_view name() const { return name_; }
  const JsonPart& part() const { return child_; }

 private:
  const JsonPart container_;
  JsonBudget* const budget_;
  JsonPart child_;
  std::string_view name_;
  size_t at_ = 1;
  uint32_t passed_ = 0;
};

}  // namespace cartwheel
