#include "commands/json/document/items.h"

#include <algorithm>
#include <optional>

#include "base/coding.h"
#include "commands/json/text/grammar.h"

namespace cartwheel {
namespace {

// Own item i has the place kFirstOwnPlace + i, of 8 bytes. All other places are longer.
constexpr uint64_t kFirstOwnPlace = uint64_t{1} << 63;

// The first own index whose place lies behind an inserted item's.
uint64_t OwnIndexBehind(std::string_view place) {
  if (place.size() < sizeof(uint64_t)) return 0;
  const uint64_t order = __builtin_bswap64(GetFixed64(place.data()));
  return order < kFirstOwnPlace ? 0 : order - kFirstOwnPlace + 1;
}

}  // namespace

JsonItems::JsonItems(JsonDocument* document, const JsonNode& array)
    : document_(document), array_(document->Examined(array)) {
  if (array_.type() != JsonType::kArray || array_.depth >= kMostJsonDepth) return;
  FindOwnItems();
  if (!array_.part.is_plain) {
    first_new_rank_ = document_->Seek(array_.part, JsonTag::kNewItem).rank();
    size_ = new_count_ = document_->Seek(array_.part, JsonTag::kEnd).rank() - first_new_rank_;
  }
  for (const auto& [first, end] : left_) size_ += end - first;
}

void JsonItems::FindOwnItems() {
  const uint32_t count = OwnChildren(array_.part, document_->budget()).Count();
  uint32_t next = 0;
  const auto keep = [&](uint32_t first, uint32_t end) {
    end = std::min(end, count);
    if (next <= first && first < end) left_.emplace_back(first, next = end);
  };
  for (const auto& [first, end] : document_->MarksOf(array_.part)) {
    keep(next, first);
    const std::string stop = JsonName(array_.part, JsonTag::kOwnItem, EncodeJsonIndex(end));
    auto at = document_->Seek(array_.part, JsonTag::kOwnItem, EncodeJsonIndex(first));
    for (; !at.AtEnd() && at.name() < stop; at.Next()) {
      const uint32_t index = DecodeJsonIndex(at.name(), kJsonPrefixBytes);
      keep(index, index + 1);
    }
    next = end;
  }
  keep(next, count);
}

size_t JsonItems::CountOwnBefore(std::string_view place) const {
  const uint64_t bound = OwnIndexBehind(place);
  size_t count = 0;
  for (const auto& [first, end] : left_) count += std::clamp<uint64_t>(bound, first, end) - first;
  return count;
}

uint32_t JsonItems::OwnIndex(size_t number) const {
  for (const auto& [first, end] : left_) {
    if (number < end - first) return first + static_cast<uint32_t>(number);
    number -= end - first;
  }
  return JsonNode::kNotOwn;
}

Collection::Cursor JsonItems::NewItem(size_t number) {
  document_->budget()->Spend(kReadElementWork + left_.size());
  return document_->elements()->AtRank(first_new_rank_ + number);
}

size_t JsonItems::CountNewBefore(size_t index) {
  size_t low = index - std::min(index, size_ - new_count_);
  for (size_t high = std::min(index, new_count_); low < high;) {
    const size_t middle = (low + high) / 2;
    if (middle + CountOwnBefore(NewItem(middle).name().substr(kJsonPrefixBytes)) < index) {
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return low;
}

std::string JsonItems::PlaceAt(size_t index) {
  std::string place;
  if (index >= size_) return place;
  const size_t before = CountNewBefore(index);
  if (CountNewBefore(index + 1) > before) {
    place = NewItem(before).name().substr(kJsonPrefixBytes);
    place.resize(std::max(place.size(), sizeof(uint64_t)));  // only a forged one is shorter
  } else {
    PutFixed64(&place, __builtin_bswap64(kFirstOwnPlace + OwnIndex(index - before)));
  }
  return place;
}

void JsonItems::ForEach(size_t first, size_t end, JsonVisitor visit) {
  Walk(first, end, [&](const JsonNode& item) {
    visit(item);
    return true;
  });
}

void JsonItems::Walk(size_t first, size_t end, absl::FunctionRef<bool(const JsonNode&)> visit) {
  end = std::min(end, size_);
  if (first >= end) return;
  size_t new_number = CountNewBefore(first);
  uint32_t own_index = OwnIndex(first - new_number);
  auto range = std::ranges::upper_bound(left_, own_index, {}, &JsonRanges::value_type::second);
  std::optional<Collection::Cursor> inserted;
  if (new_number < new_count_) inserted = NewItem(new_number);
  OwnChildren own(array_.part, document_->budget());

  const auto take_new = [&](Collection::Cursor& at) {
    const std::string_view name = at.name();
    document_->budget()->Spend(kReadElementWork + name.size());
    const std::string_view place = document_->Keep(name.substr(kJsonPrefixBytes));
    const JsonNode item = array_.Child(document_->PartOf(name).value_or(JsonPart()), place);
    ++new_number < new_count_ ? at.Next() : inserted.reset();
    return item;
  };
  const auto take_own = [&] {
    JsonNode item = array_.Child({"null"}, {}, own_index);
    if (++own_index == range->second && ++range != left_.end()) own_index = range->first;
    if (!array_.part.is_plain) {
      document_->budget()->Spend(kReadElementWork);
      if (const auto patch = document_->PartOf(item.ElementName()))
        return array_.Child(*patch, {}, item.own);
    }
    while (own.passed() <= item.own) {
      if (!own.Next()) return item;
    }
    item.part = own.part();
    return item;
  };
  for (; first < end; ++first) {
    const bool is_new =
        inserted && (range == left_.end() ||
                     OwnIndexBehind(inserted->name().substr(kJsonPrefixBytes)) <= own_index);
    if (!visit(is_new ? take_new(*inserted) : take_own())) return;
  }
}

}  // namespace cartwheel
