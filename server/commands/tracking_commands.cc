#include "server/commands/tracking_commands.h"

#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/programs.h"
#include "server/session/client_info.h"

namespace cartwheel {
namespace {

constexpr int64_t kWaitForReportsUs = 1'000'000;
constexpr int64_t kLookForReportsUs = 1000;
// A limit, because each prefix is compared with all others of its client.
constexpr size_t kMostPrefixes = 1024;

struct TrackingRequest : CallState {
  TrackingMode mode;
  std::vector<std::string> prefixes;
  int64_t until_us = 0;
};

// This function and the next two return an error line, or an empty string.
std::string_view ReadTrackingOptions(const Call& call, TrackingRequest* request) {
  TrackingMode& mode = request->mode;
  for (size_t index = 3; index < call.arg_count(); ++index) {
    const std::string word = UpperCase(call.arg(index));
    const bool has_value = index + 1 < call.arg_count();
    if (word == "REDIRECT" && has_value) {
      if (mode.redirect != 0) return "ERR A client can only redirect to a single other client";
      const auto id = ParseInteger(call.arg(++index));
      if (!id) return kNotAnInteger;
      mode.redirect = static_cast<uint64_t>(*id);
      if (call.server().sessions.Find(mode.redirect) == nullptr) {
        return "ERR The client ID you want redirect to does not exist";
      }
    } else if (word == "PREFIX" && has_value) {
      request->prefixes.push_back(call.CopyOf(++index));
    } else if (word == "BCAST") {
      mode.broadcast = true;
    } else if (word == "OPTIN") {
      mode.opt_in = true;
    } else if (word == "OPTOUT") {
      mode.opt_out = true;
    } else if (word == "NOLOOP") {
      mode.no_loop = true;
    } else {
      return "ERR syntax error";
    }
  }
  return {};
}

std::string OverlapOfPrefixes(const TrackingState& state, std::span<const std::string> prefixes) {
  if (state.prefixes.size() + prefixes.size() > kMostPrefixes) {
    return fmt::format("ERR a client may have no more than {} prefixes", kMostPrefixes);
  }
  for (size_t i = 0; i < prefixes.size(); ++i) {
    const std::string& prefix = prefixes[i];
    const auto overlaps = [&](const std::string& other) {
      return prefix.starts_with(other) || other.starts_with(prefix);
    };
    const auto line = [&](std::string_view which, std::string_view other) {
      return fmt::format(
          "ERR Prefix '{}' overlaps with {} prefix '{}'. Prefixes for a single client must not "
          "overlap.",
          Shown(prefix), which, Shown(other));
    };
    for (const std::string& other : state.prefixes) {
      if (overlaps(other)) return line("an existing", other);
    }
    for (const std::string& other : prefixes.subspan(i + 1)) {
      if (overlaps(other)) return line("another provided", other);
    }
  }
  return {};
}

std::string ConflictOfModes(const TrackingState& state, const TrackingRequest& request) {
  const TrackingMode& mode = request.mode;
  const auto cannot_switch = [](std::string_view what) {
    return fmt::format(
        "ERR You can't switch {} before disabling tracking for this client, and then re-enabling "
        "it with a different mode.",
        what);
  };
  if (!mode.broadcast && !request.prefixes.empty())
    return "ERR PREFIX option requires BCAST mode to be enabled";
  if (state.on && state.mode.broadcast != mode.broadcast) return cannot_switch("BCAST mode on/off");
  if (mode.broadcast && (mode.opt_in || mode.opt_out))
    return "ERR OPTIN and OPTOUT are not compatible with BCAST";
  if (mode.opt_in && mode.opt_out) return "ERR You can't specify both OPTIN mode and OPTOUT mode";
  if ((mode.opt_in && state.mode.opt_out) || (mode.opt_out && state.mode.opt_in)) {
    return cannot_switch("OPTIN/OPTOUT mode");
  }
  return OverlapOfPrefixes(state, request.prefixes);
}

// The first report of a peer invalidates all keys, so the client begins after these reports.
void EnableWhenFollowing(Call& call) {
  Server& server = call.server();
  const auto& request = call.StateAs<TrackingRequest>();
  if (!server.node->status().FollowsAll() && call.now().mono_us < request.until_us) {
    return call.Later(kLookForReportsUs, EnableWhenFollowing);
  }
  server.tracking.Enable(&call.session(), request.mode, request.prefixes);
  call.Reply().Ok();
}

}  // namespace

void ClientTrackingCommand(Call& call) {
  auto request = std::make_unique<TrackingRequest>();
  const std::string_view error = ReadTrackingOptions(call, request.get());
  if (!error.empty()) return call.Error(error);
  if (EqualsIgnoreCase(call.arg(2), "OFF")) {
    call.server().tracking.Disable(&call.session());
    return call.Reply().Ok();
  }
  if (!EqualsIgnoreCase(call.arg(2), "ON")) return call.Error("ERR syntax error");
  const std::string conflict = ConflictOfModes(call.session().tracking, *request);
  if (!conflict.empty()) return call.Error(conflict);
  request->until_us = call.now().mono_us + kWaitForReportsUs;
  call.state = std::move(request);
  call.server().tracking.Follow();
  EnableWhenFollowing(call);
}

void ClientCachingCommand(Call& call) {
  TrackingState& state = call.session().tracking;
  if (!state.on) {
    return call.Error(
        "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
        "OPTOUT mode enabled");
  }
  const bool yes = EqualsIgnoreCase(call.arg(2), "YES");
  if (!yes && !EqualsIgnoreCase(call.arg(2), "NO")) return call.Error("ERR syntax error");
  if (!(yes ? state.mode.opt_in : state.mode.opt_out)) {
    return call.Error(
        fmt::format("ERR CLIENT CACHING {} is only valid when tracking is enabled in {} mode.",
                    yes ? "YES" : "NO", yes ? "OPTIN" : "OPTOUT"));
  }
  (call.in_transaction() ? state.exec_caching : state.caching) = true;
  call.Reply().Ok();
}

void ClientGetRedirCommand(Call& call) { call.Reply().Integer(RedirectOf(call.session())); }

void ClientTrackingInfoCommand(Call& call) {
  const TrackingState& state = call.session().tracking;
  std::vector<std::string_view> flags = {state.on ? "on" : "off"};
  if (state.mode.broadcast) flags.emplace_back("bcast");
  if (state.mode.opt_in) flags.emplace_back("optin");
  if (state.mode.opt_in && state.caching) flags.emplace_back("caching-yes");
  if (state.mode.opt_out) flags.emplace_back("optout");
  if (state.mode.opt_out && state.caching) flags.emplace_back("caching-no");
  if (state.mode.no_loop) flags.emplace_back("noloop");
  if (state.broken_redirect) flags.emplace_back("broken_redirect");
  ReplyWriter reply = call.Reply();
  reply.Map(3);
  reply.Bulk("flags");
  reply.Set(flags.size());
  for (const std::string_view flag : flags) reply.Bulk(flag);
  reply.Bulk("redirect");
  reply.Integer(RedirectOf(call.session()));
  reply.Bulk("prefixes");
  reply.Array(state.prefixes.size());
  for (const std::string& prefix : state.prefixes) reply.Bulk(prefix);
}

}  // namespace cartwheel
