// LargeReads: copies large records out of the tree, a few pieces a turn, and checks them. It keeps
// the copies for some seconds, so that commands can share them. The loop's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <string_view>

#include "base/bytes.h"
#include "storage/position.h"

namespace cartwheel {

class LargeReads {
 public:
  bool empty() const { return copies_.empty(); }
  // Copies about `bytes` more of a record with pieces, whose outline is intact. Returns true when
  // the copy is complete, or when a piece is damaged.
  bool CopySome(const Position& position, std::string_view stored, size_t bytes);
  // The complete copy, or nullptr.
  const Bytes* Find(const Position& position) const;
  // The record was replaced.
  void Forget(const Position& position) { copies_.erase(position); }
  // Between turns: drops the oldest copy if it is unused, or if the copies take too much memory.
  void Trim();

 private:
  using Clock = std::chrono::steady_clock;
  struct Copy {
    Bytes image;
    char* room = nullptr;
    size_t pieces = 0;  // copied so far
    bool complete = false;
    Clock::time_point asked;
  };

  std::map<Position, Copy> copies_;
};

}  // namespace cartwheel
