// Commands on hashes: fields with a value each.
#include <fmt/format.h>

#include <cmath>
#include <optional>
#include <string>

#include "base/decimal.h"
#include "commands/collections/bulk_batch.h"
#include "commands/collections/element_commands.h"
#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/float_text.h"

namespace cartwheel {
namespace {

Collection& HashOf(Execution& x) { return x.Open(x.Key(1), ElementKind::kHash); }

// --- single fields

void ReplyField(Execution& x, const std::optional<std::string_view>& value) {
  if (value) {
    x.NoteRead(value->size());
    if (!x.reads_too_much()) x.reply().Bulk(*value);
  } else {
    x.reply().Null();
  }
}

void HGet(Execution& x) { ReplyField(x, HashOf(x).Get(x.word(2))); }

void HMGet(Execution& x) {
  Collection& hash = HashOf(x);
  x.reply().Array(x.word_count() - 2);
  for (const std::string_view field : x.words().subspan(2)) {
    const auto value = hash.Get(field);
    if (value && !x.AffordsToShow(value->size())) return;
    value ? x.reply().Bulk(*value) : x.reply().Null();
  }
}

void HExists(Execution& x) { x.reply().Integer(HashOf(x).Has(x.word(2)) ? 1 : 0); }

void HStrLen(Execution& x) {
  const auto value = HashOf(x).Get(x.word(2));
  x.reply().Integer(value ? static_cast<int64_t>(value->size()) : 0);
}

// key field value ... Returns how many fields are new, or nothing if the last value is missing.
std::optional<int64_t> SetFields(Execution& x) {
  if (x.word_count() % 2 != 0) {
    x.Error(fmt::format("ERR wrong number of arguments for '{}' command", x.name()));
    return std::nullopt;
  }
  Collection& hash = HashOf(x);
  const size_t before = hash.Count();
  const auto fields = x.words().subspan(2);
  for (size_t index = 0; index < fields.size(); index += 2) {
    hash.LookAhead(fields, index, 2);
    hash.Put(fields[index], fields[index + 1]);
  }
  x.Note(kNotifyHash, "hset", x.Key(1));
  return static_cast<int64_t>(hash.Count() - before);
}

void HSet(Execution& x) {
  if (const auto added = SetFields(x)) x.reply().Integer(*added);
}

void HMSet(Execution& x) {
  if (SetFields(x)) x.reply().Ok();
}

void HSetNx(Execution& x) {
  Collection& hash = HashOf(x);
  if (hash.Has(x.word(2))) return x.reply().Integer(0);
  hash.Put(x.word(2), x.word(3));
  x.Note(kNotifyHash, "hset", x.Key(1));
  x.reply().Integer(1);
}

void HDel(Execution& x) { RemoveElements(x, ElementKind::kHash, kNotifyHash); }

// --- numbers

void HIncrBy(Execution& x) {
  const auto amount = ParseInteger(x.word(3));
  if (!amount) return x.Error(kNotAnInteger);
  Collection& hash = HashOf(x);
  const auto old = hash.Get(x.word(2));
  const auto value = old ? ParseInteger(*old) : 0;
  if (!value) return x.Error("ERR hash value is not an integer");
  int64_t sum = 0;
  if (__builtin_add_overflow(*value, *amount, &sum)) {
    return x.Error("ERR increment or decrement would overflow");
  }
  hash.PutSum(x.word(2), std::to_string(sum), AmountOf(*amount));
  x.Note(kNotifyHash, "hincrby", x.Key(1));
  x.reply().Integer(sum);
}

void HIncrByFloat(Execution& x) {
  const auto amount = ParseFloat(x.word(3));
  if (!amount) return x.Error("ERR value is not a valid float");
  if (!std::isfinite(*amount)) return x.Error("ERR value is NaN or Infinity");
  Collection& hash = HashOf(x);
  const auto old = hash.Get(x.word(2));
  const auto value = old ? ParseFloat(*old) : 0;
  if (!value) return x.Error("ERR hash value is not a float");
  const long double sum = *value + *amount;
  if (!std::isfinite(sum)) return x.Error("ERR increment would produce NaN or Infinity");
  const std::string text = FormatFloat(sum);
  hash.PutSum(x.word(2), text, ParseAmount(FormatFloat(*amount)));
  x.Note(kNotifyHash, "hincrbyfloat", x.Key(1));
  x.reply().Bulk(text);
}

// --- all fields, or many

void HLen(Execution& x) { x.reply().Integer(static_cast<int64_t>(HashOf(x).Count())); }

void HGetAll(Execution& x) {
  Collection& hash = HashOf(x);
  if (!x.Affords(hash.Count() * kReadElementWork)) return;
  x.reply().Map(hash.Count());
  BulkBatch bulks(x.reply());
  VisitFields(x, hash, [&](std::string_view name, std::string_view value) {
    bulks.Add(name);
    bulks.Add(value);
  });
}

void HKeys(Execution& x) {
  Collection& hash = HashOf(x);
  if (!x.Affords(hash.Count() * kReadElementWork)) return;
  x.reply().Array(hash.Count());
  BulkBatch bulks(x.reply());
  VisitFields(x, hash, [&](std::string_view name, std::string_view) { bulks.Add(name); });
}

void HVals(Execution& x) {
  Collection& hash = HashOf(x);
  if (!x.Affords(hash.Count() * kReadElementWork)) return;
  x.reply().Array(hash.Count());
  BulkBatch bulks(x.reply());
  VisitFields(x, hash, [&](std::string_view, std::string_view value) { bulks.Add(value); });
}

void ReplyFieldValue(ReplyWriter reply, Collection::Cursor& at) { reply.Bulk(at.value()); }

void HScan(Execution& x) { ReplyPage(x, ElementKind::kHash, ReplyFieldValue); }
void HRandField(Execution& x) {
  ReplyByChance(x, ElementKind::kHash, "WITHVALUES", ReplyFieldValue);
}

constexpr CommandRow kHashPrograms[] = {
    {"hdel", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete), HDel, "2.0.0",
     "Removes fields of a hash.", "key field ..."},
    {"hexists", 3, kFastRead, OneKey(kKeyRead), HExists, "2.0.0", "Whether a hash has a field.",
     "key field"},
    {"hget", 3, kFastRead, OneKey(kReadsKey), HGet, "2.0.0", "The value of a field of a hash.",
     "key field"},
    {"hgetall", 2, kReadonly, OneKey(kReadsKey), HGetAll, "2.0.0",
     "All fields of a hash with their values.", "key"},
    {"hincrby", 4, kValueWrite | kFast, OneKey(kChangesKey), HIncrBy, "2.0.0",
     "Adds a number to an integer in a field of a hash.", "key field increment:integer", kAddsUp},
    {"hincrbyfloat", 4, kValueWrite | kFast, OneKey(kChangesKey), HIncrByFloat, "2.6.0",
     "Adds a decimal fraction to a number in a field of a hash.", "key field increment:double",
     kAddsUp},
    {"hkeys", 2, kReadonly, OneKey(kReadsKey), HKeys, "2.0.0", "All fields of a hash.", "key"},
    {"hlen", 2, kFastRead, OneKey(kKeyRead), HLen, "2.0.0", "How many fields a hash has.", "key"},
    {"hmget", -3, kFastRead, OneKey(kReadsKey), HMGet, "2.0.0",
     "The values of several fields of a hash.", "key field ..."},
    {"hmset", -4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyUpdate), HMSet, "2.0.0",
     "Sets fields of a hash.", "key data:(field value) ..."},
    {"hrandfield", -2, kReadonly, OneKey(kReadsKey), HRandField, "6.2.0",
     "Random fields of a hash.", "key options:[count [WITHVALUES]]", kFewTimes},
    {"hscan", -3, kReadonly, OneKey(kReadsKey), HScan, "2.8.0",
     "Lists the fields of a hash page by page.",
     "key cursor [MATCH pattern] [COUNT count] [NOVALUES]", kElementCursors},
    {"hset", -4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyUpdate), HSet, "2.0.0",
     "Sets fields of a hash.", "key data:(field value) ..."},
    {"hsetnx", 4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyInsert), HSetNx, "2.0.0",
     "Sets a field that a hash does not have.", "key field value", kNoLock},
    {"hstrlen", 3, kFastRead, OneKey(kKeyRead), HStrLen, "3.2.0",
     "The length of the value of a field of a hash.", "key field"},
    {"hvals", 2, kReadonly, OneKey(kReadsKey), HVals, "2.0.0", "All values of a hash.", "key"},
};

}  // namespace

CommandFamily HashPrograms() { return {"hash", kHashPrograms}; }

}  // namespace cartwheel
