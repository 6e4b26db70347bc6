// cartwheelctl layout: lists which databases are sharded, or changes one (DYN.LAYOUT).
#include <fmt/format.h>

#include <string>
#include <vector>

#include "base/text.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"
#include "ctl/members/change.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kLayoutArguments[] = {
    {"DB", "", "the empty database to change (default: list all)", Argument::Words::kOptional},
    {"LAYOUT", "", "sharded or unsharded (the list says spread, together; those work too)",
     Argument::Words::kOptional},
    {"--flush", "", "also if the database has keys: delete them all"},
};

std::unexpected<Status> LayoutRefusal(const AskedNode& node, const Status& why) {
  return Error(why.code, node.ring.WithAddresses(why.message));
}

Result<void> ListLayouts(const AskedNode& node, Console* console) {
  const std::vector<std::string_view> command = {"DYN.LAYOUT"};
  const auto reply = CallPatiently(node.connection.get(), command, [] {});
  if (!reply) return LayoutRefusal(node, reply.error());
  TextTable table(std::vector<std::string>{"DB", "LAYOUT"});
  std::vector<JsonObject> rows;
  for (const Reply& row : reply->elements) {
    const int64_t db = ValueOf(row, "db").integer;
    const std::string& layout = ValueOf(row, "layout").text;
    table.Add({std::to_string(db), layout});
    rows.emplace_back().Add("db", db).Add("layout", layout);
  }
  console->result().AddList("databases", rows);
  console->Say(table);
  return {};
}

Result<void> ChangeLayout(const AskedNode& node, uint32_t db, std::string_view layout, bool flushes,
                          Console* console) {
  const std::string number = std::to_string(db);
  std::vector<std::string_view> command = {"DYN.LAYOUT", number, layout};
  if (flushes) {
    auto agreed = console->Confirm(fmt::format("Delete all keys of database {}?", db));
    if (!agreed) return agreed;
    command.emplace_back("FLUSH");
  }
  StepBar bar(console);
  const auto show = [&] { bar.Update("changing database " + number); };
  auto reply = CallPatiently(node.connection.get(), command, show);
  // A new ring serves a moment before its last node has settled in.
  constexpr int64_t kSettlingMs = 10'000;
  while (!reply && reply.error().message.find("in motion") != std::string::npos &&
         bar.elapsed_ms() < kSettlingMs) {
    show();
    SleepMs(100);
    if (StopRequested()) break;
    reply = CallPatiently(node.connection.get(), command, show);
  }
  if (!reply) return LayoutRefusal(node, reply.error());
  console->result().Add("done", true).Add("elapsed_ms", bar.elapsed_ms());
  console->Say(fmt::format("Database {} {}.", db,
                           layout == "together" ? "stays together" : "is spread over the ring"));
  return {};
}

Result<void> RunLayout(const Invocation& invocation, Console* console) {
  const auto number = invocation.Number("DB");
  if (!number) return std::unexpected(number.error());
  const std::optional<uint32_t> db = *number;
  const std::string word = LowerCase(invocation.Text("LAYOUT"));
  const std::string layout = word == "sharded" ? "spread" : word == "unsharded" ? "together" : word;
  const bool flushes = invocation.Has("--flush");
  if ((db || flushes) && layout != "together" && layout != "spread")
    return Error(ErrorCode::kInvalid, "write `layout DB sharded` or `layout DB unsharded`");
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  return db ? ChangeLayout(*node, *db, layout, flushes, console) : ListLayouts(*node, console);
}

}  // namespace

const Subcommand kLayout = {"layout", "List which databases are sharded, or change one",
                            kLayoutArguments, RunLayout};

}  // namespace cartwheel::ctl
