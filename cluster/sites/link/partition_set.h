// PartitionSet: a bit for each partition, in the form that messages and the control image have.
// Any bytes are a valid set. Invariant: the last byte is not 0, so equal sets have equal bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cartwheel::sites {

class PartitionSet {
 public:
  PartitionSet() = default;
  explicit PartitionSet(std::string_view bytes)
      : bytes_(bytes.substr(0, bytes.find_last_not_of('\0') + 1)) {}

  bool Has(size_t partition) const {
    return partition / 8 < bytes_.size() &&
           (static_cast<uint8_t>(bytes_[partition / 8]) >> (partition % 8) & 1U) != 0;
  }
  void Add(size_t partition) {
    if (partition / 8 >= bytes_.size()) bytes_.resize(partition / 8 + 1);
    char& bits = bytes_[partition / 8];
    bits = static_cast<char>(static_cast<uint8_t>(bits) | 1U << (partition % 8));
  }
  bool empty() const { return bytes_.empty(); }
  const std::string& bytes() const { return bytes_; }

  bool operator==(const PartitionSet&) const = default;

 private:
  std::string bytes_;
};

}  // namespace cartwheel::sites
