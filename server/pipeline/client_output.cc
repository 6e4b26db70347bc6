#include "server/pipeline/client_output.h"

#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

// An empty buffer keeps no more room than this. One message fills those of all its subscribers.
constexpr size_t kKeptOutputBytes = 32 << 10;
constexpr size_t kKeptPushBytes = 1 << 10;

void ClearOutputBuffer(std::string* buffer, size_t kept_bytes) {
  buffer->clear();
  if (buffer->capacity() > kept_bytes) buffer->shrink_to_fit();
}

}  // namespace

void ClientOutput::MovePushes() {
  has_moved_pushes_ = true;
  if (replies_.empty()) {
    replies_.swap(pushes_);
  } else {
    replies_.append(pushes_);
  }
  ClearOutputBuffer(&pushes_, kKeptPushBytes);
}

std::string_view ClientOutput::Writable(uint64_t stored) {
  mark_open_ = false;
  size_t ready = 0;
  size_t end = 0;
  while (ready < marks_.size() && marks_[ready].after <= stored) end = marks_[ready++].end;
  const bool all = ready == marks_.size();
  // If other marks follow, keep the last completed mark: its end limits the writable output.
  if (all) {
    marks_.clear();
  } else if (ready > 1) {
    marks_.erase(marks_.begin(), marks_.begin() + static_cast<std::ptrdiff_t>(ready - 1));
  }
  return std::string_view(replies_).substr(0, all ? replies_.size() : end);
}

void ClientOutput::Consume(size_t bytes) {
  CHECK(bytes <= replies_.size());
  consumed_ += bytes;
  if (bytes == replies_.size()) {
    const bool had_pushes = std::exchange(has_moved_pushes_, false);
    ClearOutputBuffer(&replies_, had_pushes ? kKeptPushBytes : kKeptOutputBytes);
  } else {
    replies_.erase(0, bytes);
  }
  for (Mark& mark : marks_) mark.end = mark.end > bytes ? mark.end - bytes : 0;
}

void ClientOutput::Swap(std::string* empty) {
  CHECK(marks_.empty() && empty->empty());
  consumed_ += replies_.size();
  replies_.swap(*empty);
}

}  // namespace cartwheel
