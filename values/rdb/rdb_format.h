// The format of RDB files: their families, versions and opcodes. Redis and Valkey give different
// meanings to types from 22 on, so a type means something only together with its family.
//
// Grammar (count, string as in values/rdb/dump_reader.h; value as in values/rdb/dumped_value.h):
//   file    := ( "REDIS" digits:4 | "VALKEY" digits:3 ) { entry } 0xff [ checksum:fixed64 ]
//   entry   := { sibling } [ expiry ] [ use ] type:byte key:string value
//            | 0xfe db:count                           the keys that follow are in this database
//            | 0xfb keys:count expiring:count          a hint for the database's size
//            | 0xfa name:string text:string            AUX: a note, such as the server's version
//            | 0xf5 library:string                     the code of functions
//            | 0xf4 slot:count keys:count expiring:count
//            | 0xf3 job:string count { first:count last:count }    Valkey: slots that it imports
//   expiry  := 0xfc ms:fixed64 | 0xfd seconds:fixed32
//   use     := 0xf8 idle:count | 0xf9 frequency:byte | 0xf1     Redis must not evict the key
//   sibling := 0xfa "cartwheel-sibling" string         expires_at_ms:fixed64 and the bytes
//   index   := 0xfa "cartwheel-index" string           an entry: db:varint form count:varint, and
//                                                      the words behind FT.CREATE, each as bytes
// values/rdb/foreign_data.h has the notes of modules, and values/rdb/compact_hash.h the templates
// of hashes. A whole file may be compressed (values/rdb/compressed_rdb.h).
// The checksum is the CRC64 of all bytes before it. It exists from version 5 on, and 0 means none.
// Siblings stand oldest first. The key's own value is the one that clients see.
#pragma once

#include <cstdint>
#include <string_view>

namespace cartwheel {

enum class RdbFamily : uint8_t { kRedis, kValkey };

inline constexpr uint16_t kNewestRedisRdb = 14;
inline constexpr uint16_t kValkeyRdb = 80;
inline constexpr uint16_t kLastPossibleRdb = 999;  // Valkey's signature has three digits

// The family of a DUMP payload. A type keeps its layout in later versions, so the types in a file
// or a dump decide whether we can read it.
constexpr RdbFamily FamilyOfVersion(uint16_t version) {
  return version < kValkeyRdb ? RdbFamily::kRedis : RdbFamily::kValkey;
}
// Whether the version may have types that we do not know.
constexpr bool IsLaterVersion(RdbFamily family, uint16_t version) {
  return version > (family == RdbFamily::kRedis ? kNewestRedisRdb : kValkeyRdb);
}

// Only of Redis.
inline constexpr uint8_t kRdbNoEviction = 0xf1;
inline constexpr uint8_t kRdbTemplate = 0xf2;
inline constexpr uint8_t kRdbKeyNotes = 0xf3;

inline constexpr uint8_t kRdbSlotImport = 0xf3;  // only of Valkey
inline constexpr uint8_t kRdbSlotInfo = 0xf4;
inline constexpr uint8_t kRdbLibrary = 0xf5;
inline constexpr uint8_t kRdbEarlyLibrary = 0xf6;  // of Redis 7.0's release candidates
inline constexpr uint8_t kRdbModuleAux = 0xf7;
inline constexpr uint8_t kRdbIdle = 0xf8;
inline constexpr uint8_t kRdbFrequency = 0xf9;
inline constexpr uint8_t kRdbAux = 0xfa;
inline constexpr uint8_t kRdbResize = 0xfb;
inline constexpr uint8_t kRdbExpiryMs = 0xfc;
inline constexpr uint8_t kRdbExpirySeconds = 0xfd;
inline constexpr uint8_t kRdbSelect = 0xfe;
inline constexpr uint8_t kRdbEnd = 0xff;

inline constexpr std::string_view kRdbWriterAux = "cartwheel-ver";
inline constexpr std::string_view kRdbSiblingAux = "cartwheel-sibling";
// It follows the siblings of a key whose own value is a resolver's result, and so none of them.
inline constexpr std::string_view kRdbResolvedAux = "cartwheel-resolved";
inline constexpr std::string_view kRdbResolverAux = "cartwheel-resolver";
inline constexpr std::string_view kRdbIndexAux = "cartwheel-index";

// Only in a step of the stream of changes (docs/internals/changes.md).
// A command to run at this place. Its text is db:varint { word:bytes }.
inline constexpr std::string_view kRdbCommandAux = "cartwheel-command";
// Its text names other AUX fields. Those that follow replace all earlier ones.
inline constexpr std::string_view kRdbRenewedAux = "cartwheel-renewed";

}  // namespace cartwheel
