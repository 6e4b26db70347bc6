// HeldRecord: one record in the memory engine, with a note of its use, in one heap block. Most
// small records have one actor and one sibling. RecordPacker leaves out their repeated fields. One
// thread.
//
//   block  := used:fixed32 frequency:byte flags:byte length:varint
//             (record | packed | lone | pointer)
//   packed := version_hash:fixed64 node:byte birth:fixed64 counter:varint db:varint key:bytes rest
//   lone   := node:byte birth:6 counter:varint [db:varint expires_at_ms:varint] key:bytes
//             time:fixed64 operation:fixed64 value
//
// `node` is an index into the packer's list (six bits), and the record's flags (two bits). `rest`
// is the object from the sibling's time on.
// `pointer` owns the Bytes of a large record, or the OpenRecord of a large collection.
//
// `lone` is a value that is no counter and no copy. Its version hash follows from its position and
// its dot. Its birth is a signed distance from its time. In `node`, the flag of a value says
// whether the bracket is there.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/prefetch.h"
#include "storage/collection/open_record.h"
#include "storage/record.h"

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
    kLone = 64,  // beside kPacked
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

  // The first reads nothing of the block.
  void PrefetchHead() const { PrefetchLine(block_.get()); }
  void PrefetchRest() const;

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
  // Each read unpacks a copy and computes its checksum, so larger records stay as they are.
  static constexpr size_t kMostBytes = 160;

  HeldRecord Pack(const Position& position, std::string_view image);
  // Returns the image that Pack was given. A packed record is unpacked into `buffer`. An open
  // record has no image, and gives an empty view.
  std::string_view ImageOf(const Position& position, const HeldRecord& record,
                           std::string* buffer) const;

 private:
  // Fills packed_, and returns the flags of its form. Returns 0 if the record has another shape.
  uint8_t TryPack(const Position& position, std::string_view image);
  // `sibling` is its encoding from the time on, and `node` the index of the dot's node.
  bool TryPackLone(const Position& position, const RecordView& record, const Dot& dot, size_t node,
                   std::string_view sibling);
  void UnpackLone(const Position& position, std::string_view bytes, std::string* buffer) const;

  std::vector<uint64_t> nodes_;
  std::string packed_;
};

}  // namespace cartwheel
