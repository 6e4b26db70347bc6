// Commands about the connection: PING, ECHO, HELLO, AUTH, SELECT, QUIT, RESET. CLIENT is in
// server/commands/client.cc.
#include <fmt/format.h>

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/text.h"
#include "cluster/api/release.h"
#include "commands/key_options.h"
#include "commands/redis_version.h"
#include "server/commands/console_greeting.h"
#include "server/commands/counted_messages.h"
#include "server/commands/families.h"
#include "server/connections/authentication.h"
#include "server/connections/client_names.h"
#include "server/execution/command.h"

namespace cartwheel {
namespace {

// HELLO's state while its password is checked.
struct HelloState : PasswordCheck {
  Resp version = Resp::k2;
  std::optional<std::string> name;
};

void ReplyHello(Call& call) {
  const Session& session = call.session();
  ReplyWriter reply = call.Reply();
  reply.Map(session.sentinel ? 7 : session.is_console ? 10 : 9);
  reply.Bulk("server");
  reply.Bulk("redis");
  reply.Bulk("version");
  reply.Bulk(kRedisVersion);
  reply.Bulk("proto");
  reply.Integer(session.resp == Resp::k3 ? 3 : 2);
  reply.Bulk("id");
  reply.Integer(static_cast<int64_t>(session.id));
  reply.Bulk("mode");
  reply.Bulk(session.sentinel ? "sentinel" : call.server().options.ShownMode());
  if (!session.sentinel) {
    reply.Bulk("role");
    reply.Bulk("master");
  }
  reply.Bulk("modules");
  reply.Array(0);
  reply.Bulk("cartwheel_version");
  reply.Bulk(VersionText(kThisRelease));
  if (session.sentinel) return;
  reply.Bulk("availability_zone");
  reply.Bulk(call.server().options.ShownZone());
  if (!session.is_console) return;
  reply.Bulk("console");
  WriteConsoleGreeting(call.server(), *session.user, &reply);
}

void PingCommand(Call& call) {
  if (call.arg_count() > 2) {
    return call.Error("ERR wrong number of arguments for 'ping' command");
  }
  const bool subscribed = call.session().resp == Resp::k2 && call.session().Subscriptions() > 0;
  if (subscribed) {  // such a connection receives only arrays
    ReplyWriter reply = call.Reply();
    reply.Array(2);
    reply.Bulk("pong");
    reply.Bulk(call.arg_count() == 2 ? call.arg(1) : "");
  } else if (call.arg_count() == 2) {
    call.Reply().Bulk(call.arg(1));
  } else {
    call.Reply().Simple("PONG");
  }
}

void EchoCommand(Call& call) { call.Reply().Bulk(call.arg(1)); }

// Runs if the password was right or none was given. Applies all of HELLO's options or none.
void FinishHello(Call& call) {
  const HelloState& hello = call.StateAs<HelloState>();
  if (call.server().NeedsAuth(call.session()) && call.server().options.sentinel_auth) {
    return call.Error(
        "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO "
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the "
        "RESP "
        "protocol version at the same time");
  }
  if (hello.name) call.session().name = *hello.name;
  call.SwitchTo(hello.version);
  ReplyHello(call);
}

// HELLO [protover [AUTH user password] [SETNAME name]]
void HelloCommand(Call& call) {
  auto hello = std::make_unique<HelloState>();
  hello->version = call.session().resp;
  if (call.arg_count() >= 2) {
    const auto number = ParseInteger(call.arg(1));
    if (!number) return call.Error("ERR Protocol version is not an integer or out of range");
    if (*number != 2 && *number != 3) {
      return call.Error("NOPROTO unsupported protocol version");
    }
    hello->version = *number == 3 ? Resp::k3 : Resp::k2;
  }
  size_t auth = 0;  // the position of AUTH
  for (size_t index = 2; index < call.arg_count(); ++index) {
    const std::string_view option = call.arg(index);
    const size_t left = call.arg_count() - index - 1;
    if (EqualsIgnoreCase(option, "AUTH") && left >= 2) {
      auth = index;
      index += 2;
    } else if (EqualsIgnoreCase(option, "SETNAME") && left >= 1) {
      hello->name = call.arg(++index);
      if (!IsClientName(*hello->name)) return call.Error(kBadClientName);
    } else {
      return call.Error(
          fmt::format("ERR Syntax error in HELLO option '{}'", Shown(option, option.size())));
    }
  }
  hello->then = FinishHello;
  call.state = std::move(hello);
  if (auth == 0) return FinishHello(call);
  CheckPassword(call, call.arg(auth + 1), call.arg(auth + 2));
}

// AUTH [user] password
void AuthCommand(Call& call) {
  if (call.arg_count() > 3) return call.Error("ERR syntax error");
  if (call.arg_count() == 2 && call.server().users.Find(kDefaultUser)->needs_no_password()) {
    return call.Error(
        "ERR AUTH <password> called without any password configured for the default user. Are you "
        "sure your configuration is correct?");
  }
  auto check = std::make_unique<PasswordCheck>();
  check->then = [](Call& authenticated) { authenticated.Reply().Ok(); };
  call.state = std::move(check);
  const bool named = call.arg_count() == 3;
  CheckPassword(call, named ? call.arg(1) : kDefaultUser, call.arg(named ? 2 : 1));
}

void SelectCommand(Call& call) {
  const auto db = ParseDatabase(call.arg(1), call.server().options.databases);
  if (!db) return call.Error(db.error().message);
  call.session().db = *db;
  call.Reply().Ok();
}

void FinishQuit(Call& call) { call.Reply().Ok(); }

void QuitCommand(Call& call) {
  call.session().close_after_reply = true;
  AfterLastMessages<FinishQuit>(call);
}

// Returns the connection to its initial state.
void FinishReset(Call& call) {
  Session& session = call.session();
  session.db = 0;
  call.server().users.LogOut(&session);
  session.readonly = false;
  session.asked_for_map = false;
  session.lists_ring = false;
  session.no_evict = false;
  session.no_touch = false;
  session.import.clear();
  session.r = 0;
  session.w = 0;
  session.sites = 0;
  session.name.clear();
  session.reply_off = session.skip_next_reply = false;
  call.Mute(false);
  session.transaction = {};
  session.monitor = false;
  call.server().monitors.erase(&call.owner());
  call.server().pubsub.UnsubscribeAll(&call.session());
  call.server().tracking.Disable(&session);
  call.SwitchTo(Resp::k2);
  call.Reply().Simple("RESET");
}

void ResetCommand(Call& call) { AfterLastMessages<FinishReset>(call); }

constexpr CommandRow kConnectionCommands[] = {
    {"auth", -2, kOpening | kBarrier, kNoKeys, AuthCommand, "1.0.0",
     "Authenticates the connection.", "[username] password"},
    {"echo", 2, kFast | kAnytime, kNoKeys, EchoCommand, "1.0.0", "Answers with its argument.",
     "message"},
    {"hello", -1, kOpening | kBarrier, kNoKeys, HelloCommand, "6.0.0",
     "Greets the server and chooses the protocol version.",
     "arguments:[protover [AUTH auth:(username password)] [SETNAME clientname]]"},
    {"ping", -1, kFast | kWhileSubscribed, kNoKeys, PingCommand, "1.0.0", "Answers PONG.",
     "[message]"},
    {"quit", -1, kOpening | kWhileSubscribed | kEndsMulti, kNoKeys, QuitCommand, "1.0.0",
     "Closes the connection."},
    {"reset", 1, kOpening | kWhileSubscribed | kEndsMulti | kBarrier, kNoKeys, ResetCommand,
     "6.2.0", "Resets the connection to its initial state."},
    {"select", 2, kFast | kAnytime, kNoKeys, SelectCommand, "1.0.0", "Chooses the database.",
     "index"},
};

}  // namespace

CommandFamily ConnectionCommands() { return {"connection", kConnectionCommands}; }

}  // namespace cartwheel
