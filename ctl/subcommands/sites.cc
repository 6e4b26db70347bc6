// cartwheelctl sites: lists the ring's sites, or changes one (DYN.SITES).
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "ctl/frame/progress.h"
#include "ctl/members/change.h"
#include "ctl/members/site_report.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kSitesArguments[] = {
    {"CHANGE", "", "rename, copies, home, away or remove (default: list the sites)",
     Argument::Words::kOptional},
    {"WHAT", "", "the site; for home, the database", Argument::Words::kOptional},
    {"TO", "", "for rename, the new name; for copies, their number; for home, a site or any",
     Argument::Words::kOptional},
    {"--force", "", "also without the silent site; home and remove then give up its last writes"},
    kNoWaitFlag,
};

// A change, as the command line has it.
struct SiteRequest {
  std::string change;
  std::string what;
  std::string to;
  bool forces = false;
};

// What the program asks before a change, and says after it.
struct SiteTexts {
  std::string question;
  std::string outcome;
};

Result<SiteRequest> ReadSiteRequest(const Invocation& invocation) {
  SiteRequest request{LowerCase(invocation.Text("CHANGE")), invocation.Text("WHAT"),
                      invocation.Text("TO"), invocation.Has("--force")};
  const std::string& change = request.change;
  const bool lists = !invocation.Has("CHANGE") && !request.forces;
  const bool takes_two =
      (change == "rename" && !request.forces) ||
      (change == "copies" && !request.forces && ParseUnsigned(request.to).has_value()) ||
      (change == "home" && ParseUnsigned(request.what).has_value());
  const bool takes_one = change == "away" || change == "remove";
  const bool has_words = invocation.Has("TO") ? takes_two : takes_one && invocation.Has("WHAT");
  const bool waits = change == "remove" || change == "copies";
  if ((lists || has_words) && (waits || !invocation.Has(kNoWaitFlag.name))) {
    return request;
  }
  return Error(
      ErrorCode::kInvalid,
      "write `sites rename OLD NEW`, `sites copies SITE N [--no-wait]`, `sites home DB SITE|any "
      "[--force]`, `sites away SITE [--force]` or `sites remove SITE [--force] [--no-wait]`");
}

Result<void> ListSites(const AskedNode& node, Console* console) {
  const std::vector<std::string> problems = SiteProblemsOf(node.ring);
  console->result().AddList("sites", SiteJsonOf(node.ring)).AddList("problems", problems);
  console->Say(SiteTableOf(node.ring));
  for (const std::string& line : SiteChangesOf(node.ring)) console->Say(line);
  for (const std::string& problem : problems) console->Say(problem);
  if (problems.empty()) return {};
  return Error(ErrorCode::kInvalid, "the ring has " + Counted(problems.size(), "problem"));
}

SiteTexts TextsOfHome(const SiteRequest& request) {
  const auto& [change, db, site, forces] = request;
  const std::string_view loss = forces ? "If the old home site has failed, --force gives up what "
                                         "it has not sent, such as its locks. "
                                       : "";
  if (EqualsIgnoreCase(site, "any")) {
    return {fmt::format("{}Without a home site, two sites may grant one lock. Let each site serve "
                        "database {}?",
                        loss, db),
            fmt::format("Database {} has no home site", db)};
  }
  return {fmt::format("{}A database serves only while its home site answers. Run all commands of "
                      "database {} in site {}?",
                      loss, db, site),
          fmt::format("The home site of database {} is {}", db, site)};
}

SiteTexts TextsOf(const SiteRequest& request) {
  const auto& [change, site, to, forces] = request;
  if (change == "home") return TextsOfHome(request);
  if (change == "copies") {
    const std::string copies = to + (to == "1" ? " copy" : " copies");
    return {fmt::format("Let site {} keep {} of each key?", site, copies),
            fmt::format("Site {} keeps {} of each key", site, copies)};
  }
  if (change == "rename") {
    return {fmt::format("Rename site {} to {}?", site, to),
            fmt::format("Site {0} is now {1}. Its nodes need `site {1}` at their next start", site,
                        to)};
  }
  if (change == "away") {
    return {
        fmt::format("Do this on one side only: if both change the ring, they stay two rings. "
                    "Go on without the votes of site {}?",
                    site),
        fmt::format("Site {} is away. It votes again when it has returned and caught up", site)};
  }
  return {
      forces ? fmt::format("Remove site {} for good, with the writes that no other site has?", site)
             : fmt::format("Let site {} refuse writes, hand over its data, and exit?", site),
      "Removed site " + site};
}

Result<void> CheckSiteIsKnown(const RingReport& ring, const SiteRequest& request) {
  const bool is_home = request.change == "home";
  const std::string& site = is_home ? request.to : request.what;
  if (!ring.MembersOf(site).empty() || (is_home && EqualsIgnoreCase(site, "any"))) return {};
  return Error(ErrorCode::kInvalid, Quoted(site) + " names no site: see `cartwheelctl sites`");
}

// The site's own nodes exit, so one of another site must tell the end.
Result<void> AwaitSiteRemoval(const AskedNode& node, const std::string& site,
                              std::string_view outcome, const Invocation& invocation,
                              Console* console) {
  const auto stays = std::ranges::find_if(node.ring.members, [&site](const MemberReport& member) {
    return member.site() != site && member.is_alive();
  });
  const bool asks_another = node.ring.own_site() == site && stays != node.ring.members.end();
  const auto is_done = [&site](const RingReport& now) { return now.MembersOf(site).empty(); };
  return AwaitChange(asks_another ? stays->endpoint : invocation.ring, is_done, outcome, invocation,
                     console);
}

void WarnOfFewCopies(const SiteRequest& request, Console* console) {
  const uint64_t copies = ParseUnsigned(request.to).value_or(0);
  if (copies == 1) {
    console->Warn(
        "with one copy, a lost disk loses the acknowledged writes that no other site has yet, and "
        "the site cannot read a node's keys while that node is down");
  } else if (copies == 2) {
    console->Warn(
        "with two copies, the default quorums need both: commands may fail in this site while one "
        "of its nodes is down");
  }
}

void WarnOfFewerCopiesWithout(const RingReport& ring, const std::string& site, Console* console) {
  uint64_t most = 0;
  for (const MemberReport& member : ring.members) {
    if (member.site() != site) most = std::max(most, ring.CopiesIn(member.site()));
  }
  if (most == 0 || most >= ring.CopiesIn(site)) return;
  console->Warn(fmt::format(
      "each remaining site keeps fewer copies than site {}: see `cartwheelctl sites copies`",
      site));
}

// Only the site's own nodes know its motion, and they may hear of the change late.
Result<void> AwaitCopies(const AskedNode& node, const SiteRequest& request,
                         std::string_view outcome, const Invocation& invocation, Console* console) {
  const auto members = node.ring.MembersOf(request.what);
  const auto alive = std::ranges::find_if(members, &MemberReport::is_alive);
  const Endpoint& far = (alive != members.end() ? *alive : members.front()).endpoint;
  const auto has_copies = [&request](const RingReport& ring) {
    return ring.CopiesIn(request.what) == ParseUnsigned(request.to).value_or(0);
  };
  const auto is_done = [&](const RingReport& now) -> Result<bool> {
    if (has_copies(now)) return true;
    const auto decided = RingReport::Ask(node.connection.get());
    if (!decided) return std::unexpected(decided.error());
    if (has_copies(*decided)) return false;
    return Error(ErrorCode::kInvalid, "another change came between: see `cartwheelctl sites`");
  };
  return AwaitChange(node.ring.own_site() == request.what ? invocation.ring : far, is_done, outcome,
                     invocation, console);
}

Result<void> ChangeSite(const AskedNode& node, const SiteRequest& request,
                        const Invocation& invocation, Console* console) {
  const SiteTexts texts = TextsOf(request);
  auto agreed = CheckSiteIsKnown(node.ring, request);
  if (agreed && request.change == "copies") WarnOfFewCopies(request, console);
  if (request.change == "remove") WarnOfFewerCopiesWithout(node.ring, request.what, console);
  if (agreed) agreed = console->Confirm(texts.question);
  if (!agreed) return agreed;
  std::vector<std::string_view> command = {"DYN.SITES", request.change, request.what};
  if (invocation.Has("TO")) command.emplace_back(request.to);
  if (request.forces) command.emplace_back("FORCE");
  StepBar bar(console);
  const auto reply = CallPatiently(node.connection.get(), command,
                                   [&bar] { bar.Update("waiting for the other members"); });
  if (!reply) return Error(reply.error().code, node.ring.WithAddresses(reply.error().message));
  if (request.change == "copies") {
    return AwaitCopies(node, request, texts.outcome, invocation, console);
  }
  if (request.change == "remove") {
    return AwaitSiteRemoval(node, request.what, texts.outcome, invocation, console);
  }
  console->result().Add("done", true).Add("elapsed_ms", bar.elapsed_ms());
  console->Say(texts.outcome + ".");
  return {};
}

Result<void> RunSites(const Invocation& invocation, Console* console) {
  const auto request = ReadSiteRequest(invocation);
  if (!request) return std::unexpected(request.error());
  const auto node = AskedNode::OpenMember(invocation.ring);
  if (!node) return std::unexpected(node.error());
  return request->change.empty() ? ListSites(*node, console)
                                 : ChangeSite(*node, *request, invocation, console);
}

}  // namespace

const Subcommand kSites = {"sites", "List the sites, or change one", kSitesArguments, RunSites};

}  // namespace cartwheel::ctl
