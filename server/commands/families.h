// The families of commands, by the file they are in. server/execution/command_table.cc gathers
// them.
#pragma once

#include "server/execution/command_table.h"

namespace cartwheel {

// Differences from Redis that several rows name.
inline constexpr std::string_view kWholeRing = "of the whole ring, from any node";
inline constexpr std::string_view kMajority =
    "of the whole ring: decided by a majority of its members, holds for those that are away";
inline constexpr std::string_view kAnyNode = "accepted: any node serves any key";

CommandFamily ConnectionCommands();     // commands/connection.cc
CommandFamily ClientCommands();         // commands/client.cc
CommandFamily IntrospectionCommands();  // commands/command.cc
CommandFamily ServerCommands();         // commands/server.cc
CommandFamily ConfigCommands();         // commands/config.cc
CommandFamily SlowlogCommands();        // commands/slowlog.cc
CommandFamily LatencyCommands();        // commands/latency.cc
CommandFamily MemoryCommands();         // commands/memory.cc
CommandFamily AclCommands();            // commands/acl.cc
CommandFamily DebugCommands();          // commands/debug.cc
CommandFamily FunctionCommands();       // commands/function.cc
CommandFamily ScriptCommands();         // commands/scripts.cc
CommandFamily TransactionCommands();    // commands/transactions.cc
CommandFamily PubSubCommands();         // commands/pubsub.cc
CommandFamily WaitCommands();           // commands/wait.cc
CommandFamily MemberCommands();         // commands/members.cc
CommandFamily MigrateCommands();        // commands/migrate.cc
CommandFamily ScanCommands();           // commands/scan.cc
CommandFamily SaveCommands();           // commands/save.cc
CommandFamily VersionCommands();        // commands/dyn.cc
CommandFamily RingCommands();           // commands/ring.cc
CommandFamily ClusterCommands();        // commands/cluster.cc

// How GET, SET, DEL, MGET and MSET go without their home (direct.cc); nullptr for all others.
Handler DirectPathOf(std::string_view name);
// How EVAL, EVALSHA and their _RO forms go: the ring has to know the script (scripts.cc).
Handler ScriptPathOf(std::string_view name);

}  // namespace cartwheel
