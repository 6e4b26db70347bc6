#include "ctl/copying/sentinels.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <utility>

#include "base/decimal.h"
#include "base/text.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {
namespace {

// A follower applies no write while it waits for a Sentinel.
constexpr int64_t kSentinelTimeoutMs = 2000;

std::optional<Endpoint> NamedServer(const Endpoint& like, const Reply& host, const Reply& port) {
  const uint64_t number = ParseUnsigned(port.text).value_or(0);
  if (host.text.empty() || number == 0 || number > UINT16_MAX) return std::nullopt;
  return like.At(host.text, static_cast<uint16_t>(number));
}

std::string NamesOfMasters(const Reply& masters) {
  std::vector<std::string> names;
  names.reserve(masters.elements.size());
  for (const Reply& row : masters.elements) names.push_back(Quoted(ValueOf(row, "name").text));
  return names.empty() ? "none" : fmt::format("{}", fmt::join(names, ", "));
}

}  // namespace

Sentinels::Sentinels(Endpoint given, std::string name)
    : given_(std::move(given)), name_(std::move(name)), known_{given_} {}

// Many Sentinels have no password although their master has one, and they refuse an AUTH.
Result<std::unique_ptr<Connection>> Sentinels::Open(const Endpoint& sentinel) const {
  Endpoint own = sentinel;
  own.user.clear();
  own.password.reset();
  own.password_variable = kSentinelPassword;
  const char* const from_environment = std::getenv(kSentinelPassword);
  if (from_environment != nullptr && *from_environment != '\0') own.password = from_environment;
  auto opened = Connection::Open(own, kSentinelTimeoutMs);
  if (opened || opened.error().code != ErrorCode::kInvalid || own.password || !given_.password) {
    return opened;
  }
  auto as_at_master = Connection::Open(sentinel, kSentinelTimeoutMs);
  return as_at_master ? std::move(as_at_master) : std::move(opened);
}

Result<void> Sentinels::TakeOnlyName(const Reply& masters) {
  if (masters.elements.size() == 1) name_ = ValueOf(masters.elements[0], "name").text;
  if (are_used()) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("{} is a Sentinel: name one of its masters with --master. It has: {}",
                           given_.Name(), NamesOfMasters(masters)));
}

Result<Sentinels::Answer> Sentinels::AskOne(const Endpoint& sentinel) {
  const auto server = Open(sentinel);
  if (!server) return std::unexpected(server.error());
  const auto masters = (*server)->Call({"SENTINEL", "MASTERS"});
  if (!masters) return std::unexpected(masters.error());
  const auto row = std::ranges::find(masters->elements, name_,
                                     [](const Reply& one) { return ValueOf(one, "name").text; });
  if (row == masters->elements.end()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the Sentinel {} has no master {}. It has: {}", sentinel.Name(),
                             Quoted(name_), NamesOfMasters(*masters)));
  }
  // The row keeps the old address until the last replica follows the new master.
  const auto address = (*server)->Call({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", name_});
  if (!address) return std::unexpected(address.error());
  const std::vector<Reply>& parts = address->elements;
  const auto master = parts.size() == 2 ? NamedServer(given_, parts[0], parts[1]) : std::nullopt;
  if (!master) {
    return Error(ErrorCode::kIo, fmt::format("the Sentinel {} has no address for {}",
                                             sentinel.Name(), Quoted(name_)));
  }
  const Reply others = (*server)->Call({"SENTINEL", "SENTINELS", name_}).value_or(Reply());
  for (const Reply& other : others.elements) {
    const auto found = NamedServer(given_, ValueOf(other, "ip"), ValueOf(other, "port"));
    if (found && !std::ranges::contains(known_, found->Name(), &Endpoint::Name)) {
      known_.push_back(*found);
    }
  }
  return Answer{*master, ParseUnsigned(ValueOf(*row, "config-epoch").text).value_or(0),
                ValueOf(*row, "flags").text.contains("failover_in_progress")};
}

Result<Sentinels::Answer> Sentinels::Ask(Whom whom) {
  Result<Answer> latest = AskOne(Endpoint(known_[0]));
  bool fails_over = latest && latest->fails_over;
  for (size_t index = 1; index < known_.size() && (whom == Whom::kAll || !latest); ++index) {
    auto answer = AskOne(Endpoint(known_[index]));  // a copy, because AskOne adds to known_
    if (!answer) continue;
    fails_over = fails_over || answer->fails_over;
    if (latest && latest->epoch >= answer->epoch) continue;
    latest = std::move(answer);
    std::swap(known_[0], known_[index]);
  }
  if (latest) latest->fails_over = fails_over;
  return latest;
}

Result<void> Sentinels::CheckIsMaster(const Endpoint& master) const {
  const auto failure = [&](ErrorCode code, std::string_view why) {
    return Error(code, fmt::format("the Sentinels name {} as {}, but {}", master.Name(),
                                   Quoted(name_), why));
  };
  const auto info = Connection::Open(master).and_then(
      [](const std::unique_ptr<Connection>& server) { return server->Call({"INFO"}); });
  if (!info) return failure(info.error().code, info.error().message);
  // After the switch, a copy or a comparison would have the ring on both sides.
  if (!InfoField(info->text, "cartwheel_version").empty()) {
    return failure(ErrorCode::kInvalid, "that is a node of Cartwheel: name the old server itself");
  }
  if (InfoField(info->text, "role") == "slave") return failure(ErrorCode::kIo, "that is a replica");
  return {};
}

Result<Source> Sentinels::Discover(const Source* earlier) {
  if (!are_used()) {
    auto source = Source::Discover(given_, earlier);
    // A Sentinel may refuse the master's login.
    if (source ? !source->is_sentinel : source.error().code != ErrorCode::kInvalid) return source;
    const auto server = Open(given_);
    const auto info = server.and_then([](const auto& opened) { return opened->Call({"INFO"}); });
    if (!source && !(info && IsSentinel(info->text))) return source;
    const auto named = info.and_then([&](const Reply&) {
                             return (*server)->Call({"SENTINEL", "MASTERS"});
                           })
                           .and_then([this](const Reply& all) { return TakeOnlyName(all); });
    if (!named) return std::unexpected(named.error());
  }
  return Ask(Whom::kAll).and_then([this](const Answer& answer) {
    return CheckIsMaster(answer.master).and_then([&] { return Source::Discover(answer.master); });
  });
}

Result<void> Sentinels::CheckSame(const Answer& answer, const Endpoint& master) const {
  if (answer.master.Name() == master.Name()) return {};
  return Error(ErrorCode::kIo,
               fmt::format("the Sentinels name {} as {} now", answer.master.Name(), Quoted(name_)));
}

Result<void> Sentinels::CheckUnchanged(const Endpoint& master) {
  const auto answer = Ask(Whom::kFirstThatAnswers);
  return answer ? CheckSame(*answer, master) : Result<void>();
}

Result<void> Sentinels::Confirm(const Endpoint& master) {
  const auto answer = Ask(Whom::kAll);
  if (!answer) {
    return Error(ErrorCode::kIo, "no Sentinel confirms the master: " + answer.error().message);
  }
  if (!answer->fails_over) return CheckSame(*answer, master);
  return Error(ErrorCode::kIo, fmt::format("a failover of {} is under way", Quoted(name_)));
}

}  // namespace cartwheel::ctl
