#include "server/pipeline/import_gate.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <variant>

#include "base/text.h"
#include "server/execution/ring_scripts.h"

namespace cartwheel {
namespace {

// Whether the command may write to a database other than the selected one.
template <typename Words>
bool ReachesOtherDbs(const Command& command, const Words& words) {
  if (command.name == "copy") {
    return std::any_of(words.begin() + 3, words.end(),
                       [](std::string_view word) { return EqualsIgnoreCase(word, "DB"); });
  }
  return command.name == "move" || (command.flags & kRunsScript) != 0;
}

// The database to which the command may write: kAllDbs if that is not sure, or nothing. A flush
// leaves nothing that a follower could delete.
template <typename Words>
std::optional<uint32_t> DbWrittenBy(const Server& server, uint32_t selected, const Command& command,
                                    const Words& words) {
  if (!MayWrite(command) || (command.flags & kReadonly) != 0) return std::nullopt;
  if ((command.flags & kRunsScript) != 0 && OnlyReads(server, command, words[1])) {
    return std::nullopt;
  }
  if (command.name.starts_with("flush") || command.name.starts_with("function")) {
    return std::nullopt;
  }
  const bool writes_only_index =
      command.name == "ft.create" ||
      (command.name == "ft.dropindex" && !EqualsIgnoreCase(words.back(), "DD"));
  if (writes_only_index) return std::nullopt;
  return ReachesOtherDbs(command, words) ? kAllDbs : selected;
}

std::optional<uint32_t> DbWrittenByExec(const Server& server, const Session& session) {
  uint32_t selected = session.db;
  std::optional<uint32_t> all;
  for (const QueuedCommand& queued : session.transaction.queue) {
    if (queued.command->name == "select") selected = kAllDbs;
    const auto db = DbWrittenBy(server, selected, *queued.command, queued.words);
    if (db) all = all.value_or(*db) == *db ? *db : kAllDbs;
  }
  return all;
}

}  // namespace

std::optional<uint32_t> ImportGate::UnnotedDb(const Server& server, const Session& session,
                                              const Command& command,
                                              std::span<const std::string_view> words) {
  const auto db = command.name == "exec" ? DbWrittenByExec(server, session)
                                         : DbWrittenBy(server, session.db, command, words);
  if (db && LacksNoteOfWrite(server.node->cluster().state().imports, session.import, *db))
    return db;
  return std::nullopt;
}

bool ImportGate::Ask(Server* server, const Session& session, const Command& command,
                     std::span<const std::string_view> words, const std::function<void()>& wake) {
  if (wait_ != nullptr && wait_->has_failed) return false;
  const uint32_t db = UnnotedDb(*server, session, command, words).value_or(kAllDbs);
  wait_ = std::make_shared<Wait>(Wait{.wake = wake});
  const uint64_t id = server->calls.Expect([held = std::weak_ptr(wait_)](Answer& answer) {
    const std::shared_ptr<Wait> wait = held.lock();
    if (wait == nullptr) return;  // the client is gone
    wait->is_answered = true;
    wait->has_failed = !std::holds_alternative<Done>(answer.result);
    wait->wake();
  });
  server->submit(
      {id, ToolNote{.kind = ToolNote::Kind::kWritten, .name = session.import, .db = db}});
  return true;
}

}  // namespace cartwheel
