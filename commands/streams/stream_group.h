// StreamGroup: a consumer group of a stream. It knows up to which id it has delivered the entries,
// and which entries wait for an XACK.
//
// Entries may come from the other side of a network partition with ids that the group has passed
// already. The group delivers these as well (commands/streams/stream_progress.h): each entry at
// least once, and none again after its XACK.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/streams/stream.h"
#include "commands/streams/stream_progress.h"

namespace cartwheel {

// An entry that a consumer has got and not acknowledged. Stored as
// consumer:bytes delivered_ms:varint deliveries:varint dot [turn:varint].
struct PendingEntry {
  std::string consumer;
  int64_t delivered_ms = 0;
  uint64_t deliveries = 0;
  Dot dot = {};  // of the entry; 0 if it was deleted or copied
  // Not 0: XNACK has released the entry, and this is its place in the order of releases. Then it
  // has no consumer, and `delivered_ms` is 0.
  uint64_t turn = 0;

  bool is_released() const { return turn != 0; }
  // XNACK FATAL sets the highest count, which stays.
  uint64_t OneMoreDelivery() const { return deliveries + (deliveries < INT64_MAX ? 1 : 0); }
};
PendingEntry PendingFrom(std::string_view value);

// Stored as seen_ms:varint [active_ms + 1:varint]. The second number exists from level 1 on, and
// only if the times differ.
struct ConsumerTimes {
  int64_t seen_ms = 0;
  int64_t active_ms = -1;  // when an entry last became pending for it; -1: never
};

class StreamGroup {
 public:
  StreamGroup(const Stream& stream, std::string_view name);

  bool exists() const { return exists_; }
  const GroupNames& names() const { return names_; }
  Stream& stream() { return stream_; }

  // --- the group's position
  // The greatest id that was delivered, or that the group was told to begin behind.
  StreamId last() const { return progress_.last(); }
  // How many of all entries ever added the group has delivered, if that is known.
  std::optional<uint64_t> entries_read() const { return progress_.entries_read(); }
  // The same for a copy or a dump, which may not know that the stream was forked.
  std::optional<uint64_t> EntriesReadForCopy();
  // Creates the group, or moves its position.
  void Set(StreamId last, std::optional<uint64_t> entries_read);
  // Whether there is an entry to deliver.
  bool HasNew();
  // How many entries there are to deliver, late ones included. It walks only as far as CatchUp.
  uint64_t CountNew();
  bool HasDelivered(const StreamPlace& place);
  // Finds entries that arrived late, with ids that the group has passed. Call it before Advance.
  void CatchUp();
  // The entries that CatchUp would mark, the last one first.
  std::vector<std::pair<StreamPlace, Dot>> FindLate();
  // The group has got all entries up to that id.
  void Advance(StreamId last, std::optional<uint64_t> entries_read);
  // Takes up to `most` late entries: undelivered ones with ids that the group has passed.
  std::vector<StreamPlace> TakeLate(uint64_t most);
  uint64_t LateCount();
  // The entry is pending, and has not come to this node yet. The group delivers it anew when it
  // comes.
  void Postpone(const StreamPlace& place, const Dot& dot);
  void Destroy() { stream_.RemoveAll(names_.All()); }
  // Creates the group as a copy. The stream must have no entries yet (stream_copy.h).
  void CopyFrom(StreamGroup* source);

  // --- consumers
  std::vector<std::string> Consumers();
  bool HasConsumer(std::string_view consumer);
  ConsumerTimes TimesOf(std::string_view consumer);
  void PutConsumer(std::string_view consumer, const ConsumerTimes& times);
  // Records that the consumer is seen now, and whether it is active. Returns true if it is new.
  bool Greet(const Execution& x, std::string_view consumer, bool is_active);
  // Whether a read or claim that finds nothing must greet its consumer: it is new, or was last seen
  // a second ago. So a consumer that polls costs at most one write in a second.
  bool MustGreetIdle(const Execution& x, std::string_view consumer);
  // Returns how many entries were pending.
  uint64_t RemoveConsumer(std::string_view consumer);

  // --- pending entries
  std::optional<PendingEntry> Pending(const StreamPlace& place);
  void PutPending(const StreamPlace& place, const PendingEntry& entry);
  // Whether the entry was deleted. A node may know that an entry is pending before the entry itself
  // has come from the other side of a network partition.
  bool IsGone(const StreamPlace& place, const Dot& dot);
  // False if it was not pending.
  bool RemovePending(const StreamPlace& place);
  // Takes the entry from its consumer, and puts it behind the other released ones.
  void Release(const StreamPlace& place, uint64_t deliveries, const Dot& dot = {});
  // Whether FindClaimable surely finds a released entry. It looks only at the first few.
  bool HasReleased();
  struct Claimable {
    std::vector<StreamPlace> places;  // the released ones by turn, then the others, oldest first
    int64_t wait_ms = INT64_MAX;      // if there is none: until the first one is idle
  };
  // Up to `most` pending entries that are here, and released or idle. Unless the released ones
  // suffice, it reads all pending entries.
  Claimable FindClaimable(int64_t now_ms, int64_t least_idle_ms, uint64_t most);
  // The pending entries of this id, the released ones last.
  std::vector<StreamPlace> PendingAt(StreamId id);
  // Calls visit(place, entry) for the pending entries in the range, while it returns true. If
  // `consumer` is given, visits only that consumer's entries.
  template <typename Visit>
  void ForEachPending(std::optional<std::string_view> consumer, const StreamRange& range,
                      const Visit& visit) {
    const std::string prefix = consumer ? names_.PendingOf(*consumer) : names_.Pending();
    const std::string first =
        consumer ? names_.PendingOf(*consumer, {range.from, 0}) : names_.Pending({range.from, 0});
    auto at = stream_.elements().AtIdentifier(first);
    for (; !at.AtEnd() && at.name().starts_with(prefix); at.Next()) {
      const StreamPlace place = PlaceIn(at.name());
      if (place.id > range.to) return;
      const bool is_at_entry = !consumer && at.name().size() == first.size();
      const auto entry = is_at_entry ? PendingFrom(at.value()) : Pending(place);
      // Another side of a network partition may have given it to another consumer.
      if (!entry || (consumer && (entry->is_released() || entry->consumer != *consumer))) continue;
      if (!visit(place, *entry)) return;
    }
  }

 private:
  void Save();
  std::vector<StreamPlace> FindReleased(uint64_t most, uint64_t most_looks);
  void PutLate(const StreamPlace& place, const Dot& dot);
  // The elements that list a pending entry by its consumer or its turn. `name` is its own.
  using Listings = absl::InlinedVector<std::string, 1>;
  Listings ListingsOf(std::string_view name, std::optional<std::string_view> but = {});
  void Remove(const Listings& listings);

  Stream stream_;
  GroupNames names_;
  StreamProgress progress_;
  bool exists_ = false;
};

// Whether a read or claim that finds nothing may write. It must not fail on a full disk.
bool RecordsPolls(const Execution& x);
// A DEL needs no home, so it may miss the write of a poll. That consumer is then all that is left
// of the stream, and must not keep the key alive.
bool IsStrayConsumer(StreamGroup* group, std::string_view consumer);

// Call before making `count` entries pending. Each stores the names of its group and its consumer,
// `name_bytes` in total. If this returns false, the command must return.
bool AffordsPending(Execution& x, const KeyName& key, uint64_t count, size_t name_bytes);

// False if no group has a pending entry of this id. It reads no group's position.
bool MayBePending(Stream* stream, StreamId id);
// The names of all groups of a stream.
std::vector<std::string> GroupsOf(Stream* stream);
// The group that a valid XREADGROUP names.
std::string_view GroupNamedIn(std::span<const std::string_view> words);
// Whether a valid XREADGROUP has BLOCK.
bool AsksToBlock(std::span<const std::string_view> words);

// Replies NOGROUP, for a command whose arguments begin with the key and the group.
void RefuseGroup(Execution& x);
// The same for a subcommand.
void RefuseNamedGroup(Execution& x);
// Replies that a subcommand's arguments are wrong.
void RefuseSubcommand(Execution& x);

}  // namespace cartwheel
