#include "commands/streams/stream_lag.h"

#include <algorithm>

namespace cartwheel {

StreamLag::StreamLag(Stream* stream) : length_(stream->Length()), first_(stream->FirstId()) {
  const StreamHead head = stream->ReadHead();
  last_ = head.last;
  max_deleted_ = head.max_deleted;
  added_ = head.Added();
}

bool StreamLag::HasGapsFrom(StreamId id) const {
  return length_ > 0 && max_deleted_ != StreamId() && max_deleted_ >= id;
}

std::optional<uint64_t> StreamLag::CountTo(StreamId id) const {
  if (added_ == 0) return 0;
  if (length_ == 0 && id <= last_) return added_;
  if (id != StreamId() && id < max_deleted_) return std::nullopt;
  if (id == last_) return added_;
  if (id > last_ || id > first_ || HasGapsFrom(first_)) return std::nullopt;
  return added_ - length_ + (id == first_ ? 1 : 0);
}

std::optional<uint64_t> StreamLag::Next(StreamId last, std::optional<uint64_t> entries_read,
                                        StreamId next) const {
  // If the group is before the first entry, a trim may have taken entries that it has not read.
  if (entries_read && last >= first_ && !HasGapsFrom(last)) return *entries_read + 1;
  return added_ > 0 ? CountTo(next) : entries_read;
}

std::optional<int64_t> StreamLag::Of(StreamId last, std::optional<uint64_t> entries_read) const {
  if (added_ == 0 || length_ == 0) return 0;
  if (last < first_ && !HasGapsFrom(first_)) return static_cast<int64_t>(length_);
  const auto read = entries_read && !HasGapsFrom(last) ? entries_read : CountTo(last);
  if (!read) return std::nullopt;
  return static_cast<int64_t>(added_ - *read);
}

GroupStanding StandingOf(StreamGroup* group) {
  const StreamLag estimate(&group->stream());
  // A stream may have late entries and no note of its fork: in a copy, or from release 0.2.0.
  if (group->stream().IsForked() || group->LateCount() > 0) {
    const uint64_t lag = group->CountNew();
    const uint64_t read = estimate.added() - std::min(estimate.added(), lag);
    return {static_cast<int64_t>(read), static_cast<int64_t>(lag)};
  }
  const std::optional<uint64_t> read = group->entries_read();
  return {read ? std::optional(static_cast<int64_t>(*read)) : std::nullopt,
          estimate.Of(group->last(), read)};
}

}  // namespace cartwheel
