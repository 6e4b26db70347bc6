// Compressor: zstd at its fastest usual level. It keeps its working memory between calls.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace cartwheel {

class Compressor {
 public:
  // Whether the bytes begin as those of Compress do.
  static bool IsFrame(std::string_view bytes) { return bytes.starts_with("\x28\xb5\x2f\xfd"); }

  // The view lasts until the next call.
  std::string_view Compress(std::string_view bytes);
  // Returns false if the bytes are malformed, or stand for more than `most_bytes`.
  bool Expand(std::string_view compressed, size_t most_bytes, std::string* bytes);

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* context) const;
    void operator()(ZSTD_DCtx_s* context) const;
  };

  std::unique_ptr<ZSTD_CCtx_s, Free> compressing_;
  std::unique_ptr<ZSTD_DCtx_s, Free> expanding_;
  std::string compressed_;
};

}  // namespace cartwheel
