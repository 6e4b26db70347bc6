// AskedKey: one key of a ConfirmRequest or a SameRequest, with the asker's version.
//
//   key := db:varint key:bytes have:fixed64 [slot:varint sum:fixed64 if the message has sums]
//
// A node with the same sum of the slot has the same version, and need not look for the key.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"
#include "storage/position.h"

namespace cartwheel {

struct AskedKey {
  uint64_t db = 0;
  std::string_view bytes;
  uint64_t have = 0;  // the asker's VersionHash, or 0
  uint16_t slot = 0;
  uint64_t slot_sum = 0;

  void Write(bool has_sums, Writer* out) const {
    out->Varint(db);
    out->Bytes(bytes);
    out->Fixed64(have);
    if (!has_sums) return;
    out->Varint(slot);
    out->Fixed64(slot_sum);
  }

  static AskedKey Read(bool has_sums, Reader* in) {
    AskedKey key{in->Varint(), in->Bytes(), in->Fixed64()};
    if (!has_sums) return key;
    const uint64_t slot = in->Varint();
    if (slot >= kSlotCount) in->Fail();
    key.slot = static_cast<uint16_t>(slot % kSlotCount);
    key.slot_sum = in->Fixed64();
    return key;
  }
};

}  // namespace cartwheel
