// CLIENT: names, describes and lists connections.
#include <fmt/format.h>

#include <string>

#include "base/text.h"
#include "server/commands/client_control.h"
#include "server/commands/client_filter.h"
#include "server/commands/families.h"
#include "server/commands/tracking_commands.h"
#include "server/connections/client_names.h"
#include "server/execution/command.h"
#include "server/session/client_info.h"

namespace cartwheel {
namespace {

void ClientId(Call& call) { call.Reply().Integer(static_cast<int64_t>(call.session().id)); }

void ClientGetName(Call& call) {
  if (call.session().name.empty()) return call.Reply().Null();
  call.Reply().Bulk(call.session().name);
}

void ClientSetName(Call& call) {
  if (!IsClientName(call.arg(2))) return call.Error(kBadClientName);
  call.session().name = call.arg(2);
  call.Reply().Ok();
}

// Current client libraries send it automatically.
void ClientSetInfo(Call& call) {
  const bool name = EqualsIgnoreCase(call.arg(2), "LIB-NAME");
  if (!name && !EqualsIgnoreCase(call.arg(2), "LIB-VER")) {
    return call.Error(fmt::format("ERR Unrecognized option '{}'", Shown(call.arg(2))));
  }
  if (!IsClientName(call.arg(3))) {
    return call.Error(
        fmt::format("ERR {} cannot contain spaces, newlines or special characters.", call.arg(2)));
  }
  (name ? call.session().library_name : call.session().library_version) = call.arg(3);
  call.Reply().Ok();
}

// Valkey ignores capabilities that it does not know. Its only one, `redirect`, concerns a replica
// that takes no writes, and here every node takes them.
void ClientCapa(Call& call) {
  for (const std::string_view word : call.args().subspan(2)) {
    if (EqualsIgnoreCase(word, "redirect")) call.session().takes_redirects = true;
  }
  call.Reply().Ok();
}

void ClientInfo(Call& call) {
  call.Reply().Verbatim("txt", DescribeClient(call.session(), call.now().mono_us) + "\n");
}

void ClientList(Call& call) {
  ClientFilter filter(call, ClientFilter::Use::kList);
  if (const std::string error = filter.Read(); !error.empty()) return call.Error(error);
  std::string text;
  const auto add = [&](const Session* session) {
    if (session == nullptr || !filter.Fits(*session)) return;
    text += DescribeClient(*session, call.now().mono_us);
    text += '\n';
  };
  const Sessions& sessions = call.server().sessions;
  if (filter.ids().empty()) {
    for (const auto& [id, session] : sessions) add(session);
  }
  for (const uint64_t id : filter.ids()) add(sessions.Find(id));
  call.Reply().Verbatim("txt", text);
}

void SetSwitch(Call& call, bool* value) {
  if (EqualsIgnoreCase(call.arg(2), "ON")) {
    *value = true;
  } else if (EqualsIgnoreCase(call.arg(2), "OFF")) {
    *value = false;
  } else {
    return call.Error("ERR syntax error");
  }
  call.Reply().Ok();
}

void ClientNoEvict(Call& call) { SetSwitch(call, &call.session().no_evict); }
void ClientNoTouch(Call& call) { SetSwitch(call, &call.session().no_touch); }

constexpr uint32_t kAboutClients = kNoScript | kAnytime;
constexpr uint32_t kOverClients = kAdmin | kAboutClients;

constexpr CommandRow kClientTable[] = {
    {"client|caching", 3, kAboutClients, kNoKeys, ClientCachingCommand, "6.0.0",
     "Whether the keys of the next command are tracked.", "mode:(YES | NO)"},
    {"client|capa", -3, kAboutClients | kAllowBusy, kNoKeys, ClientCapa, "8.0.0",
     "Declares what this client can handle.", "capability:string ...",
     "`redirect` changes nothing, because every node takes writes"},
    {"client|getname", 2, kAboutClients, kNoKeys, ClientGetName, "2.6.9",
     "The name of this connection."},
    {"client|getredir", 2, kAboutClients, kNoKeys, ClientGetRedirCommand, "6.0.0",
     "The client that gets this connection's invalidations."},
    {"client|id", 2, kAboutClients, kNoKeys, ClientId, "5.0.0", "The id of this connection."},
    {"client|info", 2, kAboutClients, kNoKeys, ClientInfo, "6.2.0",
     "This connection, as a line of LIST."},
    {"client|kill", -3, kOverClients, kNoKeys, ClientKillCommand, "2.4.0", "Closes connections.",
     "filter:(old-format=ip:port | new-format:([ID client-id] | [TYPE client-type:(NORMAL | "
     "MASTER | SLAVE | REPLICA | PUBSUB)] | [USER username] | [ADDR addr=ip:port] | [LADDR "
     "laddr=ip:port] | "
     "[SKIPME skipme:(YES | NO)] | [MAXAGE maxage:integer] | [NAME name] | [IDLE idle:integer] | "
     "[FLAGS "
     "flags] | [LIB-NAME lib-name] | [LIB-VER lib-ver] | [DB db:integer] | [CAPA capa] | [IP ip] | "
     "[NOT-TYPE not-type] | [NOT-ID not-client-id:integer ...] | [NOT-USER not-username] | "
     "[NOT-ADDR not-addr] | [NOT-LADDR not-laddr] | [NOT-NAME not-name] | [NOT-FLAGS not-flags] | "
     "[NOT-LIB-NAME not-lib-name] | [NOT-LIB-VER not-lib-ver] | [NOT-DB not-db:integer] | "
     "[NOT-CAPA not-capa] | [NOT-IP not-ip]) ...)"},
    {"client|list", -2, kOverClients, kNoKeys, ClientList, "2.4.0", "Connections, a line for each.",
     "[TYPE client-type:(NORMAL | MASTER | REPLICA | PUBSUB)] [ID client-id ...] [USER username] "
     "[ADDR addr] "
     "[LADDR laddr] [SKIPME skipme:(YES | NO)] [MAXAGE maxage:integer] [NAME name] [IDLE "
     "idle:integer] [FLAGS "
     "flags] [LIB-NAME lib-name] [LIB-VER lib-ver] [DB db:integer] [CAPA capa] [IP ip] [NOT-TYPE "
     "not-type] [NOT-ID not-client-id:integer ...] [NOT-USER not-username] [NOT-ADDR not-addr] "
     "[NOT-LADDR not-laddr] [NOT-NAME not-name] [NOT-FLAGS not-flags] [NOT-LIB-NAME not-lib-name] "
     "[NOT-LIB-VER not-lib-ver] [NOT-DB not-db:integer] [NOT-CAPA not-capa] [NOT-IP not-ip]"},
    {"client|no-evict", 3, kOverClients, kNoKeys, ClientNoEvict, "7.0.0",
     "Keeps this client from being evicted.", "enabled:(ON | OFF)"},
    {"client|no-touch", 3, kAboutClients, kNoKeys, ClientNoTouch, "7.2.0",
     "Keeps this client's reads from counting as use of a key. Its writes still count.",
     "enabled:(ON | OFF)", "a write still counts as use of its key"},
    {"client|pause", -3, kOverClients, kNoKeys, ClientPauseCommand, "3.0.0",
     "Holds up the commands of all clients of this node.", "timeout mode:[WRITE | ALL]",
     "holds up this node's clients, not those of others"},
    {"client|reply", 3, kAboutClients, kNoKeys, ClientReplyCommand, "3.2.0",
     "Whether replies are sent.", "action:(ON | OFF | SKIP)"},
    {"client|setinfo", 4, kAboutClients, kNoKeys, ClientSetInfo, "7.2.0",
     "Sets the name or version of this client's library.",
     "attr:(LIB-NAME libname | LIB-VER libver)"},
    {"client|setname", 3, kAboutClients, kNoKeys, ClientSetName, "2.6.9", "Names this connection.",
     "connection-name"},
    {"client|tracking", -3, kAboutClients | kBarrier, kNoKeys, ClientTrackingCommand, "6.0.0",
     "Tells this client when keys that it caches change.",
     "status:(ON | OFF) [REDIRECT client-id] [PREFIX prefix] ... [BCAST] [OPTIN] [OPTOUT] [NOLOOP]",
     "reports writes through every node; may invalidate keys that have not changed"},
    {"client|trackinginfo", 2, kAboutClients, kNoKeys, ClientTrackingInfoCommand, "6.2.0",
     "How this connection tracks keys."},
    {"client|unblock", -3, kOverClients, kNoKeys, ClientUnblockCommand, "5.0.0",
     "Ends the wait of a connection.", "client-id unblock-type:[TIMEOUT | ERROR]"},
    {"client|unpause", 2, kOverClients, kNoKeys, ClientUnpauseCommand, "6.2.0", "Ends PAUSE."},
};

constexpr CommandRow kClientCommands[] = {
    {"client", -2, 0, kNoKeys, nullptr, "2.4.0", "Names, describes and lists connections.", "", "",
     kClientTable},
};

}  // namespace

CommandFamily ClientCommands() { return {"connection", kClientCommands}; }

}  // namespace cartwheel
