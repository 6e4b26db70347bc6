// Recycled: a sequence whose items never move. It keeps some removed items for later use, with the
// memory that they own. An item has a function Reset, which makes it like a new one.
#pragma once

#include <cstddef>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

namespace cartwheel {

template <typename Item>
class Recycled {
 public:
  class Iterator {
   public:
    using value_type = Item;
    using difference_type = std::ptrdiff_t;

    Iterator() = default;
    explicit Iterator(const std::unique_ptr<Item>* at) : at_(at) {}
    Item& operator*() const { return **at_; }
    Iterator& operator++() {
      ++at_;
      return *this;
    }
    Iterator operator++(int) { return Iterator(at_++); }
    bool operator==(const Iterator&) const = default;

   private:
    const std::unique_ptr<Item>* at_ = nullptr;
  };

  Recycled() = default;
  ~Recycled() = default;
  Recycled(Recycled&& other) noexcept
      : items_(std::move(other.items_)), size_(std::exchange(other.size_, 0)) {}
  Recycled& operator=(Recycled&& other) noexcept {
    items_ = std::exchange(other.items_, {});
    size_ = std::exchange(other.size_, 0);
    return *this;
  }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  Item& operator[](size_t index) const { return *items_[index]; }
  Item& front() const { return *items_.front(); }
  Item& back() const { return *items_[size_ - 1]; }
  Iterator begin() const { return Iterator(items_.data()); }
  Iterator end() const { return Iterator(items_.data() + size_); }

  Item& Add() {
    if (size_ == items_.size()) items_.push_back(std::make_unique<Item>());
    return *items_[size_++];
  }
  void RemoveLast() { items_[--size_]->Reset(); }
  void Clear() {
    while (size_ > 0) RemoveLast();
    if (items_.size() <= kMostKept) return;
    items_.resize(kMostKept);
    items_.shrink_to_fit();
  }

 private:
  static constexpr size_t kMostKept = 16;

  std::vector<std::unique_ptr<Item>> items_;
  size_t size_ = 0;
};

}  // namespace cartwheel
