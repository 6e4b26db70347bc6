// ACL: shows and changes the ring's users (server/users/users.h).
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "io/process/random_bytes.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/options/acl_file.h"
#include "server/options/config_file.h"
#include "server/table/command_categories.h"
#include "server/users/acl_denials.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNoFile =
    "ERR This Redis instance is not configured to use an ACL file. The ring keeps its users "
    "without one; see the option aclfile";
constexpr int64_t kMostPasswordBits = 4096;
constexpr int64_t kPasswordBits = 256;

void ReplyTooManyArguments(Call& call) {
  call.Error(fmt::format(
      "ERR unknown subcommand or wrong number of arguments for '{}'. Try ACL HELP.", call.arg(1)));
}

void AclCat(Call& call) {
  ReplyWriter reply = call.Reply();
  if (call.arg_count() == 2) {
    reply.Array(CategoryNames().size());
    for (const std::string_view name : CategoryNames()) reply.Bulk(name);
    return;
  }
  if (call.arg_count() > 3) return ReplyTooManyArguments(call);
  const auto category = FindCategory(call.arg(2));
  if (!category) {
    return call.Error(fmt::format("ERR Unknown category '{}'", Shown(call.arg(2))));
  }
  std::vector<std::string_view> names;
  const auto add = [&](const Command& command) {
    if (command.subcommands.empty() && (CategoriesOf(command) & *category) != 0) {
      names.push_back(command.name);
    }
  };
  for (const Command& command : CommandTable()) {
    add(command);
    for (const Command& subcommand : command.subcommands) add(subcommand);
  }
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
}

void AclWhoAmI(Call& call) { call.Reply().Bulk(call.session().user->name()); }

std::string LineOfUser(const User& user) { return "user " + user.name() + " " + user.Describe(); }

void AclUsers(Call& call) {
  const std::vector<const User*> users = call.server().users.All();
  call.Reply().Array(users.size());
  for (const User* const user : users) call.Reply().Bulk(user->name());
}

void AclList(Call& call) {
  const std::vector<const User*> users = call.server().users.All();
  call.Reply().Array(users.size());
  for (const User* const user : users) call.Reply().Bulk(LineOfUser(*user));
}

// Only a user with rules for databases has that field, because Redis lacks it.
void WriteSelector(const Selector& selector, bool with_databases, ReplyWriter* reply) {
  reply->Bulk("commands");
  reply->Bulk(selector.Commands());
  reply->Bulk("keys");
  reply->Bulk(selector.Keys());
  reply->Bulk("channels");
  reply->Bulk(selector.Channels());
  if (!with_databases) return;
  reply->Bulk("databases");
  reply->Bulk(selector.databases().Text());
}

void AclGetUser(Call& call) {
  ReplyWriter reply = call.Reply();
  const auto user = call.server().users.Find(call.arg(2));
  if (user == nullptr) return reply.Null();
  const bool with_databases = user->has_database_rules();
  reply.Map(with_databases ? 7 : 6);
  reply.Bulk("flags");
  reply.Set(user->Flags().size());
  for (const std::string_view flag : user->Flags()) reply.Bulk(flag);
  reply.Bulk("passwords");
  reply.Array(user->password_hashes().size());
  for (const std::string& hash : user->password_hashes()) reply.Bulk(hash);
  WriteSelector(user->selectors().front(), with_databases, &reply);
  reply.Bulk("selectors");
  reply.Array(user->selectors().size() - 1);
  for (const Selector& selector : std::span(user->selectors()).subspan(1)) {
    reply.Map(with_databases ? 4 : 3);
    WriteSelector(selector, with_databases, &reply);
  }
}

void AclGenPass(Call& call) {
  int64_t bits = kPasswordBits;
  if (call.arg_count() > 3) return ReplyTooManyArguments(call);
  if (call.arg_count() == 3) {
    const auto number = ParseInteger(call.arg(2));
    if (!number) return call.Error("ERR value is not an integer or out of range");
    if (*number <= 0 || *number > kMostPasswordBits) {
      return call.Error(fmt::format(
          "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
          "number up to {}",
          kMostPasswordBits));
    }
    bits = *number;
  }
  const auto digits = static_cast<size_t>((bits + 3) / 4);
  std::string text;
  while (text.size() < digits) text += Hex(RandomBytes(32));
  call.Reply().Bulk(std::string_view(text).substr(0, digits));
}

void AclDryRun(Call& call) {
  const auto user = call.server().users.Find(call.arg(2));
  if (user == nullptr) {
    return call.Error(fmt::format("ERR User '{}' not found", Shown(call.arg(2))));
  }
  const auto words = call.args().subspan(3);
  const Command* const command = FindCommand(words);
  if (command == nullptr) {
    return call.Error(fmt::format("ERR Command '{}' not found", Shown(words[0])));
  }
  if (!ArityFits(*command, words.size())) {
    return call.Error(fmt::format("ERR wrong number of arguments for '{}' command", command->name));
  }
  const std::optional<Denial> denial = user->Check(*command, words, call.db());
  denial ? call.Reply().Bulk(ExplainDenial(*user, *denial)) : call.Reply().Ok();
}

void WriteLogEntry(const AclLog::Entry& entry, int64_t now_us, ReplyWriter* reply) {
  const auto write = [reply](std::string_view name, std::string_view value) {
    reply->Bulk(name);
    reply->Bulk(value);
  };
  const auto write_number = [reply](std::string_view name, int64_t number) {
    reply->Bulk(name);
    reply->Integer(number);
  };
  reply->Map(10);
  write_number("count", entry.count);
  write("reason", entry.refusal.reason);
  write("context", entry.refusal.context);
  write("object", entry.refusal.object);
  write("username", entry.refusal.user);
  reply->Bulk("age-seconds");
  const int64_t age_ms = (now_us - entry.at_us) / 1000;
  reply->Double(static_cast<double>(age_ms) / 1000);
  write("client-info", entry.client);
  write_number("entry-id", entry.id);
  write_number("timestamp-created", entry.created_wall_ms);
  write_number("timestamp-last-updated", entry.updated_wall_ms);
}

void AclShowLog(Call& call) {
  constexpr int64_t kUsualCount = 10;
  if (call.arg_count() > 3) return ReplyTooManyArguments(call);
  AclLog& log = call.server().denials.log();
  if (call.arg_count() == 3 && EqualsIgnoreCase(call.arg(2), "RESET")) {
    log.Clear();
    return call.Reply().Ok();
  }
  const auto wanted = call.arg_count() == 3 ? ParseInteger(call.arg(2)) : kUsualCount;
  if (!wanted) return call.Error("ERR value is not an integer or out of range");
  const auto count =
      static_cast<size_t>(std::clamp<int64_t>(*wanted, 0, std::ssize(log.entries())));
  ReplyWriter reply = call.Reply();
  reply.Array(count);
  for (size_t i = 0; i < count; ++i) WriteLogEntry(log.entries()[i], call.now().mono_us, &reply);
}

// If users cannot change now, replies with the reason.
bool MayChangeUsers(Call& call) {
  const std::string line = call.server().users.WhyFixed();
  if (!line.empty()) call.Error(line);
  return line.empty();
}

// The change holds here at once. The reply waits until it holds on the live peers.
void SpreadUsers(Call& call, Continuation reply) {
  CHECK(call.server().users.Follow(&call.session()).has_value());
  call.owner().HoldUpBehind(&call);
  call.Start(UsersOperation{}, reply);
}

// If a live peer lacks the change, replies with an error and returns false.
bool HasSpread(Call& call, const Answer& answer) {
  if (const auto* const late = std::get_if<Status>(&answer.result)) {
    call.Error("NOQUORUM " + late->message);
  } else if (!std::holds_alternative<Done>(answer.result)) {
    call.ReplyFailure(answer);
  }
  return std::holds_alternative<Done>(answer.result);
}

void ReplySpread(Call& call, Answer& answer) {
  if (HasSpread(call, answer)) call.Reply().Ok();
}

void AclSetUser(Call& call) {
  const std::string_view name = call.arg(2);
  if (HasBlank(name)) return call.Error(fmt::format("ERR {}", kBadUserName));
  if (name.starts_with('>')) return call.Error(fmt::format("ERR {}", kPasswordAsName));
  if (!MayChangeUsers(call)) return;
  Users& users = call.server().users;
  const RuleSettings settings{call.server().options.all_channels_by_default};
  const auto old = users.Find(name);
  User user = old != nullptr ? *old : User(std::string(name), settings);
  if (const auto bad = user.Apply(call.args().subspan(3), settings)) {
    return call.Error(
        bad->reason.empty()
            ? fmt::format("ERR Unmatched parenthesis in acl selector starting at '{}'.", bad->rule)
            : fmt::format("ERR Error in ACL SETUSER modifier '{}': {}", bad->rule, bad->reason));
  }
  const std::string rules = user.Stored();
  if (const std::string why = users.Change({{std::string(name), rules}}); !why.empty()) {
    return call.Error("ERR " + why);
  }
  SpreadUsers(call, ReplySpread);
}

void AclDelUser(Call& call) {
  Users& users = call.server().users;
  const auto given = call.args().subspan(2);
  if (std::ranges::count(given, kDefaultUser) > 0) {
    return call.Error("ERR The 'default' user cannot be removed");
  }
  UserChanges names;
  for (const std::string_view name : given) {
    if (users.Find(name) != nullptr) names.emplace(name, std::nullopt);
  }
  // A repeated deletion changes nothing here, but must wait for the peers like the first.
  if (names.empty() && users.are_settled() && !users.WhyFixed().empty()) {
    return call.Reply().Integer(0);
  }
  if (!MayChangeUsers(call)) return;
  if (const std::string why = users.Change(names); !why.empty()) return call.Error("ERR " + why);
  call.counter = std::ssize(names);
  SpreadUsers(call, [](Call& spread, Answer& answer) {
    if (HasSpread(spread, answer)) spread.Reply().Integer(spread.counter);
  });
}

void AclLoad(Call& call) {
  Server& server = call.server();
  if (server.options.aclfile.empty()) return call.Error(kNoFile);
  if (!MayChangeUsers(call)) return;
  const Result<UserRules> read = ReadUsers(server.options);
  if (!read) {
    return call.Error(fmt::format(
        "ERR {}. WARNING: ACL errors detected, no change to the previously active ACL rules was "
        "performed",
        read.error().message));
  }
  if (server.users.HaveDefault() && !read->contains(kDefaultUser)) {
    return call.Error(fmt::format(
        "ERR {}: it has no user 'default', so that user would get all rights: add a line for it",
        ResolvePath(server.options, server.options.aclfile)));
  }
  if (const std::string why = server.users.ReplaceAll(*read); !why.empty()) {
    return call.Error("ERR " + why);
  }
  SpreadUsers(call, ReplySpread);
}

bool FitsFile(const User& user) {
  const std::string rules = user.Describe();
  const RuleSettings settings{.is_stored = true};
  User read(user.name(), settings);
  return !user.name().empty() && !read.Apply(SplitAt(rules, " "), settings) &&
         read.HasRulesOf(user);
}

void AclSave(Call& call) {
  const Options& options = call.server().options;
  if (options.aclfile.empty()) return call.Error(kNoFile);
  if (!call.server().users.are_settled()) return call.Error(call.server().users.WhyUnknown());
  std::string text;
  for (const User* const user : call.server().users.All()) {
    if (!FitsFile(*user)) {
      return call.Error(fmt::format(
          "ERR user '{}' would be read back as another one: a file cannot hold an empty name, or a "
          "rule that ends with ')' inside a selector",
          Shown(user->name())));
    }
    text += LineOfUser(*user) + "\n";
  }
  const std::string path = ResolvePath(options, options.aclfile);
  if (const Result<void> saved = ReplaceTextFile(path, text); !saved) {
    return call.Error(fmt::format("ERR {}: cannot be written: {}", path, saved.error().message));
  }
  call.Reply().Ok();
}

constexpr uint32_t kAclFlags = kAdmin | kNoScript | kAnytime;
constexpr uint32_t kOpenFlags = kNoScript | kAnytime;
constexpr std::string_view kOnAllNodes = "holds on all nodes, and outlasts a restart";

constexpr CommandRow kAclTable[] = {
    {"acl|cat", -2, kOpenFlags, kNoKeys, AclCat, "6.0.0",
     "The categories of commands, or the commands of one.", "[category]"},
    {"acl|deluser", -3, kAclFlags, kNoKeys, AclDelUser, "6.0.0",
     "Removes users, and closes their connections.", "username ...", kOnAllNodes},
    {"acl|dryrun", -4, kAclFlags, kNoKeys, AclDryRun, "7.0.0", "Whether a user may run a command.",
     "username command [arg ...]"},
    {"acl|genpass", -2, kOpenFlags, kNoKeys, AclGenPass, "6.0.0",
     "A random password in hexadecimal digits.", "[bits]"},
    {"acl|getuser", 3, kAclFlags, kNoKeys, AclGetUser, "6.0.0", "The permissions of a user.",
     "username", "shows the rules for commands in the order in which they were given"},
    {"acl|list", 2, kAclFlags, kNoKeys, AclList, "6.0.0", "Lists all users with their rules."},
    {"acl|load", 2, kAclFlags, kNoKeys, AclLoad, "6.0.0", "Replaces all users by those of aclfile.",
     "", kOnAllNodes},
    {"acl|log", -2, kAclFlags, kNoKeys, AclShowLog, "6.0.0", "Lists refused commands and logins.",
     "operation:[count | RESET]", "lists those of this node's clients"},
    {"acl|save", 2, kAclFlags, kNoKeys, AclSave, "6.0.0",
     "Writes all users into this node's aclfile."},
    {"acl|setuser", -3, kAclFlags, kNoKeys, AclSetUser, "6.0.0",
     "Makes a user, or changes its rules.", "username [rule ...]", kOnAllNodes},
    {"acl|users", 2, kAclFlags, kNoKeys, AclUsers, "6.0.0", "All users' names."},
    {"acl|whoami", 2, kOpenFlags, kNoKeys, AclWhoAmI, "6.0.0", "The user of this connection."},
};

constexpr CommandRow kAclCommands[] = {
    {"acl", -2, 0, kNoKeys, nullptr, "6.0.0", "Shows and changes users and their permissions.", "",
     "", kAclTable},
};

}  // namespace

CommandFamily AclCommands() { return {"server", kAclCommands}; }

}  // namespace cartwheel
