// XREAD and XREADGROUP: entries of several streams, for one client or shared by a group.
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"
#include "commands/streams/stream_lag.h"
#include "commands/timeout.h"

namespace cartwheel {
namespace {

struct ReadOptions {
  uint64_t count = 0;               // of each stream; 0: all
  std::optional<int64_t> block_ms;  // 0: for ever
  std::string_view group;           // of XREADGROUP
  std::string_view consumer;
  std::optional<int64_t> claim_ms;  // the least idle time
  bool acknowledges = false;        // NOACK
  size_t first = 0;                 // where the keys begin
  size_t streams = 0;

  uint64_t Most() const { return count == 0 ? UINT64_MAX : count; }
};

class ReadOptionsParser {
 public:
  explicit ReadOptionsParser(Execution& x, bool groups) : x_(x), groups_(groups) {}

  std::optional<ReadOptions> Parse() { return ParseAll() ? std::optional(options_) : std::nullopt; }

 private:
  bool ParseAll() {
    size_t index = 1;
    while (index < x_.word_count() && options_.first == 0) {
      if (!ParseOption(&index)) return false;
    }
    if (options_.first == 0) return Fail("ERR syntax error");
    return !groups_ || has_group_ || Fail("ERR Missing GROUP option for XREADGROUP");
  }

  bool Fail(std::string_view line) {
    x_.Error(line);
    return false;
  }

  bool ParseOption(size_t* index) {
    const std::string_view word = x_.word((*index)++);
    const size_t left = x_.word_count() - *index;
    if (EqualsIgnoreCase(word, "BLOCK") && left > 0) {
      options_.block_ms = ReadTimeoutMs(x_, (*index)++);
      return options_.block_ms.has_value();
    }
    if (EqualsIgnoreCase(word, "COUNT") && left > 0) {
      const auto count = IntegerOrError(x_, x_.word((*index)++));
      options_.count = static_cast<uint64_t>(std::max<int64_t>(count.value_or(0), 0));
      return count.has_value();
    }
    if (EqualsIgnoreCase(word, "STREAMS") && left > 0) {
      options_.first = *index;
      options_.streams = left / 2;
      if (left % 2 == 0) return true;
      return Fail(
          fmt::format("ERR Unbalanced '{}' list of streams: for each stream key an ID or '{}' must "
                      "be specified.",
                      x_.name(), groups_ ? '>' : '$'));
    }
    if (EqualsIgnoreCase(word, "GROUP") && left >= 2) {
      if (!groups_) return Fail(kGroupsOnly[0]);
      has_group_ = true;
      options_.group = x_.word((*index)++);
      options_.consumer = x_.word((*index)++);
      return true;
    }
    if (EqualsIgnoreCase(word, "CLAIM") && left > 0) return ParseClaim(x_.word((*index)++));
    if (!EqualsIgnoreCase(word, "NOACK")) return Fail("ERR syntax error");
    options_.acknowledges = true;
    return groups_ || Fail(kGroupsOnly[1]);
  }

  bool ParseClaim(std::string_view word) {
    if (!groups_) return Fail(kGroupsOnly[2]);
    options_.claim_ms = ParseInteger(word);
    if (!options_.claim_ms) return Fail("ERR min-idle-time is not an integer or out of range");
    return *options_.claim_ms >= 0 || Fail("ERR min-idle-time must be a positive integer");
  }

  static constexpr std::string_view kGroupsOnly[] = {
      "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.",
      "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.",
      "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead."};

  Execution& x_;
  const bool groups_;
  bool has_group_ = false;
  ReadOptions options_;
};

// Collects the entries of each stream. The reply needs the number of streams first.
class StreamReplies {
 public:
  explicit StreamReplies(Execution& x) : x_(x) {}

  // The entries of a stream follow.
  ReplyWriter Begin(std::string_view key) {
    const ReplyWriter out(&found_, x_.reply().version());
    if (out.version() == Resp::k2) ReplyWriter(out).Array(2);
    ReplyWriter(out).Bulk(key);
    ++streams_;
    return out;
  }

  // A command may name one stream many times, so it checks the limit between streams.
  bool AffordsMore() {
    return x_.AffordsToShow(found_.size() - std::exchange(shown_bytes_, found_.size()));
  }

  bool empty() const { return streams_ == 0; }
  void Finish() {
    if (x_.reply().version() == Resp::k2) {
      x_.reply().Array(streams_);
    } else {
      x_.reply().Map(streams_);
    }
    AppendMetered(x_.meter(), found_, x_.reply().out());
  }

 private:
  Execution& x_;
  std::string found_;
  size_t streams_ = 0;
  size_t shown_bytes_ = 0;
};

// Nothing is there to read: waits, if the client asked to and may. `ids` replace each "$" and "+"
// with the stream's current last id.
void WaitForEntries(Execution& x, const ReadOptions& options, KeyType type,
                    std::vector<std::pair<size_t, std::string>> ids, uint32_t retry_ms = 0) {
  if (!options.block_ms || !x.may_wait()) return x.reply().NullArray();
  Waiting waiting{.type = type,
                  .retry_ms = retry_ms,
                  .keys = {},
                  .timeout_ms = *options.block_ms,
                  .words = std::move(ids)};
  for (size_t i = 0; i < options.streams; ++i) {
    waiting.keys.push_back(x.Key(options.first + i).Copy());
  }
  x.Wait(std::move(waiting));
}

// The id behind which "$" or "+" reads. "+" gives the last entry, or else waits as "$" does.
StreamId ReadBehind(Stream* stream, std::string_view word) {
  const auto before_last = word == "+" ? IdBefore(stream->LastId()) : std::nullopt;
  return before_last ? *before_last : stream->ReadHead().last;
}

// [COUNT count] [BLOCK ms] STREAMS key ... id ...
void XRead(Execution& x) {
  const auto options = ReadOptionsParser(x, false).Parse();
  if (!options) return;
  std::vector<std::pair<std::optional<Stream>, StreamId>> wanted;
  std::vector<std::pair<size_t, std::string>> ids;
  for (size_t i = options->first; i < options->first + options->streams; ++i) {
    std::optional<Stream> stream;
    // A waiting client ignores a key that holds another type meanwhile.
    if (!x.has_waited() || x.Peek(x.Key(i)) == KeyType::kStream) stream = OpenStream(x, x.Key(i));
    const size_t place = i + options->streams;
    const std::string_view word = x.word(place);
    if (word == ">") {
      return x.Error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
          "<consumer> option.");
    }
    const bool is_at_end = (word == "$" || word == "+") && stream;
    const auto last = is_at_end ? ReadBehind(&*stream, word) : ReadStreamId(x, word);
    if (!last) return;
    wanted.emplace_back(stream, *last);
    if (is_at_end) ids.emplace_back(place, FormatStreamId(*last));
  }
  StreamReplies replies(x);
  for (size_t i = 0; i < wanted.size(); ++i) {
    if (i > 0 && !replies.AffordsMore()) return;
    auto& [stream, last] = wanted[i];
    if (!stream || stream->LastId() <= last) continue;
    stream->WriteArray(replies.Begin(x.word(options->first + i)), {*IdAfter(last)}, options->count);
  }
  if (replies.empty()) return WaitForEntries(x, *options, KeyType::kNone, std::move(ids));
  replies.Finish();
}

// One stream of an XREADGROUP.
class GroupRead {
 public:
  GroupRead(Execution& x, const ReadOptions& options, size_t key, StreamGroup group)
      : x_(x), options_(options), key_(key), group_(std::move(group)) {}

  // Delivers the consumer's pending entries after `last` again.
  void Repeat(StreamId last, StreamReplies* replies) {
    Greet(false);
    std::string entries;
    ReplyWriter out(&entries, x_.reply().version());
    std::vector<std::pair<StreamPlace, PendingEntry>> repeated;
    size_t count = 0;
    StreamId written = last;
    const auto from = IdAfter(last).value_or(StreamId());
    const auto repeat = [&](const StreamPlace& place, const PendingEntry& entry) {
      if (options_.count > 0 && count >= options_.count && place.id != written) return false;
      if (group_.stream().Has(place)) {
        group_.stream().WriteOne(out, place);
        repeated.emplace_back(place, entry);
      } else if (group_.IsGone(place, entry.dot)) {
        out.Array(2);
        out.Bulk(FormatStreamId(place.id));
        out.NullArray();
      } else {
        return true;
      }
      written = place.id;
      ++count;
      return true;
    };
    group_.ForEachPending(options_.consumer, {from}, repeat);
    ReplyWriter reply = replies->Begin(x_.word(key_));
    reply.Array(count);
    reply.out()->append(entries);
    for (auto& [place, entry] : repeated) {
      entry.delivered_ms = x_.now_ms();
      entry.deliveries = entry.OneMoreDelivery();
      group_.PutPending(place, entry);
    }
  }

  // Delivers the claimed entries, and then those that no consumer has got: first the late ones,
  // then those after the group's last id.
  void Deliver(std::span<const StreamPlace> claimed, StreamReplies* replies) {
    group_.CatchUp();
    const uint64_t most = options_.Most() - claimed.size();
    std::vector<StreamPlace> places = group_.TakeLate(most);
    const bool has_next = places.size() < most && group_.stream().LastId() > group_.last();
    Greet(!claimed.empty() || (!options_.acknowledges && (has_next || !places.empty())));
    std::string entries;
    const ReplyWriter out(&entries, x_.reply().version());
    for (const StreamPlace& place : claimed) Claim(out, place);
    for (const StreamPlace& place : places) WriteDelivery(out, place);
    std::vector<Dot> dots(places.size());  // PutPending looks up those that are 0
    if (has_next) {
      const uint64_t left = options_.count == 0 ? 0 : most - places.size();
      const auto next = WriteNext(out, left, options_.acknowledges ? nullptr : &dots);
      if (!next.empty()) Advance(next);  // a peer may have sent malformed names
      places.insert(places.end(), next.begin(), next.end());
    }
    ReplyWriter reply = replies->Begin(x_.word(key_));
    reply.Array(claimed.size() + places.size());
    reply.out()->append(entries);
    if (options_.acknowledges) return;
    dots.resize(places.size());
    for (size_t i = 0; i < places.size(); ++i) {
      group_.PutPending(places[i], {std::string(options_.consumer), x_.now_ms(), 1, dots[i]});
    }
  }

  void Greet(bool is_active) {
    if (group_.Greet(x_, options_.consumer, is_active)) {
      x_.Note(kNotifyStream, "xgroup-createconsumer", x_.Key(key_));
    }
  }

 private:
  // With CLAIM, each entry also shows its idle time and its earlier deliveries.
  void WriteDelivery(ReplyWriter out, const StreamPlace& place, int64_t idle_ms = 0,
                     uint64_t deliveries = 0) {
    group_.stream().WriteOne(out, place, options_.claim_ms ? 2 : 0);
    if (!options_.claim_ms) return;
    out.Integer(std::max<int64_t>(idle_ms, 0));
    out.Integer(static_cast<int64_t>(deliveries));
  }

  std::vector<StreamPlace> WriteNext(ReplyWriter out, uint64_t count, std::vector<Dot>* dots) {
    const StreamId from = *IdAfter(group_.last());
    if (!options_.claim_ms) return group_.stream().Write(out, {from}, count, false, dots);
    std::vector<StreamPlace> places = group_.stream().PlacesFrom(from, count);
    for (const StreamPlace& place : places) WriteDelivery(out, place);
    return places;
  }

  // The entry stays pending even with NOACK.
  void Claim(ReplyWriter out, const StreamPlace& place) {
    const PendingEntry old = group_.Pending(place).value_or(PendingEntry());
    WriteDelivery(out, place, x_.now_ms() - old.delivered_ms, old.deliveries);
    group_.PutPending(place, {std::string(options_.consumer), x_.now_ms(), old.OneMoreDelivery()});
  }

  void Advance(const std::vector<StreamPlace>& places) {
    const StreamLag lag(&group_.stream());
    std::optional<uint64_t> read = group_.entries_read();
    StreamId last = group_.last();
    for (const StreamPlace& place : places) {
      read = lag.Next(last, read, place.id);
      last = place.id;
    }
    group_.Advance(last, read);
  }

  Execution& x_;
  const ReadOptions& options_;
  const size_t key_;
  StreamGroup group_;
};

// Opens the group only for reading. Opening a stream for a change would wake its waiting clients.
StreamGroup ReadGroup(Execution& x, const KeyName& key, std::string_view group) {
  return {Stream(&x.Read(key, ElementKind::kStream)), group};
}

void RemoveStrayConsumer(Execution& x, const KeyName& key, const ReadOptions& options) {
  if (!RecordsPolls(x) || x.Peek(key) != KeyType::kStream) return;
  StreamGroup group = ReadGroup(x, key, options.group);
  if (!IsStrayConsumer(&group, options.consumer)) return;
  OpenStream(x, key).elements().Remove(group.names().Consumer(options.consumer));
}

// The group is not there, or is gone since the client began to wait.
void RefuseReader(Execution& x, const KeyName& key, const ReadOptions& options) {
  RemoveStrayConsumer(x, key, options);
  x.Error(
      fmt::format("NOGROUP No such key '{}' or consumer group '{}' in XREADGROUP with GROUP option",
                  key.bytes, options.group));
}

// About how many entries the consumer gets: new ones, or those that it has got before.
uint64_t CountDeliveries(const ReadOptions& options, bool is_new, StreamGroup* group) {
  constexpr uint64_t kNotWorthCounting = 100;
  Stream& stream = group->stream();
  const uint64_t all = stream.elements().Count();
  const uint64_t most = options.count == 0 ? all : std::min(options.count, all);
  if (most <= kNotWorthCounting) return most;
  if (!is_new) return std::min(most, stream.CountOf(group->names().PendingOf(options.consumer)));
  const auto next = stream.elements().AtIdentifier(StreamEntryName({group->last(), 0}));
  return std::min(most, all - next.rank());
}

// Greets the consumer in the streams that had nothing for it. Returns whether it has written.
bool GreetIdle(Execution& x, const ReadOptions& options) {
  bool has_written = false;
  for (size_t key = options.first; key < options.first + options.streams; ++key) {
    if (!ReadGroup(x, x.Key(key), options.group).MustGreetIdle(x, options.consumer)) continue;
    GroupRead(x, options, key, StreamGroup(OpenStream(x, x.Key(key)), options.group)).Greet(false);
    has_written = true;
  }
  return has_written;
}

// Waiting::retry_ms, unless a pending entry becomes idle sooner. An entry that another consumer
// gets meanwhile is idle after `claim_ms`. XCLAIM IDLE or a merge can make one idle at any time.
uint32_t LongestRetryMs(const ReadOptions& options) {
  constexpr int64_t kLeastMs = 100;
  constexpr int64_t kMostMs = 1000;
  return options.claim_ms ? static_cast<uint32_t>(std::clamp(*options.claim_ms, kLeastMs, kMostMs))
                          : 0;
}

// Finds the entries for CLAIM, and may lower *retry_ms. After false, the command must return.
bool FindClaims(Execution& x, const ReadOptions& options, const KeyName& key,
                std::vector<StreamPlace>* places, uint32_t* retry_ms) {
  StreamGroup group = ReadGroup(x, key, options.group);
  if (!x.Affords(group.stream().CountOf(group.names().Pending()) * kReadElementWork)) return false;
  auto found = group.FindClaimable(x.now_ms(), options.claim_ms.value_or(0), options.Most());
  *places = std::move(found.places);
  *retry_ms = static_cast<uint32_t>(std::min<int64_t>(*retry_ms, found.wait_ms));
  return AffordsPending(x, key, places->size(), options.group.size() + options.consumer.size());
}

void FinishGroupRead(Execution& x, const ReadOptions& options, uint32_t retry_ms,
                     StreamReplies* replies) {
  if (!replies->empty()) {
    if (options.streams > 1) GreetIdle(x, options);
    return replies->Finish();
  }
  // A run that writes cannot wait. With BLOCK, the coordinator sends the program again.
  if (!x.has_waited() && GreetIdle(x, options)) return x.reply().NullArray();
  WaitForEntries(x, options, KeyType::kStream, {}, retry_ms);
}

// `wanted` has the id for each stream, with kLastStreamId for ">".
void ServeGroupRead(Execution& x, const ReadOptions& options, std::span<const StreamId> wanted) {
  uint32_t retry_ms = LongestRetryMs(options);
  // A lack of room must show before the first stream is written.
  for (size_t i = 1; options.claim_ms && i < wanted.size(); ++i) {
    std::vector<StreamPlace> claimed;
    if (wanted[i] == kLastStreamId &&
        !FindClaims(x, options, x.Key(options.first + i), &claimed, &retry_ms))
      return;
  }
  StreamReplies replies(x);
  for (size_t i = 0; i < wanted.size(); ++i) {
    // A command on several streams can be taken back.
    if (i > 0 && !replies.AffordsMore()) return;
    const size_t key = options.first + i;
    const bool is_new = wanted[i] == kLastStreamId;
    std::vector<StreamPlace> claimed;
    if (is_new && options.claim_ms && !FindClaims(x, options, x.Key(key), &claimed, &retry_ms))
      return;
    if (is_new && claimed.empty() && !ReadGroup(x, x.Key(key), options.group).HasNew()) continue;
    GroupRead read(x, options, key, StreamGroup(OpenStream(x, x.Key(key)), options.group));
    if (is_new) {
      read.Deliver(claimed, &replies);
    } else {
      read.Repeat(wanted[i], &replies);
    }
  }
  FinishGroupRead(x, options, retry_ms, &replies);
}

// GROUP group consumer [COUNT count] [BLOCK ms] [CLAIM ms] [NOACK] STREAMS key ... id ...
void XReadGroup(Execution& x) {
  const auto options = ReadOptionsParser(x, true).Parse();
  if (!options) return;
  std::vector<StreamId> wanted;
  const size_t name_bytes = options->group.size() + options->consumer.size();
  uint64_t new_entries = 0;
  for (size_t i = options->first; i < options->first + options->streams; ++i) {
    const KeyName key = x.Key(i);
    // Other commands that have waited pass over a key of another type.
    if (x.has_waited() && x.Peek(key) != KeyType::kStream && x.Peek(key) != KeyType::kNone)
      return x.Error(kWrongType);
    StreamGroup group = ReadGroup(x, key, options->group);
    if (!group.exists()) return RefuseReader(x, key, *options);
    const std::string_view word = x.word(i + options->streams);
    if (word == "$" || word == "+") {
      return x.Error(fmt::format(
          "ERR The {0} ID is meaningless in the context of XREADGROUP: you want to read the "
          "history of this consumer by specifying a proper ID, or use the > ID to get new "
          "messages. The {0} ID would just return an empty result set.",
          word));
    }
    const auto last = word == ">" ? kLastStreamId : ReadStreamId(x, word);
    if (!last) return;
    wanted.push_back(*last);
    const bool is_new = *last == kLastStreamId;
    const uint64_t count = CountDeliveries(*options, is_new, &group);
    if (is_new && !options->acknowledges) new_entries += count;
    if (!x.Affords(count * (kWriteElementWork + name_bytes))) return;
    if (!AffordsPending(x, key, new_entries, name_bytes)) return;
  }
  ServeGroupRead(x, *options, wanted);
}

constexpr CommandRow kStreamReadPrograms[] = {
    {"xread", -4, kReadonly | kBlocking | kBarrier | kMovableKeys, StreamKeys(1, kReadsKey), XRead,
     "5.0.0", "Reads the entries of streams after the given ids.",
     "[COUNT count] [BLOCK milliseconds] STREAMS streams:(key:key#0 ... id ...)"},
    {"xreadgroup", -7, kWrite | kBlocking | kBarrier | kMovableKeys | kOneSlot | kShowsValues,
     StreamKeys(4, kReadsKey), XReadGroup, "5.0.0",
     "Reads entries that no other consumer of the group has received.",
     "GROUP group-block:(group consumer) [COUNT count] [BLOCK milliseconds] [CLAIM "
     "min-idle-time:integer] "
     "[NOACK] STREAMS streams:(key:key#0 ... id ...)",
     kDeliversAgain},
};

}  // namespace

CommandFamily StreamReadPrograms() { return {"stream", kStreamReadPrograms}; }

}  // namespace cartwheel
