#include "base/expander.h"

#include <fmt/format.h>
#include <lz4frame.h>
#include <zstd.h>

#include "base/check.h"

namespace cartwheel {
namespace {

std::unexpected<Status> BrokenFrame(std::string_view codec, std::string_view why) {
  return Error(ErrorCode::kCorrupt, fmt::format("the {} frame is damaged: {}", codec, why));
}

}  // namespace

void Expander::Free::operator()(LZ4F_dctx* context) const {
  LZ4F_freeDecompressionContext(context);
}
void Expander::Free::operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }

// A block of LZ4 has at most 4 MiB, and zstd refuses a window above 128 MiB.
Expander::Expander(Codec codec) {
  if (codec == Codec::kZstd) {
    zstd_.reset(ZSTD_createDCtx());
  } else {
    LZ4F_dctx* context = nullptr;
    LZ4F_createDecompressionContext(&context, LZ4F_VERSION);
    lz4_.reset(context);
  }
  CHECK(lz4_ != nullptr || zstd_ != nullptr);
}

Result<bool> Expander::Expand(std::string_view* compressed, std::span<char>* room) {
  ZSTD_inBuffer in{compressed->data(), compressed->size(), 0};
  ZSTD_outBuffer out{room->data(), room->size(), 0};
  size_t wanted = 0;
  if (zstd_ != nullptr) {
    wanted = ZSTD_decompressStream(zstd_.get(), &out, &in);
    if (ZSTD_isError(wanted) != 0) return BrokenFrame("zstd", ZSTD_getErrorName(wanted));
  } else {
    in.pos = in.size;
    out.pos = out.size;
    wanted = LZ4F_decompress(lz4_.get(), out.dst, &out.pos, in.src, &in.pos, nullptr);
    if (LZ4F_isError(wanted) != 0) return BrokenFrame("LZ4", LZ4F_getErrorName(wanted));
  }
  compressed->remove_prefix(in.pos);
  *room = room->subspan(out.pos);
  return wanted == 0;
}

}  // namespace cartwheel
