// The hashed part of a key, as in the Redis Cluster specification: the text between the first '{'
// and the next '}'. If there is no such text, it is the whole key.
#pragma once

#include <string_view>

namespace cartwheel {

inline std::string_view HashTag(std::string_view key) {
  const size_t open = key.find('{');
  if (open == std::string_view::npos) return key;
  const size_t close = key.find('}', open + 1);
  if (close == std::string_view::npos || close == open + 1) return key;
  return key.substr(open + 1, close - open - 1);
}

}  // namespace cartwheel
