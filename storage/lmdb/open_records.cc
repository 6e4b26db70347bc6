#include "storage/lmdb/open_records.h"

#include <algorithm>
#include <utility>

#include "storage/collection/paged_record.h"

namespace cartwheel {
namespace {

// The head of a paged record, with its highest shelves.
constexpr size_t kPagedRecordBytes = 8 << 10;

uint64_t UnsavedBytesOf(const OpenRecord& record) {
  const PageFile* const file = record.object.elements ? FileOf(record) : nullptr;
  return file != nullptr ? file->unsaved_bytes() : 0;
}

}  // namespace

const OpenRecord* OpenRecords::Find(const Position& position) {
  if (!may_have_[position.slot % kEngineSlots]) return nullptr;
  const auto found = entries_.find(position);
  if (found == entries_.end()) return nullptr;
  found->second.used = ++uses_;
  return &found->second.record;
}

const OpenRecord* OpenRecords::Peek(const Position& position) const {
  if (!may_have_[position.slot % kEngineSlots]) return nullptr;
  const auto found = entries_.find(position);
  return found != entries_.end() ? &found->second.record : nullptr;
}

const OpenRecord* OpenRecords::FindAhead(const Position& position) const {
  if (!may_have_[position.slot % kEngineSlots]) return nullptr;
  const auto found = entries_.find(position);
  return found != entries_.end() && found->second.is_ahead ? &found->second.record : nullptr;
}

std::string_view OpenRecords::ImageOf(const Position& position) {
  Entry& entry = entries_.at(position);
  if (entry.image.empty()) {
    entry.image = entry.record.Encode();
    imaged_.push_back(position);
  }
  return entry.record.HasLostPage() ? std::string_view() : entry.image;
}

void OpenRecords::Set(const Position& position, OpenRecord&& record, bool is_ahead) {
  Entry& entry = entries_[position];
  may_have_.set(position.slot % kEngineSlots);
  const Boxed<Elements>& old = entry.record.object.elements;
  const PageFile* const file = FileOf(record);
  unsaved_bytes_ -= UnsavedBytesOf(entry.record);
  if (file != nullptr && old && old->file() == file) {
    // After a lost page the whole file is given up, so its other pages need no note.
    (void)RunInterruptible([&] { record.object.elements->Succeed(*old); });
  }
  unsaved_bytes_ += UnsavedBytesOf(record);
  entry.record = std::move(record);
  Reweigh(&entry, is_ahead);
}

void OpenRecords::Reweigh(Entry* entry, bool is_ahead) {
  const OpenRecord& record = entry->record;
  const size_t bytes =
      record.key.size() + (FileOf(record) != nullptr ? kPagedRecordBytes : ByteSize(record.object));
  if (bytes < entry->bytes && entry->bytes >= largest_bytes_) largest_bytes_ = 0;
  bytes_ += bytes - std::exchange(entry->bytes, bytes);
  ahead_ += size_t{is_ahead} - size_t{std::exchange(entry->is_ahead, is_ahead)};
  entry->used = ++uses_;
  entry->image.clear();
}

Loan OpenRecords::Lend(const Position& position) {
  OpenRecord& record = entries_.at(position).record;
  return {&record, DueOf(record.object), UnsavedBytesOf(record)};
}

void OpenRecords::SetLent(const Position& position, const Loan& loan) {
  unsaved_bytes_ += UnsavedBytesOf(*loan.record) - loan.bytes;
  Reweigh(&entries_.at(position), true);
}

[[gnu::noinline]] void OpenRecords::Forget(const Position& position) {
  const auto found = entries_.find(position);
  if (found == entries_.end()) return;
  if (found->second.bytes >= largest_bytes_) largest_bytes_ = 0;
  bytes_ -= found->second.bytes;
  unsaved_bytes_ -= UnsavedBytesOf(found->second.record);
  ahead_ -= found->second.is_ahead ? 1 : 0;
  remains_.Add(*found->second.record.object.elements);
  entries_.erase(found);
}

void OpenRecords::EndTurn(ObjectBuffer* buffer) {
  for (const Position& position : std::exchange(imaged_, {})) {
    const auto found = entries_.find(position);
    if (found != entries_.end()) std::string().swap(found->second.image);
  }
  remains_.FreeSome();
  if (bytes_ > RoomBeside(pages_->bytes()) + largest_bytes_ + staying_bytes_) Shrink(buffer);
  const uint64_t room = RoomBeside(bytes_);
  const uint64_t borrowed = Borrowed(unsaved_bytes_) + Borrowed(saving_bytes_);
  pages_->Trim(room - std::min(borrowed, room - room / 8));
  pages_->set_tight(bytes() > most_bytes_ - most_bytes_ / 8);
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
  const uint64_t room = RoomBeside(pages_->bytes());
  const uint64_t wanted = room - room / 16;
  for (size_t i = 0; i + 1 < by_use.size() && bytes_ > wanted + largest_bytes_; ++i) {
    Close(by_use[i].second, buffer);
  }
  staying_bytes_ = bytes_ - std::min(bytes_, wanted + largest_bytes_);
}

void OpenRecords::Close(const Position& position, ObjectBuffer* buffer) {
  const Entry& entry = entries_.at(position);
  if (FileOf(entry.record) != nullptr) {
    if (entry.is_ahead || entry.record.HasLostPage() || !entry.record.object.elements->DropPages())
      return;
  } else if (entry.is_ahead) {
    Put(position, entry, entry.record.Encode(), buffer);
  }
  Forget(position);
}

PagesByPosition OpenRecords::SaveAll(ObjectBuffer* buffer, uint64_t* next_page) {
  PagesByPosition pages;
  std::vector<Position> ahead;
  std::vector<Position> unused;
  for (const auto& [position, entry] : entries_) {
    if (entry.is_ahead) ahead.push_back(position);
    if (entry.used <= uses_at_save_) unused.push_back(position);
  }
  for (const Position& position : ahead) {
    Entry& entry = entries_.at(position);
    OpenRecord& record = entry.record;
    const bool is_paged = FileOf(record) != nullptr;
    Put(position, entry,
        is_paged ? SavePaged(&record, next_page, &pages[position]) : record.Encode(), buffer);
    entry.is_ahead = false;
  }
  saving_bytes_ = std::exchange(unsaved_bytes_, 0);
  ahead_ = staying_bytes_ = 0;
  for (const Position& position : unused) Close(position, buffer);
  uses_at_save_ = uses_;
  return pages;
}

void OpenRecords::Settle(const PagesByPosition& pages) {
  for (const auto& [position, changes] : pages) pages_->Settle(changes);
  saving_bytes_ = 0;
}

void OpenRecords::Put(const Position& position, const Entry& entry, std::string image,
                      ObjectBuffer* buffer) {
  buffer->Set(position,
              image.size() < Bytes::kLarge ? Image(image) : Image::Adopt(std::move(image)),
              entry.record.sequence);
}

}  // namespace cartwheel
