// StreamLag: how far a group is behind its stream, as Redis 8.8 estimates it. Redis counts the
// entries ever added, and those that a group has read or lost to a trim. After an XDEL among the
// unread entries, the lag is unknown.
//
// Those numbers need one order of all writes. For a forked stream, StandingOf counts the entries.
#pragma once

#include <cstdint>
#include <optional>

#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {

class StreamLag {
 public:
  explicit StreamLag(Stream* stream);

  uint64_t added() const { return added_; }
  // How many entries were ever added up to an id.
  std::optional<uint64_t> CountTo(StreamId id) const;
  // The count of entries read, after a group that is at `last` gets the next entry.
  std::optional<uint64_t> Next(StreamId last, std::optional<uint64_t> entries_read,
                               StreamId next) const;
  // How many entries a group has still to get.
  std::optional<int64_t> Of(StreamId last, std::optional<uint64_t> entries_read) const;

 private:
  // Whether an XDEL may have removed something at the id or behind it.
  bool HasGapsFrom(StreamId id) const;

  uint64_t length_;
  StreamId first_;
  StreamId last_;
  StreamId max_deleted_;
  uint64_t added_;
};

// What XINFO shows of a group. Nothing stands for unknown.
struct GroupStanding {
  std::optional<int64_t> entries_read;
  std::optional<int64_t> lag;
};
GroupStanding StandingOf(StreamGroup* group);

}  // namespace cartwheel
