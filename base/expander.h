// Expander: expands one frame of LZ4 or zstd piece by piece, and checks the checksums that the
// frame has. Its memory does not grow with the frame. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "base/status.h"

struct LZ4F_dctx_s;
struct ZSTD_DCtx_s;

namespace cartwheel {

class Expander {
 public:
  enum class Codec : uint8_t { kLz4, kZstd };

  explicit Expander(Codec codec);

  // Takes bytes from the front of `compressed`, and fills the front of `room`. Both shrink by what
  // it has used. Returns whether the frame has ended: it takes nothing behind that. The error is
  // kCorrupt.
  Result<bool> Expand(std::string_view* compressed, std::span<char>* room);

 private:
  struct Free {
    void operator()(LZ4F_dctx_s* context) const;
    void operator()(ZSTD_DCtx_s* context) const;
  };

  // Exactly one is set.
  std::unique_ptr<LZ4F_dctx_s, Free> lz4_;
  std::unique_ptr<ZSTD_DCtx_s, Free> zstd_;
};

}  // namespace cartwheel
