// Rope: a string under construction that shares its large parts instead of copying them. Without a
// large part it is just its tail.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace cartwheel {

class Rope {
 public:
  Rope() = default;
  explicit Rope(const Bytes& bytes) { Append(bytes); }

  // The bytes after the last large part. The caller appends small fields to them.
  std::string* tail() { return &tail_; }
  std::string_view tail_view() const { return tail_; }
  bool is_flat() const { return parts_.empty(); }
  size_t size() const { return part_bytes_ + tail_.size(); }
  bool empty() const { return size() == 0; }

  void Append(const Bytes& bytes);
  void Append(const Rope& other);
  // Keeps a little memory for reuse.
  void Clear();

  // Calls visit(std::string_view) for the pieces, in order.
  template <typename Visit>
  void ForEach(Visit visit) const {
    for (const Bytes& part : parts_) visit(part.view());
    visit(tail_view());
  }
  void CopyTo(size_t offset, size_t count, char* out) const;
  void AppendTo(std::string* out) const;
  std::string Flatten() const;

 private:
  void AddPart(Bytes part);

  std::vector<Bytes> parts_;
  size_t part_bytes_ = 0;
  std::string tail_;
};

}  // namespace cartwheel
