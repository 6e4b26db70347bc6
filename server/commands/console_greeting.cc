#include "server/commands/console_greeting.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

namespace cartwheel {
namespace {

uint32_t FirstDatabaseOf(const User& user) {
  // The page opens each key with TYPE.
  const Command& type = *FindCommand("type");
  std::optional<uint32_t> lowest;
  for (const Selector& selector : user.selectors()) {
    const uint32_t db = selector.databases().First();
    std::vector<std::string> patterns;
    selector.AddReadPatterns(type, {}, db, &patterns);
    if (!patterns.empty()) lowest = std::min(db, lowest.value_or(db));
  }
  return lowest.value_or(0);
}

std::vector<std::string> OtherConsoles(const Node& node) {
  std::vector<std::string> urls;
  if (!node.cluster().ready()) return urls;
  for (const Member& member : node.cluster().whole_state().members) {
    if (member.id == node.id() || !node.cluster().IsAlive(member.id)) continue;
    const ConsolePort console = node.status().VitalsOf(member.id).notices.console;
    if (console.port == 0) continue;
    const bool is_ipv6 = member.host.find(':') != std::string::npos;
    urls.push_back(fmt::format("{}://{}:{}/", console.has_tls ? "https" : "http",
                               is_ipv6 ? "[" + member.host + "]" : member.host, console.port));
  }
  return urls;
}

}  // namespace

void WriteConsoleGreeting(const Server& server, const User& user, ReplyWriter* reply) {
  reply->Map(2);
  reply->Bulk("database");
  reply->Integer(FirstDatabaseOf(user));
  reply->Bulk("others");
  const std::vector<std::string> urls = OtherConsoles(*server.node);
  reply->Array(urls.size());
  for (const std::string& url : urls) reply->Bulk(url);
}

}  // namespace cartwheel
