// InputSpool: the input of a client that sends on while its replies pile up. Many clients read only
// after they have sent a whole pipeline. The spool keeps pieces, so its bytes never move. The
// loop's thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <list>
#include <span>
#include <string>

namespace cartwheel {

class InputSpool {
 public:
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
  }
  // Moves some of the oldest bytes into `room`, and returns their number. There must be some.
  size_t MoveTo(std::span<char> room) {
    Piece& piece = pieces_.front();
    const size_t count = std::min(room.size(), piece.end - piece.begin);
    piece.begin += piece.bytes.copy(room.data(), count, piece.begin);
    size_ -= count;
    if (piece.begin == piece.end) pieces_.pop_front();
    return count;
  }

 private:
  static constexpr size_t kPieceBytes = (64 << 10) - 1;  // a string adds a NUL

  struct Piece {
    std::string bytes = std::string(kPieceBytes, '\0');
    size_t begin = 0;
    size_t end = 0;
  };

  std::list<Piece> pieces_;
  size_t size_ = 0;
};

}  // namespace cartwheel
