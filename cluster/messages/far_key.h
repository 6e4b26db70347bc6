// The entries of a ValuesRequest and of a ValuesResponse. The request id of an entry's read is the
// message's `request` plus `offset`.
//
//   key     := offset:varint db:varint key:bytes wants_hash:byte
//   version := offset:varint object:bytes [hash:fixed64 if the object is empty]
#pragma once

#include <cstdint>
#include <string_view>

#include "base/coding.h"

namespace cartwheel {

struct FarKey {
  uint64_t offset = 0;
  uint64_t db = 0;
  std::string_view bytes;
  bool wants_hash = false;  // as in ReadRequest

  void Write(Writer* out) const {
    out->Varint(offset);
    out->Varint(db);
    out->Bytes(bytes);
    out->Byte(wants_hash ? 1 : 0);
  }
  static FarKey Read(Reader* in) {
    return {in->Varint(), in->Varint(), in->Bytes(), in->Byte() != 0};
  }
};

struct FarVersion {
  uint64_t offset = 0;
  std::string_view object;  // encoded
  uint64_t hash = 0;        // without an object: the VersionHash, or 0 if the replica has nothing

  void Write(Writer* out) const {
    out->Varint(offset);
    out->Bytes(object);
    if (object.empty()) out->Fixed64(hash);
  }
  static FarVersion Read(Reader* in) {
    FarVersion version{in->Varint(), in->Bytes()};
    if (version.object.empty()) version.hash = in->Fixed64();
    return version;
  }
};

}  // namespace cartwheel
