#include "base/rope.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

void Rope::AddPart(Bytes part) {
  part_bytes_ += part.size();
  parts_.push_back(std::move(part));
}

void Rope::Append(const Bytes& bytes) {
  if (!bytes.is_large()) {
    tail_.append(bytes.view());
    return;
  }
  if (!tail_.empty()) AddPart(std::exchange(tail_, {}));
  AddPart(bytes);
}

void Rope::Append(const Rope& other) {
  for (const Bytes& part : other.parts_) Append(part);
  tail_.append(other.tail_);
}

void Rope::Clear() {
  constexpr size_t kKeptBytes = 4096;
  parts_.clear();
  part_bytes_ = 0;
  tail_.clear();
  if (tail_.capacity() > kKeptBytes) tail_.shrink_to_fit();
}

void Rope::CopyTo(size_t offset, size_t count, char* out) const {
  ForEach([&](std::string_view piece) {
    const size_t skipped = std::min(offset, piece.size());
    const size_t copied = piece.copy(out, count, skipped);
    offset -= skipped;
    count -= copied;
    out += copied;
  });
}

void Rope::AppendTo(std::string* out) const {
  out->reserve(out->size() + size());
  ForEach([out](std::string_view piece) { out->append(piece); });
}

std::string Rope::Flatten() const {
  std::string all;
  AppendTo(&all);
  return all;
}

}  // namespace cartwheel
