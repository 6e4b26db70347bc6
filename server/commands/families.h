// The families of commands, by the file they are in. families.cc gathers them.
#pragma once

#include "server/table/command_table.h"

namespace cartwheel {

// Fills the command table. Call it before the options are read: they name commands.
void InstallCommands();

// Differences from Redis that several rows name.
inline constexpr std::string_view kWholeRing = "covers the whole ring, from any node";
inline constexpr std::string_view kMajority =
    "covers the whole ring; needs a majority of the members, and also holds for absent nodes";
inline constexpr std::string_view kAnyNode = "accepted: any node serves any key";

CommandFamily ConnectionCommands();     // server/commands/connection.cc
CommandFamily ClientCommands();         // server/commands/client.cc
CommandFamily IntrospectionCommands();  // server/commands/command.cc
CommandFamily ServerCommands();         // server/commands/server.cc
CommandFamily ConfigCommands();         // server/commands/config.cc
CommandFamily SlowlogCommands();        // server/commands/slowlog.cc
CommandFamily HotKeysCommands();        // server/commands/hotkeys.cc
CommandFamily LatencyCommands();        // server/commands/latency.cc
CommandFamily MemoryCommands();         // server/commands/memory.cc
CommandFamily AclCommands();            // server/commands/acl.cc
CommandFamily DebugCommands();          // server/commands/debug.cc
CommandFamily FunctionCommands();       // server/commands/function.cc
CommandFamily ScriptCommands();         // server/commands/scripts.cc
CommandFamily TransactionCommands();    // server/commands/transactions.cc
CommandFamily PubSubCommands();         // server/commands/pubsub.cc
CommandFamily WaitCommands();           // server/commands/wait.cc
CommandFamily MemberCommands();         // server/commands/members.cc
CommandFamily MigrateCommands();        // server/commands/migrate.cc
CommandFamily ScanCommands();           // server/commands/scan.cc
CommandFamily ConflictCommands();       // server/commands/scan.cc
CommandFamily SearchCommands();         // server/commands/search.cc
CommandFamily SaveCommands();           // server/commands/save.cc
CommandFamily BackupCommands();         // server/commands/backup.cc
CommandFamily ImportCommands();         // server/commands/imports.cc
CommandFamily VersionCommands();        // server/commands/dyn.cc
CommandFamily ResolverCommands();       // server/commands/resolvers.cc
CommandFamily RingCommands();           // server/commands/ring.cc
CommandFamily SiteCommands();           // server/commands/sites.cc
CommandFamily LayoutCommands();         // server/commands/layout.cc
CommandFamily StrictCommands();         // server/commands/strict.cc
CommandFamily HealthCommands();         // server/commands/health.cc
CommandFamily SentinelCommands();       // server/commands/sentinel.cc
CommandFamily ClusterCommands();        // server/commands/cluster.cc

// The handler that runs GET, SET, DEL, MGET or MSET without a home (direct.cc), or else nullptr.
Handler DirectPathOf(std::string_view name);
// The handler of EVAL, EVALSHA, FCALL or an _RO form (scripts.cc), or else nullptr. It first makes
// sure that the ring has the script.
Handler ScriptPathOf(std::string_view name);

}  // namespace cartwheel
