#include "server/commands/client_control.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "server/execution/replies.h"

namespace cartwheel {
namespace {

// The filters of CLIENT KILL. An unset filter matches every client.
struct KillFilter {
  std::optional<uint64_t> id;
  std::optional<ClientType> type;
  std::optional<std::string> address;
  std::optional<std::string> local_address;
  std::shared_ptr<const User> user;
  int64_t least_age_seconds = 0;  // MAXAGE
  bool skip_me = true;

  bool Fits(const Session& session, const Session& me, int64_t now_us) const {
    const int64_t age_seconds = (now_us - session.connected_at_us) / 1'000'000;
    return age_seconds >= least_age_seconds && (!id || *id == session.id) &&
           (!type || *type == TypeOf(session)) && (!address || *address == session.address) &&
           (!local_address || *local_address == session.local_address) &&
           (user == nullptr || user == session.user) && !(skip_me && &session == &me);
  }
};

// Closes the matching clients and returns their number.
int64_t Kill(Call& call, const KillFilter& filter) {
  return call.server().sessions.Close(&call.session(), [&](const Session& session) {
    return filter.Fits(session, call.session(), call.now().mono_us);
  });
}

std::string TakeAge(std::string_view value, KillFilter* filter) {
  const auto seconds = ParseInteger(value);
  if (!seconds) return "ERR maxage is not an integer or out of range";
  if (*seconds < 1) return "ERR maxage should be greater than 0";
  filter->least_age_seconds = *seconds;
  return {};
}

// Parses one filter. Returns an error line, or an empty string on success.
std::string TakePair(Users* users, std::string_view word, std::string_view value,
                     KillFilter* filter) {
  if (EqualsIgnoreCase(word, "ID")) {
    const auto id = ParseInteger(value);
    if (!id || *id < 1) return "ERR client-id should be greater than 0";
    filter->id = static_cast<uint64_t>(*id);
  } else if (EqualsIgnoreCase(word, "MAXAGE")) {
    return TakeAge(value, filter);
  } else if (EqualsIgnoreCase(word, "TYPE")) {
    filter->type = ParseClientType(value);
    if (!filter->type) return fmt::format("ERR Unknown client type '{}'", Shown(value));
  } else if (EqualsIgnoreCase(word, "ADDR")) {
    filter->address = value;
  } else if (EqualsIgnoreCase(word, "LADDR")) {
    filter->local_address = value;
  } else if (EqualsIgnoreCase(word, "USER")) {
    filter->user = users->Find(value);
    if (filter->user == nullptr) return fmt::format("ERR No such user '{}'", Shown(value));
  } else if (EqualsIgnoreCase(word, "SKIPME") && EqualsIgnoreCase(value, "yes")) {
    filter->skip_me = true;
  } else if (EqualsIgnoreCase(word, "SKIPME") && EqualsIgnoreCase(value, "no")) {
    filter->skip_me = false;
  } else {
    return "ERR syntax error";
  }
  return {};
}

}  // namespace

std::optional<ClientType> ParseClientType(std::string_view word) {
  if (EqualsIgnoreCase(word, "normal")) return ClientType::kNormal;
  if (EqualsIgnoreCase(word, "master")) return ClientType::kMaster;
  if (EqualsIgnoreCase(word, "replica") || EqualsIgnoreCase(word, "slave")) {
    return ClientType::kReplica;
  }
  if (EqualsIgnoreCase(word, "pubsub")) return ClientType::kPubSub;
  return std::nullopt;
}

ClientType TypeOf(const Session& session) {
  return session.Subscriptions() > 0 ? ClientType::kPubSub : ClientType::kNormal;
}

void ReplyUnknownType(Call& call, std::string_view type) {
  call.Error(fmt::format("ERR Unknown client type '{}'", Shown(type)));
}

void ClientKillCommand(Call& call) {
  KillFilter filter;
  if (call.arg_count() == 3) {  // the old form
    filter.address = call.CopyOf(2);
    filter.skip_me = false;
    if (Kill(call, filter) == 0) return call.Error("ERR No such client");
    return call.Reply().Ok();
  }
  if (call.arg_count() % 2 != 0) return call.Error("ERR syntax error");
  for (size_t index = 2; index < call.arg_count(); index += 2) {
    const std::string error =
        TakePair(&call.server().users, call.arg(index), call.arg(index + 1), &filter);
    if (!error.empty()) return call.Error(error);
  }
  call.Reply().Integer(Kill(call, filter));
}

// A second PAUSE never shortens the first, and never releases commands that the first holds up.
void ClientPauseCommand(Call& call) {
  const auto timeout_ms = ParseInteger(call.arg(2));
  if (!timeout_ms || *timeout_ms > INT64_MAX / 2000) {
    return call.Error("ERR timeout is not an integer or out of range");
  }
  if (*timeout_ms < 0) return call.Error("ERR timeout is negative");
  bool writes_only = false;
  if (call.arg_count() > 4) return ReplyWrongWords(call);
  if (call.arg_count() == 4) {
    writes_only = EqualsIgnoreCase(call.arg(3), "WRITE");
    if (!writes_only && !EqualsIgnoreCase(call.arg(3), "ALL")) {
      return call.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
    }
  }
  Server& server = call.server();
  Pause& pause = server.pause;
  const bool running = pause.until_us != 0;
  const int64_t until_us = call.now().mono_us + *timeout_ms * 1000;
  pause.writes_only = writes_only && (!running || pause.writes_only);
  pause.until_us = std::max(pause.until_us, until_us);
  server.timers.Cancel(pause.timer);
  pause.timer = server.timers.Add(pause.until_us, [&server] { server.EndPause(); });
  call.Reply().Ok();
}

void ClientUnpauseCommand(Call& call) {
  call.server().EndPause();
  call.Reply().Ok();
}

void ClientReplyCommand(Call& call) {
  Session& session = call.session();
  if (EqualsIgnoreCase(call.arg(2), "ON")) {
    session.reply_off = false;
    call.Mute(false);
    return call.Reply().Ok();
  }
  const bool off = EqualsIgnoreCase(call.arg(2), "OFF");
  if (!off && !EqualsIgnoreCase(call.arg(2), "SKIP")) return call.Error("ERR syntax error");
  if (off) {
    session.reply_off = true;
  } else {
    session.skip_next_reply = !session.reply_off;
  }
}

void ClientUnblockCommand(Call& call) {
  const auto id = ParseInteger(call.arg(2));
  if (!id) return call.Error("ERR value is not an integer or out of range");
  bool error = false;
  if (call.arg_count() > 4) return ReplyWrongWords(call);
  if (call.arg_count() == 4) {
    error = EqualsIgnoreCase(call.arg(3), "ERROR");
    if (!error && !EqualsIgnoreCase(call.arg(3), "TIMEOUT")) {
      return call.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    }
  }
  Session* const found = call.server().sessions.Find(static_cast<uint64_t>(*id));
  if (found == nullptr || !found->blocked) return call.Reply().Integer(0);
  Session& waiter = *found;
  if (waiter.waits_for) {
    const WaitEnd how = error ? WaitEnd::kUnblocked : WaitEnd::kTimeout;
    call.server().submit(ClientOp{kNobody, EndWaitOperation{*waiter.waits_for, how}});
  } else {
    waiter.unblocked = error ? Session::Unblocked::kError : Session::Unblocked::kTimeout;
  }
  call.Reply().Integer(1);
}

}  // namespace cartwheel
