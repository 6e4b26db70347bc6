#include "values/rdb/compressed_rdb.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

constexpr size_t kCompressedReadBytes = 128 << 10;

}  // namespace

CompressedRdb::CompressedRdb(Expander::Codec codec, RdbSource file)
    : expander_(codec), file_(std::move(file)), buffer_(kCompressedReadBytes, '\0') {}

Result<std::unique_ptr<CompressedRdb>> CompressedRdb::Open(std::string_view envelope,
                                                           RdbSource file) {
  using namespace std::string_view_literals;
  const bool is_lz4 = envelope == "VCS\1\1\0\1"sv;
  if (!is_lz4 && envelope != "VCS\1\2\0\1"sv) {
    return Error(ErrorCode::kInvalid,
                 "Valkey has compressed this file in a form that Cartwheel does not know: set "
                 "`rdbcompression yes` there, and save it again");
  }
  const auto codec = is_lz4 ? Expander::Codec::kLz4 : Expander::Codec::kZstd;
  return std::unique_ptr<CompressedRdb>(new CompressedRdb(codec, std::move(file)));
}

Result<size_t> CompressedRdb::Read(uint64_t offset, std::span<char> room) {
  CHECK(offset >= expanded_bytes_ && !room.empty());
  while (expanded_bytes_ < offset) {
    auto passed = Fill(room.first(std::min<uint64_t>(room.size(), offset - expanded_bytes_)));
    if (!passed || *passed == 0) return passed;
  }
  return Fill(room);
}

Result<size_t> CompressedRdb::Fill(std::span<char> room) {
  const size_t size = room.size();
  while (!room.empty() && !has_ended_) {
    const size_t left = room.size();
    const auto ended = expander_.Expand(&unread_, &room);
    if (!ended) return std::unexpected(ended.error());
    has_ended_ = *ended;
    // The expander may hold bytes back, so it needs more only if it has given none.
    if (has_ended_ || !unread_.empty() || room.size() < left) continue;
    auto count = file_.read(read_bytes_, buffer_);
    if (!count) return count;
    if (*count == 0) {
      return Error(ErrorCode::kCorrupt,
                   fmt::format("the file is cut short: it ends after {} bytes, inside its "
                               "compressed frame",
                               read_bytes_));
    }
    read_bytes_ += *count;
    unread_ = std::string_view(buffer_).substr(0, *count);
  }
  expanded_bytes_ += size - room.size();
  return size - room.size();
}

Result<void> CompressedRdb::Finish(uint64_t rdb_bytes) {
  std::array<char, 1> room{};
  if (auto more = Fill(room); !more) return std::unexpected(more.error());
  if (expanded_bytes_ == rdb_bytes) return {};
  return Error(ErrorCode::kCorrupt, "the compressed frame has more bytes behind the RDB");
}

}  // namespace cartwheel
