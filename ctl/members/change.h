// The steps that all changes of a ring share: show the plan, and wait until the data has moved.
#pragma once

#include <functional>

#include "ctl/frame/subcommand.h"
#include "ctl/members/ring_report.h"

namespace cartwheel::ctl {

inline constexpr Argument kNoWaitFlag = {
    "--no-wait", "", "return once the ring has decided, while data still moves"};

// Runs DYN.PLAN, and prints the result. It covers the node's site. `newcomer` names the node of a
// planned join.
Result<void> ShowPlan(const AskedNode& node, Words command, Console* console,
                      std::string_view newcomer = "(new)");

// Runs a command that may take hours. Meanwhile it calls `waiting`, and heeds signals.
Result<Reply> CallPatiently(Connection* node, std::span<const std::string_view> command,
                            const std::function<void()>& waiting);

// Waits until the site of that node is at rest, and `is_done` holds or fails. It outlasts a restart
// of the node. With --no-wait it returns at once. `outcome` is the sentence for the end.
Result<void> AwaitChange(const Endpoint& observer,
                         const std::function<Result<bool>(const RingReport&)>& is_done,
                         std::string_view outcome, const Invocation& invocation, Console* console);

}  // namespace cartwheel::ctl
