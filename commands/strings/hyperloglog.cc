// Commands on HyperLogLogs: PFADD, PFCOUNT, PFMERGE, PFDEBUG, PFSELFTEST. All of them merge the
// versions of a key (commands/strings/hyperloglog_union.h).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/strings/hyperloglog_union.h"
#include "values/hyperloglog_check.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNoKey = "ERR The specified key does not exist";

// Adds a key to the union. If it holds no HyperLogLog, replies with an error and returns nothing.
std::optional<HyperLogLogRead> Read(Execution& x, const KeyName& key, HyperLogLogUnion* all) {
  HyperLogLogRead read = AddVersions(x.GetVersions(key), all);
  if (read.error.empty()) return read;
  x.Error(read.error);
  return std::nullopt;
}

// Keeps the old value's expiry, and the siblings that are no part of the union.
void Store(Execution& x, const KeyName& key, std::string bytes, const HyperLogLogRead& old) {
  const int64_t expires_at_ms = old.newest ? old.newest->expires_at_ms : 0;
  x.ReplaceShown(key, SiblingCopy{expires_at_ms, std::move(bytes)}, IsHyperLogLog);
}

void Write(Execution& x, const KeyName& key, const HyperLogLogUnion& all,
           const HyperLogLogRead& old) {
  const uint64_t count = StaleCount(old.newest ? RawCount(old.newest->bytes) : 0);
  Store(
      x, key,
      EncodeHyperLogLog(all.registers, all.dense, x.settings().values.hll_sparse_max_bytes, count),
      old);
  x.Note(kNotifyString, "pfadd", key);
}

[[gnu::noinline]] void AddToUnion(Execution& x) {
  HyperLogLogUnion all;
  const auto old = Read(x, x.Key(1), &all);
  if (!old) return;
  bool changed = !old->newest;
  for (const std::string_view element : x.words().subspan(2)) {
    changed = Raise(&all.registers, MarkOf(element)) || changed;
  }
  if (changed) Write(x, x.Key(1), all, *old);
  x.reply().Integer(changed ? 1 : 0);
}

void PfAdd(Execution& x) {
  const std::vector<Execution::Value> versions = x.GetVersions(x.Key(1));
  std::string raised;
  if (versions.size() != 1 || !IsHyperLogLog(versions[0].bytes) ||
      !AddToPacked(versions[0].bytes, x.words().subspan(2),
                   x.settings().values.hll_sparse_max_bytes, &raised))
    return AddToUnion(x);
  if (raised.empty()) return x.reply().Integer(0);
  Store(x, x.Key(1), std::move(raised), {versions[0], false, {}});
  x.Note(kNotifyString, "pfadd", x.Key(1));
  x.reply().Integer(1);
}

// Caches the count in the value, so that the next PFCOUNT is quick.
void CountOne(Execution& x) {
  const KeyName key = x.Key(1);
  const auto value = x.Get(key);
  if (!value) return x.reply().Integer(0);
  if (IsHyperLogLog(value->bytes) && x.GetVersions(key).size() == 1) {
    const auto kept = KeptCount(value->bytes);
    if (kept) return x.reply().Integer(static_cast<int64_t>(*kept));
  }
  HyperLogLogUnion all;
  const auto old = Read(x, key, &all);
  if (!old) return;
  // A peer may send versions of which none is visible.
  if (!old->newest) return x.reply().Integer(0);
  const uint64_t count = EstimateCount(all.registers);
  x.reply().Integer(static_cast<int64_t>(count));
  // The count must not fail for the sake of its cache.
  if (x.lacks_room() ||
      !std::ranges::all_of(x.GetVersions(key), IsHyperLogLog, &Execution::Value::bytes))
    return;
  std::string bytes(old->newest->bytes);
  if (old->several) bytes = EncodeHyperLogLog(all.registers, all.dense, UINT64_MAX, 0);
  KeepCount(&bytes, count);
  Store(x, key, std::move(bytes), *old);
}

void PfCount(Execution& x) {
  if (x.word_count() == 2) return CountOne(x);
  HyperLogLogUnion all;
  for (size_t index = 1; index < x.word_count(); ++index) {
    x.Get(x.Key(index));  // counts the hit or miss
    if (!Read(x, x.Key(index), &all)) return;
  }
  x.reply().Integer(static_cast<int64_t>(EstimateCount(all.registers)));
}

void PfMerge(Execution& x) {
  HyperLogLogUnion all;
  const auto old = Read(x, x.Key(1), &all);
  if (!old) return;
  for (size_t index = 2; index < x.word_count(); ++index) {
    if (!Read(x, x.Key(index), &all)) return;
  }
  Write(x, x.Key(1), all, *old);
  x.reply().Ok();
}

void PfDebug(Execution& x) {
  const std::string_view subcommand = x.word(1);
  HyperLogLogUnion all;
  const auto read = Read(x, x.Key(2), &all);
  if (!read) return;
  if (!read->newest) return x.Error(kNoKey);
  const std::string_view value = read->newest->bytes;
  if (EqualsIgnoreCase(subcommand, "TODENSE")) {
    if (IsDense(value)) return x.reply().Integer(0);
    Store(x, x.Key(2), EncodeHyperLogLog(all.registers, true, 0, RawCount(value)), *read);
    return x.reply().Integer(1);
  }
  if (EqualsIgnoreCase(subcommand, "GETREG")) {
    ReplyWriter reply = x.reply();
    reply.Array(all.registers.size());
    for (const uint8_t rank : all.registers) reply.Integer(rank);
  } else if (EqualsIgnoreCase(subcommand, "ENCODING")) {
    x.reply().Simple(IsDense(value) ? "dense" : "sparse");
  } else if (!EqualsIgnoreCase(subcommand, "DECODE")) {
    x.Error("ERR Unknown PFDEBUG subcommand '" + std::string(subcommand) + "'");
  } else if (IsDense(value)) {
    x.Error("ERR HLL encoding is not sparse");
  } else {
    x.reply().Bulk(DescribeRuns(value));
  }
}

void PfSelfTest(Execution& x) {
  const std::string failure = CheckHyperLogLog();
  if (failure.empty()) return x.reply().Ok();
  x.Error("ERR TESTFAILED " + failure);
}

constexpr CommandRow kHyperLogLogPrograms[] = {
    {"pfadd", -2, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyInsert), PfAdd, "2.8.9",
     "Adds elements to a HyperLogLog.", "key [element ...]", "uses the union of all siblings"},
    {"pfcount", -2, kReadonly | kMayReplicate, AllKeys(kKeyReadWrite | kKeyAccess), PfCount,
     "2.8.9", "Estimates how many different elements HyperLogLogs were given.", "key ...",
     "uses the union of all siblings"},
    {"pfdebug", 3, kValueWrite | kAdmin, KeyRange{2, 2, 1, kKeyReadWrite | kKeyAccess}, PfDebug,
     "2.8.9", "Shows the internals of a HyperLogLog.", "subcommand key",
     "GETREG keeps the encoding"},
    {"pfmerge", -2, kValueWrite,
     KeyRanges(KeyRange{1, 1, 1, kKeyReadWrite | kKeyAccess | kKeyInsert},
               KeyRange{2, -1, 1, kReadsKey}),
     PfMerge, "2.8.9", "Adds HyperLogLogs to another one.", "destkey [sourcekey ...]"},
    {"pfselftest", 1, kAdmin, kNoKeys, PfSelfTest, "2.8.9",
     "Tests the HyperLogLogs of this server."},
};

}  // namespace

CommandFamily HyperLogLogPrograms() { return {"hyperloglog", kHyperLogLogPrograms}; }

}  // namespace cartwheel
