// The programs: all commands on keys, in families by file.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "commands/command_row.h"

namespace cartwheel {

// Differences from Redis that several rows name.
inline constexpr std::string_view kConcurrentUpdates =
    "two sites may both accept it, and the results become siblings";
inline constexpr std::string_view kEachForItself =
    "over several slots it is atomic only within MULTI";
inline constexpr std::string_view kOwnClock =
    "an expiry is an absolute time, and the clocks of two nodes may be a second apart";
inline constexpr std::string_view kAddsUp =
    "after a network partition, the increments of both sides add up";
inline constexpr std::string_view kNoLock =
    "two sites may both set the key, so it is no lock between them";
inline constexpr std::string_view kElementCursors = "a cursor works on every node";
inline constexpr std::string_view kFewTimes = "a count of less than -10,000,000 is an error";
inline constexpr std::string_view kBothMayTake = "two sites may take the same element";
inline constexpr std::string_view kDeliversAgain =
    "two sites may deliver the same entry; none is skipped";
inline constexpr std::string_view kTwoWithOneId =
    "the sides of a network partition may give two entries one id; both stay";

// Error lines that several families need.
inline constexpr std::string_view kNotAnInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kValueTooLong =
    "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
inline constexpr std::string_view kKeyTooLong = "ERR a key may have no more than 65536 bytes";
inline constexpr std::string_view kKeyTooLarge = "ERR the key would be past object-max-bytes";
inline constexpr std::string_view kNoSuchScript = "NOSCRIPT No matching script. Please use EVAL.";
inline constexpr std::string_view kWrongType =
    "WRONGTYPE Operation against a key holding the wrong kind of value";

CommandFamily StringPrograms();          // strings.cc
CommandFamily CounterPrograms();         // counters.cc
CommandFamily RangePrograms();           // ranges.cc
CommandFamily BitPrograms();             // bits.cc
CommandFamily BitfieldPrograms();        // bitfield.cc
CommandFamily HyperLogLogPrograms();     // hyperloglog.cc
CommandFamily BloomPrograms();           // bloom.cc
CommandFamily KeyPrograms();             // keys.cc
CommandFamily KeyCopyPrograms();         // key_copies.cc
CommandFamily DumpPrograms();            // dumps.cc
CommandFamily MigrationPrograms();       // dumps.cc
CommandFamily SortPrograms();            // sort.cc
CommandFamily ObjectPrograms();          // object.cc
CommandFamily HashPrograms();            // hashes.cc
CommandFamily FieldExpiryPrograms();     // field_expiry.cc
CommandFamily SetPrograms();             // sets.cc
CommandFamily SetAlgebraPrograms();      // set_algebra.cc
CommandFamily SortedSetPrograms();       // sorted_sets.cc
CommandFamily SortedSetRangePrograms();  // sorted_set_ranges.cc
CommandFamily SortedSetUnionPrograms();  // sorted_set_unions.cc
CommandFamily SortedSetPopPrograms();    // sorted_set_pops.cc
CommandFamily GeoPrograms();             // geo.cc
CommandFamily GeoSearchPrograms();       // geo_searches.cc
CommandFamily ListPrograms();            // lists.cc
CommandFamily ListMovePrograms();        // list_moves.cc
CommandFamily JsonReadPrograms();        // json/reads.cc
CommandFamily JsonWritePrograms();       // json/writes.cc
CommandFamily JsonScalarPrograms();      // json/scalars.cc
CommandFamily JsonArrayPrograms();       // json/arrays.cc
CommandFamily ScriptPrograms();          // scripts.cc
CommandFamily StreamPrograms();          // streams.cc
CommandFamily StreamReadPrograms();      // stream_reads.cc
CommandFamily StreamGroupPrograms();     // stream_groups.cc
CommandFamily StreamClaimPrograms();     // stream_claims.cc
CommandFamily StreamDeletionPrograms();  // stream_deletions.cc
CommandFamily StreamInfoPrograms();      // stream_info.cc
CommandFamily ListWaitPrograms();        // list_waits.cc
// All of them.
std::span<const CommandFamily> ProgramFamilies();

// Whether the command gets -CROSSSLOT when its keys lie in several slots.
bool NeedsOneSlot(const CommandRow& row, std::span<const std::string_view> words);

inline bool HasReach(std::string_view name) {
  return name == "setbit" || name == "setrange" || name == "bitfield";
}
// How many bytes those commands may create from nothing. 0 for arguments that they refuse, and for
// all other commands.
uint64_t ReachOf(std::string_view name, std::span<const std::string_view> words,
                 uint64_t max_value_bytes);

// A subcommand of MEMORY. The other subcommands are handlers in the server.
void MemoryUsage(Execution& x);
inline constexpr CommandRow kMemoryUsage = {
    "memory|usage",
    -3,
    kReadonly | kPeeks,
    KeyRange{2, 2, 1, kKeyRead},
    MemoryUsage,
    "4.0.0",
    "The bytes that a key takes on each of its nodes.",
    "key [SAMPLES count]",
    "the size of the stored record with all its versions; nothing is sampled"};

// DYN.GET, DYN.PUT and DYN.DEL (siblings/dyn_programs.h). The server has its own rows of these.
std::span<const CommandRow> DynPrograms();
// nullptr for other commands.
const CommandRow* FindDynProgram(std::string_view name);

// All rows that a home can run, with subcommands and the programs that only nodes start.
std::vector<const CommandRow*> AllPrograms();
// Finds a row by its full name in lower case, such as "object|encoding". Returns nullptr if there
// is none.
const CommandRow* FindProgram(std::string_view name);

}  // namespace cartwheel
