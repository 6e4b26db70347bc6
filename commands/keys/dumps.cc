// DUMP and RESTORE: values in Redis's own format (values/rdb/dumped_value.h). If a key has several
// versions, DUMP writes only the one that clients see. RESTORE also takes the dumps of the first
// release, with all their siblings (legacy/first_dump.h). The two DYN.RESTORE- commands write what
// one RESTORE cannot: the siblings in a backup, and a large collection (migration/loader.h).
#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/key_options.h"
#include "commands/keys/dumped_elements.h"
#include "commands/keys/module_dumps.h"
#include "commands/programs.h"
#include "commands/streams/stream.h"
#include "commands/streams/stream_dumps.h"
#include "commands/strings/large_strings.h"
#include "legacy/first_dump.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/dumped_value.h"

namespace cartwheel {
namespace {

// The work per byte of a dump with short elements.
constexpr uint64_t kDumpedByteWork = 8;
constexpr std::string_view kBusyKey = "BUSYKEY Target key name already exists.";
constexpr std::string_view kChangedBetweenParts =
    "ERR the key was changed, deleted or evicted between two of its parts";

std::string DumpElements(const Execution& x, Collection* elements) {
  const auto is_metered = [](uint64_t) {};  // by the collection and the writer
  const DumpedElements dumped(x.settings(), elements, RdbFamily::kRedis, is_metered);
  DumpWriter out(dumped.type(), x.meter());
  dumped.Write(&out);
  return out.Finish(dumped.version());
}

void Dump(Execution& x) {
  const KeyName key = x.Key(1);
  const KeyType type = x.Peek(key);
  if (!x.Affords(x.StoredBytes(key) * kDumpedByteWork)) return;
  if (type != KeyType::kNone && type != KeyType::kString) {
    Collection& elements = x.Open(key, static_cast<ElementKind>(type));
    if (IsRooted(elements.kind())) return DumpModule(x, &elements);
    return x.reply().Bulk(DumpElements(x, &elements));
  }
  const auto value = x.Get(key);
  if (!value) return x.reply().Null();
  DumpWriter out(kDumpedString, x.meter());
  out.Reserve(value->bytes.size());
  out.String(value->bytes);
  ReplyString(x, out.Finish());
}

std::string_view ErrorOf(const Status& status) {
  switch (status.code) {
    case ErrorCode::kCorrupt: return "ERR DUMP payload version or checksum are wrong";
    default: return "ERR Bad data format";
  }
}

// Not for a string, or a module's value.
ElementKind KindOfDumped(const DumpedValue& value) {
  switch (value.type()) {
    case DumpedType::kList: return ElementKind::kList;
    case DumpedType::kHash: return ElementKind::kHash;
    case DumpedType::kSet: return ElementKind::kSet;
    case DumpedType::kStream: return ElementKind::kStream;
    default: return ElementKind::kSortedSet;
  }
}

// Whether the value is a hash whose fields have all expired by now.
bool HasNoLiveField(const DumpedValue& value, const Execution& x) {
  if (value.earliest_ms() == 0) return false;
  bool has_live_field = false;
  value.ForEach([&](const DumpedValue::Element& field) {
    Spend(x.meter(), kReadElementWork);
    has_live_field = has_live_field || !x.HasPassed(field.expires_at_ms);
  });
  return !has_live_field;
}

// Reads the dump in word 3. If this returns nothing, the program must return.
std::optional<DumpedValue> ReadDumped(Execution& x) {
  const uint64_t most = std::min(x.settings().max_key_bytes, x.settings().max_write_bytes);
  auto value = DumpedValue::Read(x.word(3), most, x.meter());
  if (!value) {
    if (value.error().code != ErrorCode::kTooMany || x.HasRoomFor(most + 1)) {
      x.Error(ErrorOf(value.error()));
    }
  } else if (IsOfModule(value->type())) {
    if (PrepareModule(x, &value->module_value())) return *std::move(value);
  } else if (value->text().size() > x.settings().max_value_bytes) {
    x.Error(kValueTooLong);
  } else if (x.Affords(value->elements() * kWriteElementWork)) {
    return *std::move(value);
  }
  return std::nullopt;
}

void PutElements(Execution& x, const DumpedValue& value, Collection* elements) {
  if (elements->kind() == ElementKind::kStream) return RestoreStream(value.stream(), elements);
  value.ForEach([&](const DumpedValue::Element& element) {
    if (elements->kind() == ElementKind::kSortedSet) {
      elements->PutScore(element.name, element.score);
    } else if (elements->kind() == ElementKind::kList) {
      elements->PushBack(element.name);
    } else if (!x.HasPassed(element.expires_at_ms)) {
      elements->Put(element.name, element.value, x.KeptExpiry(x.Key(1), element.expires_at_ms));
    }
  });
}

void PutDumped(Execution& x, DumpedValue* value, int64_t expires_at_ms) {
  const KeyName key = x.Key(1);
  if (value->type() == DumpedType::kString) {
    return x.Put(key, std::move(value->text()), expires_at_ms);
  }
  // An expiry needs the root first.
  const bool is_rooted = IsOfModule(value->type());
  Collection& elements =
      is_rooted ? RestoreModule(x, value->module_value()) : x.Renew(key, KindOfDumped(*value));
  if (expires_at_ms != 0) elements.SetExpiry(x.KeptExpiry(key, expires_at_ms));
  if (!is_rooted) PutElements(x, *value, &elements);
}

// Replies, and replaces the key with what `put` writes. An expired value is not written.
template <typename Put>
void ReplaceRestored(Execution& x, bool taken, bool has_expired, const Put& put) {
  const KeyName key = x.Key(1);
  x.reply().Ok();
  if (taken) x.Remove(key);
  if (has_expired) {
    if (taken) x.Note(kNotifyGeneric, "del", key);
    return;
  }
  put();
  x.Note(kNotifyGeneric, "restore", key);
}

// The versions stand newest first.
void RestoreVersions(Execution& x, bool taken, Versions versions) {
  size_t bytes = 0;
  for (const SiblingCopy& version : versions) {
    if (version.bytes.size() > x.settings().max_value_bytes) return x.Error(kValueTooLong);
    bytes += version.bytes.size();
  }
  if (!x.HasRoomFor(bytes)) return;
  versions.erase(
      std::remove_if(versions.begin(), versions.end(),
                     [&x](const SiblingCopy& one) { return x.HasPassed(one.expires_at_ms); }),
      versions.end());
  ReplaceRestored(x, taken, versions.empty(),
                  [&] { x.PutVersions(x.Key(1), std::move(versions)); });
}

void RestoreFirstDump(Execution& x, bool taken, int64_t expires_at_ms) {
  const auto values = legacy::ReadFirstDump(x.word(3), x.settings().siblings_max);
  if (!values && values.error().code == ErrorCode::kTooMany) {
    return x.Error("TOOMANYSIBLINGS " + values.error().message);
  }
  if (!values) return x.Error(ErrorOf(values.error()));
  Versions versions;
  for (const std::string_view value : *values) versions.push_back({expires_at_ms, value});
  RestoreVersions(x, taken, std::move(versions));
}

// RESTORE key ttl dump [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]. IDLETIME and FREQ
// are ignored. As in Redis, the check for an existing key comes before reading the dump.
void Restore(Execution& x) {
  const auto options = ParseRestoreOptions(x.words().subspan(4));
  if (!options) return x.Error(options.error().message);
  const bool taken = x.Exists(x.Key(1));
  if (taken && !options->replace) return x.Error(kBusyKey);
  const auto expires_at_ms = RestoreTime(x.word(2), options->absolute_ttl, x.now_ms());
  if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
  if (!x.Affords(x.word(3).size() * kDumpedByteWork)) return;
  if (legacy::IsFirstDump(x.word(3))) return RestoreFirstDump(x, taken, *expires_at_ms);
  auto value = ReadDumped(x);
  if (!value) return;
  const bool has_expired = x.HasPassed(*expires_at_ms) || HasNoLiveField(*value, x);
  ReplaceRestored(x, taken, has_expired, [&] { PutDumped(x, &*value, *expires_at_ms); });
}

// DYN.RESTORE-SIBLINGS key NX|REPLACE unix-time-ms value [unix-time-ms value ...]
void RestoreSiblings(Execution& x) {
  const bool replace = EqualsIgnoreCase(x.word(2), "REPLACE");
  if ((!replace && !EqualsIgnoreCase(x.word(2), "NX")) || x.word_count() % 2 == 0) {
    return x.Error("ERR syntax error");
  }
  const bool taken = x.Exists(x.Key(1));
  if (taken && !replace) return x.Error(kBusyKey);
  if ((x.word_count() - 3) / 2 > x.settings().siblings_max) {
    return x.Error("TOOMANYSIBLINGS the key would have more siblings than siblings-max");
  }
  Versions versions;
  size_t bytes = 0;
  for (size_t index = 3; index < x.word_count(); index += 2) {
    const auto expires_at_ms = RestoreTime(x.word(index), true, x.now_ms());
    if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
    bytes += x.word(index + 1).size();
    if (!x.AffordsCopy(bytes)) return;
    versions.push_back({*expires_at_ms, x.KeepWord(index + 1)});
  }
  RestoreVersions(x, taken, std::move(versions));
}

// DYN.RESTORE-PART key position dump. `position` counts the elements of the earlier parts. It lets
// a part of a list or a stream come twice, and shows that the earlier parts are still there.
void RestorePart(Execution& x) {
  const auto position = ParseInteger(x.word(2));
  if (!position || *position < 0) return x.Error(kNotAnInteger);
  if (!x.Affords(x.word(3).size() * kDumpedByteWork)) return;
  auto value = ReadDumped(x);
  if (!value) return;
  if (value->type() == DumpedType::kString) return x.Error("ERR a string has no parts");
  if (value->type() == DumpedType::kJson) return x.Error("ERR a document has no parts");
  if (value->type() == DumpedType::kBloom) {
    if (!RestoreBloomPart(x, value->module_value())) return x.Error(kChangedBetweenParts);
    x.Note(kNotifyGeneric, "restore", x.Key(1));
    return x.reply().Ok();
  }
  Collection& elements = x.Open(x.Key(1), KindOfDumped(*value));
  const bool is_stream = elements.kind() == ElementKind::kStream;
  const auto earlier = static_cast<uint64_t>(*position);
  const uint64_t present = is_stream ? Stream(&elements).Length() : elements.Count();
  const uint64_t added = is_stream ? value->stream().entries.size() : value->elements();
  const bool has_order = is_stream || elements.kind() == ElementKind::kList;
  if (has_order && added > 0 && present == earlier + added) return x.reply().Ok();
  if (has_order ? present != earlier : present == 0 && earlier > 0) {
    return x.Error(kChangedBetweenParts);
  }
  PutElements(x, *value, &elements);
  x.Note(kNotifyGeneric, "restore", x.Key(1));
  x.reply().Ok();
}

constexpr uint32_t kRestoring = kValueWrite | kDangerous;
constexpr KeyRange kRestoredKey = OneKey(kKeyOverwrite | kKeyUpdate);
constexpr std::string_view kRestoreSyntax =
    "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]";
constexpr std::string_view kRestoreDifference =
    "ignores IDLETIME and FREQ; of the types of modules it takes only JSON and Bloom filters";

constexpr CommandRow kDumpPrograms[] = {
    {"dump", 2, kReadonly, OneKey(kReadsKey), Dump, "2.6.0",
     "The value of a key as bytes for RESTORE, here or in Redis.", "key"},
    {"dyn.restore-part", 4, kRestoring, OneKey(kKeyReadWrite | kKeyUpdate), RestorePart, "7.0.0",
     "Adds the elements of a DUMP to a collection that RESTORE has begun.",
     "key position:integer serialized-value"},
    {"dyn.restore-siblings", -5, kRestoring, kRestoredKey, RestoreSiblings, "7.0.0",
     "Makes a string with several siblings, the newest first.",
     "key condition:(NX | REPLACE) (unix-time-milliseconds value) ..."},
    {"restore", -4, kRestoring, kRestoredKey, Restore, "2.6.0",
     "Makes a key from a DUMP of Cartwheel, Redis or Valkey.", kRestoreSyntax, kRestoreDifference},
};

constexpr CommandRow kMigrationPrograms[] = {
    {"restore-asking", -4, kRestoring | kAskingFlag, kRestoredKey, Restore, "3.0.0",
     "RESTORE, as MIGRATE sends it from a node of Redis Cluster.", kRestoreSyntax,
     kRestoreDifference},
};

}  // namespace

CommandFamily DumpPrograms() { return {"generic", kDumpPrograms}; }
CommandFamily MigrationPrograms() { return {"server", kMigrationPrograms}; }

}  // namespace cartwheel
