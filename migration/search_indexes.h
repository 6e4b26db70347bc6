// Search indexes in files and streams. A load makes those of a backup anew. It only names those of
// a Redis, because they may use options that Cartwheel lacks. Pure functions.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "migration/command_stream.h"
#include "migration/load_commands.h"

namespace cartwheel {

inline bool IsIndexOfBackup(const RdbEntry& entry) {
  return entry.kind == RdbEntry::Kind::kAux && entry.name == kRdbIndexAux;
}
// The FT.CREATE or FT.ALIASADD for such an entry. The error is kCorrupt.
Result<LoadCommand> IndexCommand(const RdbEntry& entry);
inline bool AddsAlias(const LoadCommand& command) { return command.words[0] == "FT.ALIASADD"; }

// What a command of a Redis's stream does. The index's name is its second word.
enum class IndexChange : uint8_t {
  kNone,         // it is no command on indexes
  kCreates,      // an index
  kSparesKeys,   // any other change of indexes, aliases or dictionaries
  kDeletesKeys,  // it drops an index, and each replica deletes the documents by itself
};
IndexChange IndexChangeOf(const OwnedCommand& words);

// The warning for people. An empty name stands for indexes whose names are unknown.
std::string LeftIndexText(std::string_view name);

}  // namespace cartwheel
