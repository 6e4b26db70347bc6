// Passes over what Cartwheel cannot hold: notes of modules, most of their values, and some types
// of Redis 8 and Valkey 9. It keeps nothing of them, and holds one item at a time. One thread.
//
// Grammar (count, string as in values/rdb/dump_reader.h):
//   fields    := { 1 count | 2 count | 3 fixed32 | 4 fixed64 | 5 string } 0     each tag is a count
//   module    := id:count fields                             type 7, and the note of opcode 0xf7
//   key notes := count { class:fixed32 fields }              opcode 0xf3, before a key or a DUMP
//   array     := count ( 0 | 1 next:count ) { index:count element }              type 28
//   element   := ( 0 | 3 ) string | ( 1 | 2 ) fixed64
//   path hash := count { path:string count { field:string value:string } }     Valkey's type 23
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "values/rdb/rdb_format.h"
#include "values/rdb/rdb_input.h"

namespace cartwheel {

// The errors are those of RdbInput. A note may define search indexes, and the result has their
// names. An empty name stands for all that it does not find.
Result<std::vector<std::string>> SkipModuleNote(RdbInput* input);
Result<void> SkipKeyNotes(RdbInput* input);

// The type byte and the value of a whole dump, without the notes of modules before them. Empty if
// those are damaged.
std::string_view ValueOfDump(std::string_view dump);
// For a whole dump of a type that Cartwheel lacks: that type, in the words of ForeignValue::what.
std::optional<std::string> ForeignTypeOf(std::string_view dump, uint64_t most_bytes);

struct ForeignValue {
  uint8_t type = 0;
  std::string what;  // for people: "a value of the module TSDB-TYPE"
  bool has_known_end = false;
};

// Call it where the value begins. ReadModuleValue names a value of type 7.
Result<ForeignValue> NameForeignValue(RdbFamily family, uint8_t type, RdbInput* input);
// Passes over the rest of a value that has a known end.
Result<void> SkipForeignValue(const ForeignValue& value, RdbInput* input);

}  // namespace cartwheel
