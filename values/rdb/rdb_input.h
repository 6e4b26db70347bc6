// RdbInput: a window on the bytes of an RDB file, which moves forward as they are parsed. It sums
// the bytes that it passes. It does no I/O of its own: an RdbSource gives it the bytes. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "values/rdb/dump_reader.h"

namespace cartwheel {

// Where the bytes of an RDB file come from. Other bytes may follow the file, as in an AOF.
struct RdbSource {
  // Copies bytes from `offset` on into `room`, like pread. Returns how many, and 0 only at the end.
  // A reader that begins at the start leaves out no byte. Only that of a compressed file goes back.
  std::function<Result<size_t>(uint64_t offset, std::span<char> room)> read;
  uint64_t size = UINT64_MAX;  // if it is known, a length past the end fails without a read
};

// The bytes must stay where they are.
RdbSource SourceOfBytes(std::string_view bytes);

class RdbInput {
 public:
  // No string may be longer than `most_bytes`.
  RdbInput(RdbSource source, uint64_t most_bytes)
      : source_(std::move(source)), most_bytes_(most_bytes) {}

  // Calls parse(DumpReader*), which returns whether the bytes are valid, and passes what it has
  // read. If the window ends too early, calls it again with a longer one. Returns the bytes that
  // it has read. They and all views into them last until the next call.
  template <typename Parse>
  Result<std::string_view> Take(const Parse& parse) {
    for (;;) {
      const std::string_view window = std::string_view(buffer_).substr(at_);
      DumpReader in(window, most_bytes_);
      if (parse(&in) && in.ok()) {
        const std::string_view taken = window.substr(0, window.size() - in.left());
        at_ += taken.size();
        return taken;
      }
      if (auto grown = Grow(in); !grown) return std::unexpected(std::move(grown).error());
    }
  }
  // Reads one thing with a method of DumpReader.
  template <typename Value>
  Result<Value> TakeOne(Value (DumpReader::*read)()) {
    Value value = {};
    const auto taken = Take([&](DumpReader* in) {
      value = (in->*read)();
      return true;
    });
    if (!taken) return std::unexpected(taken.error());
    return value;
  }
  // Fails if the rest of the file is too short for this many items.
  Result<void> Expect(uint64_t items) const;
  // Continues at this offset. Checksum() then means nothing.
  void JumpTo(uint64_t offset);

  uint64_t offset() const { return begin_ + at_; }
  // The CRC64 of all bytes before offset().
  uint64_t Checksum() const;

 private:
  // Reads more of the file, if that is what the failed reader lacks. Otherwise returns its error.
  Result<void> Grow(const DumpReader& failed);

  RdbSource source_;
  uint64_t most_bytes_;
  std::string buffer_;
  uint64_t begin_ = 0;  // the offset of the buffer in the file
  size_t at_ = 0;       // where the window begins in the buffer
  uint64_t sum_ = 0;    // of the bytes before the buffer
};

}  // namespace cartwheel
