// Stream names: the names of the elements of a stream's collection. A collection is ordered by
// these names. So entries stand in the order of their ids, and each part of a group can be sought.
//
//   head     := 1 zeros:7
//   group    := 2 text:name part
//   part     := 0 zeros:4                      the group itself
//             | 1 text:consumer zeros:4        a consumer
//             | 2 place                        a pending entry
//             | 3 text:consumer place          the same, by its consumer
//             | 4 place                        an entry to deliver although later ones were
//             | 5 turn:8 place                 a pending entry that XNACK has released; from level
//             3 on
//   entry    := 3 place
//   place    := ms:8 sequence:8 who:4          big endian
//   text     := bytes, with 0 255 for each 0, and 0 1 behind them
//
// Two sides of a network partition may give one id to two entries. `who` tells them apart.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/causal_context.h"
#include "values/stream_id.h"

namespace cartwheel {

struct StreamPlace {
  StreamId id;
  uint32_t who = 0;

  auto operator<=>(const StreamPlace&) const = default;
};
uint32_t FoldedActor(const Actor& actor);

std::string StreamHeadName();
std::string StreamEntryName(const StreamPlace& place);
// The name must end with a place, as an entry's name does.
StreamPlace PlaceIn(std::string_view name);

// The bounds of the names that begin with a prefix: BeginOf is inclusive, EndOf is exclusive.
std::string BeginOf(std::string_view prefix);
std::string EndOf(std::string_view prefix);
inline constexpr std::string_view kStreamGroups = "\x02";
inline constexpr std::string_view kStreamEntries = "\x03";

class GroupNames {
 public:
  explicit GroupNames(std::string_view group);

  std::string Itself() const;
  std::string Consumer(std::string_view consumer) const;
  std::string Pending(const StreamPlace& place) const;
  std::string PendingOf(std::string_view consumer, const StreamPlace& place) const;
  std::string Late(const StreamPlace& place) const;
  std::string Released(uint64_t turn, const StreamPlace& place) const;

  // Prefixes.
  const std::string& All() const { return all_; }
  std::string Consumers() const { return all_ + '\x01'; }
  std::string Pending() const { return all_ + kPendingPart; }
  std::string PendingOf(std::string_view consumer) const;
  std::string Late() const { return all_ + '\x04'; }
  std::string Released() const { return all_ + '\x05'; }

  // The group that a name of kStreamGroups belongs to.
  static std::string GroupIn(std::string_view name);
  // The consumer in a name of Consumers().
  std::string ConsumerIn(std::string_view name) const;
  // The turn in a name of Released(). 0 for any other name.
  uint64_t TurnIn(std::string_view name) const;

 private:
  static constexpr char kPendingPart = '\x02';

  std::string all_;
};

}  // namespace cartwheel
