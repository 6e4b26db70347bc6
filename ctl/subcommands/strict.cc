// cartwheelctl strict: lists the strict databases, switches one, or moves its leader (DYN.STRICT).
#include <fmt/format.h>

#include <string>
#include <vector>

#include "base/text.h"
#include "ctl/frame/progress.h"
#include "ctl/members/change.h"
#include "ctl/members/strict_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kStrictArguments[] = {
    {"DB", "", "the database to change (default: list the strict ones)",
     Argument::Words::kOptional},
    {"MODE", "", "on, off or leader (the list says home; that works too)",
     Argument::Words::kOptional},
    {"NODE", "", "the new leader: host:port, or the first digits of its id",
     Argument::Words::kOptional},
    {"--force", "", "also if that drops siblings, or most replicas have lost their data"},
};

Result<void> ListStrict(const RingReport& ring, Console* console) {
  const std::vector<JsonObject> databases = StrictJsonOf(ring);
  const std::vector<std::string> problems = StrictProblemsOf(ring);
  console->result().AddList("strict", databases).AddList("problems", problems);
  if (databases.empty()) {
    console->Say("No database is strict. `cartwheelctl strict DB on` switches one.");
    return {};
  }
  console->Say(StrictTableOf(ring));
  for (const std::string& problem : problems) console->Say(problem);
  if (problems.empty()) return {};
  return Error(ErrorCode::kInvalid, "the ring has " + Counted(problems.size(), "problem"));
}

std::string_view CostOfSwitch(bool on, bool forces) {
  if (!on) return "Without strict, a failure may grant a lock twice.";
  return forces ? "--force may drop siblings, and the last writes of replicas that have lost data."
                : "A strict database serves only with a majority of its replicas.";
}

Result<void> SwitchDatabase(const AskedNode& node, uint32_t db, bool on, bool forces,
                            Console* console) {
  const std::string number = std::to_string(db);
  std::vector<std::string_view> command = {"DYN.STRICT", number, on ? "on" : "off"};
  if (forces) command.emplace_back("FORCE");
  auto agreed = console->Confirm(fmt::format("{} Switch strict {} for database {}?",
                                             CostOfSwitch(on, forces), command[2], db));
  if (!agreed) return agreed;
  StepBar bar(console);
  const auto reply = CallPatiently(node.connection.get(), command,
                                   [&] { bar.Update("switching database " + number); });
  if (!reply) return Error(reply.error().code, node.ring.WithAddresses(reply.error().message));
  console->result().Add("done", true).Add("elapsed_ms", bar.elapsed_ms());
  console->Say(fmt::format("Database {} is {}strict.", db, on ? "" : "not "));
  return {};
}

Result<void> MoveStrictHome(const AskedNode& node, uint32_t db, std::string_view name,
                            Console* console) {
  const Result<const MemberReport*> home = node.ring.Find(name);
  if (!home) return std::unexpected(home.error());
  const std::string number = std::to_string(db);
  const std::vector<std::string_view> command = {"DYN.STRICT", number, "HOME", (*home)->id};
  StepBar bar(console);
  const auto reply = CallPatiently(node.connection.get(), command,
                                   [&] { bar.Update("moving the leader of database " + number); });
  if (!reply) return Error(reply.error().code, node.ring.WithAddresses(reply.error().message));
  console->result().Add("done", true).Add("elapsed_ms", bar.elapsed_ms());
  console->Say(fmt::format("The home of database {} is {}.", db, (*home)->Name()));
  return {};
}

Result<void> RunStrict(const Invocation& invocation, Console* console) {
  const auto number = invocation.Number("DB");
  if (!number) return std::unexpected(number.error());
  const std::optional<uint32_t> db = *number;
  const std::string mode = LowerCase(invocation.Text("MODE"));
  const bool forces = invocation.Has("--force");
  const std::string home(invocation.Text("NODE"));
  const bool moves = (mode == "leader" || mode == "home") && !home.empty() && !forces;
  const bool switches = (mode == "on" || mode == "off") && home.empty();
  if ((db || forces) && !moves && !switches) {
    return Error(
        ErrorCode::kInvalid,
        "write `strict DB on` or `strict DB off`, or `strict DB leader NODE` without --force");
  }
  const auto node = AskedNode::OpenMember(invocation.ring).and_then(OutwaitElections);
  if (!node) return std::unexpected(node.error());
  if (db && moves) return MoveStrictHome(*node, *db, home, console);
  return db ? SwitchDatabase(*node, *db, mode == "on", forces, console)
            : ListStrict(node->ring, console);
}

}  // namespace

const Subcommand kStrict = {"strict", "List the strict databases, switch one, or move its leader",
                            kStrictArguments, RunStrict};

}  // namespace cartwheel::ctl
