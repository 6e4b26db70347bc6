#include "values/rdb/rdb_input.h"

#include <fmt/format.h>

#include <algorithm>

#include "values/rdb/crc64.h"

namespace cartwheel {
namespace {

constexpr uint64_t kLeastReadBytes = 256 << 10;

std::unexpected<Status> CutShort(uint64_t size, uint64_t count, std::string_view things) {
  return Error(ErrorCode::kCorrupt,
               fmt::format("the file is cut short, or a length is damaged: it ends after {} bytes, "
                           "and has no room for {} {}",
                           size, count, things));
}

}  // namespace

RdbSource SourceOfBytes(std::string_view bytes) {
  const auto read = [bytes](uint64_t offset, std::span<char> room) -> Result<size_t> {
    return offset < bytes.size() ? bytes.copy(room.data(), room.size(), offset) : 0;
  };
  return {read, bytes.size()};
}

Result<void> RdbInput::Expect(uint64_t items) const {
  if (items <= source_.size - std::min(source_.size, offset())) return {};
  return CutShort(source_.size, items, "elements");
}

void RdbInput::JumpTo(uint64_t offset) {
  // A compressed source cannot give the window's bytes again.
  if (offset >= begin_ && offset - begin_ <= buffer_.size()) {
    at_ = offset - begin_;
    return;
  }
  buffer_.clear();
  begin_ = offset;
  at_ = 0;
}

uint64_t RdbInput::Checksum() const {
  return ExtendCrc64(sum_, std::string_view(buffer_).substr(0, at_));
}

Result<void> RdbInput::Grow(const DumpReader& failed) {
  if (failed.missing() == 0 && !failed.met_too_long()) {
    return Error(ErrorCode::kCorrupt, "the bytes are damaged");
  }
  const uint64_t unread = source_.size - std::min(source_.size, begin_ + buffer_.size());
  if (failed.missing() > unread) return CutShort(source_.size, failed.wanted(), "more bytes");
  // A field and its value may both have the greatest length.
  if (failed.met_too_long() || failed.wanted() > most_bytes_ ||
      (buffer_.size() - at_) / 4 > most_bytes_) {
    return Error(ErrorCode::kTooMany,
                 fmt::format("a length is damaged, or above the limit of {} bytes", most_bytes_));
  }
  sum_ = Checksum();
  begin_ += at_;
  buffer_.erase(0, at_);
  at_ = 0;
  if (buffer_.capacity() / 16 > std::max(kLeastReadBytes, buffer_.size())) buffer_.shrink_to_fit();

  // The window at least doubles, so that all attempts together parse it only twice. If the file's
  // size is unknown, it grows only as fast as bytes arrive.
  const uint64_t needed = buffer_.size() + failed.missing();
  const uint64_t most = buffer_.size() + std::min(unread, UINT64_MAX - buffer_.size());
  while (buffer_.size() < needed) {
    const size_t have = buffer_.size();
    const uint64_t sure = source_.size == UINT64_MAX ? 0 : needed + kLeastReadBytes;
    buffer_.resize(std::min(most, std::max({2 * have, have + kLeastReadBytes, sure})));
    const auto got = source_.read(begin_ + have, std::span(buffer_).subspan(have));
    buffer_.resize(have + got.value_or(0));
    if (!got) return std::unexpected(got.error());
    if (*got == 0) return CutShort(begin_ + have, failed.wanted(), "more bytes");
  }
  return {};
}

}  // namespace cartwheel
