// Image: the bytes of one record, as an engine holds them in memory. It is one heap block of
// exactly the needed size, with its length in front. So a map entry spends 8 bytes on it. A large
// image may be shared instead. An Image without a block is empty and means "dropped". Threads must
// not share an Image while it is written.
#pragma once

#include <cstdint>
#include <cstring>
#include <memory>
#include <new>
#include <string_view>
#include <utility>

#include "base/allocated.h"
#include "base/bytes.h"
#include "base/check.h"
#include "base/prefetch.h"

namespace cartwheel {

class Image {
 public:
  Image() = default;

  explicit Image(std::string_view bytes) {
    if (bytes.empty()) return;
    CHECK(bytes.size() < kAdopted);
    const auto length = static_cast<uint32_t>(bytes.size());
    block_.reset(static_cast<char*>(::operator new(sizeof(length) + length)));
    std::memcpy(block_.get(), &length, sizeof(length));
    std::memcpy(block_.get() + sizeof(length), bytes.data(), length);
  }

  static Image Adopt(Bytes bytes) {
    CHECK(bytes.size() < kAdopted);
    Image image;
    image.block_.reset(static_cast<char*>(::operator new(kAdoptedAt + sizeof(Bytes))));
    std::memcpy(image.block_.get(), &kAdopted, sizeof(kAdopted));
    new (image.block_.get() + kAdoptedAt) Bytes(std::move(bytes));
    return image;
  }

  bool empty() const { return block_ == nullptr; }

  std::string_view view() const {
    if (block_ == nullptr) return {};
    const uint32_t length = LengthIn(block_.get());
    if (length == kAdopted) return *AdoptedIn(block_.get());
    return {block_.get() + sizeof(length), length};
  }

  // Returns nothing unless the image was adopted.
  Bytes Share() const {
    return !empty() && LengthIn(block_.get()) == kAdopted ? *AdoptedIn(block_.get()) : Bytes();
  }

  // Overwrites the bytes if the length is the same, as for most new versions of a small key.
  bool TryAssign(std::string_view bytes) {
    if (empty() || bytes.size() >= kAdopted || LengthIn(block_.get()) != bytes.size()) return false;
    std::memmove(block_.get() + sizeof(uint32_t), bytes.data(), bytes.size());
    return true;
  }
  // Prefetches the first bytes, which every reader of an image needs.
  void Prefetch() const {
    if (block_ == nullptr) return;
    PrefetchRange(block_.get(), block_.get() + 3 * kCacheLineBytes);
  }

  // The bytes that the allocator really holds for the image, including the allocator's header.
  size_t held() const {
    if (block_ == nullptr) return 0;
    const size_t adopted = LengthIn(block_.get()) == kAdopted ? AdoptedIn(block_.get())->size() : 0;
    return AllocatedFor(SizeOf(block_.get())) + adopted;
  }

 private:
  // The length of an image whose bytes are a Bytes at kAdoptedAt.
  static constexpr uint32_t kAdopted = UINT32_MAX;
  static constexpr size_t kAdoptedAt = alignof(Bytes);

  static uint32_t LengthIn(const char* block) {
    uint32_t length = 0;
    std::memcpy(&length, block, sizeof(length));
    return length;
  }
  static Bytes* AdoptedIn(char* block) {
    return std::launder(reinterpret_cast<Bytes*>(block + kAdoptedAt));
  }

  static size_t SizeOf(const char* block) {
    const uint32_t length = LengthIn(block);
    return length == kAdopted ? kAdoptedAt + sizeof(Bytes) : sizeof(length) + length;
  }

  struct Free {
    // Pass the size, or the allocator would look it up in uncached memory.
    void operator()(char* block) const {
      const size_t size = SizeOf(block);
      if (LengthIn(block) == kAdopted) std::destroy_at(AdoptedIn(block));
      std::allocator<char>().deallocate(block, size);
    }
  };
  std::unique_ptr<char, Free> block_;
};

}  // namespace cartwheel
