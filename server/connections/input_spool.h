// InputSpool: the input of a client that sends on while its replies pile up. Many clients read only
// after they have sent a whole pipeline. The spool keeps pieces, so its bytes never move. The
// loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <span>
#include <string>
#include <utility>

namespace cartwheel {

class InputSpool {
 public:
  static constexpr size_t kPieceBytes = (64 << 10) - 1;  // a string adds a NUL

  // `all_bytes` is the sum of all clients' spools, and outlives this.
  explicit InputSpool(size_t* all_bytes) : all_bytes_(*all_bytes) {}
  ~InputSpool() { all_bytes_ -= size_; }
  InputSpool(const InputSpool&) = delete;
  InputSpool& operator=(const InputSpool&) = delete;

  // Whether all spools together have reached that bound. One piece needs no room under it.
  bool IsFull(size_t most_bytes) const {
    return all_bytes_ >= most_bytes && size_ >= std::min(most_bytes, kPieceBytes);
  }
  void Clear() {
    pieces_.clear();
    all_bytes_ -= std::exchange(size_, 0);
  }
  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // Returns room for the next bytes.
  std::span<char> Prepare() {
    if (pieces_.empty() || pieces_.back().end == kPieceBytes) pieces_.emplace_back();
    return std::span(pieces_.back().bytes).subspan(pieces_.back().end);
  }
  void Commit(size_t bytes) {
    pieces_.back().end += bytes;
    size_ += bytes;
    all_bytes_ += bytes;
  }
  // Moves some of the oldest bytes into `room`, and returns their number. There must be some.
  size_t MoveTo(std::span<char> room) {
    Piece& piece = pieces_.front();
    const size_t count = std::min(room.size(), piece.end - piece.begin);
    piece.begin += piece.bytes.copy(room.data(), count, piece.begin);
    size_ -= count;
    all_bytes_ -= count;
    if (piece.begin == piece.end) pieces_.pop_front();
    return count;
  }

 private:
  struct Piece {
    std::string bytes = std::string(kPieceBytes, '\0');
    size_t begin = 0;
    size_t end = 0;
  };

  size_t& all_bytes_;
  std::list<Piece> pieces_;
  size_t size_ = 0;
};

}  // namespace cartwheel
