// Commands on keys of any type: DEL, EXISTS, TYPE, and the EXPIRE and TTL families.
#include <algorithm>

#include "commands/execution.h"
#include "commands/key_options.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

void Del(Execution& x) {
  int64_t deleted = 0;
  for (size_t index = 1; index < x.word_count(); ++index) {
    const KeyName key = x.Key(index);
    if (!x.Exists(key)) continue;
    x.Remove(key);
    x.Note(kNotifyGeneric, "del", key);
    ++deleted;
  }
  x.reply().Integer(deleted);
}

void Exists(Execution& x) {
  int64_t existing = 0;
  for (size_t index = 1; index < x.word_count(); ++index)
    existing += x.Exists(x.Key(index)) ? 1 : 0;
  x.reply().Integer(existing);
}

void Type(Execution& x) { x.reply().Simple(NameOf(x.TypeOf(x.Key(1)))); }

void SetTime(Execution& x, bool seconds, bool absolute) {
  const auto flags = ParseExpireConditions(x.words().subspan(3));
  if (!flags) return x.Error(flags.error().message);
  const auto time = ExpireCommandTime({true, seconds, absolute, x.word(2)}, x.name(), x.now_ms());
  if (!time) return x.Error(time.error().message);
  const KeyName key = x.Key(1);
  if (!x.Exists(key) || !MayExpire(*flags, x.ExpiryOf(key), *time)) return x.reply().Integer(0);
  x.SetExpiry(x.Key(1), *time);
  x.reply().Integer(1);
}
void Expire(Execution& x) { SetTime(x, true, false); }
void PExpire(Execution& x) { SetTime(x, false, false); }
void ExpireAt(Execution& x) { SetTime(x, true, true); }
void PExpireAt(Execution& x) { SetTime(x, false, true); }

void Persist(Execution& x) {
  if (x.ExpiryOf(x.Key(1)) == 0) return x.reply().Integer(0);
  x.SetExpiry(x.Key(1), 0);
  x.reply().Integer(1);
}

void ReplyTime(Execution& x, bool seconds, bool absolute) {
  if (!x.Exists(x.Key(1))) return x.reply().Integer(-2);
  const int64_t expires_at_ms = x.ExpiryOf(x.Key(1));
  if (expires_at_ms == 0) return x.reply().Integer(-1);
  const int64_t ms = std::max<int64_t>(0, expires_at_ms - (absolute ? 0 : x.now_ms()));
  // Round without adding 500 first, which could overflow.
  x.reply().Integer(seconds ? ms / 1000 + (ms % 1000 >= 500 ? 1 : 0) : ms);
}
void Ttl(Execution& x) { ReplyTime(x, true, false); }
void PTtl(Execution& x) { ReplyTime(x, false, false); }
void ExpireTime(Execution& x) { ReplyTime(x, true, true); }
void PExpireTime(Execution& x) { ReplyTime(x, false, true); }

constexpr CommandRow kKeyPrograms[] = {
    {"del", -2, kWrite, AllKeys(kKeyRemove | kKeyDelete), Del, "1.0.0", "Deletes keys.", "key ...",
     kEachForItself},
    {"exists", -2, kFastRead | kPeeks, AllKeys(kKeyRead), Exists, "1.0.0",
     "Counts which of the keys have a value.", "key ...", kEachForItself},
    {"expire", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), Expire, "1.0.0",
     "Sets a key's time to live, in seconds.", "key seconds condition:[NX | XX | GT | LT]",
     kOwnClock},
    {"expireat", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), ExpireAt, "1.2.0",
     "Sets a key's expiry, in seconds since 1970.",
     "key unix-time-seconds condition:[NX | XX | GT | LT]", kOwnClock},
    {"expiretime", 2, kFastRead | kPeeks, OneKey(kReadsKey), ExpireTime, "7.0.0",
     "The second since 1970 at which a key expires.", "key"},
    {"persist", 2, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), Persist, "2.2.0",
     "Removes a key's expiry.", "key"},
    {"pexpire", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), PExpire, "2.6.0",
     "Sets a key's time to live, in milliseconds.",
     "key milliseconds condition:[NX | XX | GT | LT]", kOwnClock},
    {"pexpireat", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyUpdate), PExpireAt, "2.6.0",
     "Sets a key's expiry, in milliseconds since 1970.",
     "key unix-time-milliseconds condition:[NX | XX | GT | LT]", kOwnClock},
    {"pexpiretime", 2, kFastRead | kPeeks, OneKey(kReadsKey), PExpireTime, "7.0.0",
     "The millisecond since 1970 at which a key expires.", "key"},
    {"pttl", 2, kFastRead | kPeeks, OneKey(kReadsKey), PTtl, "2.6.0",
     "Milliseconds until a key expires.", "key"},
    {"touch", -2, kFastRead, AllKeys(kKeyRead), Exists, "3.2.1",
     "Counts which of the keys have a value.", "key ...", kEachForItself},
    {"ttl", 2, kFastRead | kPeeks, OneKey(kReadsKey), Ttl, "1.0.0", "Seconds until a key expires.",
     "key"},
    {"type", 2, kFastRead | kPeeks, OneKey(kKeyRead), Type, "1.0.0", "The type of a value.", "key"},
    {"unlink", -2, kFastWrite, AllKeys(kKeyRemove | kKeyDelete), Del, "4.0.0", "Deletes keys.",
     "key ...", kEachForItself},
};

}  // namespace

CommandFamily KeyPrograms() { return {"generic", kKeyPrograms}; }

}  // namespace cartwheel
