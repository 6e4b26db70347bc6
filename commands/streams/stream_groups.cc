// XGROUP, XACK and XPENDING: groups, their consumers, and the entries that wait for an XACK.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNeedsStream =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";

struct GroupOptions {
  std::optional<uint64_t> entries_read;
  bool makes_stream = false;

  // No group has read more entries than were ever added.
  std::optional<uint64_t> ReadOf(const StreamHead& head) const {
    if (!entries_read) return std::nullopt;
    return std::min(*entries_read, head.Added());
  }
};

// [MKSTREAM] [ENTRIESREAD count]. On an error, replies and returns nothing.
std::optional<GroupOptions> ReadGroupOptions(Execution& x, bool creates) {
  GroupOptions options;
  for (size_t index = 5; index < x.word_count(); ++index) {
    if (creates && EqualsIgnoreCase(x.word(index), "MKSTREAM")) {
      options.makes_stream = true;
    } else if (EqualsIgnoreCase(x.word(index), "ENTRIESREAD") && index + 1 < x.word_count()) {
      const auto count = IntegerOrError(x, x.word(++index));
      if (!count) return std::nullopt;
      if (*count < -1) {
        x.Error("ERR value for ENTRIESREAD must be positive or -1");
        return std::nullopt;
      }
      options.entries_read.reset();
      if (*count >= 0) options.entries_read = static_cast<uint64_t>(*count);
    } else {
      RefuseSubcommand(x);
      return std::nullopt;
    }
  }
  return options;
}

// The group that a subcommand names, which must exist. On an error, replies and returns nothing.
std::optional<StreamGroup> NamedGroup(Execution& x) {
  const Stream stream = OpenStream(x, x.Key(2));
  if (!stream.exists()) {
    x.Error(kNeedsStream);
    return std::nullopt;
  }
  StreamGroup group(stream, x.word(3));
  if (group.exists()) return group;
  RefuseNamedGroup(x);
  return std::nullopt;
}

// key group id|$ [MKSTREAM] [ENTRIESREAD count]
void CreateGroup(Execution& x) {
  const auto options = ReadGroupOptions(x, true);
  if (!options) return;
  Stream stream = OpenStream(x, x.Key(2));
  if (!stream.exists() && !options->makes_stream) return x.Error(kNeedsStream);
  const StreamHead head = stream.ReadHead();
  const auto last = x.word(4) == "$" ? head.last : ReadStreamId(x, x.word(4));
  if (!last) return;
  StreamGroup group(stream, x.word(3));
  if (group.exists()) return x.Error("BUSYGROUP Consumer Group name already exists");
  if (!stream.exists()) stream.PutHead(head);
  group.Set(*last, options->ReadOf(head));
  x.Note(kNotifyStream, "xgroup-create", x.Key(2));
  x.reply().Ok();
}

// key group id|$ [ENTRIESREAD count]
void SetGroupId(Execution& x) {
  const auto options = ReadGroupOptions(x, false);
  if (!options) return;
  auto group = NamedGroup(x);
  if (!group) return;
  const std::string_view word = x.word(4);
  const StreamHead head = group->stream().ReadHead();
  const auto last = word == "$"   ? head.last
                    : word == "-" ? StreamId()
                    : word == "+" ? kLastStreamId
                                  : ReadStreamId(x, word);
  if (!last) return;
  group->Set(*last, options->ReadOf(head));
  x.Note(kNotifyStream, "xgroup-setid", x.Key(2));
  x.reply().Ok();
}

void DestroyGroup(Execution& x) {
  const Stream stream = OpenStream(x, x.Key(2));
  if (!stream.exists()) return x.Error(kNeedsStream);
  StreamGroup group(stream, x.word(3));
  if (!group.exists()) return x.reply().Integer(0);
  if (!x.Affords(group.stream().CountOf(group.names().All()) *
                 (kWriteElementWork + x.word(3).size())))
    return;
  group.Destroy();
  x.Note(kNotifyStream, "xgroup-destroy", x.Key(2));
  x.reply().Integer(1);
}

void CreateConsumer(Execution& x) {
  auto group = NamedGroup(x);
  if (!group) return;
  if (group->HasConsumer(x.word(4))) return x.reply().Integer(0);
  group->Greet(x, x.word(4), false);
  x.Note(kNotifyStream, "xgroup-createconsumer", x.Key(2));
  x.reply().Integer(1);
}

void DeleteConsumer(Execution& x) {
  auto group = NamedGroup(x);
  if (!group) return;
  if (!group->HasConsumer(x.word(4))) return x.reply().Integer(0);
  const std::string pending = group->names().PendingOf(x.word(4));
  if (!x.Affords(2 * group->stream().CountOf(pending) * (kWriteElementWork + pending.size())))
    return;
  x.reply().Integer(static_cast<int64_t>(group->RemoveConsumer(x.word(4))));
  x.Note(kNotifyStream, "xgroup-delconsumer", x.Key(2));
}

// key group id ...: acknowledges the first pending entry of each id.
void XAck(Execution& x) {
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  if (!group.exists()) return x.reply().Integer(0);
  const auto ids = ReadStreamIds(x, x.words().subspan(3));
  if (!ids) return;
  int64_t acknowledged = 0;
  for (const StreamId id : *ids) {
    const std::vector<StreamPlace> places = group.PendingAt(id);
    if (!places.empty() && group.RemovePending(places.front())) ++acknowledged;
  }
  x.reply().Integer(acknowledged);
}

// How many entries are pending, the first and the last id, and how many each consumer has.
void ReplySummary(Execution& x, StreamGroup* group) {
  Stream& stream = group->stream();
  const std::string pending = group->names().Pending();
  const uint64_t count = stream.CountOf(pending);
  x.reply().Array(4);
  x.reply().Integer(static_cast<int64_t>(count));
  if (count == 0) {
    x.reply().Null();
    x.reply().Null();
    return x.reply().NullArray();
  }
  x.reply().Bulk(FormatStreamId(PlaceIn(stream.At(pending).name()).id));
  auto last = stream.elements().AtIdentifier(EndOf(pending));
  last.Back();
  x.reply().Bulk(FormatStreamId(PlaceIn(last.name()).id));
  std::vector<std::pair<std::string, uint64_t>> busy;
  for (std::string& consumer : group->Consumers()) {
    const uint64_t entries = stream.CountOf(group->names().PendingOf(consumer));
    if (entries > 0) busy.emplace_back(std::move(consumer), entries);
  }
  x.reply().Array(busy.size());
  for (const auto& [consumer, entries] : busy) {
    x.reply().Array(2);
    x.reply().Bulk(consumer);
    x.reply().Bulk(std::to_string(entries));
  }
}

struct PendingFilter {
  int64_t least_idle_ms = 0;
  StreamRange range;
  uint64_t count = 0;
  std::optional<std::string_view> consumer;
};

// [IDLE ms] first last count [consumer]. On an error, replies and returns nothing.
std::optional<PendingFilter> ReadPendingFilter(Execution& x) {
  PendingFilter filter;
  size_t index = 3;
  const bool idle = EqualsIgnoreCase(x.word(index), "IDLE");
  if (idle) {
    const auto least_ms = IntegerOrError(x, x.word(index + 1));
    if (!least_ms) return std::nullopt;
    filter.least_idle_ms = *least_ms;
    index += 2;
  }
  if (index + 3 > x.word_count()) {
    x.Error("ERR syntax error");
    return std::nullopt;
  }
  const auto count = IntegerOrError(x, x.word(index + 2));
  if (!count) return std::nullopt;
  const auto range = ReadStreamRange(x, x.word(index), x.word(index + 1));
  if (!range) return std::nullopt;
  filter.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
  filter.range = *range;
  if (index + 3 < x.word_count()) filter.consumer = x.word(index + 3);
  return filter;
}

void ReplyPending(Execution& x, const PendingFilter& filter, StreamGroup* group) {
  uint64_t count = 0;
  std::string entries;
  ReplyWriter out(&entries, x.reply().version());
  if (filter.count > 0) {
    group->ForEachPending(
        filter.consumer, filter.range, [&](const StreamPlace& place, const PendingEntry& entry) {
          const int64_t idle_ms = x.now_ms() - entry.delivered_ms;
          if (filter.least_idle_ms != 0 && idle_ms < filter.least_idle_ms && !entry.is_released())
            return true;
          out.Array(4);
          out.Bulk(FormatStreamId(place.id));
          out.Bulk(entry.consumer);
          out.Integer(entry.is_released() ? -1 : std::max<int64_t>(idle_ms, 0));
          out.Integer(static_cast<int64_t>(entry.deliveries));
          return ++count < filter.count;
        });
  }
  x.reply().Array(count);
  x.reply().out()->append(entries);
}

// key group [[IDLE ms] first last count [consumer]]
void XPending(Execution& x) {
  if (x.word_count() != 3 && (x.word_count() < 6 || x.word_count() > 9)) {
    return x.Error("ERR syntax error");
  }
  const bool sums_up = x.word_count() == 3;
  const auto filter = sums_up ? PendingFilter() : ReadPendingFilter(x);
  if (!filter) return;
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  if (!group.exists()) return RefuseGroup(x);
  if (sums_up) return ReplySummary(x, &group);
  ReplyPending(x, *filter, &group);
}

constexpr KeyRange GroupKey(uint32_t flags) { return {2, 2, 1, kKeyReadWrite | flags}; }

constexpr CommandRow kGroupTable[] = {
    {"xgroup|create", -5, kValueWrite, GroupKey(kKeyInsert), CreateGroup, "5.0.0",
     "Creates a group of consumers.",
     "key group id-selector:(id | new-id='$') [MKSTREAM] [ENTRIESREAD "
     "entriesread=entries-read:integer]"},
    {"xgroup|createconsumer", 5, kValueWrite, GroupKey(kKeyInsert), CreateConsumer, "6.2.0",
     "Adds a consumer to a group.", "key group consumer"},
    {"xgroup|delconsumer", 5, kWrite, GroupKey(kKeyDelete), DeleteConsumer, "5.0.0",
     "Removes a consumer, and forgets its pending entries.", "key group consumer"},
    {"xgroup|destroy", 4, kWrite, GroupKey(kKeyDelete), DestroyGroup, "5.0.0", "Removes a group.",
     "key group",
     "the group returns if the other side of a network partition has used it meanwhile"},
    {"xgroup|setid", -5, kWrite, GroupKey(kKeyUpdate), SetGroupId, "5.0.0",
     "Sets the id after which a group continues to read.",
     "key group id-selector:(id | new-id='$') [ENTRIESREAD entriesread=entries-read:integer]"},
};

constexpr CommandRow kStreamGroupPrograms[] = {
    {"xack", -4, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), XAck, "5.0.0",
     "Acknowledges pending entries of a group.", "key group id ..."},
    {"xgroup", -2, 0, kNoKeys, nullptr, "5.0.0", "Groups of consumers that share a stream.", "", "",
     kGroupTable},
    {"xpending", -3, kReadonly, OneKey(kReadsKey), XPending, "5.0.0",
     "The entries that consumers have received but not acknowledged.",
     "key group filters:[[IDLE min-idle-time:integer] start:string end:string count [consumer]]"},
};

}  // namespace

CommandFamily StreamGroupPrograms() { return {"stream", kStreamGroupPrograms}; }

}  // namespace cartwheel
