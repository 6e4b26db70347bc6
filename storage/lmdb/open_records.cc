#include "storage/lmdb/open_records.h"

#include <algorithm>
#include <utility>

namespace cartwheel {

const OpenRecord* OpenRecords::Find(const Position& position) {
  const auto found = entries_.find(position);
  if (found == entries_.end()) return nullptr;
  found->second.used = ++uses_;
  return &found->second.record;
}

const OpenRecord* OpenRecords::Peek(const Position& position) const {
  const auto found = entries_.find(position);
  return found != entries_.end() ? &found->second.record : nullptr;
}

const OpenRecord* OpenRecords::FindAhead(const Position& position) const {
  const auto found = entries_.find(position);
  return found != entries_.end() && found->second.is_ahead ? &found->second.record : nullptr;
}

std::string_view OpenRecords::ImageOf(const Position& position) {
  Entry& entry = entries_.at(position);
  if (entry.image.empty()) {
    entry.image = entry.record.Encode();
    imaged_.push_back(position);
  }
  return entry.image;
}

void OpenRecords::Set(const Position& position, OpenRecord&& record, bool is_ahead) {
  Entry& entry = entries_[position];
  const size_t bytes = ByteSize(record.object) + record.key.size();
  bytes_ += bytes - std::exchange(entry.bytes, bytes);
  ahead_ += size_t{is_ahead} - size_t{std::exchange(entry.is_ahead, is_ahead)};
  entry.record = std::move(record);
  entry.used = ++uses_;
  entry.image.clear();
}

void OpenRecords::Forget(const Position& position) {
  const auto found = entries_.find(position);
  if (found == entries_.end()) return;
  if (found->second.bytes >= largest_bytes_) largest_bytes_ = 0;
  bytes_ -= found->second.bytes;
  ahead_ -= found->second.is_ahead ? 1 : 0;
  entries_.erase(found);
}

void OpenRecords::EndTurn(ObjectBuffer* buffer) {
  for (const Position& position : std::exchange(imaged_, {})) {
    const auto found = entries_.find(position);
    if (found != entries_.end()) std::string().swap(found->second.image);
  }
  if (bytes_ > most_bytes_ + largest_bytes_) Shrink(buffer);
}

void OpenRecords::Shrink(ObjectBuffer* buffer) {
  std::vector<std::pair<uint64_t, Position>> by_use;
  by_use.reserve(entries_.size());
  largest_bytes_ = 0;
  for (const auto& [position, entry] : entries_) {
    by_use.emplace_back(entry.used, position);
    largest_bytes_ = std::max<uint64_t>(largest_bytes_, entry.bytes);
  }
  std::sort(by_use.begin(), by_use.end());
  // Go somewhat below the bound, so that the next turns need not sort again.
  const uint64_t wanted = most_bytes_ - most_bytes_ / 16;
  for (size_t i = 0; i + 1 < by_use.size() && bytes_ > wanted + largest_bytes_; ++i) {
    const Position& position = by_use[i].second;
    Save(position, &entries_.at(position), buffer);
    Forget(position);
  }
}

void OpenRecords::SaveAll(ObjectBuffer* buffer) {
  std::vector<Position> unused;
  for (auto& [position, entry] : entries_) {
    Save(position, &entry, buffer);
    if (entry.used <= uses_at_save_) unused.push_back(position);
  }
  for (const Position& position : unused) Forget(position);
  uses_at_save_ = uses_;
}

void OpenRecords::Save(const Position& position, Entry* entry, ObjectBuffer* buffer) {
  if (!std::exchange(entry->is_ahead, false)) return;
  --ahead_;
  std::string image = entry->record.Encode();
  buffer->Set(position,
              image.size() < Bytes::kLarge ? Image(image) : Image::Adopt(std::move(image)),
              entry->record.sequence);
}

}  // namespace cartwheel
