// DYN.STRICT lists the strict databases, switches one on or off, or moves its home.
#include "server/commands/strict.h"

#include <fmt/format.h>

#include <vector>

#include "base/text.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

std::string_view StrictStateName(StrictStatus::State state) {
  if (state == StrictStatus::State::kOn) return "on";
  return state == StrictStatus::State::kSwitching ? "switching" : "no-majority";
}

void ChangeStrict(Call& call) {
  const bool moves = call.arg_count() == 4 && (EqualsIgnoreCase(call.arg(2), "LEADER") ||
                                               EqualsIgnoreCase(call.arg(2), "HOME"));
  const bool forces = call.arg_count() == 4 && EqualsIgnoreCase(call.arg(3), "FORCE");
  if (call.arg_count() != 3 && !forces && !moves) return call.Error("ERR syntax error");
  const bool on = moves || EqualsIgnoreCase(call.arg(2), "ON");
  if (!on && !EqualsIgnoreCase(call.arg(2), "OFF")) return call.Error("ERR syntax error");
  const NodeId home = moves ? ParseNodeId(call.arg(3)) : 0;
  if (moves && home == 0) {
    return call.Error(fmt::format("ERR invalid node id '{}': see DYN.NODES", Shown(call.arg(3))));
  }
  const std::optional<int64_t> number = ParseInteger(call.arg(1));
  if (!number) return call.Error("ERR value is not an integer or out of range");
  const Server& server = call.server();
  const auto db = static_cast<uint32_t>(*number);
  // An operator may have lowered `databases` since the database became strict.
  const bool exists =
      db < server.options.databases || server.node->cluster().state().strict.contains(db);
  if (db != *number || !exists) return call.Error("ERR DB index is out of range");
  call.Start(StrictOperation{db, on, forces, home}, ReplyDecided);
}

// DYN.STRICT [db ON | OFF [FORCE] | db LEADER | HOME node]
void DynStrictCommand(Call& call) {
  if (!RingKnown(call)) return;
  if (call.arg_count() > 1) return ChangeStrict(call);
  ReplyWriter reply = call.Reply();
  WriteStrictRows(&reply, *call.server().node);
}

constexpr CommandRow kStrictCommands[] = {
    {"dyn.strict", -1, kAdmin | kNoScript | kStale | kBarrier, kNoKeys, DynStrictCommand, "7.0.0",
     "Lists the strict databases, switches one on or off, or moves its home.",
     "[db mode:(ON | OFF | HOME node-id | LEADER node-id) [FORCE]]"},
};

}  // namespace

void WriteStrictRows(ReplyWriter* reply, const Node& node) {
  if (!node.cluster().ready()) return reply->Array(0);
  const std::vector<StrictStatus> rows = node.status().StrictDatabases();
  reply->Array(rows.size());
  for (const StrictStatus& row : rows) {
    reply->Map(5);
    reply->Bulk("db");
    reply->Integer(row.db);
    reply->Bulk("state");
    reply->Bulk(StrictStateName(row.state));
    reply->Bulk("home");
    reply->Bulk(row.home != 0 ? FormatNodeId(row.home) : "");
    reply->Bulk("replicas");
    reply->Integer(std::ssize(row.counting));
    reply->Bulk("behind");
    reply->Array(row.behind.size());
    for (const NodeId replica : row.behind) reply->Bulk(FormatNodeId(replica));
  }
}

CommandFamily StrictCommands() { return {"dynamo", kStrictCommands}; }

}  // namespace cartwheel
