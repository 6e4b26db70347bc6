// XINFO: describes a stream, its groups and their consumers.
#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"
#include "commands/streams/stream_lag.h"

namespace cartwheel {
namespace {

// Replies of names and values, one after another.
class Facts {
 public:
  explicit Facts(Execution& x) : x_(x) {}

  ReplyWriter Of(std::string_view name) {
    x_.reply().Bulk(name);
    return x_.reply();
  }
  void Add(std::string_view name, uint64_t number) {
    Of(name).Integer(static_cast<int64_t>(number));
  }
  void Add(std::string_view name, StreamId id) { Of(name).Bulk(FormatStreamId(id)); }
  void Add(std::string_view name, std::string_view text) { Of(name).Bulk(text); }
  void AddMaybe(std::string_view name, std::optional<int64_t> number) {
    if (number) {
      Of(name).Integer(*number);
    } else {
      Of(name).Null();
    }
  }

 private:
  Execution& x_;
};

// Opens the stream. If it does not exist, replies with an error and returns nothing.
std::optional<Stream> ExistingStream(Execution& x) {
  const Stream stream = OpenStream(x, x.Key(2));
  if (stream.exists()) return stream;
  x.Error("ERR no such key");
  return std::nullopt;
}

// XINFO STREAM's fields with or without FULL. Redis keeps entries in the nodes of a radix tree.
void ReplyOutline(Execution& x, Stream* stream) {
  Facts facts(x);
  const StreamHead head = stream->ReadHead();
  const uint64_t length = stream->Length();
  const uint64_t node = std::max<uint64_t>(x.settings().values.stream_node_max_entries, 1);
  const uint64_t nodes = length / node + (length % node != 0 ? 1 : 0);
  facts.Add("length", length);
  facts.Add("radix-tree-keys", nodes);
  facts.Add("radix-tree-nodes", nodes + 1);
  facts.Add("last-generated-id", head.last);
  facts.Add("max-deleted-entry-id", head.max_deleted);
  facts.Add("entries-added", head.Added());
  facts.Add("recorded-first-entry-id", stream->FirstId());
}

void ReplyEdge(Execution& x, Stream* stream, bool last) {
  if (stream->Length() == 0) return x.reply().Null();
  const StreamId id = last ? stream->LastId() : stream->FirstId();
  const std::vector<StreamPlace> places = stream->PlacesOf(id);
  stream->WriteOne(x.reply(), last ? places.back() : places.front());
}

// Writes the pending entries of a group, or of one consumer. For one consumer, it omits the name.
void ReplyPendingOf(Execution& x, StreamGroup* group, std::optional<std::string_view> consumer,
                    uint64_t most) {
  uint64_t count = 0;
  std::string entries;
  ReplyWriter out(&entries, x.reply().version());
  group->ForEachPending(consumer, {}, [&](const StreamPlace& place, const PendingEntry& entry) {
    out.Array(consumer ? 3 : 4);
    out.Bulk(FormatStreamId(place.id));
    if (!consumer) out.Bulk(entry.consumer);
    out.Integer(entry.delivered_ms);
    out.Integer(static_cast<int64_t>(entry.deliveries));
    return ++count != most;
  });
  x.reply().Array(count);
  x.reply().out()->append(entries);
}

void ReplyFullConsumer(Execution& x, StreamGroup* group, std::string_view consumer, uint64_t most) {
  Facts facts(x);
  const ConsumerTimes times = group->TimesOf(consumer);
  x.reply().Map(5);
  facts.Add("name", consumer);
  facts.Of("seen-time").Integer(times.seen_ms);
  facts.Of("active-time").Integer(times.active_ms);
  facts.Add("pel-count", group->stream().CountOf(group->names().PendingOf(consumer)));
  facts.Of("pending");
  ReplyPendingOf(x, group, consumer, most);
}

// A group's position, and how many entries it has still to get.
void ReplyProgress(Execution& x, StreamGroup* group) {
  Facts facts(x);
  const GroupStanding standing = StandingOf(group);
  facts.Add("last-delivered-id", group->last());
  facts.AddMaybe("entries-read", standing.entries_read);
  facts.AddMaybe("lag", standing.lag);
}

void ReplyFullGroup(Execution& x, const Stream& stream, std::string_view name, uint64_t most) {
  StreamGroup group(stream, name);
  Facts facts(x);
  // Clients of Redis 7.4 may refuse a field that they do not know.
  const uint64_t released = group.stream().CountOf(group.names().Released());
  x.reply().Map(released > 0 ? 8 : 7);
  facts.Add("name", name);
  ReplyProgress(x, &group);
  facts.Add("pel-count", group.stream().CountOf(group.names().Pending()));
  if (released > 0) facts.Add("nacked-count", released);
  facts.Of("pending");
  ReplyPendingOf(x, &group, std::nullopt, most);
  const std::vector<std::string> consumers = group.Consumers();
  facts.Of("consumers").Array(consumers.size());
  for (const std::string& consumer : consumers) ReplyFullConsumer(x, &group, consumer, most);
}

// key [FULL [COUNT count]]
void InfoStream(Execution& x) {
  auto stream = ExistingStream(x);
  if (!stream) return;
  const bool full = x.word_count() > 3;
  uint64_t most = 10;
  if (full) {
    const bool counts = x.word_count() == 6 && EqualsIgnoreCase(x.word(4), "COUNT");
    if (!EqualsIgnoreCase(x.word(3), "FULL") || (x.word_count() != 4 && !counts)) {
      return RefuseSubcommand(x);
    }
    const auto count = counts ? IntegerOrError(x, x.word(5)) : 10;
    if (!count) return;
    if (*count >= 0) most = static_cast<uint64_t>(*count);
  }
  Facts facts(x);
  x.reply().Map(full ? 9 : 10);
  ReplyOutline(x, &*stream);
  const std::vector<std::string> groups = GroupsOf(&*stream);
  if (full) {
    stream->WriteArray(facts.Of("entries"), {}, most);
    facts.Of("groups").Array(groups.size());
    for (const std::string& group : groups) ReplyFullGroup(x, *stream, group, most);
    return;
  }
  facts.Add("groups", groups.size());
  facts.Of("first-entry");
  ReplyEdge(x, &*stream, false);
  facts.Of("last-entry");
  ReplyEdge(x, &*stream, true);
}

void InfoGroups(Execution& x) {
  auto stream = ExistingStream(x);
  if (!stream) return;
  const std::vector<std::string> groups = GroupsOf(&*stream);
  x.reply().Array(groups.size());
  for (const std::string& name : groups) {
    StreamGroup group(*stream, name);
    Facts facts(x);
    x.reply().Map(6);
    facts.Add("name", name);
    facts.Add("consumers", stream->CountOf(group.names().Consumers()));
    facts.Add("pending", stream->CountOf(group.names().Pending()));
    ReplyProgress(x, &group);
  }
}

// key group
void InfoConsumers(Execution& x) {
  auto stream = ExistingStream(x);
  if (!stream) return;
  StreamGroup group(*stream, x.word(3));
  if (!group.exists()) return RefuseNamedGroup(x);
  const std::vector<std::string> consumers = group.Consumers();
  x.reply().Array(consumers.size());
  for (const std::string& consumer : consumers) {
    Facts facts(x);
    x.reply().Map(4);
    facts.Add("name", consumer);
    facts.Add("pending", stream->CountOf(group.names().PendingOf(consumer)));
    const ConsumerTimes times = group.TimesOf(consumer);
    const auto since = [&x](int64_t ms) { return std::max<int64_t>(x.now_ms() - ms, 0); };
    facts.Of("idle").Integer(since(times.seen_ms));
    facts.Of("inactive").Integer(times.active_ms < 0 ? -1 : since(times.active_ms));
  }
}

constexpr KeyRange kShownKey = {2, 2, 1, kReadsKey};

constexpr CommandRow kInfoTable[] = {
    {"xinfo|consumers", 4, kReadonly, kShownKey, InfoConsumers, "5.0.0",
     "The consumers of a group.", "key group",
     "reads and claims that find nothing reset idle only once a second"},
    {"xinfo|groups", 3, kReadonly, kShownKey, InfoGroups, "5.0.0", "The groups of a stream.",
     "key"},
    {"xinfo|stream", -3, kReadonly, kShownKey, InfoStream, "5.0.0",
     "Describes a stream. FULL adds its entries and groups.", "key full-block:[FULL [COUNT count]]",
     "radix-tree-keys and -nodes are estimates"},
};

constexpr CommandRow kStreamInfoPrograms[] = {
    {"xinfo", -2, 0, kNoKeys, nullptr, "5.0.0", "Describes streams and their groups.", "", "",
     kInfoTable},
};

}  // namespace

CommandFamily StreamInfoPrograms() { return {"stream", kStreamInfoPrograms}; }

}  // namespace cartwheel
