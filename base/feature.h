// Feature: the table of what each feature level brings. Code asks for a feature by its name, and
// never compares a level with a number.
//
// A ring has one feature level. It gates all that peers must write and compute alike. A node uses
// only the forms of its ring's level, on the bus and on the disk. So it can go back to an older
// binary until the level rises (docs/upgrading.md).
#pragma once

#include <cstdint>

namespace cartwheel {

// A ring of a lower level is unknown here. Its directories are converted (legacy/conversion/).
inline constexpr uint32_t kOldestLevel = 4;
inline constexpr uint32_t kHighestLevel = 5;

// The value is the first level that has the feature. A line goes when kOldestLevel reaches it.
enum class Feature : uint32_t {
  kToldLevel = 5,         // the answer to a probe names the ring's level
  kToldConsole = 5,       // a pong has the port of its sender's console
  kNewestPrograms = 5,    // the rows with kFromLevel5
  kScriptsOfRedis74 = 5,  // numbers become short words; calls name the user, and ask for reads
  kEndedLeases = 5,       // a change of the libraries ends the other nodes' leases on them
  kUnsyncedReports = 5,   // WAIT asks for the reports of WAITAOF, without a sync
  kWholeRarity = 5,       // a score counts the documents that have a word in any field
  kTypedContents = 5,     // an aggregation gets its values as JSON texts
  kTemporaryIndexes = 5,  // definitions of the forms 3 and 4; calls that ask how long one is idle
  kKeptSiblings = 5,      // a command replaces only the versions that it builds on
  kErrorsKeepWrites = 5,  // a script that raises an error keeps its writes
  kJsonArrayMarks = 5,    // cjson.decode_array_with_array_mt
  kToldForgetting = 5,    // polls and pings name the time up to which deletions are forgotten
  kToldRepair = 5,        // a pong says whether its sender has caught up with a higher W
  kRelayedNotes = 5,      // a cache's node confirms miss notes for peers that have lost their link
  kReturnedLeases = 5,    // a cache's node that stops says that it vouches no more
  kVotes = 5,             // peers vote on a round before its home stores it
  kAcrossSlots = 5,       // a call over several slots is one transaction
  kEarlyReaping = 5,      // in one site, tombstones stay for 30 s by default
  kWideBatches = 5,       // slots share a batch whatever the order of their later replicas
  kToldOptions = 5,       // members tell each other the options that should be equal
  kNamedMaster = 5,       // a pong carries the choice of SENTINEL FAILOVER
  kChanges = 5,           // tools follow the stream of changes
  kLoggedRenewals = 5,    // a string that keeps its value enters the log without it
};

constexpr uint32_t LevelOf(Feature feature) { return static_cast<uint32_t>(feature); }
constexpr bool Has(uint32_t level, Feature feature) { return level >= LevelOf(feature); }

}  // namespace cartwheel
