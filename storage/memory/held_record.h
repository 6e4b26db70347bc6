// HeldRecord: one record in the memory engine, with a note of its use, in one heap block. Most
// records have one sibling of one actor. RecordPacker leaves out their repeated fields. One thread.
//
//   block  := used:fixed32 frequency:byte flags:byte length:varint (record | packed | pointer)
//   packed := version_hash:fixed64 node:byte birth:fixed64 counter:varint db:varint key:bytes rest
//
// `node` is an index into the packer's list (six bits), and the record's flags (two bits). `rest`
// is the object from the sibling's time on. `pointer` owns the Bytes of a large record, or the
// OpenRecord of a large collection.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "storage/collection/open_record.h"

namespace cartwheel {

struct UseNote {
  uint32_t tick = 0;      // of the last use
  uint8_t frequency = 0;  // grows with the logarithm of the uses

  bool operator==(const UseNote&) const = default;
};

class HeldRecord {
 public:
  enum Flag : uint8_t {
    kPacked = 1,
    kAdopted = 2,   // the block holds a pointer to Bytes
    kOfClient = 4,  // neither a hint nor a script
    kExpires = 8,
    kDead = 16,  // it holds no value
    kOpen = 32,  // the block holds a pointer to an OpenRecord
  };

  explicit HeldRecord(std::string_view bytes, uint8_t flags = 0);
  static HeldRecord Adopt(Bytes image);
  // Builds the order by score now. If a read built it, the record would grow without a write.
  static HeldRecord Open(OpenRecord&& record);
  // Returns nothing unless the record was adopted.
  Bytes Share() const;

  // nullptr unless the record is open.
  const OpenRecord* open() const;
  OpenRecord* open();
  // Empty if the record is open.
  std::string_view bytes() const;
  // The bytes that the allocator holds for the record.
  size_t held() const;

  bool Is(Flag flag) const;
  void Set(Flag flag);
  void Clear(Flag flag);
  UseNote use() const;
  void set_use(UseNote use);

 private:
  struct Free {
    void operator()(char* block) const;
  };
  std::unique_ptr<char, Free> block_;
};

class RecordPacker {
 public:
  // Each read unpacks a copy, so larger records stay as they are.
  static constexpr size_t kMostBytes = 1024;

  HeldRecord Pack(std::string_view image);
  // Returns the image that Pack was given. A packed record is unpacked into `buffer`. An open
  // record has no image, and gives an empty view.
  std::string_view ImageOf(const HeldRecord& record, std::string* buffer) const;

 private:
  // Fills packed_. Returns false if the record has another shape.
  bool TryPack(std::string_view image);

  std::vector<uint64_t> nodes_;
  std::string packed_;
};

}  // namespace cartwheel
