// BulkBatch: writes many bulk strings of a reply. It collects the short ones on the stack, because
// one append costs far less than many. They are in the reply when the batch ends. Until then,
// nothing else may write to that reply.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <string_view>

#include "protocol/reply_writer.h"

namespace cartwheel {

class BulkBatch {
 public:
  explicit BulkBatch(ReplyWriter reply) : reply_(reply), room_(RoomNow()) {}
  BulkBatch(const BulkBatch&) = delete;
  ~BulkBatch() { Flush(); }

  void Add(std::string_view bytes) {
    const size_t size = bytes.size();
    if (size > kMostBytes || size + kFramingBytes > room_ - used_) [[unlikely]]
      return AddDirectly(bytes);
    char* at = buffer_.data() + used_;
    *at++ = '$';
    if (size >= 100) *at++ = static_cast<char>('0' + size / 100);
    if (size >= 10) *at++ = static_cast<char>('0' + size / 10 % 10);
    *at++ = static_cast<char>('0' + size % 10);
    at = EndLine(std::copy(bytes.begin(), bytes.end(), EndLine(at)));
    used_ = static_cast<size_t>(at - buffer_.data());
  }

 private:
  static constexpr size_t kBufferBytes = 2048;
  static constexpr size_t kLargeReplyBytes = 1 << 20;
  static constexpr size_t kMostBytes = 999;
  static constexpr size_t kFramingBytes = sizeof("$999\r\n\r\n") - 1;

  // ReplyWriter decides how a large reply grows.
  size_t RoomNow() { return reply_.out()->size() < kLargeReplyBytes ? kBufferBytes : 0; }
  static char* EndLine(char* at) {
    at[0] = '\r';
    at[1] = '\n';
    return at + 2;
  }
  [[gnu::noinline]] void AddDirectly(std::string_view bytes) {
    Flush();
    reply_.Bulk(bytes);
    room_ = RoomNow();
  }
  void Flush() {
    reply_.out()->append(buffer_.data(), used_);
    used_ = 0;
  }

  ReplyWriter reply_;
  size_t room_;
  size_t used_ = 0;
  std::array<char, kBufferBytes> buffer_;
};

}  // namespace cartwheel
