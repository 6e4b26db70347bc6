#include "storage/lmdb/large_reads.h"

#include <algorithm>

#include "base/memory_budgets.h"
#include "storage/lmdb/tree/tree.h"
#include "storage/record.h"

namespace cartwheel {

bool LargeReads::CopySome(const Position& position, std::string_view stored, size_t bytes) {
  Copy& copy = copies_[position];
  copy.asked = Clock::now();
  const RecordView record = *ParseRecord(stored);
  if (copy.image.empty()) {
    copy.image = Bytes::Unfilled(stored.size(), &copy.room);
    stored.copy(copy.room, stored.size() - record.object.size());
  }
  for (size_t copied = 0; copied < bytes && copy.pieces < record.CountPieces(); ++copy.pieces) {
    const std::string_view piece = record.Piece(copy.pieces);
    if (!Tree::Fetch(piece) || !record.IsPieceIntact(copy.pieces)) {
      Forget(position);
      return true;
    }
    copied += piece.copy(copy.room + (piece.data() - stored.data()), piece.size());
  }
  copy.complete = copy.pieces == record.CountPieces();
  return copy.complete;
}

const Bytes* LargeReads::Find(const Position& position) const {
  const auto found = copies_.find(position);
  return found != copies_.end() && found->second.complete ? &found->second.image : nullptr;
}

void LargeReads::Trim() {
  constexpr std::chrono::seconds kKept{10};
  size_t bytes = 0;
  for (const auto& [position, copy] : copies_) bytes += copy.image.size();
  const auto oldest =
      std::ranges::min_element(copies_, {}, [](const auto& entry) { return entry.second.asked; });
  if (oldest == copies_.end()) return;
  const bool is_crowded = bytes > kMostLargeReadBytes && copies_.size() > 1;
  if (is_crowded || Clock::now() - oldest->second.asked > kKept) copies_.erase(oldest);
}

}  // namespace cartwheel
