// Sends an object through its bytes, for tests.
#pragma once

#include <string>

#include "storage/object.h"

namespace cartwheel {

// A copy that shares no block, and that a node has checked as it checks a peer's.
inline Object Sent(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return DecodeObject(bytes).value();
}

}  // namespace cartwheel
