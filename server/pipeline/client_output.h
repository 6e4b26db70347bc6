// ClientOutput: the bytes that wait to leave for one client. A reply may leave only when the engine
// has stored the writes that it reports. Pushes wait apart until there is a place between replies.
// It knows no calls and no sockets. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

class ClientOutput {
 public:
  size_t bytes() const { return replies_.size() + pushes_.size(); }
  size_t reply_bytes() const { return replies_.size(); }

  // --- replies ---
  // Append replies here.
  std::string* replies() { return &replies_; }
  // The number of bytes that were ever appended.
  uint64_t position() const { return consumed_ + replies_.size(); }
  // The bytes so far must wait until the engine has stored the sequence `after`.
  void HoldUntil(uint64_t after) {
    if (after == 0) return;
    if (!mark_open_ || marks_.empty()) {
      marks_.push_back({replies_.size(), after});
      mark_open_ = true;
      return;
    }
    marks_.back().end = replies_.size();
    marks_.back().after = std::max(marks_.back().after, after);
  }

  // --- pushes ---
  // Append pushes here.
  std::string* pushes() { return &pushes_; }
  bool holds_pushes() const { return !pushes_.empty(); }
  // The replies of an EXEC form one array. No push may go between them.
  void OpenArray() { ++open_arrays_; }
  void CloseArray() { --open_arrays_; }
  // Call this between two replies. Appends the pushes to the replies, unless an array is open.
  void ReleasePushes() {
    if (open_arrays_ == 0 && !pushes_.empty()) MovePushes();
  }

  // --- taking bytes out ---
  // The bytes that may be written, given the engine's stored sequence.
  std::string_view Writable(uint64_t stored);
  // The caller has written or kept the first `bytes`.
  void Consume(size_t bytes);
  // Instead of Consume, when all replies are writable: exchanges them for an empty string.
  void Swap(std::string* empty);
  // Frees the buffer of the replies, if it is empty.
  void Release() {
    if (replies_.empty()) replies_.shrink_to_fit();
  }

 private:
  // Up to `end`, output must wait for `after`.
  struct Mark {
    size_t end;
    uint64_t after;
  };

  void MovePushes();

  std::string replies_;
  uint64_t consumed_ = 0;
  std::vector<Mark> marks_;
  bool mark_open_ = false;  // the last mark is of this loop turn and may grow
  std::string pushes_;
  bool has_moved_pushes_ = false;  // since Consume last emptied the replies
  size_t open_arrays_ = 0;
};

}  // namespace cartwheel
