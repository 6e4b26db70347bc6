// CompressedRdb: gives the RDB inside a file that Valkey has compressed as a whole, with
// `rdbcompression lz4` or `zstd`. It reads forward only, and does no I/O of its own. One thread.
//
// Grammar:
//   file  := "VCS" 1 codec 0 1 frame      the first 1 is a version, and the second says "an RDB"
//   codec := 1 | 2                        one frame of LZ4 or of zstd
// Only the frame has checksums: that of the RDB is 0.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/expander.h"
#include "base/status.h"
#include "values/rdb/rdb_input.h"

namespace cartwheel {

inline constexpr std::string_view kCompressedRdbMagic = "VCS";

class CompressedRdb {
 public:
  static constexpr size_t kEnvelopeBytes = 7;

  // `envelope` has the file's first kEnvelopeBytes. The error is kInvalid.
  static Result<std::unique_ptr<CompressedRdb>> Open(std::string_view envelope, RdbSource file);

  // As RdbSource::read, for the RDB. The offset must not be before the end of the last read.
  Result<size_t> Read(uint64_t offset, std::span<char> room);
  // Checks that the frame is whole, and ends with the RDB, which has `rdb_bytes`.
  Result<void> Finish(uint64_t rdb_bytes);

  // How far the file is read. After Finish this is the end of the frame.
  uint64_t file_offset() const { return read_bytes_ - unread_.size(); }

 private:
  CompressedRdb(Expander::Codec codec, RdbSource file);

  // Fills the room, unless the frame ends.
  Result<size_t> Fill(std::span<char> room);

  Expander expander_;
  RdbSource file_;
  std::string buffer_;
  std::string_view unread_;  // of the buffer
  uint64_t read_bytes_ = kEnvelopeBytes;
  uint64_t expanded_bytes_ = 0;
  bool has_ended_ = false;
};

}  // namespace cartwheel
