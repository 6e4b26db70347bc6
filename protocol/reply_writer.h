// ReplyWriter encodes replies as RESP2 or RESP3, and appends them to one string. It also writes
// requests, which are arrays of bulk strings. It knows no commands.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel {

enum class Resp : uint8_t { k2 = 2, k3 = 3 };

class ReplyWriter {
 public:
  ReplyWriter(std::string* out, Resp version) : out_(out), version_(version) {}

  void Simple(std::string_view text);  // +text
  void Ok() { Simple("OK"); }
  // `line` is the whole error, such as "ERR unknown command ...". CR and LF become blanks.
  void Error(std::string_view line);
  void Integer(int64_t value);
  void Bulk(std::string_view bytes);
  // The meter may pause during the copy.
  void Bulk(std::string_view bytes, WorkMeter* meter);
  // A bulk that is never in memory elsewhere. `append` must add exactly `bytes` to its string.
  template <typename Append>
  void BulkInPlace(size_t bytes, Append append) {
    BeginBulk(bytes);
    append(out_);
    out_->append("\r\n");
  }
  // Call it before many replies of about this total size. Growing by steps takes thrice the memory.
  void Reserve(size_t bytes);
  // Appends an encoded reply. If the output is empty, a large reply needs no copy.
  void Encoded(std::string&& reply);
  void Verbatim(std::string_view format, std::string_view text);  // RESP2: a bulk
  void Null();                                                    // RESP2: $-1
  void NullArray();                                               // RESP2: *-1
  void Boolean(bool value);                                       // RESP2: :1 or :0
  void Double(double value);                                      // RESP2: a bulk
  void Double(std::string_view text);       // the same, for a formatted number
  void BigNumber(std::string_view digits);  // RESP2: a bulk
  void Array(size_t count);                 // the header: `count` replies follow
  void Map(size_t pairs);                   // RESP2: an array of 2 x pairs
  void Set(size_t count);                   // RESP2: an array
  void Push(size_t count);                  // RESP2: an array

  Resp version() const { return version_; }
  std::string* out() { return out_; }

 private:
  void BeginBulk(size_t bytes);

  std::string* out_;
  Resp version_;
};

// Writes a request: *N and N bulks.
void WriteCommand(std::span<const std::string_view> arguments, std::string* out);

}  // namespace cartwheel
