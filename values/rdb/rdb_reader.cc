#include "values/rdb/rdb_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/sha1.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kHeaderBytes = 9;
constexpr uint16_t kFirstWithChecksum = 5;
// What a sibling takes in memory, besides its bytes.
constexpr uint64_t kHeldSiblingBytes = 64;

// The version, or nothing if the header is not `magic` and digits.
std::optional<uint16_t> VersionAfter(std::string_view magic, std::string_view header) {
  if (!header.starts_with(magic)) return std::nullopt;
  int version = 0;
  for (const char digit : header.substr(magic.size())) {
    if (digit < '0' || digit > '9') return std::nullopt;
    version = 10 * version + (digit - '0');
  }
  return static_cast<uint16_t>(version);
}

Result<void> TakeString(RdbInput* input, std::string* text) {
  const auto taken = input->Take([text](DumpReader* in) {
    const std::string_view read = in->String(text);
    if (read.data() != text->data()) text->assign(read);
    return true;
  });
  if (!taken) return std::unexpected(taken.error());
  return {};
}

Result<void> SkipCounts(RdbInput* input, uint64_t counts) {
  for (; counts > 0; --counts) {
    if (auto count = input->TakeOne(&DumpReader::Count); !count) {
      return std::unexpected(count.error());
    }
  }
  return {};
}

Result<void> SkipSlotImport(RdbInput* input) {
  std::string job;
  return TakeString(input, &job)
      .and_then([input] { return input->TakeOne(&DumpReader::Count); })
      .and_then([input](uint64_t ranges) {
        return input->Expect(ranges).and_then([&] { return SkipCounts(input, 2 * ranges); });
      });
}

std::unexpected<Status> Unsupported(std::string_view what) {
  return Error(ErrorCode::kInvalid, fmt::format("Cartwheel cannot load {}", what));
}

}  // namespace

RdbReader::RdbReader(RdbSource source, RdbPlace from, RdbLimits limits)
    : file_(std::move(source)),
      input_(file_, limits.most_bytes),
      from_(from),
      limits_(limits),
      db_(from.db) {}

Result<void> RdbReader::Next(RdbEntry* entry) {
  if (!failure_) {
    auto read = version_ == 0 ? OpenIfCompressed().and_then([this] { return ReadHeader(); })
                              : Result<void>();
    if (read) read = ReadEntry(entry);
    if (read) return {};
    failure_ = Located(std::move(read).error());
  }
  return std::unexpected(*failure_);
}

Status RdbReader::Located(Status status) const {
  status.message += fmt::format(" (at offset {}", input_.offset());
  if (compressed_) status.message += " of the expanded bytes";
  if (key_state_ == KeyState::kInside) status.message += ", in " + DescribeKey(key_db_, key_);
  if (key_state_ == KeyState::kBehind) status.message += ", after " + DescribeKey(key_db_, key_);
  if (IsLaterVersion(family_, version_)) {
    status.message += fmt::format("; the file has the later RDB version {}", version_);
  }
  status.message += ')';
  return status;
}

Result<void> RdbReader::OpenIfCompressed() {
  std::string envelope;
  const auto peeked = input_.Take([&envelope](DumpReader* in) {
    DumpReader ahead = *in;
    envelope = ahead.Raw(CompressedRdb::kEnvelopeBytes);
    if (!ahead.ok()) *in = ahead;
    return true;
  });
  if (!peeked && peeked.error().code != ErrorCode::kCorrupt) return std::unexpected(peeked.error());
  if (!envelope.starts_with(kCompressedRdbMagic)) return {};
  return CompressedRdb::Open(envelope, file_)
      .transform([this](std::unique_ptr<CompressedRdb> opened) {
        compressed_ = std::move(opened);
        input_ = RdbInput({std::bind_front(&CompressedRdb::Read, compressed_.get())},
                          limits_.most_bytes);
      });
}

Result<void> RdbReader::ReadHeader() {
  const auto header = input_.Take([](DumpReader* in) { return !in->Raw(kHeaderBytes).empty(); });
  if (!header && (compressed_ || header.error().code != ErrorCode::kCorrupt))
    return std::unexpected(header.error());
  const auto of_redis = VersionAfter("REDIS", header.value_or(""));
  const auto version = of_redis ? of_redis : VersionAfter("VALKEY", header.value_or(""));
  family_ = of_redis ? RdbFamily::kRedis : RdbFamily::kValkey;
  if (!version || *version == 0) {
    input_.JumpTo(0);
    return Error(ErrorCode::kInvalid,
                 "this is no RDB file: it does not begin with REDIS or VALKEY and a version");
  }
  version_ = *version;
  if (from_.offset == 0) return {};
  input_.JumpTo(from_.offset);
  return family_ == RdbFamily::kRedis ? ReadTemplatesOfStart() : Result<void>();
}

// For a reader that begins behind them.
Result<void> RdbReader::ReadTemplatesOfStart() {
  using Kind = RdbEntry::Kind;
  if (!IsLaterVersion(family_, version_)) return {};
  RdbReader first(file_, {}, limits_);
  RdbEntry entry;
  do {
    if (auto read = first.Next(&entry); !read) return read;
  } while (entry.kind != Kind::kKey && entry.kind != Kind::kForeignKey && entry.kind != Kind::kEnd);
  templates_ = std::move(first.templates_);
  return {};
}

Result<void> RdbReader::ReadEntry(RdbEntry* entry) {
  // An expiry or a sibling belongs to the next key, even if another entry stands between them.
  if (!cutter_ && expires_at_ms_ == 0 && siblings_.empty()) place_ = {input_.offset(), db_};
  entry->place = place_;
  entry->kind = RdbEntry::Kind::kEnd;
  is_complete_ = ended_;
  while (!is_complete_) {
    auto read =
        cutter_ ? ReadPart(entry) : input_.TakeOne(&DumpReader::Byte).and_then([&](uint8_t opcode) {
          return ReadOpcode(opcode, entry);
        });
    if (!read) return read;
  }
  return {};
}

Result<void> RdbReader::ReadOpcode(uint8_t opcode, RdbEntry* entry) {
  // A time up to 1970 has passed, whereas 0 would mean never.
  const auto expire = [this](int64_t ms) { expires_at_ms_ = std::max<int64_t>(ms, 1); };
  switch (opcode) {
    case kRdbEnd: return ReadEnd();
    case kRdbSelect: return ReadDatabase();
    case kRdbAux: return ReadAux(entry);
    case kRdbLibrary:
      Complete(RdbEntry::Kind::kLibrary, entry);
      return TakeString(&input_, &entry->text);
    case kRdbExpiryMs:
      return input_.TakeOne(&DumpReader::Fixed64).transform([&](uint64_t ms) {
        expire(static_cast<int64_t>(ms));
      });
    case kRdbExpirySeconds:
      return input_.TakeOne(&DumpReader::Fixed32).transform([&](uint32_t seconds) {
        expire(int64_t{1000} * static_cast<int32_t>(seconds));
      });
    case kRdbFrequency: return input_.TakeOne(&DumpReader::Byte).transform([](uint8_t) {});
    case kRdbIdle: return SkipCounts(&input_, 1);
    case kRdbResize: return SkipCounts(&input_, 2);
    case kRdbSlotInfo: return SkipCounts(&input_, 3);
    case kRdbModuleAux:
      return SkipModuleNote(&input_).transform([&](std::vector<std::string> indexes) {
        if (!indexes.empty()) Complete(RdbEntry::Kind::kForeignIndexes, entry);
        entry->indexes = std::move(indexes);
      });
    case kRdbEarlyLibrary: return Unsupported("functions of Redis 7.0's release candidates");
    default: return ReadOpcodeOfFamily(opcode, entry);
  }
}

Result<void> RdbReader::ReadOpcodeOfFamily(uint8_t opcode, RdbEntry* entry) {
  if (family_ == RdbFamily::kValkey) {
    return opcode == kRdbSlotImport ? SkipSlotImport(&input_) : ReadKey(opcode, entry);
  }
  switch (opcode) {
    case kRdbNoEviction: return {};
    case kRdbTemplate: return templates_.Read(&input_, limits_.most_bytes);
    case kRdbKeyNotes: return SkipKeyNotes(&input_);
    default: return ReadKey(opcode, entry);
  }
}

void RdbReader::Complete(RdbEntry::Kind kind, RdbEntry* entry) {
  entry->kind = kind;
  is_complete_ = true;
}

Result<void> RdbReader::ReadDatabase() {
  const auto db = input_.TakeOne(&DumpReader::Count);
  if (!db) return std::unexpected(db.error());
  if (*db > INT32_MAX) return Error(ErrorCode::kCorrupt, "a database's number is damaged");
  db_ = static_cast<uint32_t>(*db);
  return {};
}

Result<void> RdbReader::ReadAux(RdbEntry* entry) {
  if (auto read = TakeString(&input_, &entry->name); !read) return read;
  if (auto read = TakeString(&input_, &entry->text); !read) return read;
  if (entry->name == kRdbResolvedAux && !siblings_.empty()) {
    is_resolved_ = true;
    return {};
  }
  if (entry->name != kRdbSiblingAux) {
    Complete(RdbEntry::Kind::kAux, entry);
    return {};
  }
  Reader in(entry->text);
  const auto expires_at_ms = static_cast<int64_t>(in.Fixed64());
  if (!in.ok() || expires_at_ms < 0) return Error(ErrorCode::kCorrupt, "a sibling is damaged");
  sibling_bytes_ += kHeldSiblingBytes + in.rest().size();
  if (sibling_bytes_ > limits_.most_bytes) {
    return Error(ErrorCode::kTooMany,
                 fmt::format("the next key's siblings have over {} bytes", limits_.most_bytes));
  }
  siblings_.push_back({expires_at_ms, std::string(in.rest())});
  return {};
}

Result<void> RdbReader::ReadKey(uint8_t type, RdbEntry* entry) {
  const auto form = FormOf(family_, type);
  std::string key;
  if (auto read = TakeString(&input_, &key); !read) return read;
  key_ = std::move(key);
  key_db_ = db_;
  key_state_ = KeyState::kInside;
  if (!form && type != kDumpedModule) {
    return NameForeignValue(family_, type, &input_).and_then([&](const ForeignValue& value) {
      return ReadForeignKey(value, entry);
    });
  }
  if (type != kDumpedString && !siblings_.empty()) {
    return Error(ErrorCode::kCorrupt, "siblings stand before a key that is no string");
  }
  if (!form) return ReadModuleKey(entry);
  cutter_.emplace(*form, limits_);
  return {};
}

Result<void> RdbReader::ReadModuleKey(RdbEntry* entry) {
  ModuleValue value;
  const auto taken = input_.Take([&](DumpReader* in) {
    auto read = ReadModuleValue(in, limits_.most_bytes);
    if (!read) return false;
    value = *std::move(read);
    return true;
  });
  if (!taken) return std::unexpected(taken.error());
  if (!value.foreign.empty()) return ReadForeignKey({kDumpedModule, value.foreign, true}, entry);
  cutter_.emplace(std::move(value), limits_);
  return {};
}

Result<void> RdbReader::ReadForeignKey(const ForeignValue& value, RdbEntry* entry) {
  if (!value.has_known_end) {
    return Unsupported(value.what +
                       ", nor find its end. If the file is not damaged, start its server on it, "
                       "and use `cartwheelctl import redis://... --scan --skip-unknown`");
  }
  if (!limits_.passes_foreign) {
    return Unsupported(value.what + "; `cartwheelctl import --skip-unknown` leaves such keys out");
  }
  if (auto passed = SkipForeignValue(value, &input_); !passed) return passed;
  entry->name = key_;
  entry->db = db_;
  entry->text = value.what;
  siblings_.clear();
  EndKey();
  Complete(RdbEntry::Kind::kForeignKey, entry);
  return {};
}

void RdbReader::EndKey() {
  cutter_.reset();
  key_state_ = KeyState::kBehind;
  expires_at_ms_ = 0;
  sibling_bytes_ = 0;
}

Result<void> RdbReader::ReadPart(RdbEntry* entry) {
  CHECK(cutter_.has_value());
  if (auto read = cutter_->Next(&input_, templates_, &entry->part); !read) return read;
  entry->name = key_;
  entry->db = db_;
  entry->expires_at_ms = expires_at_ms_;
  entry->siblings = std::exchange(siblings_, {});
  entry->is_resolved = std::exchange(is_resolved_, false) && !entry->siblings.empty();
  if (entry->part.is_last) EndKey();
  if (!entry->part.is_first || !entry->part.dump.empty()) Complete(RdbEntry::Kind::kKey, entry);
  return {};
}

Result<void> RdbReader::ReadEnd() {
  if (!siblings_.empty()) return Error(ErrorCode::kCorrupt, "no key follows the last siblings");
  ended_ = is_complete_ = true;
  key_state_ = KeyState::kNone;
  return ReadChecksum().and_then(
      [this] { return compressed_ ? compressed_->Finish(input_.offset()) : Result<void>(); });
}

Result<void> RdbReader::ReadChecksum() {
  if (version_ < kFirstWithChecksum) return {};
  const uint64_t sum = input_.Checksum();
  const auto stated = input_.TakeOne(&DumpReader::Fixed64);
  if (!stated) return std::unexpected(stated.error());
  if (*stated == 0 || *stated == sum || from_.offset != 0) return {};
  return Error(ErrorCode::kCorrupt,
               fmt::format("the checksum is wrong: the file says {:016x}, its bytes give {:016x}",
                           *stated, sum));
}

std::string DescribeKey(uint32_t db, std::string_view key) {
  std::string text = "key ";
  AppendQuoted(key.substr(0, kShownBytes), &text);
  if (key.size() <= kShownBytes) return fmt::format("{} of database {}", text, db);
  // Long keys may have the same beginning.
  return fmt::format("{}... of database {} ({} bytes, SHA1 {})", text, db, key.size(),
                     Sha1Hex(key).substr(0, 12));
}

Result<uint64_t> CheckRdb(RdbSource source, const OnRdbEntry& on_entry, RdbLimits limits) {
  RdbReader reader(std::move(source), {}, limits);
  RdbEntry entry;
  do {
    auto read = reader.Next(&entry);
    if (read && on_entry) read = on_entry(entry, reader.offset());
    if (!read) return std::unexpected(std::move(read).error());
  } while (entry.kind != RdbEntry::Kind::kEnd);
  return reader.offset();
}

}  // namespace cartwheel
