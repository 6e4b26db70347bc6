// StreamWriter: writes bytes to a libuv stream at once, and keeps those that the socket does not
// take yet. A call usually costs one write(2), and no allocation in libuv.
#pragma once

#include <uv.h>

#include <functional>
#include <string>
#include <string_view>

#include "base/rope.h"

namespace cartwheel {

class StreamWriter {
 public:
  // `done` gets 0 or a libuv error when the kept bytes are gone. No method calls it directly.
  StreamWriter(uv_stream_t* stream, std::function<void(int error)> done);

  // While true nothing else may be written.
  bool busy() const { return busy_; }
  // Returns how many bytes the socket took, or a negative libuv error.
  ssize_t TryWrite(std::string_view bytes);
  // Keeps `bytes` from `offset` on until they are written. A libuv error, or 0.
  int Keep(std::string bytes, size_t offset);
  int Keep(Rope bytes);
  size_t kept_bytes() const { return kept_.size(); }

 private:
  uv_stream_t* stream_;
  std::function<void(int)> done_;
  uv_write_t request_{};
  Rope kept_;
  bool busy_ = false;
};

}  // namespace cartwheel
