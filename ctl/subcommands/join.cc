// cartwheelctl join and replace: bring a running, empty node into the ring (DYN.JOIN, DYN.REPLACE).
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ctl/frame/level.h"
#include "ctl/members/change.h"
#include "ctl/members/copies_warning.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kNewNode = {
    "NEW", "", "host:port of a node that runs alone, and has no keys; or a URL with its login"};
constexpr Argument kJoinArguments[] = {
    kNewNode,
    kNoWaitFlag,
};
constexpr Argument kReplaceArguments[] = {
    {"OLD", "", "the lost member: host:port, or the first digits of its id"},
    kNewNode,
    kNoWaitFlag,
};

constexpr char kIsMember[] = " is a member already";
constexpr char kRepairNext[] = "Run `cartwheelctl repair` before you risk another disk.";

struct Joining {
  AskedNode member;
  AskedNode fresh;
  bool was_member = false;

  std::string fresh_name() const { return fresh.connection->endpoint().Name(); }
  std::string FreshOption(std::string_view name, std::string_view otherwise) const {
    const Reply options = fresh.connection->Call({"CONFIG", "GET", name}).value_or(Reply());
    const Reply* const value = FieldOf(options, name);
    return value != nullptr ? value->text : std::string(otherwise);
  }
  std::string FreshSite() const {
    return FreshOption("site", fresh.ring.members.empty() ? "default" : fresh.ring.own_site());
  }
  // Sends the command to the new node, with the member's bus address behind it.
  Result<Reply> Ask(std::vector<std::string_view> command) const {
    const Reply& facts = member.ring.WithId(member.ring.own_id())->facts;
    const std::string bus =
        fmt::format("{}:{}", ValueOf(facts, "host").text, ValueOf(facts, "bus-port").integer);
    command.emplace_back(bus);
    return member.ring.Call(fresh.connection.get(), command).transform_error([](Status error) {
      if (error.message.find("no decision") == std::string::npos) return error;
      error.message +=
          " (the new node's log says why: check its cluster-secret, its cluster-name, and the bus "
          "ports)";
      return error;
    });
  }
  Result<bool> HasJoined(const RingReport& ring) {
    const MemberReport* const joined = ring.WithId(fresh.ring.own_id());
    if (joined == nullptr && was_member) {
      return Error(ErrorCode::kInvalid, fresh_name() + " was removed before it had joined");
    }
    was_member = joined != nullptr;
    // The ring may list it before the asked member has heard from it.
    return was_member && joined->status() == "normal" && joined->is_alive();
  }
};

bool IsFresh(const AskedNode& node) {
  if (node.ring.members.size() > 1) return false;
  const Reply info = node.connection->Call({"INFO", "persistence"}).value_or(Reply());
  const std::string_view keys = InfoField(info.text, "cartwheel_stored_keys");
  return keys.empty() || keys == "0";
}

// A URL may bring its own login. It uses TLS if the ring does.
Result<Endpoint> NamedEndpoint(const Invocation& invocation) {
  const std::string text = invocation.Text("NEW");
  if (!IsUrl(text)) return EndpointAt(invocation.ring, text);
  return ParseUrl(text).and_then([&](const Url& url) -> Result<Endpoint> {
    Endpoint named = url.endpoint;
    if (!named.password) named = invocation.ring.At(named.host, named.port);
    named.tls = invocation.ring.tls;
    if (named.tls != nullptr || !url.wants_tls) return named;
    return WithTls(named, invocation.tls_files);
  });
}

// A node that runs alone lacks the ring's users. Its `default` has no password, or the given one,
// or the `requirepass` of a configuration that it shares with the member. `refusal` is its answer
// to the given login.
Result<AskedNode> OpenWithoutUsers(Endpoint fresh, const AskedNode& member, const Status& refusal) {
  const Reply options = member.connection->Call({"CONFIG", "GET", "requirepass"}).value_or(Reply());
  const std::string& shared = ValueOf(options, "requirepass").text;
  std::vector<std::optional<std::string>> passwords = {std::nullopt};
  if (!fresh.user.empty()) passwords.push_back(fresh.password);
  if (!shared.empty() && shared != fresh.password) passwords.emplace_back(shared);
  fresh.user.clear();
  for (const std::optional<std::string>& password : passwords) {
    fresh.password = password;
    auto node = AskedNode::Open(fresh);
    if (node && IsFresh(*node)) return node;
  }
  return Error(refusal.code, refusal.message +
                                 " (a new node lacks the ring's users: write NEW as "
                                 "redis://[user:]password@host:port, with its own login)");
}

// DYN.JOIN goes to the new node and names a member. So people mix the two up, and either order
// works.
Result<Joining> OpenBoth(const Invocation& invocation) {
  auto endpoint = NamedEndpoint(invocation);
  if (endpoint) endpoint->checks_level = true;
  auto first = endpoint.and_then(AskedNode::Open);
  if (!first && first.error().code == kRingIsTooOld) return std::unexpected(first.error());
  if (!endpoint || (!first && first.error().code != ErrorCode::kInvalid)) {
    return Error(first.error().code,
                 first.error().message + " (start the new node, and give its port for clients)");
  }
  auto asked =
      AskedNode::Open(invocation.ring).or_else([&](const Status& why) -> Result<AskedNode> {
        if (why.code != ErrorCode::kInvalid || !first || IsFresh(*first))
          return std::unexpected(why);
        return OpenWithoutUsers(invocation.ring, *first, why);
      });
  if (!asked) return std::unexpected(asked.error());
  auto named = first ? std::move(first) : OpenWithoutUsers(*endpoint, *asked, first.error());
  if (!named) return std::unexpected(named.error());
  if (asked->ring.WithId(named->ring.own_id()) != nullptr) {
    return Error(ErrorCode::kInvalid, endpoint->Name() + kIsMember);
  }
  if (IsFresh(*named) && !asked->ring.members.empty()) {
    return Joining{*std::move(asked), *std::move(named)};
  }
  if (IsFresh(*asked) && !named->ring.members.empty()) {
    return Joining{*std::move(named), *std::move(asked)};
  }
  return Error(ErrorCode::kInvalid,
               fmt::format("of {} and {}, one must be in a ring, and the other alone and without "
                           "keys: start the new node with an empty directory",
                           invocation.ring.Name(), endpoint->Name()));
}

// `near` is of the new node's site, if that has a live member.
Result<void> ShowJoin(const Joining& both, const AskedNode& near, Console* console) {
  const std::string site = both.FreshSite();
  if (near.ring.own_site() == site) {
    return ShowPlan(
        near,
        {"DYN.PLAN", "JOIN", both.FreshOption("weight", "1"), both.FreshOption("zone", "default")},
        console, both.fresh_name());
  }
  if (!near.ring.MembersOf(site).empty()) {
    console->Warn(fmt::format("site {} is silent: the join ends only when it answers", site));
    return {};
  }
  console->Warn(fmt::format(
      "{} begins the new site {}, which serves once it has N nodes and all data. If you meant site "
      "{}, start the node with that `site` and an empty directory",
      both.fresh_name(), site, near.ring.own_site()));
  return {};
}

Result<void> CheckSameSite(const MemberReport& lost, std::string_view site, std::string_view name) {
  if (lost.site() == site) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("{0} is of site {1}, and {2} of site {3}: start an empty node with "
                           "`site {1}`",
                           lost.Name(), lost.site(), name, site));
}

Result<void> JoinRing(const Invocation& invocation, Console* console) {
  auto both = OpenBoth(invocation);
  if (!both) return std::unexpected(both.error());
  const auto near = both->member.OpenInSite(both->FreshSite());
  if (!near) return std::unexpected(near.error());
  const std::string name = both->fresh_name();
  const Endpoint& ring = both->member.connection->endpoint();
  return ShowJoin(*both, *near, console)
      .and_then([&] {
        return console->Confirm(fmt::format("Join {} to the ring of {}?", name, ring.Name()));
      })
      .and_then([&] { return both->Ask({"DYN.JOIN"}); })
      .and_then([&](const Reply&) {
        return AwaitChange(
            near->endpoint(), [&](const RingReport& now) { return both->HasJoined(now); },
            name + " has joined", invocation, console);
      });
}

// An empty node with seeds and a new address joins by itself. Then only the removal is left to do.
// `refusal` is the result unless NEW is such a member, and OLD is down.
Result<void> RemoveReplaced(const Invocation& invocation, const Status& refusal, Console* console) {
  const auto node = AskedNode::OpenMember(invocation.ring);
  const auto fresh = NamedEndpoint(invocation).and_then(AskedNode::Open);
  if (!node || !fresh || node->ring.WithId(fresh->ring.own_id()) == nullptr) {
    return std::unexpected(refusal);
  }
  const auto old = node->ring.Find(invocation.Text("OLD"));
  if (!old) return std::unexpected(old.error());
  const MemberReport& lost = **old;
  if (lost.is_alive()) return std::unexpected(refusal);
  const auto near =
      CheckSameSite(lost, fresh->ring.own_site(), fresh->endpoint().Name()).and_then([&] {
        return node->OpenInSite(lost.site());
      });
  if (!near) return std::unexpected(near.error());
  const auto is_done = [&](const RingReport& now) { return now.WithId(lost.id) == nullptr; };
  const std::string_view leavers[] = {lost.id};
  WarnOfFewerCopies(*node, leavers, console);
  return console
      ->Confirm(fmt::format("{} has joined already. Remove {} ({}) for good?",
                            fresh->connection->endpoint().Name(), lost.Name(),
                            lost.id.substr(0, 6)))
      .and_then([&] {
        return node->ring.Call(node->connection.get(), {"DYN.REMOVE", lost.id});
      })
      .and_then([&](const Reply&) {
        return AwaitChange(near->endpoint(), is_done, "Removed " + lost.Name(), invocation,
                           console);
      })
      .transform([console] { console->Say(kRepairNext); });
}

Result<void> ReplaceMember(const Invocation& invocation, Console* console) {
  auto both = OpenBoth(invocation);
  if (!both && both.error().message.ends_with(kIsMember)) {
    return RemoveReplaced(invocation, both.error(), console);
  }
  if (!both) return std::unexpected(both.error());
  const auto old = both->member.ring.Find(invocation.Text("OLD"));
  if (!old) return std::unexpected(old.error());
  const MemberReport& lost = **old;
  if (lost.is_alive()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{0} still runs: use `cartwheelctl join {1}`, and then `cartwheelctl "
                             "leave {0}`",
                             lost.Name(), both->fresh_name()));
  }
  const auto near = CheckSameSite(lost, both->FreshSite(), both->fresh_name()).and_then([&] {
    return both->member.OpenInSite(lost.site());
  });
  if (!near) return std::unexpected(near.error());
  const auto is_done = [&](const RingReport& now) {
    return both->HasJoined(now).transform(
        [&](bool has) { return has && now.WithId(lost.id) == nullptr; });
  };
  return console
      ->Confirm(fmt::format("Remove {} ({}) for good, and give its partitions to {}?", lost.Name(),
                            lost.id.substr(0, 6), both->fresh_name()))
      .and_then([&] {
        return both->Ask({"DYN.REPLACE", lost.id});
      })
      .and_then([&](const Reply&) {
        return AwaitChange(near->endpoint(), is_done,
                           fmt::format("{} has replaced {}", both->fresh_name(), lost.Name()),
                           invocation, console);
      })
      .transform([console] { console->Say(kRepairNext); });
}

}  // namespace

const Subcommand kJoin = {"join", "Add a running, empty node to the ring", kJoinArguments,
                          JoinRing};
const Subcommand kReplace = {"replace", "Put a running, empty node in the place of a lost one",
                             kReplaceArguments, ReplaceMember};

}  // namespace cartwheel::ctl
