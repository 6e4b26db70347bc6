#include "cluster/strict/diagnosis.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace cartwheel::strict {
namespace {

constexpr std::string_view kHowToSave = "run `cartwheelctl backup FILE --force`, and then";

std::string AdviceWhileAllRun(const Group& group) {
  return fmt::format(
      "no majority, although all replicas run. Check their links and disks. {}If most have lost "
      "their data, {} `cartwheelctl strict DB on --force`. That may lose the last writes",
      group.context()->whole().has_several_sites()
          ? "Then try `cartwheelctl sites home DB SITE --force`: it keeps a better copy, or ends a "
            "move. "
          : "",
      kHowToSave);
}

}  // namespace

std::string WhyNoService(const Database& database) {
  const Group& group = database.group();
  const StrictStatus status = database.Status();
  if (status.state == StrictStatus::State::kOn) {
    return fmt::format(
        "the home {} answers no command. Look there for a long command, a slow disk or a cut "
        "link. `cartwheelctl strict DB home NODE` moves the home",
        FormatNodeId(status.home));
  }
  const auto lives = [&group](NodeId node) { return group.context()->liveness.IsAlive(node); };
  std::vector<std::string> down;
  for (const NodeId node : group.voters()) {
    if (!lives(node)) down.push_back(FormatNodeId(node));
  }
  const bool most_run = group.IsMajority(lives);
  if (most_run && (status.home != 0 || database.election().HasIntactMajority())) {
    return "no majority. Start the replicas that are down, if any. Those that run are catching up, "
           "or their links or disks fail";
  }
  if (down.empty()) return AdviceWhileAllRun(group);
  return fmt::format(
      "no majority. Start the replicas that are down, or mend their links: {0}. {1}If they are "
      "gone for good, {3} `cartwheelctl remove {0}{2}`. That may lose the last writes",
      fmt::join(down, " "),
      most_run ? "Another replica may have lost writes, as after a reboot, and counts only when it "
                 "has heard them. "
               : "",
      most_run ? "" : " --force", kHowToSave);
}

}  // namespace cartwheel::strict
