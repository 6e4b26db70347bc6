// cartwheelctl repair: lets the nodes compare their data now, one after the other (DYN.REPAIR).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>
#include <vector>

#include "ctl/frame/progress.h"
#include "ctl/members/change.h"
#include "ctl/members/ring_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kRepairArguments[] = {
    {"NODE", "", "host:port, or the first digits of an id (default: all members)",
     Argument::Words::kOptional},
};

Result<uint64_t> RepairAt(const Endpoint& endpoint, const std::function<void()>& waiting) {
  const auto node = Connection::Open(endpoint);
  if (!node) return std::unexpected(node.error());
  constexpr std::string_view kCommand[] = {"DYN.REPAIR"};
  return CallPatiently(node->get(), kCommand, waiting).transform([](const Reply& reply) {
    return static_cast<uint64_t>(reply.integer);
  });
}

void WarnOfSilentSites(const RingReport& ring, Console* console) {
  for (const Reply& site : ValueOf(ring.health, "sites").elements) {
    const std::string& name = ValueOf(site, "name").text;
    if (!ring.IsSilent(name)) continue;
    console->Warn(fmt::format("site {} is silent: it compares by itself when it returns", name));
  }
}

Result<void> RepairRing(const Invocation& invocation, Console* console) {
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  const RingReport& ring = node->ring;
  const Result<const MemberReport*> only =
      invocation.Has("NODE") ? ring.Find(invocation.Text("NODE")) : nullptr;
  if (!only) return std::unexpected(only.error());
  std::vector<const MemberReport*> chosen;
  std::vector<std::string> down;
  for (const MemberReport& member : ring.members) {
    const bool matters =
        *only == nullptr ? !ring.IsSilent(member.site()) : (*only)->site() == member.site();
    if (!member.is_alive() && matters) down.push_back(member.Name());
    if (member.is_alive() && (*only == nullptr || *only == &member)) chosen.push_back(&member);
  }
  WarnOfSilentSites(ring, console);
  StepBar bar(console);
  uint64_t keys = 0;
  for (size_t done = 0; done < chosen.size(); ++done) {
    const MemberReport& member = *chosen[done];
    const auto repaired =
        RepairAt(member.id == ring.own_id() ? invocation.ring : member.endpoint,
                 [&] { bar.Update("comparing " + member.Name(), done, chosen.size()); });
    if (!repaired) return std::unexpected(repaired.error());
    keys += *repaired;
  }
  console->result()
      .Add("nodes", chosen.size())
      .Add("keys", keys)
      .Add("elapsed_ms", bar.elapsed_ms());
  console->Say(fmt::format("Compared {} in {}, and repaired {}.", Counted(chosen.size(), "node"),
                           FormatDuration(bar.elapsed_ms()), Counted(keys, "key")));
  if (down.empty()) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("not compared, because down: {}. Start or remove them, and repair again",
                           fmt::join(down, ", ")));
}

}  // namespace

const Subcommand kRepair = {"repair", "Compare the replicas now, and mend what differs",
                            kRepairArguments, RepairRing};

}  // namespace cartwheel::ctl
