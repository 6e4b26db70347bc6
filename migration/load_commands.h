// Load commands: the commands that write one entry of an RDB file anew. Pure functions.
// migration/loader.h puts them in order, and judges their replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

// The ring takes no longer key.
inline constexpr size_t kMostLoadedKeyBytes = 64 << 10;

struct LoadOptions {
  bool replace = false;   // otherwise keys and libraries that exist stay as they are
  bool siblings = false;  // otherwise a string gets only the value that clients saw
  // With one of these two, the load leaves out the other keys, and all libraries.
  std::optional<std::string> match;  // a pattern as for KEYS; it leaves out all indexes too
  std::optional<uint32_t> only_db;
  // Writes held deadlines (migration/held_deadline.h), and so also expired keys and fields.
  bool holds_deadlines = false;
  // Also writes expired keys and fields, with their true deadlines. The ring's clock stands for
  // them.
  bool keeps_expired = false;
  // Leaves out the keys that Cartwheel cannot hold, for their type or the length of their name.
  // Otherwise such a key fails the load.
  bool skips_unknown = false;
  bool marks_unfinished = true;  // migration/unfinished_key.h
  // These get each key that stays as it is, and each that `skips_unknown` leaves out.
  std::function<void(uint32_t db, std::string_view key)> on_stayed;
  std::function<void(uint32_t db, std::string_view key, std::string_view what)> on_unknown;
  // It gets each search index that the load leaves behind (migration/search_indexes.h).
  std::function<void(std::string_view name)> on_left_index;
  // It gets each entry first, and may change its expiry. After false, the load passes over it.
  std::function<bool(RdbEntry* entry)> adjust;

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
    kIndex,
    kResolver,
    kWholeKey,
    // For a key in parts. Each of these needs its reply before the next command may leave.
    kProbe,      // whether the key exists
    kMarkProbe,  // whether it is unfinished
    kSizeProbe,  // how much of it is written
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

// What the entry holds, if it is a key that Cartwheel cannot hold.
std::optional<std::string> WhyUnknown(const RdbEntry& entry);
// The limits for the reader of this load.
RdbLimits LimitsOf(const LoadOptions& options);

LoadCommand LibraryCommand(RdbEntry* entry, const LoadOptions& options);
// The commands for one part of a key. Takes the entry's value away. The first of several parts
// gets the expiry `mark_ms`.
std::vector<LoadCommand> KeyCommands(RdbEntry* entry, const LoadOptions& options, int64_t mark_ms,
                                     int64_t now_ms);
// For a key in parts: one of the probes, or the closing command.
LoadCommand CommandOfRole(LoadCommand::Role role, const RdbEntry& entry);

}  // namespace cartwheel
