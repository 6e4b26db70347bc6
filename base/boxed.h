// Boxed: an optional value that is usually absent. An empty one takes the room of one pointer. It
// copies and compares as the value does.
#pragma once

#include <memory>
#include <utility>

namespace cartwheel {

template <typename T>
class Boxed {
 public:
  Boxed() = default;
  Boxed(T value) : value_(std::make_unique<T>(std::move(value))) {}  // NOLINT: as std::optional
  Boxed(const Boxed& other) : value_(other ? std::make_unique<T>(*other) : nullptr) {}
  Boxed(Boxed&&) noexcept = default;
  Boxed& operator=(Boxed other) noexcept {
    value_ = std::move(other.value_);
    return *this;
  }

  // Makes a new value, and moves none.
  T& emplace() { return *(value_ = std::make_unique<T>()); }

  explicit operator bool() const { return value_ != nullptr; }
  T& operator*() { return *value_; }
  const T& operator*() const { return *value_; }
  T* operator->() { return value_.get(); }
  const T* operator->() const { return value_.get(); }
  bool operator==(const Boxed& other) const {
    return value_ == other.value_ || (*this && other && **this == *other);
  }

 private:
  std::unique_ptr<T> value_;
};

}  // namespace cartwheel
