#include "values/rdb/rdb_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kHeaderBytes = 9;
constexpr uint16_t kFirstWithChecksum = 5;
constexpr uint8_t kEarlyModuleType = 6;
constexpr uint8_t kModuleType = 7;
constexpr uint8_t kArrayType = 28;  // of Redis
// What a sibling takes in memory, besides its bytes.
constexpr uint64_t kHeldSiblingBytes = 64;

// A module's id is nine letters of six bits each, and ten bits for its version.
std::string NameOfModule(uint64_t id) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
  std::string name;
  for (int shift = 58; shift >= 10; shift -= 6) name.push_back(kLetters[(id >> shift) & 63]);
  return name;
}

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

// Reads one thing with `read`, a method of DumpReader.
template <typename Value>
Result<Value> TakeOne(RdbInput* input, Value (DumpReader::*read)()) {
  Value value = {};
  const auto taken = input->Take([&](DumpReader* in) {
    value = (in->*read)();
    return true;
  });
  if (!taken) return tl::unexpected(taken.error());
  return value;
}

Result<void> TakeString(RdbInput* input, std::string* text) {
  const auto taken = input->Take([text](DumpReader* in) {
    const std::string_view read = in->String(text);
    if (read.data() != text->data()) text->assign(read);
    return true;
  });
  if (!taken) return tl::unexpected(taken.error());
  return {};
}

Result<void> SkipCounts(RdbInput* input, uint64_t counts) {
  for (; counts > 0; --counts) {
    if (auto count = TakeOne(input, &DumpReader::Count); !count) {
      return tl::unexpected(count.error());
    }
  }
  return {};
}

Result<void> SkipSlotImport(RdbInput* input) {
  std::string job;
  return TakeString(input, &job)
      .and_then([input] { return TakeOne(input, &DumpReader::Count); })
      .and_then([input](uint64_t ranges) {
        return input->Expect(ranges).and_then([&] { return SkipCounts(input, 2 * ranges); });
      });
}

tl::unexpected<Status> Unsupported(std::string_view what) {
  return Error(ErrorCode::kInvalid, fmt::format("Cartwheel cannot load {}", what));
}

// The module's id stands next in the input.
tl::unexpected<Status> RefuseModule(RdbInput* input, std::string_view what) {
  const auto id = TakeOne(input, &DumpReader::Count);
  if (!id) return tl::unexpected(id.error());
  const std::string name = NameOfModule(*id);
  const std::string_view known = name == "vectorset" ? " (Redis's vector sets)" : "";
  return Unsupported(fmt::format("{} of the module {}{}", what, name, known));
}

tl::unexpected<Status> RefuseType(RdbInput* input, RdbFamily family, uint8_t type) {
  if (type == kModuleType || type == kEarlyModuleType) return RefuseModule(input, "a value");
  const bool is_redis = family == RdbFamily::kRedis;
  if (is_redis && type == kArrayType) return Unsupported("an array, a type of Redis 8");
  return Unsupported(fmt::format("type {} of {}: the type is newer, or the file is damaged", type,
                                 is_redis ? "Redis" : "Valkey"));
}

}  // namespace

RdbReader::RdbReader(RdbSource source, RdbPlace from, RdbLimits limits)
    : input_(std::move(source), limits.most_bytes), from_(from), limits_(limits), db_(from.db) {}

Result<void> RdbReader::Next(RdbEntry* entry) {
  if (!failure_) {
    auto read = version_ == 0 ? ReadHeader() : Result<void>();
    if (read) read = ReadEntry(entry);
    if (read) return {};
    failure_ = Located(std::move(read).error());
  }
  return tl::unexpected(*failure_);
}

Status RdbReader::Located(Status status) const {
  status.message += fmt::format(" (at offset {}", offset());
  if (key_state_ == KeyState::kInside) status.message += ", in " + DescribeKey(key_db_, key_);
  if (key_state_ == KeyState::kBehind) status.message += ", after " + DescribeKey(key_db_, key_);
  status.message += ')';
  return status;
}

Result<void> RdbReader::ReadHeader() {
  const auto header = input_.Take([](DumpReader* in) { return !in->Raw(kHeaderBytes).empty(); });
  if (!header && header.error().code != ErrorCode::kCorrupt) return tl::unexpected(header.error());
  const auto of_redis = VersionAfter("REDIS", header.value_or(""));
  const auto version = of_redis ? of_redis : VersionAfter("VALKEY", header.value_or(""));
  family_ = of_redis ? RdbFamily::kRedis : RdbFamily::kValkey;
  if (version && *version != 0 && FamilyOfVersion(*version) == family_) {
    version_ = *version;
    if (from_.offset != 0) input_.JumpTo(from_.offset);
    return {};
  }
  input_.JumpTo(0);
  if (!version) {
    return Error(ErrorCode::kInvalid,
                 "this is no RDB file: it does not begin with REDIS or VALKEY and a version");
  }
  return Unsupported(fmt::format("RDB version {} of {}; it reads Redis's up to {}, and Valkey's {}",
                                 *version, of_redis ? "Redis" : "Valkey", kNewestRedisRdb,
                                 kValkeyRdb));
}

Result<void> RdbReader::ReadEntry(RdbEntry* entry) {
  // An expiry or a sibling belongs to the next key, even if another entry stands between them.
  if (!cutter_ && expires_at_ms_ == 0 && siblings_.empty()) place_ = {offset(), db_};
  entry->place = place_;
  entry->kind = RdbEntry::Kind::kEnd;
  is_complete_ = ended_;
  while (!is_complete_) {
    auto read = cutter_ ? ReadPart(entry)
                        : TakeOne(&input_, &DumpReader::Byte).and_then([&](uint8_t opcode) {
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
      return TakeOne(&input_, &DumpReader::Fixed64).map([&](uint64_t ms) {
        expire(static_cast<int64_t>(ms));
      });
    case kRdbExpirySeconds:
      return TakeOne(&input_, &DumpReader::Fixed32).map([&](uint32_t seconds) {
        expire(int64_t{1000} * static_cast<int32_t>(seconds));
      });
    case kRdbFrequency: return TakeOne(&input_, &DumpReader::Byte).map([](uint8_t) {});
    case kRdbIdle: return SkipCounts(&input_, 1);
    case kRdbResize: return SkipCounts(&input_, 2);
    case kRdbSlotInfo: return SkipCounts(&input_, 3);
    case kRdbSlotImport:
      if (family_ == RdbFamily::kValkey) return SkipSlotImport(&input_);
      return Unsupported("the metadata that a module has put on the next key");
    case kRdbModuleAux: return RefuseModule(&input_, "the data");
    case kRdbEarlyLibrary: return Unsupported("functions of Redis 7.0's release candidates");
    default: return ReadKey(opcode);
  }
}

void RdbReader::Complete(RdbEntry::Kind kind, RdbEntry* entry) {
  entry->kind = kind;
  is_complete_ = true;
}

Result<void> RdbReader::ReadDatabase() {
  const auto db = TakeOne(&input_, &DumpReader::Count);
  if (!db) return tl::unexpected(db.error());
  if (*db > INT32_MAX) return Error(ErrorCode::kCorrupt, "a database's number is damaged");
  db_ = static_cast<uint32_t>(*db);
  return {};
}

Result<void> RdbReader::ReadAux(RdbEntry* entry) {
  if (auto read = TakeString(&input_, &entry->name); !read) return read;
  if (auto read = TakeString(&input_, &entry->text); !read) return read;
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

Result<void> RdbReader::ReadKey(uint8_t type) {
  const auto form = FormOf(family_, type);
  std::string key;
  if (auto read = TakeString(&input_, &key); !read) return read;
  key_ = std::move(key);
  key_db_ = db_;
  key_state_ = KeyState::kInside;
  if (!form) return RefuseType(&input_, family_, type);
  if (form->type != DumpedType::kString && !siblings_.empty()) {
    return Error(ErrorCode::kCorrupt, "siblings stand before a key that is no string");
  }
  cutter_.emplace(*form, limits_);
  return {};
}

Result<void> RdbReader::ReadPart(RdbEntry* entry) {
  CHECK(cutter_.has_value());
  if (auto read = cutter_->Next(&input_, &entry->part); !read) return read;
  entry->name = key_;
  entry->db = db_;
  entry->expires_at_ms = expires_at_ms_;
  entry->siblings = std::exchange(siblings_, {});
  if (entry->part.is_last) {
    cutter_.reset();
    key_state_ = KeyState::kBehind;
    expires_at_ms_ = 0;
    sibling_bytes_ = 0;
  }
  if (!entry->part.is_first || !entry->part.dump.empty()) Complete(RdbEntry::Kind::kKey, entry);
  return {};
}

Result<void> RdbReader::ReadEnd() {
  if (!siblings_.empty()) return Error(ErrorCode::kCorrupt, "no key follows the last siblings");
  ended_ = is_complete_ = true;
  key_state_ = KeyState::kNone;
  if (version_ < kFirstWithChecksum) return {};
  const uint64_t sum = input_.Checksum();
  const auto stated = TakeOne(&input_, &DumpReader::Fixed64);
  if (!stated) return tl::unexpected(stated.error());
  if (*stated == 0 || *stated == sum || from_.offset != 0) return {};
  return Error(ErrorCode::kCorrupt,
               fmt::format("the checksum is wrong: the file says {:016x}, its bytes give {:016x}",
                           *stated, sum));
}

std::string DescribeKey(uint32_t db, std::string_view key) {
  std::string text = "key ";
  AppendQuoted(key.substr(0, kShownBytes), &text);
  return fmt::format("{}{} of database {}", text, key.size() > kShownBytes ? "..." : "", db);
}

Result<uint64_t> CheckRdb(RdbSource source, const OnRdbEntry& on_entry, RdbLimits limits) {
  RdbReader reader(std::move(source), {}, limits);
  RdbEntry entry;
  do {
    auto read = reader.Next(&entry);
    if (read && on_entry) read = on_entry(entry, reader.offset());
    if (!read) return tl::unexpected(std::move(read).error());
  } while (entry.kind != RdbEntry::Kind::kEnd);
  return reader.offset();
}

}  // namespace cartwheel
