#include "ctl/members/copies_warning.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string>

namespace cartwheel::ctl {

// console/leaving.js has the same rule.
void WarnOfFewerCopies(const AskedNode& node, std::span<const std::string_view> leavers,
                       Console* console) {
  const RingReport& ring = node.ring;
  // A user may lack the right to it. The warning then says nothing of the quorums.
  const Reply settings = node.connection->Call({"DYN.SETTINGS"}).value_or(Reply());
  const int64_t quorum = std::max(ValueOf(settings, "r").integer, ValueOf(settings, "w").integer);
  std::set<std::string_view> sites;
  for (const std::string_view id : leavers) {
    if (const MemberReport* const member = ring.WithId(id)) sites.insert(member->site());
  }
  for (const std::string_view site : sites) {
    const auto copies = static_cast<int64_t>(ring.CopiesIn(site));
    const int64_t left = std::ranges::count_if(ring.MembersOf(site), [&](const MemberReport& each) {
      return each.status() != "leaving" && std::ranges::count(leavers, each.id) == 0;
    });
    if (left == 0 || left >= copies) continue;
    const std::string_view cost =
        left == 1        ? " If that node loses its data, no other there has it."
        : left <= quorum ? " The quorums then need every node, so one more failure stops commands."
                         : "";
    const auto count = static_cast<uint64_t>(left);
    console->Warn(fmt::format(
        "{} would have only {}, so each key would have {} instead of {}.{} To keep all copies, add "
        "a node first",
        ring.has_several_sites() ? "site " + std::string(site) : "the ring", Counted(count, "node"),
        Counted(count, "copy", "copies"), copies, cost));
  }
}

}  // namespace cartwheel::ctl
