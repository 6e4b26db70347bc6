// ListpackWriter: packs numbers and texts into one string, as Redis does with the entries of a
// stream. The grammar is in values/rdb/packed_readers.h.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel {

inline constexpr size_t kEmptyListpackBytes = 7;
// The bytes that Redis needs for the text in a listpack. It packs an integer's text as a number.
size_t ListpackBytesOf(std::string_view text);

class ListpackWriter {
 public:
  void Number(uint64_t number);
  void Text(std::string_view text);
  void Append(const ListpackWriter& other);
  size_t byte_size() const { return entries_.size(); }
  std::string Finish();

 private:
  // Appends the entry's length, which follows each entry.
  void EndEntry(size_t begin);

  std::string entries_;
  size_t count_ = 0;
};

}  // namespace cartwheel
