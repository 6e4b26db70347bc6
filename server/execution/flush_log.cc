#include "server/execution/flush_log.h"

#include <fmt/format.h>

#include <string>

#include "base/text.h"
#include "io/log/log.h"
#include "server/users/users.h"

namespace cartwheel {

void LogFlush(const Session& session, std::string_view what) {
  if (session.is_loader) return;
  std::string user;
  AppendQuoted(Shown(session.user->name()), &user);
  std::string name;
  if (!session.name.empty()) AppendQuoted(Shown(session.name), &name.append(" name="));
  LogEvent(LogLevel::kNotice, "{} by user {}, client id={} addr={}{}", what, user, session.id,
           session.address, name);
}

void LogFlushOfDatabase(const Session& session) {
  LogFlush(session, fmt::format("FLUSHDB of database {}", session.db));
}

}  // namespace cartwheel
