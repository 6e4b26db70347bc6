// Commands on the deadlines of a hash's fields (docs/internals/field-expiry.md), and HGETDEL.
#include <cstdint>
#include <set>
#include <string_view>

#include "commands/collections/field_words.h"
#include "commands/execution.h"
#include "commands/key_options.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

// The reply for each field.
enum FieldReply : int8_t {
  kNoSuchField = -2,
  kNoFieldDeadline = -1,
  kFieldUnchanged = 0,
  kFieldChanged = 1,
  kFieldRemoved = 2,
};

constexpr std::string_view kBadFieldCount = "ERR Number of fields must be a positive integer";

Collection& FieldsOf(Execution& x) { return x.Open(x.Key(1), ElementKind::kHash); }

// A new deadline writes the field's value again.
bool AffordsToRewrite(Execution& x, Collection& hash, FieldWords::Words fields) {
  uint64_t bytes = 0;
  for (const std::string_view field : fields) bytes += hash.Get(field).value_or("").size();
  return x.Affords(bytes);
}

// If clients make fields expire faster than the sweep removes them, they remove some themselves.
void HelpSweep(Collection& hash, size_t written) {
  constexpr size_t kBacklog = 10 * Collection::kSweptTogether;
  if (hash.CountExpired() > kBacklog) hash.RemoveExpired(2 * written);
}

// A deadline of 0 has passed, too.
bool EndsAtOnce(const Execution& x, int64_t deadline_ms) {
  return deadline_ms == 0 || x.HasPassed(deadline_ms);
}

// Gives a field that is there a deadline. If that has passed, removes the field.
FieldReply ExpireField(Execution& x, Collection& hash, std::string_view field,
                       int64_t deadline_ms) {
  if (EndsAtOnce(x, deadline_ms)) {
    hash.Remove(field);
    return kFieldRemoved;
  }
  hash.SetDeadline(field, x.KeptExpiry(x.Key(1), deadline_ms));
  HelpSweep(hash, 1);
  return kFieldChanged;
}

void NoteFieldsExpire(Execution& x, int64_t deadline_ms) {
  x.Note(kNotifyHash, EndsAtOnce(x, deadline_ms) ? "hdel" : "hexpire", x.Key(1));
}

FieldReply PersistField(Collection& hash, std::string_view field) {
  const auto deadline_ms = hash.GetDeadline(field);
  if (!deadline_ms) return kNoSuchField;
  if (*deadline_ms == 0) return kNoFieldDeadline;
  hash.SetDeadline(field, 0);
  return kFieldChanged;
}

// --- deadlines alone

void HExpireIn(Execution& x, const ExpiryWord& unit) {
  Collection& hash = FieldsOf(x);
  const auto words = ParseFieldExpire(x.words(), x.name(), unit, x.now_ms());
  if (!words) return x.Error(words.error().message);
  if (!AffordsToRewrite(x, hash, words->fields)) return;
  const int64_t deadline_ms = words->deadline_ms.value_or(0);
  bool changed = false;
  x.reply().Array(words->fields.size());
  for (const std::string_view field : words->fields) {
    const auto current_ms = hash.GetDeadline(field);
    if (!current_ms || !MayExpire(words->flags, *current_ms, deadline_ms)) {
      x.reply().Integer(current_ms ? kFieldUnchanged : kNoSuchField);
      continue;
    }
    x.reply().Integer(ExpireField(x, hash, field, deadline_ms));
    changed = true;
  }
  if (changed) NoteFieldsExpire(x, deadline_ms);
}

void HPersist(Execution& x) {
  Collection& hash = FieldsOf(x);
  const auto words = ParseFieldList(x.words(), kBadFieldCount);
  if (!words) return x.Error(words.error().message);
  if (!AffordsToRewrite(x, hash, words->fields)) return;
  bool changed = false;
  x.reply().Array(words->fields.size());
  for (const std::string_view field : words->fields) {
    const FieldReply reply = PersistField(hash, field);
    changed = changed || reply == kFieldChanged;
    x.reply().Integer(reply);
  }
  if (changed) x.Note(kNotifyHash, "hpersist", x.Key(1));
}

// Unlike TTL, these round seconds up.
void ReplyDeadlines(Execution& x, const ExpiryWord& unit) {
  const Collection& hash = FieldsOf(x);
  const auto words = ParseFieldList(x.words(), kBadFieldCount);
  if (!words) return x.Error(words.error().message);
  x.reply().Array(words->fields.size());
  for (const std::string_view field : words->fields) {
    const auto deadline_ms = hash.GetDeadline(field);
    if (!deadline_ms || *deadline_ms == 0) {
      x.reply().Integer(deadline_ms ? kNoFieldDeadline : kNoSuchField);
      continue;
    }
    // While an import holds the clock, a field outlives its deadline.
    const int64_t ms = std::max<int64_t>(1, *deadline_ms - (unit.absolute ? 0 : x.now_ms()));
    x.reply().Integer(unit.seconds ? (ms - 1) / 1000 + 1 : ms);
  }
}

constexpr ExpiryWord kInSeconds = {true, true, false, {}};
constexpr ExpiryWord kInMs = {true, false, false, {}};
constexpr ExpiryWord kAtSeconds = {true, true, true, {}};
constexpr ExpiryWord kAtMs = {true, false, true, {}};

void HExpire(Execution& x) { HExpireIn(x, kInSeconds); }
void HPExpire(Execution& x) { HExpireIn(x, kInMs); }
void HExpireAt(Execution& x) { HExpireIn(x, kAtSeconds); }
void HPExpireAt(Execution& x) { HExpireIn(x, kAtMs); }
void HTtl(Execution& x) { ReplyDeadlines(x, kInSeconds); }
void HPTtl(Execution& x) { ReplyDeadlines(x, kInMs); }
void HExpireTime(Execution& x) { ReplyDeadlines(x, kAtSeconds); }
void HPExpireTime(Execution& x) { ReplyDeadlines(x, kAtMs); }

// --- values with deadlines

// Comes before the first write, because it may give up: then it returns false. If the command
// `removes` the fields, one that is named twice shows only once.
bool ReplyFieldValues(Execution& x, Collection& hash, FieldWords::Words fields, bool removes) {
  std::set<std::string_view> removed;
  x.reply().Array(fields.size());
  for (const std::string_view field : fields) {
    const auto value = hash.Get(field);
    if (!value || (removes && !removed.insert(field).second)) {
      x.reply().Null();
      continue;
    }
    if (!x.AffordsToShow(value->size())) return false;
    x.reply().Bulk(*value);
  }
  return true;
}

void HGetDel(Execution& x) {
  Collection& hash = FieldsOf(x);
  const auto words = ParseFieldList(x.words(), kBadFieldCount);
  if (!words) return x.Error(words.error().message);
  if (!ReplyFieldValues(x, hash, words->fields, true)) return;
  bool changed = false;
  for (const std::string_view field : words->fields) changed = hash.Remove(field) || changed;
  if (changed) x.Note(kNotifyHash, "hdel", x.Key(1));
}

void HGetEx(Execution& x) {
  Collection& hash = FieldsOf(x);
  const auto words = ParseFieldGetEx(x.words(), x.now_ms());
  if (!words) return x.Error(words.error().message);
  const std::optional<int64_t> deadline_ms = words->deadline_ms;
  if (!ReplyFieldValues(x, hash, words->fields, deadline_ms && EndsAtOnce(x, *deadline_ms))) return;
  bool changed = false;
  for (const std::string_view field : words->fields) {
    if (deadline_ms && hash.Has(field)) {
      ExpireField(x, hash, field, *deadline_ms);
      changed = true;
    } else if ((words->flags & kPersistTtl) != 0) {
      changed = PersistField(hash, field) == kFieldChanged || changed;
    }
  }
  if (!changed) return;
  deadline_ms ? NoteFieldsExpire(x, *deadline_ms) : x.Note(kNotifyHash, "hpersist", x.Key(1));
}

// NX and XX concern the key. FNX and FXX hold for all fields, or nothing is set.
bool MaySetFields(const Collection& hash, const FieldWords& words) {
  if ((words.flags & kIfKeyAbsent) != 0 && hash.Count() > 0) return false;
  if ((words.flags & kIfKeyPresent) != 0 && hash.Count() == 0) return false;
  if ((words.flags & (kIfAbsent | kIfPresent)) == 0) return true;
  for (size_t index = 0; index < words.fields.size(); index += 2) {
    if (hash.Has(words.fields[index]) != ((words.flags & kIfPresent) != 0)) return false;
  }
  return true;
}

// With a deadline that has passed, Redis sets the fields and removes them again.
void SetExpiredFields(Execution& x, Collection& hash, FieldWords::Words pairs) {
  const bool is_new = hash.Count() == 0;
  for (size_t index = 0; index < pairs.size(); index += 2) hash.Put(pairs[index]);
  for (size_t index = 0; index < pairs.size(); index += 2) hash.Remove(pairs[index]);
  if (is_new) x.Note(kNotifyNew, "new", x.Key(1));
  x.Note(kNotifyHash, "hset", x.Key(1));
  x.Note(kNotifyHash, "hdel", x.Key(1));
  if (is_new) x.Note(kNotifyGeneric, "del", x.Key(1));
}

void HSetEx(Execution& x) {
  const auto words = ParseFieldSetEx(x.words(), x.now_ms());
  if (!words) return x.Error(words.error().message);
  Collection& hash = FieldsOf(x);
  if (!MaySetFields(hash, *words)) return x.reply().Integer(0);
  x.reply().Integer(1);
  const FieldWords::Words pairs = words->fields;
  const std::optional<int64_t> deadline_ms = words->deadline_ms;
  if (deadline_ms && EndsAtOnce(x, *deadline_ms)) return SetExpiredFields(x, hash, pairs);
  const bool keeps = (words->flags & kKeepTtl) != 0;
  for (size_t index = 0; index < pairs.size(); index += 2) {
    const auto until_ms = keeps ? hash.GetDeadline(pairs[index]) : deadline_ms;
    hash.Put(pairs[index], pairs[index + 1], x.KeptExpiry(x.Key(1), until_ms.value_or(0)));
  }
  x.Note(kNotifyHash, "hset", x.Key(1));
  if (!deadline_ms) return;
  HelpSweep(hash, pairs.size() / 2);
  NoteFieldsExpire(x, *deadline_ms);
}

constexpr KeyRange kUpdatedHash = OneKey(kKeyReadWrite | kKeyUpdate);
constexpr std::string_view kFieldList = "key FIELDS fields:(numfields:integer field ...)";
constexpr std::string_view kLastDeadline =
    "after a network partition, a field stays until the last expiry that a side gave it";

constexpr CommandRow kFieldExpiryPrograms[] = {
    {"hexpire", -6, kFastWrite, kUpdatedHash, HExpire, "7.4.0",
     "Lets fields of a hash expire in some seconds.",
     "key seconds condition:[NX | XX | GT | LT] FIELDS fields:(numfields:integer field ...)",
     kLastDeadline},
    {"hexpireat", -6, kFastWrite, kUpdatedHash, HExpireAt, "7.4.0",
     "Lets fields of a hash expire at a Unix time.",
     "key unix-time-seconds condition:[NX | XX | GT | LT] "
     "FIELDS fields:(numfields:integer field ...)",
     kLastDeadline},
    {"hexpiretime", -5, kFastRead, OneKey(kReadsKey), HExpireTime, "7.4.0",
     "The Unix times at which fields of a hash expire.", kFieldList},
    {"hgetdel", -5, kFastWrite, OneKey(kKeyReadWrite | kKeyAccess | kKeyDelete), HGetDel, "8.0.0",
     "Reads fields of a hash, and removes them.", kFieldList, kBothMayTake},
    {"hgetex", -5, kFastWrite | kShowsValues, OneKey(kChangesKey), HGetEx, "8.0.0",
     "Reads fields of a hash, and changes when they expire.",
     "key expiration:[EX seconds | PX milliseconds | EXAT unix-time-seconds | "
     "PXAT unix-time-milliseconds | PERSIST] FIELDS fields:(numfields:integer field ...)",
     kLastDeadline},
    {"hpersist", -5, kFastWrite, kUpdatedHash, HPersist, "7.4.0",
     "Lets fields of a hash stay for ever.", kFieldList},
    {"hpexpire", -6, kFastWrite, kUpdatedHash, HPExpire, "7.4.0",
     "Lets fields of a hash expire in some milliseconds.",
     "key milliseconds condition:[NX | XX | GT | LT] FIELDS fields:(numfields:integer field ...)",
     kLastDeadline},
    {"hpexpireat", -6, kFastWrite, kUpdatedHash, HPExpireAt, "7.4.0",
     "Lets fields of a hash expire at a Unix time in milliseconds.",
     "key unix-time-milliseconds condition:[NX | XX | GT | LT] "
     "FIELDS fields:(numfields:integer field ...)",
     kLastDeadline},
    {"hpexpiretime", -5, kFastRead, OneKey(kReadsKey), HPExpireTime, "7.4.0",
     "The Unix times in milliseconds at which fields of a hash expire.", kFieldList},
    {"hpttl", -5, kFastRead, OneKey(kReadsKey), HPTtl, "7.4.0",
     "The milliseconds until fields of a hash expire.", kFieldList, kOwnClock},
    {"hsetex", -6, kFastWrite | kDenyOom, kUpdatedHash, HSetEx, "8.0.0",
     "Sets fields of a hash, and when they expire.",
     "key key-condition:[NX | XX] condition:[FNX | FXX] expiration:[EX seconds | PX milliseconds | "
     "EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] "
     "FIELDS fields:(numfields:integer data:(field value) ...)",
     kLastDeadline},
    {"httl", -5, kFastRead, OneKey(kReadsKey), HTtl, "7.4.0",
     "The seconds until fields of a hash expire.", kFieldList, kOwnClock},
};

}  // namespace

CommandFamily FieldExpiryPrograms() { return {"hash", kFieldExpiryPrograms}; }

}  // namespace cartwheel
