// XCLAIM and XAUTOCLAIM: a consumer takes over the pending entries of another consumer.
// XNACK: a consumer releases its pending entries for that.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_group.h"

namespace cartwheel {
namespace {

using Claimed = std::pair<StreamPlace, PendingEntry>;

struct ClaimOptions {
  int64_t least_idle_ms = 0;
  int64_t delivered_ms = 0;
  std::optional<uint64_t> deliveries;
  StreamId last;        // LASTID: the group advances at least to this id
  bool forces = false;  // also claims entries that are not pending
  bool only_ids = false;
};

// The claims of one command.
class Claims {
 public:
  Claims(Execution& x, const ClaimOptions& options, StreamGroup* group)
      : x_(x), options_(options), group_(group) {}

  bool IsIdle(const PendingEntry& entry) const {
    return options_.least_idle_ms == 0 || entry.is_released() ||
           x_.now_ms() - entry.delivered_ms >= options_.least_idle_ms;
  }

  void Take(const StreamPlace& place, PendingEntry entry) {
    const std::string_view consumer = x_.word(3);
    if (count_++ == 0) Greet(true);
    entry.consumer = consumer;
    entry.turn = 0;
    entry.delivered_ms = options_.delivered_ms;
    entry.deliveries = options_.deliveries.value_or(options_.only_ids ? entry.deliveries
                                                                      : entry.OneMoreDelivery());
    group_->PutPending(place, entry);
    ReplyWriter out(&entries_, x_.reply().version());
    if (options_.only_ids) {
      out.Bulk(FormatStreamId(place.id));
    } else {
      const size_t before = entries_.size();
      group_->stream().WriteOne(out, place);
      x_.meter()->Spend(entries_.size() - before);
    }
  }

  void Finish() {
    if (count_ == 0 && group_->MustGreetIdle(x_, x_.word(3))) Greet(false);
    x_.reply().Array(count_);
    x_.reply().out()->append(entries_);
  }

 private:
  void Greet(bool is_active) {
    if (group_->Greet(x_, x_.word(3), is_active)) {
      x_.Note(kNotifyStream, "xgroup-createconsumer", x_.Key(1));
    }
  }

  Execution& x_;
  const ClaimOptions& options_;
  StreamGroup* group_;
  std::string entries_;
  size_t count_ = 0;
};

// Reads min-idle-time. A negative value counts as 0.
bool ReadLeastIdle(Execution& x, std::string_view error, ClaimOptions* options) {
  const auto least_ms = IntegerOrError(x, x.word(4), error);
  options->least_idle_ms = std::max<int64_t>(least_ms.value_or(0), 0);
  return least_ms.has_value();
}

// [IDLE ms] [TIME ms] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID id]. On an error, replies and
// returns false.
bool ReadClaimOptions(Execution& x, size_t index, ClaimOptions* options) {
  std::optional<int64_t> delivered_ms;
  std::optional<int64_t> deliveries;
  for (; index < x.word_count(); ++index) {
    const std::string_view word = x.word(index);
    const bool has_value = index + 1 < x.word_count();
    if (EqualsIgnoreCase(word, "FORCE")) {
      options->forces = true;
    } else if (EqualsIgnoreCase(word, "JUSTID")) {
      options->only_ids = true;
    } else if (EqualsIgnoreCase(word, "IDLE") && has_value) {
      const auto idle_ms =
          IntegerOrError(x, x.word(++index), "ERR Invalid IDLE option argument for XCLAIM");
      if (!idle_ms) return false;
      delivered_ms = *idle_ms < 0 ? x.now_ms() : x.now_ms() - *idle_ms;
    } else if (EqualsIgnoreCase(word, "TIME") && has_value) {
      delivered_ms =
          IntegerOrError(x, x.word(++index), "ERR Invalid TIME option argument for XCLAIM");
      if (!delivered_ms) return false;
    } else if (EqualsIgnoreCase(word, "RETRYCOUNT") && has_value) {
      deliveries =
          IntegerOrError(x, x.word(++index), "ERR Invalid RETRYCOUNT option argument for XCLAIM");
      if (!deliveries) return false;
    } else if (EqualsIgnoreCase(word, "LASTID") && has_value) {
      const auto last = ReadStreamId(x, x.word(++index));
      if (!last) return false;
      options->last = *last;
    } else {
      x.Error("ERR Unrecognized XCLAIM option '" + std::string(word) + "'");
      return false;
    }
  }
  // An impossible time comes from a client whose clock is wrong.
  const bool is_sound = delivered_ms && *delivered_ms >= 0 && *delivered_ms <= x.now_ms();
  options->delivered_ms = is_sound ? *delivered_ms : x.now_ms();
  if (deliveries.value_or(-1) >= 0) options->deliveries = static_cast<uint64_t>(*deliveries);
  return true;
}

void ClaimId(StreamId id, const ClaimOptions& options, StreamGroup* group, Claims* claims) {
  // Nobody can process a deleted entry, so it stops being pending.
  for (const StreamPlace& place : group->PendingAt(id)) {
    const auto entry = group->Pending(place);
    if (group->IsGone(place, entry->dot)) {
      group->RemovePending(place);
    } else if (!group->stream().Has(place) && claims->IsIdle(*entry)) {
      group->Postpone(place, entry->dot);
    }
  }
  for (const StreamPlace& place : group->stream().PlacesOf(id)) {
    const auto entry = group->Pending(place);
    if (entry ? claims->IsIdle(*entry) : options.forces) {
      claims->Take(place, entry.value_or(PendingEntry{{}, 0, 1, {}}));
    }
  }
}

// A command may name one large entry many times.
bool AffordsEntries(Execution& x, const std::vector<StreamId>& ids, Stream* stream) {
  size_t bytes = 0;
  for (const StreamId id : ids) {
    for (const StreamPlace& place : stream->PlacesOf(id)) {
      bytes += stream->elements().Get(StreamEntryName(place)).value_or("").size();
    }
  }
  return x.AffordsToShow(bytes);
}

// The group is not there.
void RefuseClaim(Execution& x, StreamGroup* group) {
  if (RecordsPolls(x) && IsStrayConsumer(group, x.word(3))) {
    group->stream().elements().Remove(group->names().Consumer(x.word(3)));
  }
  RefuseGroup(x);
}

// key group consumer min-idle-time id ... [option ...]
void XClaim(Execution& x) {
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  if (!group.exists()) return RefuseClaim(x, &group);
  ClaimOptions options;
  if (!ReadLeastIdle(x, "ERR Invalid min-idle-time argument for XCLAIM", &options)) return;
  std::vector<StreamId> ids;
  size_t index = 5;
  for (; index < x.word_count(); ++index) {
    const auto id = ParseStreamId(x.word(index));
    if (!id) break;
    ids.push_back(*id);
  }
  if (!ReadClaimOptions(x, index, &options)) return;
  if (ids.size() > 1 && !options.only_ids && !AffordsEntries(x, ids, &group.stream())) return;
  if (!AffordsPending(x, x.Key(1), ids.size(), x.word(2).size() + x.word(3).size())) return;
  if (options.last > group.last()) {
    group.CatchUp();
    group.Advance(options.last, group.entries_read());
  }
  Claims claims(x, options, &group);
  for (const StreamId id : ids) ClaimId(id, options, &group, &claims);
  claims.Finish();
}

// XAUTOCLAIM looks at ten times as many entries as it may claim.
constexpr uint64_t kLooksForEach = 10;
constexpr int64_t kMostClaims = INT64_MAX / 16;

// The result of XAUTOCLAIM's search in a group.
struct Findings {
  std::vector<Claimed> idle;
  std::vector<Claimed> absent;  // pending, but not yet on this node
  std::vector<StreamPlace> deleted;
  StreamId next;  // where the next call goes on; 0-0 at the end
};

Findings FindIdle(const StreamRange& range, uint64_t most, const Claims& claims,
                  StreamGroup* group) {
  Findings found;
  uint64_t looks = 0;
  StreamId last;
  group->ForEachPending(
      std::nullopt, range, [&](const StreamPlace& place, const PendingEntry& entry) {
        const bool full =
            looks == most * kLooksForEach || found.idle.size() + found.deleted.size() >= most;
        // Keep entries with the same id together: the next call could not begin between them.
        if (full && place.id != last) {
          found.next = place.id;
          return false;
        }
        looks += full ? 0 : 1;
        last = place.id;
        if (group->IsGone(place, entry.dot)) {
          found.deleted.push_back(place);
        } else if (claims.IsIdle(entry)) {
          auto& found_there = group->stream().Has(place) ? found.idle : found.absent;
          found_there.emplace_back(place, entry);
        }
        return true;
      });
  return found;
}

// key group consumer min-idle-time start [COUNT count] [JUSTID]
void XAutoClaim(Execution& x) {
  ClaimOptions options;
  options.delivered_ms = x.now_ms();
  if (!ReadLeastIdle(x, "ERR Invalid min-idle-time argument for XAUTOCLAIM", &options)) return;
  const auto range = ReadStreamRange(x, x.word(5), "+");
  if (!range) return;
  int64_t most = 100;
  for (size_t index = 6; index < x.word_count(); ++index) {
    if (EqualsIgnoreCase(x.word(index), "COUNT") && index + 1 < x.word_count()) {
      most = ParseInteger(x.word(++index)).value_or(0);
      if (most < 1 || most > kMostClaims) return x.Error("ERR COUNT must be > 0");
    } else if (EqualsIgnoreCase(x.word(index), "JUSTID")) {
      options.only_ids = true;
    } else {
      return x.Error("ERR syntax error");
    }
  }
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  if (!group.exists()) return RefuseClaim(x, &group);
  Claims claims(x, options, &group);
  const uint64_t looks =
      std::min<uint64_t>(most * kLooksForEach, group.stream().elements().Count());
  if (!x.Affords(looks * kReadElementWork)) return;
  Findings found = FindIdle(*range, static_cast<uint64_t>(most), claims, &group);
  if (!AffordsPending(x, x.Key(1), found.idle.size(), x.word(2).size() + x.word(3).size())) return;
  for (auto& [place, entry] : found.idle) claims.Take(place, std::move(entry));
  for (const auto& [place, entry] : found.absent) group.Postpone(place, entry.dot);
  for (const StreamPlace& place : found.deleted) group.RemovePending(place);
  x.reply().Array(3);
  x.reply().Bulk(FormatStreamId(found.next));
  claims.Finish();
  x.reply().Array(found.deleted.size());
  for (const StreamPlace& place : found.deleted) x.reply().Bulk(FormatStreamId(place.id));
}

struct NackOptions {
  std::span<const std::string_view> ids;
  std::optional<uint64_t> deliveries;  // of FATAL or RETRYCOUNT
  bool is_silent = false;              // the last delivery does not count
  bool forces = false;                 // also releases entries that are not pending
};

// `words` begin with the mode.
Result<NackOptions> ParseNackOptions(std::span<const std::string_view> words) {
  NackOptions options;
  options.is_silent = EqualsIgnoreCase(words[0], "SILENT");
  if (EqualsIgnoreCase(words[0], "FATAL")) {
    options.deliveries = INT64_MAX;
  } else if (!options.is_silent && !EqualsIgnoreCase(words[0], "FAIL")) {
    return ErrorLine("ERR mode must be SILENT, FAIL, or FATAL");
  }
  for (size_t index = 1; index < words.size(); ++index) {
    const std::string_view word = words[index];
    const bool has_value = index + 1 < words.size();
    if (EqualsIgnoreCase(word, "FORCE")) {
      options.forces = true;
    } else if (EqualsIgnoreCase(word, "IDS") && has_value) {
      const int64_t count = ParseInteger(words[++index]).value_or(0);
      if (count < 1) return ErrorLine("ERR numids must be a positive integer");
      if (count >= std::ssize(words.subspan(index)))
        return ErrorLine("ERR number of IDs doesn't match numids");
      options.ids = words.subspan(index + 1, static_cast<size_t>(count));
      index += options.ids.size();
    } else if (EqualsIgnoreCase(word, "RETRYCOUNT") && has_value) {
      const auto count = ParseInteger(words[++index]);
      if (!count) return NotAnInteger();
      if (*count < 0) return ErrorLine("ERR Invalid RETRYCOUNT value, must be >= 0");
      options.deliveries = static_cast<uint64_t>(*count);
    } else {
      return ErrorLine("ERR Unrecognized XNACK option '" + std::string(Shown(word)) + "'");
    }
  }
  if (options.ids.empty()) return ErrorLine("ERR syntax error, expected IDS keyword");
  return options;
}

// key group mode IDS numids id ... [RETRYCOUNT count] [FORCE]: like XACK, takes one entry of each
// id.
void XNack(Execution& x) {
  StreamGroup group(OpenStream(x, x.Key(1)), x.word(2));
  if (!group.exists()) return RefuseGroup(x);
  const auto options = ParseNackOptions(x.words().subspan(3));
  if (!options) return x.Error(options.error().message);
  const auto ids = ReadStreamIds(x, options->ids);
  if (!ids || !AffordsPending(x, x.Key(1), ids->size(), x.word(2).size())) return;
  int64_t released = 0;
  for (const StreamId id : *ids) {
    std::vector<StreamPlace> places = group.PendingAt(id);
    if (places.empty() && options->forces) places = group.stream().PlacesOf(id);
    if (places.empty()) continue;
    PendingEntry entry = group.Pending(places.front()).value_or(PendingEntry());
    if (options->is_silent && entry.deliveries > 0) --entry.deliveries;
    group.Release(places.front(), options->deliveries.value_or(entry.deliveries), entry.dot);
    ++released;
  }
  x.reply().Integer(released);
}

constexpr CommandRow kStreamClaimPrograms[] = {
    {"xautoclaim", -6, kFastWrite | kShowsValues, OneKey(kKeyReadWrite | kKeyDelete), XAutoClaim,
     "6.2.0", "Takes over pending entries that have been idle for a given time.",
     "key group consumer min-idle-time start:string [COUNT count] [JUSTID]"},
    {"xclaim", -6, kFastWrite | kShowsValues, OneKey(kKeyReadWrite | kKeyUpdate), XClaim, "5.0.0",
     "Takes over entries from other consumers.",
     "key group consumer min-idle-time id ... [IDLE ms:integer] "
     "[TIME unix-time-milliseconds] [RETRYCOUNT count] [FORCE] [JUSTID] [LASTID lastid]"},
    {"xnack", -7, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), XNack, "8.8.0",
     "Releases pending entries, so that any consumer can claim them at once.",
     "key group mode:(SILENT | FAIL | FATAL) ids:(IDS numids:integer id ...) [RETRYCOUNT count] "
     "[FORCE]",
     "the entry stays pending if the other side of a network partition acknowledges it meanwhile"},
};

}  // namespace

CommandFamily StreamClaimPrograms() { return {"stream", kStreamClaimPrograms}; }

}  // namespace cartwheel
