// Load commands: the commands that write one entry of an RDB file anew. Pure functions.
// moving/loader.h puts them in order, and judges their replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

struct LoadOptions {
  bool replace = false;   // otherwise keys and libraries that exist stay as they are
  bool siblings = false;  // otherwise a string gets only the value that clients saw
  // With one of these two, the load leaves out the other keys, and all libraries.
  std::optional<std::string> match;  // a pattern as for KEYS
  std::optional<uint32_t> only_db;
  // Writes held deadlines (moving/held_deadline.h), and so also expired keys and fields.
  bool holds_deadlines = false;
  // Leaves out the keys of types that Cartwheel lacks. Otherwise such a key fails the load.
  bool skips_unknown = false;

  int64_t patience_ms = 60'000;  // the load fails when one command has failed for this long
  // Bounds on the commands that wait for replies.
  size_t most_commands = 4096;
  size_t most_bytes = 8 << 20;
  RdbLimits limits;
};

struct LoadCommand {
  enum class Role : uint8_t {
    kSelect,
    kLibrary,
    kWholeKey,
    // For a key in parts. Each of these needs its reply before the next command may leave.
    kProbe,  // whether the key exists
    kFirstPart,
    kPart,
    kClosing,  // sets the key's expiry
  };

  Role role = Role::kWholeKey;
  uint32_t db = 0;
  std::vector<std::string> words;  // the second one is the key, if the command has one
};

// Whether `match` and `only_db` let the key in.
bool IsChosen(const RdbEntry& entry, const LoadOptions& options);
// Whether nothing of the key is live. Ask it of the first part.
bool HasExpired(const RdbEntry& entry, const LoadOptions& options, int64_t now_ms);

LoadCommand LibraryCommand(RdbEntry* entry, const LoadOptions& options);
// The commands for one part of a key. Takes the entry's value away.
std::vector<LoadCommand> KeyCommands(RdbEntry* entry, const LoadOptions& options, int64_t now_ms);

}  // namespace cartwheel
