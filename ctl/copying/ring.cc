#include "ctl/copying/ring.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kRingPauseMs = 200;
// After a stop signal, the user waits no longer than this for a ring that fails.
constexpr int64_t kStoppingPatienceMs = 20'000;
// A command waits at most a second for an overloaded node, and its deadline has 100 ms to spare.
constexpr int64_t kOverloadWaitMs = 1100;

// A line of CLIENT LIST is "id=7 addr=... name=... ...".
void KillNamesakes(const Endpoint& member, const std::string& name) {
  const auto node = Connection::Open(member);
  if (!node) return;
  const auto clients = (*node)->Call({"CLIENT", "LIST"});
  if (!clients) return;
  for (const std::string_view line : SplitAt(clients->text, "\n")) {
    if (line.find(" name=" + name + " ") == std::string_view::npos) continue;
    (*node)->Send({"CLIENT", "KILL", "ID", SplitAt(line, "= ")[1]});
    if (!(*node)->Receive()) return;
  }
}

// The rows of DYN.NODES for the node's own site. Only several sites need the right to DYN.HEALTH.
Result<std::vector<Reply>> AskMembersOfSite(Connection* node) {
  auto reply = node->Call({"DYN.NODES"});
  if (!reply) return std::unexpected(reply.error());
  std::vector<Reply> members = std::move(reply->elements);
  const auto site_of = [](const Reply& member) { return ValueOf(member, "site").text; };
  const auto is_in_first = [&](const Reply& member) {
    return site_of(member) == site_of(members.front());
  };
  if (std::ranges::all_of(members, is_in_first)) return members;
  const auto health = node->Call({"DYN.HEALTH"});
  if (!health) return std::unexpected(health.error());
  const auto own = std::ranges::find_if(members, [&health](const Reply& member) {
    return ValueOf(member, "id").text == ValueOf(*health, "id").text;
  });
  if (own == members.end()) {
    return Error(ErrorCode::kIo, node->endpoint().Name() + " has left its ring");
  }
  const std::string site = site_of(*own);
  std::erase_if(members, [&](const Reply& member) { return site_of(member) != site; });
  return members;
}

// The first command only names the connection, and may fail.
Result<void> GreetNode(const std::vector<Command>& greeting, int64_t silence_ms, Connection* node) {
  const auto replies = Pipeline(greeting, node);
  if (!replies) return std::unexpected(replies.error());
  for (size_t index = 1; index < greeting.size(); ++index) {
    const Reply& reply = (*replies)[index];
    const std::string& name = greeting[index][0];
    if (!reply.is_error()) continue;
    if (name == "DYN.SCOPE" && reply.text.starts_with("ERR unknown command")) {
      return Error(ErrorCode::kInvalid,
                   node->endpoint().Name() +
                       " has no DYN.SCOPE, so it is no node of Cartwheel; -h and -p name the ring");
    }
    return Error(IsRingFailure(reply) ? ErrorCode::kIo : ErrorCode::kInvalid,
                 fmt::format("{} refuses {}: {}", node->endpoint().Name(), name, reply.text));
  }
  node->set_timeout_ms(silence_ms);
  return {};
}

}  // namespace

Ring::Ring(const Endpoint& endpoint, std::string client_name, int64_t patience_ms, Console* console,
           int64_t silence_ms)
    : first_(endpoint),
      client_name_(std::move(client_name)),
      patience_ms_(patience_ms),
      silence_ms_(silence_ms),
      console_(console),
      node_(NodeAt(endpoint)) {}

Databases Ring::NodeAt(const Endpoint& endpoint) const {
  std::vector<Command> greeting = {{"CLIENT", "SETNAME", client_name_}, {"DYN.SCOPE", "RING"}};
  if (!import_.empty()) greeting.push_back({"DYN.IMPORT", "AS", import_});
  return Databases(endpoint, std::bind_front(GreetNode, std::move(greeting), silence_ms_),
                   silence_ms_ != 0 ? std::optional(silence_ms_) : std::nullopt);
}

void Ring::WriteAs(std::string import) {
  import_ = std::move(import);
  node_ = NodeAt(node_.endpoint());
  loader_node_.reset();
}

std::vector<Endpoint> Ring::Candidates() const {
  std::vector<Endpoint> candidates = {node_.endpoint(), first_};
  candidates.insert(candidates.end(), live_members_.begin(), live_members_.end());
  return candidates;
}

Result<void> Ring::Open() {
  const auto info = node_.In(0).and_then([](Connection* node) { return node->Call({"INFO"}); });
  if (!info) return std::unexpected(info.error());
  if (InfoField(info->text, "loading") == "1") {
    return Error(ErrorCode::kInvalid, first_.Name() + " is still loading, or has no ring yet");
  }
  if (auto known = ReadMembers(); !known) return known;
  together_ = InfoField(info->text, "cartwheel_together");
  evicts_ = InfoField(info->text, "maxmemory_policy") != "noeviction";
  last_db_ = static_cast<uint32_t>(ReadOption("databases", 16) - 1);
  replica_timeout_ms_ = ReadOption("replica-timeout", 500);
  return {};
}

int64_t Ring::ReadOption(std::string_view name, int64_t otherwise) {
  const auto reply = node_.In(0).and_then([name](Connection* node) {
    return node->Call({"CONFIG", "GET", name});
  });
  const Reply* const value = reply ? FieldOf(*reply, name) : nullptr;
  return value != nullptr ? ParseInteger(value->text).value_or(otherwise) : otherwise;
}

bool Ring::IsSpread(uint32_t db) const {
  return std::ranges::none_of(SplitAt(together_, ","), [db](std::string_view range) {
    const auto ends = SplitAt(range, "-");
    return ParseUnsigned(ends.front()).value_or(UINT64_MAX) <= db &&
           db <= ParseUnsigned(ends.back()).value_or(0);
  });
}

Result<void> Ring::ReadMembers() {
  const auto members = node_.In(0).and_then(AskMembersOfSite);
  was_whole_ = members.has_value();
  if (!members) return std::unexpected(members.error());
  live_members_.clear();
  for (const Reply& member : *members) {
    if (ValueOf(member, "alive").integer == 0) {
      was_whole_ = false;
      continue;
    }
    const int64_t tls_port = first_.tls != nullptr ? ValueOf(member, "tls-port").integer : 0;
    const int64_t port = tls_port != 0 ? tls_port : ValueOf(member, "port").integer;
    live_members_.push_back(first_.At(ValueOf(member, "host").text, static_cast<uint16_t>(port)));
  }
  return {};
}

bool Ring::IsWhole() {
  if (!ReadMembers()) node_.Close();
  return was_whole_;
}

Result<void> Ring::Recover(std::string_view why) {
  if (!failing_since_ms_) {
    failing_since_ms_ = SteadyMs();
    console_->Warn(fmt::format("the ring does not serve: {}; trying again", why));
  }
  loader_node_.reset();
  std::vector<Endpoint> candidates = Candidates();
  // A node that stands still would use up the time again.
  const auto is_other = [this](const Endpoint& one) {
    return one.Name() != node_.endpoint().Name();
  };
  if (silence_ms_ != 0) std::ranges::stable_partition(candidates, is_other);
  for (;;) {
    const int64_t failing_ms = SteadyMs() - failing_since_ms_.value_or(0);
    if (failing_ms > patience_ms_ || (StopRequested() && failing_ms > kStoppingPatienceMs)) {
      return Error(ErrorCode::kBusy, fmt::format("the ring has not served for {}: {}",
                                                 FormatDuration(failing_ms), why));
    }
    SleepMs(kRingPauseMs);
    for (const Endpoint& candidate : candidates) {
      node_ = NodeAt(candidate);
      if (ReadMembers()) return {};
    }
  }
}

void Ring::Fence() {
  node_.Close();
  loader_node_.reset();
  for (const Endpoint& member : live_members_) KillNamesakes(member, client_name_);
  SleepMs(2 * replica_timeout_ms_ + kOverloadWaitMs);
}

Result<std::vector<Reply>> Ring::Run(uint32_t db, const std::vector<Command>& commands) {
  for (;;) {
    auto replies = In(db).and_then([&](Connection* node) { return Pipeline(commands, node); });
    if (!replies && replies.error().code != ErrorCode::kIo) return replies;
    std::string why = replies ? "" : replies.error().message;
    if (replies) {
      const auto failure = std::ranges::find_if(*replies, IsRingFailure);
      if (failure == replies->end()) {
        failing_since_ms_.reset();
        return replies;
      }
      why = failure->text;
    }
    if (auto recovered = Recover(why); !recovered) return std::unexpected(recovered.error());
  }
}

Result<Reply> Ring::Call(uint32_t db, const Command& command) {
  auto replies = Run(db, {command});
  if (!replies) return std::unexpected(replies.error());
  if (!replies->front().is_error()) return std::move(replies->front());
  return Error(ErrorCode::kInvalid,
               fmt::format("the ring refuses {}: {}", command[0], replies->front().text));
}

bool Ring::Purge(uint32_t db, const std::vector<std::string>& keys) {
  if (!IsWhole()) return false;
  const auto node = node_.OpenAnother(db);
  if (!node) return false;
  const auto settings = (*node)->Call({"DYN.SETTINGS"});
  const Reply* const replicas = settings ? FieldOf(*settings, "n-in-force") : nullptr;
  if (replicas == nullptr ||
      !(*node)->Call({"DYN.QUORUM", "R", std::to_string(replicas->integer)})) {
    return false;
  }
  std::vector<Command> commands;
  commands.reserve(keys.size());
  for (const std::string& key : keys) commands.push_back({"DEL", key});
  const auto replies = Pipeline(commands, node->get());
  if (replies && std::ranges::none_of(*replies, &Reply::is_error)) return IsWhole();
  Fence();  // a late DEL must not meet the caller's next write
  return false;
}

}  // namespace cartwheel::ctl
