#include "base/compression.h"

#include <zstd.h>

#include "base/check.h"

namespace cartwheel {

void Compressor::Free::operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
void Compressor::Free::operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }

std::string_view Compressor::Compress(std::string_view bytes) {
  constexpr int kLevel = 1;
  if (!compressing_) compressing_.reset(ZSTD_createCCtx());
  CHECK(compressing_ != nullptr);
  const size_t most = ZSTD_compressBound(bytes.size());
  if (compressed_.size() < most) compressed_.resize(most);
  const size_t size = ZSTD_compressCCtx(compressing_.get(), compressed_.data(), most, bytes.data(),
                                        bytes.size(), kLevel);
  CHECK(ZSTD_isError(size) == 0);
  return {compressed_.data(), size};
}

bool Compressor::Expand(std::string_view compressed, size_t most_bytes, std::string* bytes) {
  // Both errors of this function are sizes near the maximum.
  const uint64_t size = ZSTD_getFrameContentSize(compressed.data(), compressed.size());
  if (size > most_bytes) return false;
  if (!expanding_) expanding_.reset(ZSTD_createDCtx());
  CHECK(expanding_ != nullptr);
  bytes->resize(size);
  return ZSTD_decompressDCtx(expanding_.get(), bytes->data(), size, compressed.data(),
                             compressed.size()) == size;
}

}  // namespace cartwheel
