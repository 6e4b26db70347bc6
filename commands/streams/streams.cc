// Commands on the entries of streams. XREAD is in stream_reads.cc, and XDEL in stream_deletions.cc.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"
#include "commands/streams/stream_trim.h"

namespace cartwheel {
namespace {

constexpr std::string_view kIdTooSmall =
    "ERR The ID specified in XADD is equal or smaller than the target stream top item";

// The id that XADD names: a full id, a time without a sequence number, or neither.
struct WantedId {
  std::optional<StreamId> id;
  std::optional<uint64_t> ms;
};

std::optional<WantedId> ParseWantedId(std::string_view word) {
  if (word == "*") return WantedId();
  if (const auto ms = ParseOpenStreamId(word)) return WantedId{std::nullopt, ms};
  if (const auto id = ParseStreamId(word)) return WantedId{id, std::nullopt};
  return std::nullopt;
}

// Ids grow even if the clock goes back. Returns nothing if no greater id fits the request.
std::optional<StreamId> NextIdFor(const WantedId& wanted, StreamId last, int64_t now_ms) {
  const auto now = static_cast<uint64_t>(now_ms);
  if (!wanted.id && !wanted.ms) return now > last.ms ? StreamId{now, 0} : IdAfter(last);
  if (wanted.ms == last.ms) {
    return last.sequence == UINT64_MAX ? std::nullopt : IdAfter(last);
  }
  const StreamId id = wanted.ms ? StreamId{*wanted.ms, 0} : *wanted.id;
  return id > last ? std::optional(id) : std::nullopt;
}

// Each site takes its own sequences, so the ids of two sites differ.
std::optional<StreamId> IdOfSite(StreamId least, uint64_t site) {
  constexpr uint64_t kSites = 8;
  const uint64_t more = (site - least.sequence) % kSites;
  if (least.sequence <= UINT64_MAX - more) return StreamId{least.ms, least.sequence + more};
  return least.ms == UINT64_MAX ? std::nullopt : std::optional(StreamId{least.ms + 1, site});
}

// After XSETID, a client may use the id of a trimmed entry again. If that entry is still pending,
// the new one takes its place. Otherwise the id would be pending twice.
StreamPlace PlaceForNew(Stream* stream, StreamId id, bool is_chosen) {
  const bool may_be_pending = is_chosen && MayBePending(stream, id);
  for (const std::string& name : may_be_pending ? GroupsOf(stream) : std::vector<std::string>()) {
    StreamGroup group(*stream, name);
    for (const StreamPlace& place : group.PendingAt(id)) {
      if (group.IsGone(place, group.Pending(place)->dot)) return place;
    }
  }
  return {id, FoldedActor(stream->elements().minter())};
}

// key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] id|* field value ...
void XAdd(Execution& x) {
  const auto options = ReadTrimOptions(x, true);
  if (!options) return;
  const size_t place = options->next;
  const auto wanted = place < x.word_count() ? ParseWantedId(x.word(place)) : WantedId();
  if (!wanted) return x.Error(kInvalidStreamId);
  if (place + 3 > x.word_count() || (x.word_count() - place) % 2 == 0) {
    return x.Error(fmt::format("ERR wrong number of arguments for '{}' command", x.name()));
  }
  if (wanted->id == StreamId()) {
    return x.Error("ERR The ID specified in XADD must be greater than 0-0");
  }
  Stream stream = OpenStream(x, x.Key(1));
  if (options->must_exist && !stream.exists()) return x.reply().Null();
  StreamHead head = stream.ReadHead();
  if (head.last == kLastStreamId) {
    return x.Error("ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  auto id = NextIdFor(*wanted, head.last, x.now_ms());
  const std::optional<uint8_t> site = x.settings().site;
  if (id && site && !wanted->id && !wanted->ms) id = IdOfSite(*id, *site);
  if (!id) return x.Error(kIdTooSmall);
  if (!AffordsTrim(x, options->trim, &stream)) return;
  head.Grow(stream.elements().minter(), *id);
  stream.Add(PlaceForNew(&stream, *id, wanted->id || wanted->ms), x.words().subspan(place + 1));
  stream.PutHead(head);
  x.reply().Bulk(FormatStreamId(*id));
  x.Note(kNotifyStream, "xadd", x.Key(1));
  const uint64_t removed =
      TrimStream(options->trim, x.settings().values.stream_node_max_entries, &stream, &head);
  if (removed > 0) x.Note(kNotifyStream, "xtrim", x.Key(1));
}

void XTrim(Execution& x) {
  const auto options = ReadTrimOptions(x, false);
  if (!options) return;
  Stream stream = OpenStream(x, x.Key(1));
  if (!AffordsTrim(x, options->trim, &stream)) return;
  const uint64_t removed =
      TrimStream(options->trim, x.settings().values.stream_node_max_entries, &stream);
  if (removed > 0) x.Note(kNotifyStream, "xtrim", x.Key(1));
  x.reply().Integer(static_cast<int64_t>(removed));
}

void XLen(Execution& x) {
  x.reply().Integer(static_cast<int64_t>(OpenStream(x, x.Key(1)).Length()));
}

// key first last [COUNT count]; if `backwards`, `last` precedes `first`.
void ReplyEntries(Execution& x, bool backwards) {
  const auto range = ReadStreamRange(x, x.word(backwards ? 3 : 2), x.word(backwards ? 2 : 3));
  if (!range) return;
  std::optional<uint64_t> count;
  for (size_t index = 4; index < x.word_count(); index += 2) {
    if (!EqualsIgnoreCase(x.word(index), "COUNT") || index + 1 == x.word_count()) {
      return x.Error("ERR syntax error");
    }
    const auto number = IntegerOrError(x, x.word(index + 1));
    if (!number) return;
    count = static_cast<uint64_t>(std::max<int64_t>(*number, 0));
  }
  Stream stream = OpenStream(x, x.Key(1));
  if (!stream.exists()) return x.reply().Array(0);
  if (count == uint64_t{0}) return x.reply().NullArray();
  stream.WriteArray(x.reply(), *range, count.value_or(0), backwards);
}
void XRange(Execution& x) { ReplyEntries(x, false); }
void XRevRange(Execution& x) { ReplyEntries(x, true); }

struct SetIdOptions {
  std::optional<uint64_t> added;
  StreamId max_deleted;
};

// [ENTRIESADDED count] [MAXDELETEDID id]. On an error, replies and returns nothing.
std::optional<SetIdOptions> ReadSetIdOptions(Execution& x, StreamId last) {
  const auto fail = [&x](std::string_view line) {
    x.Error(line);
    return std::nullopt;
  };
  SetIdOptions options;
  for (size_t index = 3; index < x.word_count(); index += 2) {
    const bool has_value = index + 1 < x.word_count();
    if (EqualsIgnoreCase(x.word(index), "ENTRIESADDED") && has_value) {
      const auto added = IntegerOrError(x, x.word(index + 1));
      if (!added) return std::nullopt;
      if (*added < 0) return fail("ERR entries_added must be positive");
      options.added = static_cast<uint64_t>(*added);
    } else if (EqualsIgnoreCase(x.word(index), "MAXDELETEDID") && has_value) {
      const auto id = ReadStreamId(x, x.word(index + 1));
      if (!id) return std::nullopt;
      if (last < *id) {
        return fail(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
      options.max_deleted = *id;
    } else {
      return fail("ERR syntax error");
    }
  }
  return options;
}

// key last-id [ENTRIESADDED count] [MAXDELETEDID id]
void XSetId(Execution& x) {
  const auto last = ReadStreamId(x, x.word(2));
  if (!last) return;
  const auto options = ReadSetIdOptions(x, *last);
  if (!options) return;
  Stream stream = OpenStream(x, x.Key(1));
  if (!stream.exists()) return x.Error("ERR no such key");
  StreamHead head = stream.ReadHead();
  // An import may follow a Redis before 7.2, which takes such an id.
  if (head.max_deleted > *last && !x.imports()) {
    return x.Error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  const uint64_t length = stream.Length();
  if (length > 0 && *last < stream.LastId()) {
    return x.Error("ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (options->added && length > *options->added) {
    return x.Error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  head.last = *last;
  if (options->added) head.SetAdded(*options->added);
  if (options->max_deleted != StreamId()) head.max_deleted = options->max_deleted;
  stream.PutHead(head);
  x.Note(kNotifyStream, "xsetid", x.Key(1));
  x.reply().Ok();
}

constexpr uint32_t kUpdatesKey = kKeyReadWrite | kKeyUpdate;
constexpr uint32_t kThinsKey = kKeyReadWrite | kKeyDelete;

constexpr CommandRow kStreamPrograms[] = {
    {"xadd", -5, kValueWrite | kFast, OneKey(kUpdatesKey), XAdd, "5.0.0",
     "Appends an entry to a stream.",
     "key [NOMKSTREAM] condition:[KEEPREF | DELREF | ACKED] "
     "trim:[strategy:(MAXLEN | MINID) operator:[equal='=' | approximately='~'] threshold "
     "[LIMIT count]] id-selector:(auto-id='*' | id) data:(field value) ...",
     kTwoWithOneId},
    {"xlen", 2, kFastRead, OneKey(kKeyRead), XLen, "5.0.0", "How many entries a stream has.",
     "key"},
    {"xrange", -4, kReadonly, OneKey(kReadsKey), XRange, "5.0.0", "The entries between two ids.",
     "key start:string end:string [COUNT count]"},
    {"xrevrange", -4, kReadonly, OneKey(kReadsKey), XRevRange, "5.0.0",
     "The entries between two ids, the last one first.",
     "key end:string start:string [COUNT count]"},
    {"xsetid", -3, kValueWrite | kFast, OneKey(kUpdatesKey), XSetId, "5.0.0",
     "Sets the last id of a stream.",
     "key last-id [ENTRIESADDED entries-added:integer] "
     "[MAXDELETEDID max-deleted-id]"},
    {"xtrim", -4, kWrite, OneKey(kThinsKey), XTrim, "5.0.0", "Removes the first entries.",
     "key trim:(strategy:(MAXLEN | MINID) operator:[equal='=' | approximately='~'] threshold "
     "[LIMIT count] condition:[KEEPREF | DELREF | ACKED])"},
};

}  // namespace

CommandFamily StreamPrograms() { return {"stream", kStreamPrograms}; }

}  // namespace cartwheel
