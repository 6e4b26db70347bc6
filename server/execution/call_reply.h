// CallReply: the place where a call writes its reply. The oldest call of a connection writes
// straight into the connection's output. A later call writes into a buffer of its own, until all
// earlier replies are complete. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "protocol/reply_writer.h"

namespace cartwheel {

class CallReply {
 public:
  // When the pool reuses a call, the buffer keeps this much capacity.
  static constexpr size_t kKeptBytes = 4096;

  CallReply() = default;
  CallReply(const CallReply&) = delete;
  CallReply& operator=(const CallReply&) = delete;

  std::string* text() const { return text_; }
  // CLIENT REPLY: the client never gets a muted reply.
  void Mute(bool muted) { muted_ = muted; }

  // Whether text() is the connection's output.
  bool direct() const { return text_ != &own_; }
  size_t buffered_bytes() const { return own_.size(); }
  // For a call that has written nothing, and has no earlier reply to wait for.
  void WriteTo(std::string* output) {
    if (!muted_) text_ = output;
  }
  // All earlier replies are complete. Appends the buffer to `output`, and goes on there.
  void MoveTo(std::string* output, Resp resp) {
    if (!muted_) ReplyWriter(output, resp).Encoded(std::move(own_));
    own_.clear();
    WriteTo(output);
  }

  // The storage sequence that the reply must wait for.
  uint64_t after() const { return after_; }
  void WaitFor(uint64_t sequence) { after_ = std::max(after_, sequence); }

  void Reset() {
    text_ = &own_;
    own_.clear();
    if (own_.capacity() > kKeptBytes) own_.shrink_to_fit();
    after_ = 0;
    muted_ = false;
  }

 private:
  std::string own_;
  std::string* text_ = &own_;
  uint64_t after_ = 0;
  bool muted_ = false;
};

}  // namespace cartwheel
