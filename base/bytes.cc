#include "base/bytes.h"

#include <functional>

#include "base/check.h"

namespace cartwheel {

Bytes::Bytes(std::string_view text) : few_{} {
  char* room = few_;
  if (text.size() > sizeof(few_)) *this = Unfilled(text.size(), &room);
  size_ = text.copy(room, text.size());
}

Bytes::Bytes(std::string&& text) : few_{} {
  constexpr size_t kWorthTaking = 256;
  if (text.size() < kWorthTaking) {
    *this = std::string_view(text);
    return;
  }
  const auto owner = std::make_shared<const std::string>(std::move(text));
  *this = Bytes(Block(owner, owner->data()), owner->size());
}

Bytes::Bytes(Block block, size_t size) : block_(std::move(block)), size_(size) {
  CHECK(has_block());
}

Bytes Bytes::Unfilled(size_t size, char** room) {
  auto block = std::make_shared_for_overwrite<char[]>(size);
  *room = block.get();
  return {Block(std::move(block), *room), size};
}

bool Bytes::Contains(std::string_view part) const {
  const std::less_equal<const char*> not_behind;
  return not_behind(data(), part.data()) && not_behind(part.data() + part.size(), data() + size_);
}

}  // namespace cartwheel
