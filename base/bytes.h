// Bytes: a string that never changes, so that its copies share their memory. Copying a value of
// 512 MB would hold the loop for too long (docs/internals/storage.md). A very short
// string lies in the object itself, so a move invalidates its views. Copies may go to other
// threads.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace cartwheel {

class Bytes {
 public:
  // From this size on, a part of a buffer is shared, although that keeps the whole buffer alive.
  static constexpr size_t kLarge = 1 << 20;
  using Block = std::shared_ptr<const char>;

  Bytes() : few_{} {}
  Bytes(std::string_view text);                                      // NOLINT: as a string
  Bytes(const char* text) : Bytes(std::string_view(text)) {}         // NOLINT
  Bytes(const std::string& text) : Bytes(std::string_view(text)) {}  // NOLINT
  Bytes(std::string&& text);  // NOLINT: takes a long one over
  Bytes(Block block, size_t size);
  // Sets *room to memory that the caller fills later. `size` must be more than a few bytes.
  static Bytes Unfilled(size_t size, char** room);

  Bytes(const Bytes& other) { Take(other); }
  Bytes(Bytes&& other) noexcept { TakeOver(&other); }
  Bytes& operator=(Bytes other) noexcept {
    clear();
    TakeOver(&other);
    return *this;
  }
  ~Bytes() { clear(); }

  const char* data() const { return has_block() ? block_.get() : few_; }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  bool is_large() const { return size_ >= kLarge; }
  std::string_view view() const { return {data(), size_}; }
  operator std::string_view() const { return view(); }  // NOLINT: as a string
  void clear() {
    if (has_block()) block_.~Block();
    size_ = 0;
  }

  // Whether the view points into these bytes.
  bool Contains(std::string_view part) const;
  // Shares the view if it is a large part of these bytes. Otherwise copies it.
  Bytes Keep(std::string_view part) const {
    if (part.size() < kLarge || !Contains(part)) return part;
    return {Block(block_, part.data()), part.size()};
  }

  template <std::convertible_to<std::string_view> Text>
  bool operator==(const Text& other) const {
    return view() == std::string_view(other);
  }

 private:
  bool has_block() const { return size_ > sizeof(few_); }
  template <typename Other>
  void Take(Other&& other) {
    size_ = other.size_;
    if (has_block()) {
      std::construct_at(&block_, std::forward<Other>(other).block_);
    } else {
      std::memcpy(few_, other.few_, sizeof(few_));
    }
  }
  void TakeOver(Bytes* other) {
    Take(std::move(*other));
    other->size_ = 0;  // its pointer is null, and needs no destructor
  }

  union {
    char few_[24];
    Block block_;
  };
  size_t size_ = 0;
};

}  // namespace cartwheel
