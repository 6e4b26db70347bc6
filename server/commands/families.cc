#include "server/commands/families.h"

#include <string>

#include "base/text.h"
#include "commands/programs.h"
#include "server/execution/command.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

// HELP of a container: made of its subcommands' rows.
void HelpCommand(Call& call) {
  const Command& container = *call.command().container;
  ReplyWriter reply = call.Reply();
  reply.Array(1 + 2 * container.subcommands.size());
  reply.Simple(UpperCase(container.name) +
               " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:");
  for (const Command& subcommand : container.subcommands) {
    if (subcommand.handler == HelpCommand) continue;
    std::string line = UpperCase(subcommand.short_name());
    const std::string usage = UsageOf(subcommand.arguments);
    if (!usage.empty()) line.append(" ").append(usage);
    reply.Simple(line);
    reply.Simple("    " + std::string(subcommand.summary));
  }
  reply.Simple("HELP");
  reply.Simple("    Print this help.");
}

Handler HandlerOf(const CommandRow& row) {
  if (row.action.program == nullptr) return row.action.handler;
  if (const Handler direct = DirectPathOf(row.name)) return direct;
  if (const Handler script = ScriptPathOf(row.name)) return script;
  return RunProgram;
}

CommandSet AllCommands() {
  CommandSet set{
      {ConnectionCommands(),  ClientCommands(),  IntrospectionCommands(), ServerCommands(),
       ConfigCommands(),      SlowlogCommands(), LatencyCommands(),       MemoryCommands(),
       AclCommands(),         DebugCommands(),   FunctionCommands(),      ScriptCommands(),
       TransactionCommands(), PubSubCommands(),  WaitCommands(),          ScanCommands(),
       SaveCommands(),        VersionCommands(), RingCommands(),          MemberCommands(),
       ClusterCommands(),     MigrateCommands(), BackupCommands(),        HealthCommands(),
       SentinelCommands(),    ImportCommands(),  StrictCommands(),        SiteCommands(),
       LayoutCommands(),      SearchCommands(),  ResolverCommands(),      ConflictCommands(),
       HotKeysCommands()},
      HandlerOf,
      HelpCommand};
  for (const CommandFamily& family : ProgramFamilies()) set.families.push_back(family);
  return set;
}

}  // namespace

void InstallCommands() { FillCommandTable(AllCommands); }

}  // namespace cartwheel
