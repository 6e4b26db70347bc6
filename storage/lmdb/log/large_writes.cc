#include "storage/lmdb/log/large_writes.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "storage/lmdb/log/logged_changes.h"

namespace cartwheel {

void LargeWrites::Add(const Position& position, RecordDraft&& draft) {
  waiting_.push_back(
      {position, std::make_unique<RecordDraft>(std::move(draft)), 0, NextSequence()});
  ++given_;
}

RecordDraft* LargeWrites::DraftOf(std::string_view part) const {
  for (const Waiting& waiting : waiting_) {
    RecordDraft* const draft = waiting.draft.get();
    if (draft != nullptr && !draft->done() && draft->image().Contains(part)) return draft;
  }
  return nullptr;
}

std::optional<uint64_t> LargeWrites::HoldChange(const Position& position, std::string_view change) {
  for (Waiting& waiting : waiting_) {
    if (waiting.position != position || waiting.done || waiting.draft == nullptr) continue;
    waiting.changes.emplace_back(change);
    return waiting.sequence;
  }
  return std::nullopt;
}

[[gnu::noinline]] void LargeWrites::Replaced(const Position& position) {
  for (Waiting& waiting : waiting_) {
    if (waiting.position == position) waiting.draft.reset();
  }
}

// A replaced write is done only when its replacement is, which may be large as well.
void LargeWrites::FinishDone(uint64_t log_sequence) {
  for (auto waiting = waiting_.rbegin(); waiting != waiting_.rend(); ++waiting) {
    const auto replaces = [&](const Waiting& later) {
      return later.position == waiting->position && !later.done;
    };
    if (waiting->draft == nullptr && std::none_of(waiting_.rbegin(), waiting, replaces)) {
      waiting->done = true;
    }
  }
  while (!waiting_.empty() && waiting_.front().done) {
    steps_.push_back({log_sequence, waiting_.front().sequence});
    waiting_.pop_front();
  }
}

size_t LargeWrites::AppendPart(Log* log) {
  FinishDone(log->last_sequence());
  const auto next = std::find_if(waiting_.begin(), waiting_.end(), [](const Waiting& waiting) {
    return !waiting.done && waiting.draft != nullptr;
  });
  if (next == waiting_.end()) return 0;
  if (!next->draft->done()) {
    next->draft->Fill(part_bytes_);
    return 0;
  }
  const std::string_view image = next->draft->image();
  const std::string_view bytes = image.substr(next->offset, part_bytes_);
  part_.resize(kPositionBytes);
  EncodePosition(next->position, part_.data());
  PutFixed64(&part_, image.size());
  PutFixed64(&part_, next->offset);
  part_.append(bytes);
  log->Append(kPartPosition, part_);
  logged_bytes_ += kLogHeadBytes + part_.size();
  next->offset += bytes.size();
  next->done = next->offset == image.size();
  if (next->done) {
    for (const std::string& change : next->changes) log->Append(kChangePosition, change);
    FinishDone(log->last_sequence());
  }
  if (waiting_.empty()) std::string().swap(part_);
  return bytes.size();
}

uint64_t LargeWrites::WaitingBytes() const {
  uint64_t bytes = 0;
  for (const Waiting& waiting : waiting_) {
    if (waiting.draft != nullptr) bytes += waiting.draft->image().size();
  }
  return bytes;
}

uint64_t LargeWrites::SequenceOf(uint64_t log_sequence) const {
  // Nearly always the last step fits, and std::find_if takes longer to begin.
  for (auto step = steps_.rbegin(); step != steps_.rend(); ++step) {
    if (step->log_sequence <= log_sequence)
      return step->sequence + (log_sequence - step->log_sequence);
  }
  return 0;
}

std::optional<LargeImageReader::Whole> LargeImageReader::Add(std::string_view part) {
  Reader reader(part);
  const std::string_view position = reader.Raw(kPositionBytes);
  const uint64_t size = reader.Fixed64();
  const uint64_t offset = reader.Fixed64();
  if (!reader.ok()) return std::nullopt;
  const Position at = DecodePosition(position.data());
  if (offset == 0) image_.clear();
  if (offset != image_.size() || (offset != 0 && at != position_)) return std::nullopt;
  position_ = at;
  image_.append(reader.rest());
  if (image_.size() != size || at.slot >= kEngineSlots) return std::nullopt;
  return Whole{position_, image_};
}

}  // namespace cartwheel
