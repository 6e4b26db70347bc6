// BatchedPut: one SET of a MintsRequest (cluster/messages/batch_messages.h). The value of a DEL is
// the encoded cell that it has read.
//
//   put := db:varint expires_at_ms:varint key:bytes value:bytes
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "cluster/api/types.h"

namespace cartwheel {

struct BatchedPut {
  uint32_t db = 0;
  int64_t expires_at_ms = 0;
  std::string_view key;
  std::string_view value;

  void AppendTo(std::string* bytes) const {
    Writer out(bytes);
    out.Varint(db);
    out.Varint(static_cast<uint64_t>(expires_at_ms));
    out.Bytes(key);
    out.Bytes(value);
  }
  // The reader fails if the put is malformed.
  static BatchedPut Read(Reader* in) {
    const uint64_t db = in->Varint();
    const BatchedPut put{static_cast<uint32_t>(db), static_cast<int64_t>(in->Varint()), in->Bytes(),
                         in->Bytes()};
    if (!MayName(db, put.key)) in->Fail();
    return put;
  }
};

}  // namespace cartwheel
