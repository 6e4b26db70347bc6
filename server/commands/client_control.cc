#include "server/commands/client_control.h"

#include <algorithm>
#include <string>

#include "base/text.h"
#include "commands/timeout.h"
#include "server/commands/client_filter.h"
#include "server/execution/replies.h"

namespace cartwheel {

void ClientKillCommand(Call& call) {
  Sessions& sessions = call.server().sessions;
  if (call.arg_count() == 3) {  // the old form
    const auto fits = [&call](const Session& session) { return session.address == call.arg(2); };
    if (sessions.Close(&call.session(), fits) == 0) return call.Error("ERR No such client");
    return call.Reply().Ok();
  }
  ClientFilter filter(call, ClientFilter::Use::kKill);
  if (const std::string error = filter.Read(); !error.empty()) return call.Error(error);
  const auto fits = [&filter](const Session& session) { return filter.Fits(session); };
  call.Reply().Integer(sessions.Close(&call.session(), fits));
}

// A second PAUSE never shortens the first, and never releases commands that the first holds up.
void ClientPauseCommand(Call& call) {
  const auto timeout_ms = ParseTimeoutMs(call.arg(2), call.now().wall_ms);
  if (!timeout_ms) return call.Error(timeout_ms.error().message);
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
