// cartwheelctl plan: shows what a change of the members would move (DYN.PLAN).
#include <fmt/format.h>

#include <string>

#include "base/text.h"
#include "ctl/members/change.h"
#include "ctl/members/copies_warning.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kPlanArguments[] = {
    {"CHANGE", "", "join (default), leave or remove", Argument::Words::kOptional},
    {"NODE", "", "the member that would go: host:port, or the first digits of its id",
     Argument::Words::kOptional},
    {"--weight", "WEIGHT", "of the node that would join (default 1)"},
    {"--zone", "ZONE", "of the node that would join (default: default)"},
};

Result<void> PlanChange(const Invocation& invocation, Console* console) {
  const std::string change = LowerCase(invocation.Text("CHANGE", "join"));
  const bool joins = change == "join" && !invocation.Has("NODE");
  const bool goes = (change == "leave" || change == "remove") && invocation.Has("NODE") &&
                    !invocation.Has("--weight") && !invocation.Has("--zone");
  if (!joins && !goes) {
    return Error(
        ErrorCode::kInvalid,
        "write `plan join [--weight W] [--zone Z]`, `plan leave NODE` or `plan remove NODE`");
  }
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  if (joins) {
    return ShowPlan(*node,
                    {"DYN.PLAN", "JOIN", invocation.Text("--weight", "1"),
                     invocation.Text("--zone", "default")},
                    console);
  }
  const auto found = node->ring.Find(invocation.Text("NODE"));
  if (!found) return std::unexpected(found.error());
  const MemberReport& member = **found;
  if (node->ring.IsSilent(member.site())) {
    return Error(
        ErrorCode::kInvalid,
        fmt::format("site {} is silent, and only its nodes know its plans", member.site()));
  }
  const std::string_view leavers[] = {member.id};
  return node->OpenInSite(member.site())
      .and_then([&](const AskedNode& near) {
        return ShowPlan(near, {"DYN.PLAN", change, member.id}, console);
      })
      .transform([&] { WarnOfFewerCopies(*node, leavers, console); });
}

}  // namespace

const Subcommand kPlan = {"plan", "Show what a change of the members would move", kPlanArguments,
                          PlanChange};

}  // namespace cartwheel::ctl
