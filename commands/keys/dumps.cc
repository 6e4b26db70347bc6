// DUMP and RESTORE: values in Redis's own format (values/rdb/dumped_value.h). If a key has several
// versions, DUMP writes only the one that clients see. RESTORE also takes the dumps of the first
// release, with all their siblings (legacy/first_dump.h).
#include <utility>

#include "commands/collections/listed_order.h"
#include "commands/execution.h"
#include "commands/key_options.h"
#include "commands/programs.h"
#include "commands/streams/stream_dumps.h"
#include "commands/strings/large_strings.h"
#include "legacy/first_dump.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/dumped_value.h"

namespace cartwheel {
namespace {

// The work per byte of a dump with short elements.
constexpr uint64_t kDumpedByteWork = 8;

uint8_t DumpedTypeOf(ElementKind kind) {
  switch (kind) {
    case ElementKind::kHash: return kDumpedHash;
    case ElementKind::kSet: return kDumpedSet;
    case ElementKind::kList: return kDumpedList;
    default: return kDumpedSortedSet;
  }
}

std::string DumpElements(const Execution& x, Collection* elements) {
  if (elements->kind() == ElementKind::kStream) return DumpOfStream(elements);
  DumpWriter out(DumpedTypeOf(elements->kind()), x.meter());
  out.Count(elements->Count());
  if (elements->kind() == ElementKind::kHash) {
    VisitListed(x, *elements, [&](Collection::Cursor& at) {
      out.String(at.name());
      out.String(at.value());
    });
    return out.Finish();
  }
  for (auto at = elements->First(); !at.AtEnd(); at.Next()) {
    out.String(elements->kind() == ElementKind::kList ? at.value() : at.name());
    if (elements->kind() == ElementKind::kSortedSet) out.Score(at.score());
  }
  return out.Finish();
}

void Dump(Execution& x) {
  const KeyName key = x.Key(1);
  const KeyType type = x.Peek(key);
  if (!x.Affords(x.StoredBytes(key) * kDumpedByteWork)) return;
  if (type != KeyType::kNone && type != KeyType::kString) {
    return x.reply().Bulk(DumpElements(x, &x.Open(key, static_cast<ElementKind>(type))));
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

void PutElements(const DumpedValue& value, int64_t expires_at_ms, Collection* elements) {
  if (expires_at_ms != 0) elements->SetExpiry(expires_at_ms);
  value.ForEach([&](const DumpedValue::Element& element) {
    if (elements->kind() == ElementKind::kSortedSet) {
      elements->PutScore(element.name, element.score);
    } else if (elements->kind() == ElementKind::kList) {
      elements->PushBack(element.name);
    } else {
      elements->Put(element.name, element.value);
    }
  });
}

void PutDumped(Execution& x, DumpedValue* value, int64_t expires_at_ms) {
  const KeyName key = x.Key(1);
  switch (value->type()) {
    case DumpedValue::Type::kString: return x.Put(key, std::move(value->text()), expires_at_ms);
    case DumpedValue::Type::kList:
      return PutElements(*value, expires_at_ms, &x.Renew(key, ElementKind::kList));
    case DumpedValue::Type::kHash:
      return PutElements(*value, expires_at_ms, &x.Renew(key, ElementKind::kHash));
    case DumpedValue::Type::kSet:
      return PutElements(*value, expires_at_ms, &x.Renew(key, ElementKind::kSet));
    case DumpedValue::Type::kStream:
      return RestoreStream(value->stream(), expires_at_ms, &x.Renew(key, ElementKind::kStream));
    case DumpedValue::Type::kSortedSet:
      return PutElements(*value, expires_at_ms, &x.Renew(key, ElementKind::kSortedSet));
  }
}

// Replies, and replaces the key with what `put` writes. An expired value is not written.
template <typename Put>
void ReplaceRestored(Execution& x, bool taken, int64_t expires_at_ms, const Put& put) {
  const KeyName key = x.Key(1);
  x.reply().Ok();
  if (taken) x.Remove(key);
  if (expires_at_ms != 0 && expires_at_ms <= x.now_ms()) {
    if (taken) x.Note(kNotifyGeneric, "del", key);
    return;
  }
  put();
  x.Note(kNotifyGeneric, "restore", key);
}

void RestoreSiblings(Execution& x, bool taken, int64_t expires_at_ms) {
  const auto values = legacy::ReadFirstDump(x.word(3), x.settings().siblings_max);
  if (!values && values.error().code == ErrorCode::kTooMany) {
    return x.Error("TOOMANYSIBLINGS " + values.error().message);
  }
  if (!values) return x.Error(ErrorOf(values.error()));
  size_t bytes = 0;
  for (const std::string_view value : *values) {
    if (value.size() > x.settings().max_value_bytes) return x.Error(kValueTooLong);
    bytes += value.size();
  }
  if (!x.HasRoomFor(bytes)) return;
  ReplaceRestored(x, taken, expires_at_ms, [&] {
    Versions versions;
    for (const std::string_view value : *values) versions.push_back({expires_at_ms, value});
    x.PutVersions(x.Key(1), std::move(versions));
  });
}

// RESTORE key ttl dump [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]. IDLETIME and FREQ
// are ignored. As in Redis, the check for an existing key comes before reading the dump.
void Restore(Execution& x) {
  const auto options = ParseRestoreOptions(x.words().subspan(4));
  if (!options) return x.Error(options.error().message);
  const bool taken = x.Exists(x.Key(1));
  if (taken && !options->replace) return x.Error("BUSYKEY Target key name already exists.");
  const auto expires_at_ms = RestoreTime(x.word(2), options->absolute_ttl, x.now_ms());
  if (!expires_at_ms) return x.Error(expires_at_ms.error().message);
  if (!x.Affords(x.word(3).size() * kDumpedByteWork)) return;
  if (legacy::IsFirstDump(x.word(3))) return RestoreSiblings(x, taken, *expires_at_ms);
  const uint64_t most = std::min(x.settings().max_key_bytes, x.settings().max_write_bytes);
  auto value = DumpedValue::Read(x.word(3), most, x.meter());
  if (!value && value.error().code == ErrorCode::kTooMany && !x.HasRoomFor(most + 1)) return;
  if (!value) return x.Error(ErrorOf(value.error()));
  if (value->text().size() > x.settings().max_value_bytes) return x.Error(kValueTooLong);
  if (!x.Affords(value->elements() * kWriteElementWork)) return;
  ReplaceRestored(x, taken, *expires_at_ms, [&] { PutDumped(x, &*value, *expires_at_ms); });
}

constexpr CommandRow kDumpPrograms[] = {
    {"dump", 2, kReadonly, OneKey(kReadsKey), Dump, "2.6.0",
     "The value of a key as bytes for RESTORE, here or in Redis.", "key"},
    {"restore", -4, kValueWrite | kDangerous, OneKey(kKeyOverwrite | kKeyUpdate), Restore, "2.6.0",
     "Makes a key from a DUMP of Cartwheel or Redis.",
     "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
     "ignores IDLETIME and FREQ; refuses the types of modules"},
};

}  // namespace

CommandFamily DumpPrograms() { return {"generic", kDumpPrograms}; }

}  // namespace cartwheel
