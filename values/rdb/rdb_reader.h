// RdbReader: reads an RDB file of Redis or Valkey entry by entry, and checks every byte. It gives
// each value as a DUMP payload, and a large collection as several (values/rdb/value_cutter.h). So
// its memory does not grow with the file. It does no I/O of its own. One thread.
//
//   RdbReader reader(source);
//   for (RdbEntry entry;;) {
//     if (auto read = reader.Next(&entry); !read) return read.error();
//     if (entry.kind == RdbEntry::Kind::kEnd) break;
//   }
//
// The checksum stands at the file's end. So call CheckRdb before you write anything of a file.
// The grammar is in values/rdb/rdb_format.h.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "values/rdb/compact_hash.h"
#include "values/rdb/compressed_rdb.h"
#include "values/rdb/foreign_data.h"
#include "values/rdb/rdb_format.h"
#include "values/rdb/rdb_input.h"
#include "values/rdb/value_cutter.h"

namespace cartwheel {

// A place between two entries, at which another reader can continue. The default is the start. In
// a compressed file, the offset counts the expanded bytes.
struct RdbPlace {
  uint64_t offset = 0;
  uint32_t db = 0;

  bool operator==(const RdbPlace&) const = default;
};

struct RdbSibling {
  int64_t expires_at_ms = 0;
  std::string bytes;
};

struct RdbEntry {
  enum class Kind : uint8_t { kKey, kForeignKey, kLibrary, kForeignIndexes, kAux, kEnd };

  Kind kind = Kind::kEnd;
  RdbPlace place;    // before the entry; for all parts of a key, before the key
  std::string name;  // of the key or the AUX field
  std::string text;  // of the library or the AUX field; of a foreign key, what it holds
  std::vector<std::string> indexes;  // their names, as SkipModuleNote gives them

  // Only for a key:
  uint32_t db = 0;
  int64_t expires_at_ms = 0;         // absolute; 0 is none
  std::vector<RdbSibling> siblings;  // the further ones of a string, oldest first
  bool is_resolved = false;          // those are all its versions, and `part` is their result
  ValuePart part;                    // the value, or one part of it
};

class RdbReader {
 public:
  // A reader that begins in the middle cannot check the checksum.
  explicit RdbReader(RdbSource source, RdbPlace from = {}, RdbLimits limits = {});

  // Reads the next entry, or the next part of a key. Skips empty collections, as Redis does, and
  // most notes of modules. At the end it gives kEnd, again and again. An error names the offset and
  // the key, and is final:
  //   kCorrupt: the file is damaged or cut short.
  //   kInvalid: it is no RDB file, or has a key of a type that Cartwheel lacks.
  //   kTooMany: a string is longer than the limit.
  //   Any error of the source.
  Result<void> Next(RdbEntry* entry);

  // How far the file is read. After kEnd this is the length of the RDB, where an AOF continues.
  uint64_t offset() const { return compressed_ ? compressed_->file_offset() : input_.offset(); }

 private:
  Result<void> OpenIfCompressed();
  Result<void> ReadHeader();
  Result<void> ReadTemplatesOfStart();
  Result<void> ReadEntry(RdbEntry* entry);
  Result<void> ReadOpcode(uint8_t opcode, RdbEntry* entry);
  Result<void> ReadOpcodeOfFamily(uint8_t opcode, RdbEntry* entry);
  Result<void> ReadDatabase();
  Result<void> ReadAux(RdbEntry* entry);
  Result<void> ReadKey(uint8_t type, RdbEntry* entry);
  Result<void> ReadModuleKey(RdbEntry* entry);
  Result<void> ReadForeignKey(const ForeignValue& value, RdbEntry* entry);
  void EndKey();
  Result<void> ReadPart(RdbEntry* entry);
  Result<void> ReadEnd();
  Result<void> ReadChecksum();
  void Complete(RdbEntry::Kind kind, RdbEntry* entry);
  Status Located(Status status) const;

  RdbSource file_;
  std::unique_ptr<CompressedRdb> compressed_;  // if it is set, the input reads from it
  RdbInput input_;
  RdbPlace from_;
  RdbLimits limits_;
  uint16_t version_ = 0;  // 0 until the header is read
  RdbFamily family_ = RdbFamily::kRedis;
  uint32_t db_ = 0;
  bool ended_ = false;
  std::optional<Status> failure_;
  HashTemplates templates_;

  // The entry that is being read.
  RdbPlace place_;
  bool is_complete_ = false;
  int64_t expires_at_ms_ = 0;
  std::vector<RdbSibling> siblings_;
  uint64_t sibling_bytes_ = 0;
  bool is_resolved_ = false;
  std::string key_;  // the last one, for errors too
  uint32_t key_db_ = 0;
  enum class KeyState : uint8_t { kNone, kInside, kBehind } key_state_ = KeyState::kNone;
  std::optional<ValueCutter> cutter_;  // while the key has more parts
};

// For messages: `key "a\n" of database 0`. A long key is cut short.
std::string DescribeKey(uint32_t db, std::string_view key);

// Reads a whole file, and keeps nothing. Returns the length of the RDB, where an AOF continues. The
// errors are those of RdbReader::Next. Calls `on_entry`, if given, with each entry and the reader's
// offset. Its error ends the check.
using OnRdbEntry = std::function<Result<void>(const RdbEntry& entry, uint64_t offset)>;
Result<uint64_t> CheckRdb(RdbSource source, const OnRdbEntry& on_entry = {}, RdbLimits limits = {});

}  // namespace cartwheel
