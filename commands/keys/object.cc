// OBJECT and MEMORY USAGE: the internals of a value, as Redis would report them for the same data.
// Cartwheel itself keeps a string as its bytes and a collection in blocks, and shares nothing. Only
// the memory engine records accesses.
#include <algorithm>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "values/rdb/listpack_writer.h"

namespace cartwheel {
namespace {

// After a SET, Redis keeps a number as an integer, and a short string beside its header.
constexpr size_t kMostIntegerBytes = 20;
constexpr size_t kMostEmbeddedBytes = 44;
// Redis shares small numbers, and reports a fixed reference count for them.
constexpr int64_t kSharedIntegers = 10000;
constexpr int64_t kSharedCount = INT32_MAX;
// The size of a record's head: version, hash, checksum, flags, mark, db (storage/record.h).
constexpr size_t kRecordHeadBytes = 1 + 8 + 4 + 1 + 8 + 1;

std::optional<int64_t> IntegerOf(std::string_view bytes) {
  return bytes.size() > kMostIntegerBytes ? std::nullopt : ParseInteger(bytes);
}

std::string_view EncodingOf(std::string_view string) {
  if (IntegerOf(string)) return "int";
  return string.size() <= kMostEmbeddedBytes ? "embstr" : "raw";
}

// Enough bytes to tell the encoding.
std::optional<std::string> StartOfString(Execution& x) {
  const auto string = x.GetString(x.Key(2));
  if (!string) return std::nullopt;
  std::string room;
  return std::string(string->Read({0, kMostEmbeddedBytes + 1}, &room));
}

bool HasOnlyIntegers(Collection* set) {
  for (auto at = set->First(); !at.AtEnd(); at.Next()) {
    if (!ParseInteger(at.name())) return false;
  }
  return true;
}

bool HasOnlyShort(Collection* elements, uint64_t most_bytes) {
  const bool has_texts = elements->kind() == ElementKind::kHash;
  for (auto at = elements->First(); !at.AtEnd(); at.Next()) {
    if (at.name().size() > most_bytes) return false;
    if (has_texts && at.value().size() > most_bytes) return false;
  }
  return true;
}

// A limit of 0 or more counts elements, which may then take 8 KiB.
bool FitsOneListpack(Collection* list, int64_t limit) {
  if (limit >= 0 && std::cmp_greater(list->Count(), std::max<int64_t>(limit, 1))) return false;
  const size_t most_bytes = size_t{2048} << (limit >= 0 ? 2 : std::min<int64_t>(-limit, 5));
  size_t bytes = kEmptyListpackBytes;
  for (auto at = list->First(); !at.AtEnd() && bytes <= most_bytes; at.Next()) {
    bytes += ListpackBytesOf(at.value());
  }
  return bytes <= most_bytes;
}

std::string_view EncodingOf(Collection* elements, const ProgramSettings& settings) {
  if (elements->kind() == ElementKind::kList) {
    const bool is_packed = FitsOneListpack(elements, settings.values.list_max_listpack_size);
    return is_packed ? "listpack" : "quicklist";
  }
  if (elements->kind() == ElementKind::kStream) return "stream";
  if (IsRooted(elements->kind())) return "raw";
  const size_t count = elements->Count();
  if (elements->kind() == ElementKind::kSet) {
    const bool is_small = count <= settings.values.set_max_intset_entries;
    if (is_small && HasOnlyIntegers(elements)) return "intset";
    const bool is_packed = count <= settings.values.set_max_listpack_entries &&
                           HasOnlyShort(elements, settings.values.set_max_listpack_value);
    return is_packed ? "listpack" : "hashtable";
  }
  const bool is_hash = elements->kind() == ElementKind::kHash;
  const uint64_t most = is_hash ? settings.values.hash_max_listpack_entries
                                : settings.values.zset_max_listpack_entries;
  const uint64_t most_bytes =
      is_hash ? settings.values.hash_max_listpack_value : settings.values.zset_max_listpack_value;
  if (count <= most && HasOnlyShort(elements, most_bytes)) {
    return elements->FirstDeadline() != 0 ? "listpackex" : "listpack";
  }
  return is_hash ? "hashtable" : "skiplist";
}

bool HoldsElements(KeyType type) { return type != KeyType::kNone && type != KeyType::kString; }

void Encoding(Execution& x) {
  const KeyType type = x.Peek(x.Key(2));
  if (HoldsElements(type)) {
    Collection& elements = x.Open(x.Key(2), static_cast<ElementKind>(type));
    return x.reply().Bulk(EncodingOf(&elements, x.settings()));
  }
  const auto start = StartOfString(x);
  if (!start) return x.reply().Null();
  x.reply().Bulk(EncodingOf(*start));
}

void ObjectRefcount(Execution& x) {
  if (HoldsElements(x.Peek(x.Key(2)))) return x.reply().Integer(1);
  const auto start = StartOfString(x);
  if (!start) return x.reply().Null();
  const auto number = IntegerOf(*start);
  const bool shared = number && *number >= 0 && *number < kSharedIntegers;
  x.reply().Integer(shared ? kSharedCount : 1);
}

void RefuseUnderPolicy(Execution& x, const std::string& what) {
  x.Error("ERR An LFU maxmemory policy is " + what +
          " not tracked. Please note that when switching between policies at runtime LRU and LFU "
          "data will take some time to adjust.");
}

void Frequency(Execution& x) {
  if (!x.Exists(x.Key(2))) return x.reply().Null();
  if (x.settings().counts_uses) return x.reply().Integer(x.UseOf(x.Key(2)).frequency);
  RefuseUnderPolicy(x, "not selected, access frequency");
}

void IdleTime(Execution& x) {
  if (!x.Exists(x.Key(2))) return x.reply().Null();
  if (x.settings().counts_uses) return RefuseUnderPolicy(x, "selected, idle time");
  x.reply().Integer(x.UseOf(x.Key(2)).idle_s);
}

constexpr KeyRange kSecondArgument = {2, 2, 1, kKeyRead};

constexpr CommandRow kObjectTable[] = {
    {"object|encoding", 3, kReadonly | kPeeks, kSecondArgument, Encoding, "2.2.3",
     "How Redis would keep the value.", "key",
     "depends only on the current value: a short string is embstr even after APPEND, and a "
     "collection that shrinks gets its compact encoding back"},
    {"object|freq", 3, kReadonly | kPeeks, kSecondArgument, Frequency, "4.0.0",
     "How often a key is used, under an LFU policy.", "key"},
    {"object|idletime", 3, kReadonly | kPeeks, kSecondArgument, IdleTime, "2.2.3",
     "Seconds since a key was used.", "key", "with the lmdb engine, the time since the last write"},
    {"object|refcount", 3, kReadonly | kPeeks, kSecondArgument, ObjectRefcount, "2.2.3",
     "The reference count as in Redis: 1, or 2147483647 for small numbers.", "key"},
};

constexpr CommandRow kObjectPrograms[] = {
    {"object", -2, 0, kNoKeys, nullptr, "2.2.3",
     "Shows the internals of a value, in Redis's terms.", "", "", kObjectTable},
};

}  // namespace

// MEMORY USAGE key [SAMPLES n]: SAMPLES is ignored, because the full size is known.
void MemoryUsage(Execution& x) {
  for (size_t index = 3; index < x.word_count(); index += 2) {
    if (!EqualsIgnoreCase(x.word(index), "SAMPLES") || index + 1 == x.word_count()) {
      return x.Error("ERR syntax error");
    }
    const auto samples = ParseInteger(x.word(index + 1));
    if (!samples) return x.Error(kNotAnInteger);
    if (*samples < 0) return x.Error("ERR syntax error");
  }
  if (!x.Exists(x.Key(2))) return x.reply().Null();
  x.reply().Integer(
      static_cast<int64_t>(kRecordHeadBytes + x.EncodedBytes(x.Key(2)) + x.word(2).size()));
}

CommandFamily ObjectPrograms() { return {"generic", kObjectPrograms}; }

}  // namespace cartwheel
