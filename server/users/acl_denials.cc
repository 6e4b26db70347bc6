#include "server/users/acl_denials.h"

#include <fmt/format.h>

#include <vector>

#include "commands/key_options.h"
#include "server/session/client_info.h"
#include "server/users/rules/acl_user.h"

namespace cartwheel {
namespace {

struct DenialTexts {
  std::string_view reason;
  std::string_view verb;
  std::string_view in_exec;
};

// By Denial::Kind.
constexpr DenialTexts kDenialTexts[] = {
    {"database", "access", "access the database"},
    {"command", "run", "execute the command or subcommand"},
    {"key", "access", "touch the specified keys"},
    {"channel", "access", "access one of the channels used as arguments"},
};

const DenialTexts& TextsOf(const Denial& denial) {
  return kDenialTexts[static_cast<size_t>(denial.kind)];
}

bool IsOfSort(const Denial& denial) { return denial.kind == Denial::Kind::kSortPattern; }

// Valkey has its own words for these.
bool IsOfDatabase(const Denial& denial) { return denial.kind == Denial::Kind::kDatabase; }

// As in Redis, it names neither a key nor a channel, because errors may reach logs.
std::string ShortDenial(const User& user, const Denial& denial) {
  if (denial.kind == Denial::Kind::kCommand) return ExplainDenial(user, denial);
  if (IsOfDatabase(denial)) return "No permissions to access database";
  return fmt::format("No permissions to access a {}", TextsOf(denial).reason);
}

std::string SortError(const Denial& denial) {
  return fmt::format("ERR {} option of SORT denied due to insufficient ACL permissions.",
                     denial.object);
}

std::string_view ContextOf(const Session& session) {
  return session.transaction.open ? "multi" : "toplevel";
}

}  // namespace

void Denials::LogRefusal(const Session& session, std::string_view reason, std::string_view context,
                         std::string_view object, std::string_view user) {
  constexpr size_t kMostBytes = 1024;
  if (reason == "auth") ++counters_->denied_logins;
  if (reason == "command") ++counters_->denied_commands;
  if (reason == "key") ++counters_->denied_keys;
  if (reason == "channel") ++counters_->denied_channels;
  if (reason == "database") ++counters_->denied_databases;
  if (reason == "tls-cert") ++counters_->denied_certificates;
  log_.Add({{reason, context, std::string(object.substr(0, kMostBytes)),
             std::string(user.substr(0, kMostBytes))},
            DescribeClient(session, now_->mono_us),
            now_->mono_us,
            now_->wall_ms},
           options_->acllog_max_entries);
}

void Denials::LogDenial(const Session& session, const Denial& denial) {
  LogRefusal(session, TextsOf(denial).reason, ContextOf(session), denial.object,
             session.user->name());
}

std::string Denials::DenyCommand(const Session& session, const Command& command,
                                 std::span<const std::string_view> words) {
  const std::optional<Denial> denial = session.user->Check(command, words, session.NextDb());
  if (!denial) return {};
  if (IsOfSort(*denial)) return SortError(*denial);
  if (IsOfDatabase(*denial) && denial->index != 0) {
    const Result<uint32_t> named = ParseDatabase(denial->object, options_->databases);
    if (!named) return named.error().message;
  }
  LogDenial(session, *denial);
  return "NOPERM " + ShortDenial(*session.user, *denial);
}

std::string Denials::DenyQueued(const Session& session) {
  uint32_t db = session.db;
  std::optional<Denial> denial;
  for (const QueuedCommand& queued : session.transaction.queue) {
    const std::vector<std::string_view> words(queued.words.begin(), queued.words.end());
    denial = session.user->Check(*queued.command, words, db);
    if (denial) break;
    if (queued.command->name == "select")
      db = ParseDatabase(words[1], options_->databases).value_or(db);
  }
  if (!denial) return {};
  if (IsOfSort(*denial)) return SortError(*denial);
  LogDenial(session, *denial);
  return fmt::format(
      "NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC "
      "call. This command is no longer allowed for the following reason: no permission to {}",
      TextsOf(*denial).in_exec);
}

ScriptDenial DenialInScript(const User& user, const Denial& denial) {
  if (IsOfSort(denial)) return {.error = SortError(denial)};
  return {"ERR ACL failure in script: " + ShortDenial(user, denial), TextsOf(denial).reason,
          denial.object};
}

void Denials::LogScriptDenial(const Session& session, const KeyspaceEvent& event) {
  for (const DenialTexts& texts : kDenialTexts) {
    if (texts.reason != event.name) continue;
    LogRefusal(session, texts.reason, "lua", event.key.bytes, session.user->name());
  }
}

void Denials::LogWrongPassword(const Session& session, std::string_view user) {
  LogRefusal(session, "auth", ContextOf(session), "AUTH", user);
}

void Denials::LogUnknownCertificate(const Session& session, std::string_view name) {
  LogRefusal(session, "tls-cert", ContextOf(session), "", name);
}

std::string ExplainDenial(const User& user, const Denial& denial) {
  if (IsOfDatabase(denial)) {
    return fmt::format("User {} has no permissions to access database {}", user.name(),
                       denial.object);
  }
  if (IsOfSort(denial)) return SortError(denial).substr(std::string_view("ERR ").size());
  // Below level 5, a script's home does not get the name.
  const std::string who = user.name().empty() ? "This user" : "User " + user.name();
  return fmt::format("{} has no permissions to {} the '{}' {}", who, TextsOf(denial).verb,
                     denial.object, TextsOf(denial).reason);
}

}  // namespace cartwheel
