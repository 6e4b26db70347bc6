// Stream: the entries of a stream and its head, as commands see them. The groups are in
// commands/streams/stream_group.h, and the names of the elements in
// commands/streams/stream_names.h.
//
// A stream that has lost all entries still exists: its head is an element, too. Its value:
//   head  := id:last id:max_deleted { adder } [ 1 ]      1: forked
//   adder := node:8 birth:8 id:since count:varint
//   id    := ms:varint sequence:varint
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream_names.h"
#include "values/stream_id.h"

namespace cartwheel {

inline constexpr std::string_view kInvalidStreamId =
    "ERR Invalid stream ID specified as stream command argument";

// A stream's data apart from its entries.
struct StreamHead {
  StreamId last;         // no entry gets this id or an earlier one
  StreamId max_deleted;  // the latest entry that XDEL removed
  // A node that has added entries, and how many. The counts add up across a network partition.
  struct Adder {
    Actor actor;
    StreamId since;  // all its entries have later ids
    uint64_t count = 0;
  };
  std::vector<Adder> adders;
  // A node has written the stream without knowing all other writes. This lasts as long as the key.
  bool is_forked = false;

  const Adder* Find(const Actor& actor) const;
  uint64_t Added() const;
  void SetAdded(uint64_t count);
  // Gives an id to one more entry.
  void Grow(const Actor& actor, StreamId id);
};

struct StreamRange {
  StreamId from;
  StreamId to = kLastStreamId;
};

class Stream {
 public:
  using Cursor = Collection::Cursor;
  // What the collection does not tell about forks.
  struct Forks {
    bool are_recorded = false;  // by the next write of the head
    bool lacks_events = false;  // a writer of this copy knew events that have not come here
  };
  explicit Stream(Collection* elements) : elements_(elements) {}
  Stream(Collection* elements, Forks forks) : elements_(elements), forks_(forks) {}

  bool exists() const { return elements_->Count() > 0; }
  Collection& elements() { return *elements_; }

  // --- the head
  // Both sides of a network partition may have written the head. Returns the merge of its versions.
  StreamHead ReadHead();
  void PutHead(const StreamHead& head);
  // Whether the head says so, or the next write of the head would find a fork.
  bool IsForked();

  // --- entries. A value holds the fields and their values, each with its length.
  uint64_t Length();
  // How many entries have greater ids.
  uint64_t CountAfter(StreamId id);
  // 0-0 if there are no entries.
  StreamId FirstId();
  StreamId LastId();
  void Add(const StreamPlace& place, std::span<const std::string_view> fields);
  bool Has(const StreamPlace& place) { return elements_->Has(StreamEntryName(place)); }
  // The dot of the write that added the entry, or a zero dot if there is no such entry.
  Dot DotOf(const StreamPlace& place);
  // Two sides of a network partition may give one id to two entries.
  std::vector<StreamPlace> PlacesOf(StreamId id);
  // The places that Write would return for all entries from this id on.
  std::vector<StreamPlace> PlacesFrom(StreamId id, uint64_t count);
  void Remove(const StreamPlace& place) { elements_->Remove(StreamEntryName(place)); }
  void RemoveFirst(uint64_t count);

  // Writes up to `count` entries, or all for 0, and returns their places. Entries with the same id
  // stay together, or a client that continues after that id would miss one. `dots` gets what DotOf
  // would return for each.
  std::vector<StreamPlace> Write(ReplyWriter reply, const StreamRange& range, uint64_t count,
                                 bool backwards = false, std::vector<Dot>* dots = nullptr);
  // The caller appends `more` items to the entry's array.
  void WriteOne(ReplyWriter reply, const StreamPlace& place, size_t more = 0);
  // The same as an array.
  void WriteArray(ReplyWriter reply, const StreamRange& range, uint64_t count,
                  bool backwards = false);

  // --- elements by a prefix of their names
  Cursor At(std::string_view prefix) { return elements_->AtIdentifier(BeginOf(prefix)); }
  uint64_t CountOf(std::string_view prefix);
  std::vector<std::string> NamesOf(std::string_view prefix);
  void RemoveAll(std::string_view prefix);

 private:
  Cursor BehindEntries();
  bool ShowsFork(size_t head_versions) const;

  Collection* elements_;
  Forks forks_;
};

// Calls visit(cursor) for the elements whose names begin with `prefix`, while it returns true.
template <typename Visit>
void ForEachIn(Stream* stream, std::string_view prefix, const Visit& visit) {
  for (auto at = stream->At(prefix); !at.AtEnd() && at.name().starts_with(prefix); at.Next()) {
    if (!visit(at)) return;
  }
}

Stream OpenStream(Execution& x, const KeyName& key);

// These parse the words of a command. On an error, they reply and return nothing.
std::optional<StreamId> ReadStreamId(Execution& x, std::string_view word);
std::optional<std::vector<StreamId>> ReadStreamIds(Execution& x,
                                                   std::span<const std::string_view> words);
// "-", "+", "5-1" and "(5-1", which leaves the id out.
std::optional<StreamRange> ReadStreamRange(Execution& x, std::string_view from,
                                           std::string_view to);
std::optional<int64_t> IntegerOrError(Execution& x, std::string_view word,
                                      std::string_view error = kNotAnInteger);

}  // namespace cartwheel
