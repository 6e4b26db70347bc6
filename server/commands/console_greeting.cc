#include "server/commands/console_greeting.h"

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

}  // namespace

void WriteConsoleGreeting(const User& user, ReplyWriter* reply) {
  reply->Map(1);
  reply->Bulk("database");
  reply->Integer(FirstDatabaseOf(user));
}

}  // namespace cartwheel
