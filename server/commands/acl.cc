// ACL: there is one user, "default", who may do everything. Its password is requirepass. Commands
// that would create or change users fail.
#include <fmt/format.h>

#include <string>

#include "base/hash.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/command_categories.h"
#include "server/process/random_bytes.h"

namespace cartwheel {
namespace {

constexpr std::string_view kUser = "default";
constexpr std::string_view kOneUser =
    "ERR there is one user here, 'default', and requirepass is its password: users cannot be made "
    "or changed";
constexpr std::string_view kNoFile =
    "ERR there is no ACL file here: the one user is 'default', and requirepass is its password";
constexpr int64_t kMostPasswordBits = 4096;
constexpr int64_t kPasswordBits = 256;

// The password's hash, or an empty string if there is no password.
std::string PasswordHash(const Call& call) {
  const std::string& password = call.server().options.requirepass;
  if (password.empty()) return {};
  const auto digest = Sha256(password);
  return Hex(std::string_view(reinterpret_cast<const char*>(digest.data()), digest.size()));
}

void AclCat(Call& call) {
  ReplyWriter reply = call.Reply();
  if (call.arg_count() == 2) {
    reply.Array(CategoryNames().size());
    for (const std::string_view name : CategoryNames()) reply.Bulk(name);
    return;
  }
  if (call.arg_count() > 3) {
    return call.Error(
        "ERR unknown subcommand or wrong number of arguments for 'cat'. Try ACL HELP.");
  }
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

void AclWhoAmI(Call& call) { call.Reply().Bulk(kUser); }

void AclUsers(Call& call) {
  call.Reply().Array(1);
  call.Reply().Bulk(kUser);
}

void AclList(Call& call) {
  const std::string hash = PasswordHash(call);
  call.Reply().Array(1);
  call.Reply().Bulk(
      fmt::format("user {} on {} ~* &* +@all", kUser, hash.empty() ? "nopass" : "#" + hash));
}

void AclGetUser(Call& call) {
  ReplyWriter reply = call.Reply();
  if (call.arg(2) != kUser) return reply.Null();
  const std::string hash = PasswordHash(call);
  reply.Map(6);
  reply.Bulk("flags");
  reply.Set(hash.empty() ? 2 : 1);
  reply.Bulk("on");
  if (hash.empty()) reply.Bulk("nopass");
  reply.Bulk("passwords");
  reply.Array(hash.empty() ? 0 : 1);
  if (!hash.empty()) reply.Bulk(hash);
  reply.Bulk("commands");
  reply.Bulk("+@all");
  reply.Bulk("keys");
  reply.Bulk("~*");
  reply.Bulk("channels");
  reply.Bulk("&*");
  reply.Bulk("selectors");
  reply.Array(0);
}

void AclGenPass(Call& call) {
  int64_t bits = kPasswordBits;
  if (call.arg_count() > 3) {
    return call.Error(
        "ERR unknown subcommand or wrong number of arguments for 'genpass'. Try ACL HELP.");
  }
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
  if (call.arg(2) != kUser) {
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
  call.Reply().Ok();
}

// Nothing is ever denied to the one user.
void AclLog(Call& call) {
  if (call.arg_count() > 3) {
    return call.Error(
        "ERR unknown subcommand or wrong number of arguments for 'log'. Try ACL HELP.");
  }
  if (call.arg_count() == 2) return call.Reply().Array(0);
  if (EqualsIgnoreCase(call.arg(2), "RESET")) return call.Reply().Ok();
  if (!ParseInteger(call.arg(2))) {
    return call.Error("ERR value is not an integer or out of range");
  }
  call.Reply().Array(0);
}

void AclSetUser(Call& call) { call.Error(kOneUser); }

void AclDelUser(Call& call) {
  for (const std::string_view user : call.args().subspan(2)) {
    if (user == kUser) return call.Error("ERR The 'default' user cannot be removed");
  }
  call.Reply().Integer(0);
}

void AclFile(Call& call) { call.Error(kNoFile); }

constexpr uint32_t kAclFlags = kAdmin | kNoScript | kAnytime;
constexpr uint32_t kOpenFlags = kNoScript | kAnytime;
constexpr std::string_view kAclDifference = "there is one user, 'default'";

constexpr CommandRow kAclTable[] = {
    {"acl|cat", -2, kOpenFlags, kNoKeys, AclCat, "6.0.0",
     "The categories of commands, or the commands of one.", "[categoryname]"},
    {"acl|deluser", -3, kAclFlags, kNoKeys, AclDelUser, "6.0.0",
     "Removes users. Only 'default' exists, and it stays.", "username ...", kAclDifference},
    {"acl|dryrun", -4, kAclFlags, kNoKeys, AclDryRun, "7.0.0", "Whether a user may run a command.",
     "username command [arg ...]", kAclDifference},
    {"acl|genpass", -2, kOpenFlags, kNoKeys, AclGenPass, "6.0.0",
     "A random password in hexadecimal digits.", "[bits]"},
    {"acl|getuser", 3, kAclFlags, kNoKeys, AclGetUser, "6.0.0", "The permissions of a user.",
     "username", kAclDifference},
    {"acl|list", 2, kAclFlags, kNoKeys, AclList, "6.0.0",
     "Lists the only user, 'default', with its permissions.", "", kAclDifference},
    {"acl|load", 2, kAclFlags, kNoKeys, AclFile, "6.0.0", "An error: there is no ACL file.", "",
     "always an error: there is no ACL file"},
    {"acl|log", -2, kAclFlags, kNoKeys, AclLog, "6.0.0",
     "Lists denied commands. The list is always empty.", "operation:[count | RESET]",
     "always empty: the only user may run every command"},
    {"acl|save", 2, kAclFlags, kNoKeys, AclFile, "6.0.0", "An error: there is no ACL file.", "",
     "always an error: there is no ACL file"},
    {"acl|setuser", -3, kAclFlags, kNoKeys, AclSetUser, "6.0.0",
     "An error: there is one user, 'default'.", "username [rule ...]",
     "always an error: there is one user, 'default', and requirepass is its password"},
    {"acl|users", 2, kAclFlags, kNoKeys, AclUsers, "6.0.0", "All users' names.", "",
     kAclDifference},
    {"acl|whoami", 2, kOpenFlags, kNoKeys, AclWhoAmI, "6.0.0", "The user of this connection."},
};

constexpr CommandRow kAclCommands[] = {
    {"acl", -2, 0, kNoKeys, nullptr, "6.0.0", "Shows users and their permissions.", "", "",
     kAclTable},
};

}  // namespace

CommandFamily AclCommands() { return {"server", kAclCommands}; }

}  // namespace cartwheel
