// How an operation on keys travels to its database's home site, and its result back.
//
//   operation := sites:byte kind:byte db:varint key:bytes r:byte w:byte more
//   more      := peeks:byte watches:byte                                     a read
//              | kind:byte expiry:varint [context:bytes replaces:bytes]      a put
//              | nothing                                                     a delete
//              | waited_us:varint                                            a program
//   result    := kind:byte sloppy:byte, and the fields of that kind
//
// A put's value and a program's call travel beside the operation.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/api/client_op.h"

namespace cartwheel::sites {

struct EncodedOperation {
  std::string operation;
  Bytes bytes;
};
EncodedOperation EncodeOperation(const ClientOp& op, int64_t mono_us);
// The result has no id.
std::optional<ClientOp> DecodeOperation(std::string_view operation, Bytes bytes, int64_t mono_us);

std::string EncodeResult(const Answer& answer);
// A malformed result is an unknown outcome.
Answer DecodeResult(std::string_view result);

}  // namespace cartwheel::sites
