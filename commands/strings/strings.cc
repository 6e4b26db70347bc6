// Commands on string values: GET, SET and related commands.
#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/text.h"
#include "commands/execution.h"
#include "commands/key_options.h"
#include "commands/programs.h"
#include "commands/strings/large_strings.h"

namespace cartwheel {
namespace {

void ReplyValue(Execution& x, const std::optional<Execution::Value>& value) {
  if (value) {
    ReplyString(x, value->bytes);
  } else {
    x.reply().Null();
  }
}

// Writes a word as the value of a key.
void SetValue(Execution& x, const KeyName& key, size_t value, int64_t expires_at_ms = 0) {
  x.Put(key, x.KeepWord(value), expires_at_ms);
  x.Note(kNotifyString, "set", key);
}

void Get(Execution& x) { ReplyValue(x, x.Get(x.Key(1))); }

// Whether GET would show these bytes. A value of another size is not read.
bool ShowsValue(Execution& x, const KeyName& key, std::string_view expected) {
  const auto string = x.GetString(key);
  if (!string || string->size != expected.size()) return false;
  const auto value = x.Get(key);
  return value && value->bytes == expected;
}

// With these, a command names the one value that it may replace.
constexpr uint32_t kNamesValue = kIfEqual | kIfDigestEqual;

constexpr size_t kDigestDigits = 16;

std::string DigestOfValue(Execution& x, std::string_view value) {
  x.meter()->Spend(value.size());
  return fmt::format("{:016x}", Hash64(value));
}

// Whether the comparison among the flags holds. A missing key equals nothing. A malformed digest
// refuses the command.
[[gnu::noinline]] bool ComparisonHolds(Execution& x, const KeyName& key, uint32_t flags,
                                       std::string_view expected) {
  const bool wants_equal = (flags & kNamesValue) != 0;
  if ((flags & (kIfEqual | kIfUnequal)) != 0) return ShowsValue(x, key, expected) == wants_equal;
  const auto value = x.Get(key);
  if (!value) return !wants_equal;
  if (expected.size() != kDigestDigits) {
    x.RefuseAsRedis("ERR must be exactly 16 hexadecimal characters");
    return false;
  }
  return EqualsIgnoreCase(DigestOfValue(x, value->bytes), expected) == wants_equal;
}

void ShowDigest(Execution& x) {
  const auto value = x.Get(x.Key(1));
  if (!value) return x.reply().Null();
  x.reply().Bulk(DigestOfValue(x, value->bytes));
}

// The time of the options' expiry, or 0 without one.
Result<int64_t> ExpiryIn(Execution& x, const StringOptions& options) {
  return options.expiry.given ? ExpiryTime(options.expiry, x.name(), x.now_ms()) : 0;
}

void SetWithOptions(Execution& x, size_t key, const StringOptions& options, int64_t expires_at_ms) {
  if ((options.flags & kKeepTtl) != 0) expires_at_ms = x.ExpiryOf(x.Key(key));
  if ((options.flags & kComparisons) != 0) {
    x.ReplaceShown(x.Key(key), SiblingCopy{expires_at_ms, x.KeepWord(key + 1)});
    x.Note(kNotifyString, "set", x.Key(key));
  } else {
    SetValue(x, x.Key(key), key + 1, expires_at_ms);
  }
  if (options.expiry.given) x.Note(kNotifyGeneric, "expire", x.Key(key));
}

void Set(Execution& x) {
  const auto options = ParseSetOptions(x.words().subspan(3));
  if (!options) return x.Error(options.error().message);
  const auto expires_at_ms = ExpiryIn(x, *options);
  if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
  const auto has = [&](uint32_t option) { return (options->flags & option) != 0; };
  const KeyName key = x.Key(1);
  const bool exists = x.Exists(key);
  const bool refused =
      (has(kIfAbsent) && exists) || (has(kIfPresent) && !exists) ||
      (has(kComparisons) && !ComparisonHolds(x, key, options->flags, options->expected));
  if (has(kReturnOld)) {
    ReplyValue(x, x.GetShown(key));
  } else if (refused) {
    x.reply().Null();
  } else {
    x.reply().Ok();
  }
  if (!refused) SetWithOptions(x, 1, *options, *expires_at_ms);
}

void SetNx(Execution& x) {
  const KeyName key = x.Key(1);
  if (x.Exists(key)) return x.reply().Integer(0);
  SetValue(x, key, 2);
  x.reply().Integer(1);
}

void SetWithExpiry(Execution& x, bool seconds) {
  const auto time = ExpiryTime({true, seconds, false, x.word(2)}, x.name(), x.now_ms());
  if (!time) return x.Error(time.error().message);
  SetValue(x, x.Key(1), 3, *time);
  x.Note(kNotifyGeneric, "expire", x.Key(1));
  x.reply().Ok();
}
void SetEx(Execution& x) { SetWithExpiry(x, true); }
void PSetEx(Execution& x) { SetWithExpiry(x, false); }

void GetSet(Execution& x) {
  ReplyValue(x, x.GetShown(x.Key(1)));
  SetValue(x, x.Key(1), 2);
}

void GetDel(Execution& x) {
  const auto old = x.GetShown(x.Key(1));
  ReplyValue(x, old);
  if (!old) return;
  x.Remove(x.Key(1));
  x.Note(kNotifyGeneric, "del", x.Key(1));
}

void DeleteKeyIf(Execution& x, bool condition, uint32_t comparison = 0) {
  if (!condition) return x.reply().Integer(0);
  comparison != 0 ? x.ReplaceShown(x.Key(1), std::nullopt) : x.Remove(x.Key(1));
  x.Note(kNotifyGeneric, "del", x.Key(1));
  x.reply().Integer(1);
}

void DelIfEq(Execution& x) { DeleteKeyIf(x, ShowsValue(x, x.Key(1), x.word(2)), kIfEqual); }

// key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]
void DelEx(Execution& x) {
  const KeyName key = x.Key(1);
  if (x.word_count() == 2) return DeleteKeyIf(x, x.Exists(key));
  if (x.word_count() != 4) return x.Error("ERR wrong number of arguments for 'delex' command");
  if (x.Exists(key) && x.Peek(key) != KeyType::kString) {
    return x.Error("ERR Key should be of string type if conditions are specified");
  }
  if (!x.GetShown(key)) return x.reply().Integer(0);
  const uint32_t comparison = ComparisonNamed(x.word(2));
  if (comparison == 0) return x.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  DeleteKeyIf(x, ComparisonHolds(x, key, comparison, x.word(3)), comparison);
}

// Keeps every version, like EXPIRE and PERSIST: a read must not lose one.
void GetEx(Execution& x) {
  const auto options = ParseGetExOptions(x.words().subspan(2));
  if (!options) return x.Error(options.error().message);
  const KeyName key = x.Key(1);
  const auto old = x.GetShown(key);
  if (!old) return x.reply().Null();
  const auto expires_at_ms = ExpiryIn(x, *options);
  if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
  ReplyString(x, old->bytes);
  const bool persists = (options->flags & kPersistTtl) != 0 && old->expires_at_ms != 0;
  if (!options->expiry.given && !persists) return;
  x.SetExpiry(key, *expires_at_ms);
}

void MGet(Execution& x) {
  constexpr size_t kFramingBytes = 16;
  std::vector<std::optional<Execution::String>> values;
  values.reserve(x.word_count());
  for (size_t index = 1; index < x.word_count(); ++index)
    values.push_back(x.OpenIfString(x.Key(index)));
  if (x.reads_too_much() || !x.AffordsCopy(x.read_bytes())) return;
  x.reply().Reserve(x.read_bytes() + values.size() * kFramingBytes);
  x.reply().Array(values.size());
  std::string room;
  for (const auto& value : values) {
    if (value) {
      ReplyString(x, value->Read({0, value->size}, &room));
    } else {
      x.reply().Null();
    }
  }
}

// If the last key lacks its value argument, replies with an error and returns false.
bool HasPairs(Execution& x) {
  if (x.word_count() % 2 == 1) return true;
  x.Error(fmt::format("ERR wrong number of arguments for '{}' command", x.name()));
  return false;
}

void MSet(Execution& x) {
  if (!HasPairs(x)) return;
  for (size_t index = 1; index < x.word_count(); index += 2) SetValue(x, x.Key(index), index + 1);
  x.reply().Ok();
}

void MSetNx(Execution& x) {
  if (!HasPairs(x)) return;
  bool absent = true;
  for (size_t index = 1; index < x.word_count(); index += 2)
    absent = !x.Exists(x.Key(index)) && absent;
  if (!absent) return x.reply().Integer(0);
  for (size_t index = 1; index < x.word_count(); index += 2) SetValue(x, x.Key(index), index + 1);
  x.reply().Integer(1);
}

// numkeys (key value) ... [NX | XX] [expiry | KEEPTTL]
void MSetEx(Execution& x) {
  const int64_t count = ParseInteger(x.word(1)).value_or(0);
  if (count < 1 || count > INT32_MAX) return x.Error("ERR invalid numkeys value");
  const size_t end = 2 + 2 * static_cast<size_t>(count);
  if (end > x.word_count()) return x.Error("ERR wrong number of key-value pairs");
  const auto options = ParseSetOptions(x.words().subspan(end));
  if (!options || (options->flags & (kReturnOld | kComparisons)) != 0) {
    return x.Error("ERR syntax error");
  }
  const auto expires_at_ms = ExpiryIn(x, *options);
  if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
  for (size_t key = 2; key < end; key += 2) {
    const ValueOption forbids = x.Exists(x.Key(key)) ? kIfAbsent : kIfPresent;
    if ((options->flags & forbids) != 0) return x.reply().Integer(0);
  }
  for (size_t key = 2; key < end; key += 2) SetWithOptions(x, key, *options, *expires_at_ms);
  x.reply().Integer(1);
}

void Append(Execution& x) {
  const KeyName key = x.Key(1);
  const StringEdit edit{x.GetString(key).value_or(Execution::String()).size, x.word(2)};
  const size_t length = edit.offset + edit.bytes.size();
  if (length > x.settings().max_value_bytes) return x.Error(kValueTooLong);
  if (!x.Edit(key, {&edit, 1}, length)) return;
  x.Note(kNotifyString, "append", key);
  x.reply().Integer(static_cast<int64_t>(length));
}

void StrLen(Execution& x) {
  const auto string = x.GetString(x.Key(1));
  x.reply().Integer(string ? static_cast<int64_t>(string->size) : 0);
}

constexpr std::string_view kComparesNewest =
    "compares the newest sibling; two sites may both accept it";

constexpr CommandRow kStringPrograms[] = {
    {"append", 3, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyInsert), Append, "2.0.0",
     "Adds bytes to the end of a value.", "key value", kConcurrentUpdates},
    {"delex", -2, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete | kKeyVariable), DelEx, "8.4.0",
     "Deletes a key if a comparison of its value or digest holds.",
     "key condition:[IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest]",
     kComparesNewest},
    {"delifeq", 3, kFastWrite, OneKey(kKeyRemove | kKeyDelete), DelIfEq, "9.0.0",
     "Deletes a key if it has this value.", "key value", kComparesNewest},
    {"digest", 2, kFastRead, OneKey(kReadsKey), ShowDigest, "8.4.0",
     "The XXH3 hash of a value, for IFDEQ and IFDNE.", "key", "hashes the newest sibling"},
    {"get", 2, kFastRead, OneKey(kReadsKey), Get, "1.0.0", "Reads the newest version of a key.",
     "key", "shows the newest sibling; DYN.GET shows all siblings"},
    {"getdel", 2, kFastWrite, OneKey(kKeyReadWrite | kKeyAccess | kKeyDelete), GetDel, "6.2.0",
     "Reads a value and deletes it.", "key", kConcurrentUpdates},
    {"getex", -2, kFastWrite | kShowsValues, OneKey(kChangesKey), GetEx, "6.2.0",
     "Reads a value and sets when it expires.",
     "key expiration:[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
     "unix-time-milliseconds | PERSIST]"},
    {"getset", 3, kValueWrite | kFast, OneKey(kChangesKey), GetSet, "1.0.0",
     "Writes a value and answers with the old one.", "key value", kConcurrentUpdates},
    {"mget", -2, kFastRead, AllKeys(kReadsKey), MGet, "1.0.0", "Reads several keys.", "key ...",
     kEachForItself},
    {"mset", -3, kValueWrite, EverySecondKey(kKeyOverwrite | kKeyUpdate), MSet, "1.0.1",
     "Writes several keys.", "data:(key value) ...", kEachForItself},
    {"msetex", -4, kValueWrite | kMovableKeys, CountedKeys(1, kKeyOverwrite | kKeyUpdate, 2),
     MSetEx, "8.4.0", "Writes several keys with one expiry.",
     "numkeys:integer data:(key:key#0 value) ... condition:[NX | XX] expiration:[EX seconds | PX "
     "milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]"},
    {"msetnx", -3, kValueWrite, EverySecondKey(kKeyOverwrite | kKeyInsert), MSetNx, "1.0.1",
     "Writes several keys if none of them has a value.", "data:(key value) ..."},
    {"psetex", 4, kValueWrite, OneKey(kKeyOverwrite | kKeyUpdate), PSetEx, "2.6.0",
     "Writes a value with a time to live in milliseconds.", "key milliseconds value"},
    {"set", -3, kValueWrite, OneKey(kChangesKey | kKeyVariable), Set, "1.0.0",
     "Writes a value over every version.",
     "key value condition:[NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | "
     "IFDNE ifdne-digest] [GET] expiration:[EX seconds | PX "
     "milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]",
     "two sites may both accept a condition, so it is no lock between them"},
    {"setex", 4, kValueWrite, OneKey(kKeyOverwrite | kKeyUpdate), SetEx, "2.0.0",
     "Writes a value with a time to live in seconds.", "key seconds value"},
    {"setnx", 3, kValueWrite | kFast, OneKey(kKeyOverwrite | kKeyInsert), SetNx, "1.0.0",
     "Writes a value if the key has none.", "key value", kNoLock},
    {"strlen", 2, kFastRead, OneKey(kKeyRead), StrLen, "2.2.0", "The length of a value.", "key"},
};

}  // namespace

CommandFamily StringPrograms() { return {"string", kStringPrograms}; }

}  // namespace cartwheel
