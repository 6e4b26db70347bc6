// DYN.LAYOUT lists the layouts of the databases, or changes one.
#include <fmt/format.h>

#include <optional>
#include <string>

#include "base/text.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/flush_log.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

void ListLayouts(Call& call) {
  const TogetherSet& together = call.server().node->cluster().state().settings.keys.together;
  const auto databases = static_cast<uint32_t>(call.server().options.databases);
  ReplyWriter reply = call.Reply();
  reply.Array(databases);
  for (uint32_t db = 0; db < databases; ++db) {
    reply.Map(2);
    reply.Bulk("db");
    reply.Integer(db);
    reply.Bulk("layout");
    reply.Bulk(together.Contains(db) ? "together" : "spread");
  }
}

// Returns an error line, or an empty string if the client could also send FLUSHDB.
std::string DenyLayoutFlush(Call& call) {
  constexpr std::string_view kName = "flushdb";
  Server& server = call.server();
  if (server.options.command_names.SpokenName(kName) != kName) {
    return "ERR FLUSH needs FLUSHDB, which `rename-command` hides: first empty the database";
  }
  return server.denials.DenyCommand(call.session(), *FindCommand(kName), {&kName, 1});
}

void ReplyLayoutFlushed(Call& call, Answer& answer) {
  ++call.server().save.flushes;
  ReplyDecided(call, answer);
}

// DYN.LAYOUT [db SHARDED | UNSHARDED | SPREAD | TOGETHER [FLUSH]]
void DynLayoutCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (call.arg_count() == 1) return ListLayouts(call);
  const bool flushes = call.arg_count() == 4 && EqualsIgnoreCase(call.arg(3), "FLUSH");
  if (call.arg_count() != 3 && !flushes) return call.Error("ERR syntax error");
  const std::string layout = UpperCase(call.arg(2));
  const bool together = layout == "UNSHARDED" || layout == "TOGETHER";
  if (!together && layout != "SHARDED" && layout != "SPREAD") return call.Error("ERR syntax error");
  const std::optional<int64_t> number = ParseInteger(call.arg(1));
  if (!number) return call.Error("ERR value is not an integer or out of range");
  const auto db = static_cast<uint32_t>(*number);
  if (db != *number || db >= call.server().options.databases)
    return call.Error("ERR DB index is out of range");
  if (flushes) {
    if (const std::string denial = DenyLayoutFlush(call); !denial.empty())
      return call.Error(denial);
    LogFlush(call.session(), fmt::format("DYN.LAYOUT with FLUSH of database {}", db));
  }
  call.Start(LayoutOperation{.db = db, .together = together, .flushes = flushes},
             flushes ? ReplyLayoutFlushed : ReplyDecided);
}

constexpr CommandRow kLayoutCommands[] = {
    {"dyn.layout", -1, kAdmin | kNoScript | kStale | kBarrier, kNoKeys, DynLayoutCommand, "7.0.0",
     "Lists which databases stay together, or changes that for an empty one.",
     "[db layout:(TOGETHER | SPREAD | UNSHARDED | SHARDED) [FLUSH]]"},
};

}  // namespace

CommandFamily LayoutCommands() { return {"dynamo", kLayoutCommands}; }

}  // namespace cartwheel
