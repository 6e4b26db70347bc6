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
  kLevels = 1,              // the cluster state, the control image and the handshake name a level
  kVitals = 1,              // a pong says how its sender is
  kHomeSurvey = 1,          // a node asks its peers before it takes over as a home
  kLeanScans = 1,           // replicas pass over tombstones in a scan
  kBackups = 1,             // members send snapshots of their partitions
  kUsers = 1,               // the ring stores and spreads its users
  kSharedAudience = 1,      // nodes share their subscribers, events and choice of events
  kPages = 1,               // large collections are stored in pages; the tree has layout 3
  kParts = 1,               // large collections travel in parts
  kChunks = 1,              // large strings change in place
  kFieldOrder = 1,          // an overwritten field keeps its place in a small hash
  kFieldExpiry = 1,         // a field of a hash may have a deadline
  kConsumerActiveTime = 1,  // a stream's consumer has two times
  kRedis74Commands = 1,     // the rows with kFromLevel1, and the options in commands/level_gate.cc
  kNoTouch = 1,             // a call may say that it is no use of its keys
  kListingsInExec = 1,      // an EXEC lists and counts keys at its home
  kImports = 2,             // the cluster state notes imports and the last backup
  kValkeyScripts = 2,       // scripts have `server`, `os.clock`, WAITAOF, and BLOCK for streams
  kForeignRules = 2,        // a user's rules may name commands and categories of later servers
  kLaterDumps = 2,          // RESTORE judges a dump by its type, whatever its version
  kPollingConsumers = 2,    // an empty poll of a stream lists its consumer
  kBatches = 2,             // commands travel in batches, and collections' writes as edits
  kStrict = 2,              // a database may be strict
  kOrigins = 2,             // copies of a value name their origin, and resets cut increments
  kSites = 2,               // a ring may have several sites
  kForkedStreams = 2,       // a stream's head notes that two sides have written it
  kCompression = 2,         // the tree has layout 4, and may hold compressed records and pages
  kSteadyTime = 3,          // pongs tell the ring's time, and a strict database's may step
  kChosenHome = 3,          // DYN.STRICT HOME names a successor
  kSpreadHomes = 3,         // a replica says that it is the wanted or the chosen home
  kLongCalls = 3,           // a node announces a long turn
  kForcedBackups = 3,       // a backup may take one replica's copy of a strict database
  kOrderedScripts = 3,      // strict batches have scripts' messages; libraries have a short lease
  kRoutedMessages = 3,      // messages go only to sites, and shard messages to nodes, that listen
  kSiteProgress = 3,        // nodes tell and store what their site has sent, received and lost
  kMixedRuns = 3,           // batches carry any call of one slot, and serve caches
  kSiteCopies = 3,          // a site may keep fewer copies than N; the state has sections
  kRemovals = 3,            // removed elements keep cuts, and a collection's expiry names its value
  kPlainTable = 3,          // the tree lists changing records, to compress them later
  kArcs = 3,                // `placement arcs`, and changes of the placement
  kFarReads = 3,            // a node that is no replica reads in batches, and asks for hashes
  kLayouts = 3,             // DYN.LAYOUT changes `together`; pongs tell of -CROSSSLOT
  kTroubleByBus = 3,        // the console asks other members over the bus
  kSegments = 3,            // long transfers travel in segments
  kRedis8Commands = 3,      // the rows with kFromLevel3; JSON documents and Bloom filters
  kSearch = 3,              // the ring keeps definitions of indexes, and its nodes search them
  kDataInKeys = 3,          // a script's KEYS may have words that are too long for a key
  kReplyBounds = 4,         // a read may carry a bound on its size
  kEvalScripts = 4,         // a stored script says that only EVAL has brought it
  kNewestFiles = 4,         // RESTORE takes compact hashes; rules name Redis 8.12's commands
  kSiblings = 4,            // DYN.CONFLICTS, resolvers, and DYN.GET, PUT and DEL as programs
  kReadLeases = 4,          // `read-lease`; the answers to writes name the holders
  kBatchedDeletions = 4,    // plain DELs travel in the batches of reads and writes
  kNewerCopies = 4,         // the answer to a read batch carries the small copies that differ
  kCompressedTimes = 4,     // a compressed collection keeps its due times in plain form
  kDatabaseRules = 4,       // a user's rules may bind it to databases
  kRedis88Commands = 4,     // the rows with kFromLevel4
  kFullSearch = 4,          // search ranks, aggregates, and has aliases and more options
  kBloomBuffers = 4,        // a Bloom filter collects new bits in buffers
  kToldLevel = 5,           // the answer to a probe names the ring's level
  kNewestPrograms = 5,      // the rows with kFromLevel5
};

constexpr uint32_t LevelOf(Feature feature) { return static_cast<uint32_t>(feature); }
constexpr bool Has(uint32_t level, Feature feature) { return level >= LevelOf(feature); }

}  // namespace cartwheel
