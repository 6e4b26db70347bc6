// cartwheelctl leave and remove: take a running or a lost node out of the ring (DYN.LEAVE,
// DYN.REMOVE).
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/text.h"
#include "ctl/members/change.h"
#include "ctl/members/copies_warning.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kLeaveArguments[] = {
    {"NODE", "", "host:port, or the first digits of an id (default: the node of -h and -p)",
     Argument::Words::kOptional},
    kNoWaitFlag,
};
constexpr Argument kRemoveArguments[] = {
    {"NODE", "", "the lost members: host:port, or the first digits of an id",
     Argument::Words::kSeveral},
    {"--force", "", "also without a majority, or if a member still hears them; writes may be lost"},
    kNoWaitFlag,
};

// Another live member of the leaver's site.
Result<const MemberReport*> TakerOf(const RingReport& ring, const MemberReport& leaver) {
  for (const MemberReport& member : ring.MembersOf(leaver.site())) {
    if (member.id != leaver.id && member.is_alive()) return &member;
  }
  if (!ring.has_several_sites()) {
    return Error(ErrorCode::kInvalid,
                 "no other node runs that could take the data: add or start one");
  }
  return Error(ErrorCode::kInvalid,
               fmt::format("no other node of site {0} runs that could take the data: add or start "
                           "one, or run `cartwheelctl sites remove {0}`",
                           leaver.site()));
}

Result<void> LeaveRing(const Invocation& invocation, Console* console) {
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  const RingReport& ring = node->ring;
  const auto found = ring.Find(invocation.Text("NODE", ring.own_id()));
  if (!found) return std::unexpected(found.error());
  const MemberReport& leaver = **found;
  if (!leaver.is_alive()) {
    return Error(
        ErrorCode::kInvalid,
        fmt::format("{0} is down: start it, or run `cartwheelctl remove {0}`", leaver.Name()));
  }
  const auto taker = TakerOf(ring, leaver);
  if (!taker) return std::unexpected(taker.error());
  const std::string_view leavers[] = {leaver.id};
  const auto near = node->OpenInSite(leaver.site(), leavers);
  if (!near) return std::unexpected(near.error());
  const bool is_asked = leaver.id == ring.own_id();
  const Endpoint& endpoint = is_asked ? invocation.ring : leaver.endpoint;
  // The node hands its last copies over after the ring has settled, and only then exits.
  const auto is_done = [&](const RingReport& now) {
    if (now.WithId(leaver.id) != nullptr) return false;
    const auto still = AskedNode::Open(endpoint);
    return !still || still->ring.own_id() != leaver.id;
  };
  return ShowPlan(*near, {"DYN.PLAN", "LEAVE", leaver.id}, console)
      .and_then([&] {
        WarnOfFewerCopies(*node, leavers, console);
        return console->Confirm(fmt::format("Let {} hand over its data, and exit?", leaver.Name()));
      })
      .and_then([&] { return AskedNode::Open(endpoint); })
      .and_then([&](const AskedNode& own) -> Result<Reply> {
        if (own.ring.own_id() == leaver.id) return ring.Call(own.connection.get(), {"DYN.LEAVE"});
        return Error(ErrorCode::kInvalid,
                     fmt::format("from here, {} leads to another node: run this with the -h and -p "
                                 "of the one that should leave",
                                 endpoint.Name()));
      })
      .and_then([&](const Reply&) {
        return AwaitChange(is_asked ? (*taker)->endpoint : near->endpoint(), is_done,
                           leaver.Name() + " has left", invocation, console);
      });
}

Result<void> RemoveMembers(const Invocation& invocation, Console* console) {
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  const bool forces = invocation.Has("--force");
  const std::string given = invocation.Text("NODE");
  std::vector<std::string_view> ids;
  std::vector<std::string> names;
  std::string_view site;  // the one to watch; this node's, if it loses a member
  for (const std::string_view name : SplitAt(given, " ")) {
    const auto member = node->ring.Find(name);
    if (!member) return std::unexpected(member.error());
    if ((*member)->is_alive() && !forces) {
      return Error(ErrorCode::kInvalid,
                   fmt::format("{0} still runs: use `cartwheelctl leave {0}`", (*member)->Name()));
    }
    if (site != node->ring.own_site()) site = (*member)->site();
    ids.push_back((*member)->id);
    names.push_back((*member)->Name());
  }
  if (ids.empty()) return Error(ErrorCode::kInvalid, "name the members to remove");
  const auto near = node->OpenInSite(site, ids);
  if (!near) return std::unexpected(near.error());
  if (ids.size() == 1 && !forces && near->ring.own_site() == site) {
    if (auto shown = ShowPlan(*near, {"DYN.PLAN", "REMOVE", ids[0]}, console); !shown) return shown;
  }
  std::vector<std::string_view> command = {"DYN.REMOVE"};
  command.insert(command.end(), ids.begin(), ids.end());
  if (forces) command.emplace_back("FORCE");
  const std::string listed = fmt::format("{}", fmt::join(names, ", "));
  const auto is_done = [&ids](const RingReport& now) {
    return std::ranges::none_of(ids,
                                [&now](std::string_view id) { return now.WithId(id) != nullptr; });
  };
  WarnOfFewerCopies(*node, ids, console);
  return console
      ->Confirm(fmt::format("Remove {} for good{}?", listed,
                            forces ? ", with the writes that no other node has" : ""))
      .and_then([&] { return node->ring.Call(node->connection.get(), command); })
      .and_then([&](const Reply&) {
        return AwaitChange(near->endpoint(), is_done, "Removed " + listed, invocation, console);
      });
}

}  // namespace

const Subcommand kLeave = {"leave", "Let a running node hand over its data, and exit",
                           kLeaveArguments, LeaveRing};
const Subcommand kRemove = {"remove", "Take lost nodes out of the ring for good", kRemoveArguments,
                            RemoveMembers};

}  // namespace cartwheel::ctl
