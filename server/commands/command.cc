// COMMAND: shows the rows of the command table, in the shapes of Redis 7.
#include "server/execution/command.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "base/text.h"
#include "server/commands/families.h"
#include "server/table/command_categories.h"
#include "server/table/command_keys.h"
#include "server/table/modules.h"

namespace cartwheel {
namespace {

// In the order in which Redis names them.
constexpr std::pair<CommandFlag, std::string_view> kFlagNames[] = {
    {kWrite, "write"},
    {kReadonly, "readonly"},
    {kDenyOom, "denyoom"},
    {kAdmin, "admin"},
    {kPubSub, "pubsub"},
    {kNoScript, "noscript"},
    {kBlocking, "blocking"},
    {kLoading, "loading"},
    {kStale, "stale"},
    {kSkipMonitor, "skip_monitor"},
    {kSkipSlowlog, "skip_slowlog"},
    {kAskingFlag, "asking"},
    {kFast, "fast"},
    {kNoAuth, "no_auth"},
    {kNoMandatoryKeys, "no_mandatory_keys"},
    {kNoAsyncLoading, "no_async_loading"},
    {kNoMulti, "no_multi"},
    {kMovableKeys, "movablekeys"},
    {kAllowBusy, "allow_busy"},
};

std::vector<std::string_view> FlagNames(const Command& command) {
  std::vector<std::string_view> names;
  for (const auto& [flag, name] : kFlagNames) {
    if ((command.flags & flag) != 0) names.push_back(name);
  }
  return names;
}

void WriteSimpleSet(ReplyWriter* reply, const std::vector<std::string_view>& names) {
  reply->Set(names.size());
  for (const std::string_view name : names) reply->Simple(name);
}

void WriteCategories(ReplyWriter* reply, uint32_t categories) {
  const std::vector<std::string_view> names = NamesOfCategories(categories);
  reply->Set(names.size());
  for (const std::string_view name : names) reply->Simple("@" + std::string(name));
}

void WriteNumber(ReplyWriter* reply, std::string_view name, int64_t value) {
  reply->Bulk(name);
  reply->Integer(value);
}

constexpr std::pair<KeyFlag, std::string_view> kKeyFlagNames[] = {
    {kKeyRead, "RO"},
    {kKeyReadWrite, "RW"},
    {kKeyOverwrite, "OW"},
    {kKeyRemove, "RM"},
    {kKeyAccess, "access"},
    {kKeyUpdate, "update"},
    {kKeyInsert, "insert"},
    {kKeyDelete, "delete"},
    {kKeyNotKey, "not_key"},
    {kKeyIncomplete, "incomplete"},
    {kKeyVariable, "variable_flags"},
};

std::vector<std::string_view> KeyFlagNames(uint32_t flags) {
  std::vector<std::string_view> names;
  for (const auto& [flag, name] : kKeyFlagNames) {
    if ((flags & flag) != 0) names.push_back(name);
  }
  return names;
}

void WriteBeginOfKeys(ReplyWriter* reply, const KeyRange& range) {
  reply->Bulk("begin_search");
  reply->Map(2);
  reply->Bulk("type");
  if (range.word.empty()) {
    reply->Bulk("index");
    reply->Bulk("spec");
    reply->Map(1);
    return WriteNumber(reply, "index", range.count != 0 ? range.count : range.first);
  }
  reply->Bulk("keyword");
  reply->Bulk("spec");
  reply->Map(2);
  reply->Bulk("keyword");
  reply->Bulk(range.word);
  WriteNumber(reply, "startfrom", range.first);
}

// The offset of the last key from the first one.
int LastKeyOf(const KeyRange& range) {
  if (!range.word.empty()) return range.with_ids || range.first < 0 ? -1 : 0;
  return range.last >= 0 ? range.last - range.first : range.last;
}

void WriteKeySpec(ReplyWriter* reply, const KeyRange& range) {
  reply->Map(3);
  reply->Bulk("flags");
  WriteSimpleSet(reply, KeyFlagNames(range.flags));
  WriteBeginOfKeys(reply, range);
  reply->Bulk("find_keys");
  reply->Map(2);
  reply->Bulk("type");
  if (range.count != 0) {
    reply->Bulk("keynum");
    reply->Bulk("spec");
    reply->Map(3);
    WriteNumber(reply, "keynumidx", 0);
    WriteNumber(reply, "firstkey", range.first - range.count);
    return WriteNumber(reply, "keystep", range.step);
  }
  reply->Bulk("range");
  reply->Bulk("spec");
  reply->Map(3);
  WriteNumber(reply, "lastkey", LastKeyOf(range));
  WriteNumber(reply, "keystep", range.step);
  // The last half of the words are ids.
  WriteNumber(reply, "limit", range.with_ids ? 2 : 0);
}

// For SORT: its patterns name unknown keys, and STORE's key may be at any position.
void WriteUnknownKeySpec(ReplyWriter* reply, uint32_t flags) {
  reply->Map(3);
  reply->Bulk("flags");
  WriteSimpleSet(reply, KeyFlagNames(flags));
  for (const std::string_view part : {"begin_search", "find_keys"}) {
    reply->Bulk(part);
    reply->Map(2);
    reply->Bulk("type");
    reply->Bulk("unknown");
    reply->Bulk("spec");
    reply->Map(0);
  }
}

void WriteKeySpecs(ReplyWriter* reply, const Command& command) {
  const auto& keys = command.keys;
  const bool movable = HasUnknownKeys(command);
  const bool stores = movable && (command.flags & kWrite) != 0;
  const auto known =
      std::count_if(keys.begin(), keys.end(), [](const KeyRange& k) { return k.first != 0; });
  reply->Set(static_cast<size_t>(known) + (movable ? 1 : 0) + (stores ? 1 : 0));
  for (const KeyRange& range : keys) {
    if (range.first != 0) WriteKeySpec(reply, range);
  }
  if (movable) WriteUnknownKeySpec(reply, kReadsKey);
  if (stores) WriteUnknownKeySpec(reply, kStoredKey);
}

// One range that holds all keys, as Redis 6 reported it.
KeyRange LegacyRange(const Command& command) {
  KeyRange all = command.keys[0];
  if (all.count != 0 || all.with_ids) return {.step = 0};
  const KeyRange& more = command.keys[1];
  if (more.first != 0 && HasFixedPlace(more)) all.last = more.last;
  if (all.first == 0) all.step = 0;
  return all;
}

void WriteCommandInfo(ReplyWriter* reply, const Command& command) {
  const KeyRange range = LegacyRange(command);
  reply->Array(10);
  reply->Bulk(command.name);
  reply->Integer(command.arity);
  WriteSimpleSet(reply, FlagNames(command));
  reply->Integer(range.first);
  reply->Integer(range.last);
  reply->Integer(range.step);
  WriteCategories(reply, CategoriesOf(command));
  reply->Set(0);  // tips
  WriteKeySpecs(reply, command);
  reply->Set(command.subcommands.size());
  for (const Command& subcommand : command.subcommands) WriteCommandInfo(reply, subcommand);
}

void WriteWord(ReplyWriter* reply, std::string_view name, std::string_view value) {
  reply->Bulk(name);
  reply->Bulk(value);
}

void WriteArguments(ReplyWriter* reply, std::span<const Argument> arguments) {
  reply->Bulk("arguments");
  reply->Array(arguments.size());
  for (const Argument& argument : arguments) {
    std::vector<std::string_view> flags;
    if (argument.optional) flags.push_back("optional");
    if (argument.multiple) flags.push_back("multiple");
    if (argument.multiple_token) flags.push_back("multiple_token");
    // The third field is a value's display_text, or a group's arguments.
    reply->Map(3 + (argument.key_specification ? 1 : 0) + (argument.token.empty() ? 0 : 1) +
               (flags.empty() ? 0 : 1));
    WriteWord(reply, "name", argument.name);
    WriteWord(reply, "type", argument.type);
    if (argument.parts.empty()) WriteWord(reply, "display_text", argument.ShownName());
    if (argument.key_specification) {
      WriteNumber(reply, "key_spec_index", *argument.key_specification);
    }
    if (!argument.token.empty()) WriteWord(reply, "token", argument.token);
    if (!flags.empty()) {
      reply->Bulk("flags");
      WriteSimpleSet(reply, flags);
    }
    if (!argument.parts.empty()) WriteArguments(reply, argument.parts);
  }
}

void WriteDoc(ReplyWriter* reply, const Command& command) {
  const bool differs = !command.difference.empty();
  const bool takes = !command.arguments.empty();
  const bool contains = !command.subcommands.empty();
  reply->Bulk(command.name);
  reply->Map(3 + (differs ? 1 : 0) + (takes ? 1 : 0) + (contains ? 1 : 0));
  WriteWord(reply, "summary", command.summary);
  WriteWord(reply, "since", command.since);
  WriteWord(reply, "group", command.group);
  if (differs) WriteWord(reply, "cartwheel_difference", command.difference);
  if (takes) WriteArguments(reply, command.arguments);
  if (!contains) return;
  reply->Bulk("subcommands");
  reply->Map(command.subcommands.size());
  for (const Command& subcommand : command.subcommands) WriteDoc(reply, subcommand);
}

// Without those that `rename-command` has removed. As in Redis, no new name shows.
std::vector<const Command*> OfferedCommands(const Call& call) {
  std::vector<const Command*> commands;
  for (const Command& command : CommandTable()) {
    if (call.server().options.command_names.SpokenName(command.name)) commands.push_back(&command);
  }
  return commands;
}

const Command* FindOffered(const Call& call, std::string_view full_name) {
  const size_t bar = std::min(full_name.find('|'), full_name.size());
  const auto real = call.server().options.command_names.RealName(full_name.substr(0, bar));
  return real ? FindByFullName(std::string(*real).append(full_name.substr(bar))) : nullptr;
}

void ReplyAllCommands(Call& call) {
  const std::vector<const Command*> commands = OfferedCommands(call);
  ReplyWriter reply = call.Reply();
  reply.Array(commands.size());
  for (const Command* command : commands) WriteCommandInfo(&reply, *command);
}

void CommandCount(Call& call) { call.Reply().Integer(std::ssize(OfferedCommands(call))); }

void CommandInfo(Call& call) {
  if (call.arg_count() == 2) return ReplyAllCommands(call);
  ReplyWriter reply = call.Reply();
  reply.Array(call.arg_count() - 2);
  for (const std::string_view name : call.args().subspan(2)) {
    const Command* const command = FindOffered(call, name);
    if (command == nullptr) {
      reply.Null();
    } else {
      WriteCommandInfo(&reply, *command);
    }
  }
}

void CommandDocs(Call& call) {
  std::vector<const Command*> commands;
  if (call.arg_count() == 2) commands = OfferedCommands(call);
  for (const std::string_view name : call.args().subspan(2)) {
    const Command* const command = FindOffered(call, name);
    if (command != nullptr) commands.push_back(command);
  }
  ReplyWriter reply = call.Reply();
  reply.Map(commands.size());
  for (const Command* command : commands) WriteDoc(&reply, *command);
}

// The names of the commands and subcommands that pass `wanted`.
std::vector<std::string_view> NamesOfCommands(const Call& call,
                                              const std::function<bool(const Command&)>& wanted) {
  std::vector<std::string_view> names;
  for (const Command* command : OfferedCommands(call)) {
    if (wanted(*command)) names.push_back(command->name);
    for (const Command& subcommand : command->subcommands) {
      if (wanted(subcommand)) names.push_back(subcommand.name);
    }
  }
  return names;
}

void ReplyNames(Call& call, const std::vector<std::string_view>& names) {
  ReplyWriter reply = call.Reply();
  reply.Array(names.size());
  for (const std::string_view name : names) reply.Bulk(name);
}

// LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]
void CommandList(Call& call) {
  if (call.arg_count() == 2) {
    return ReplyNames(call, NamesOfCommands(call, [](const Command&) { return true; }));
  }
  if (call.arg_count() != 5 || !EqualsIgnoreCase(call.arg(2), "FILTERBY")) {
    return call.Error("ERR syntax error");
  }
  const std::string_view by = call.arg(3);
  const std::string_view value = call.arg(4);
  if (EqualsIgnoreCase(by, "MODULE")) {
    const auto* const found = std::ranges::find(kBuiltInModules, value, &BuiltInModule::name);
    return ReplyNames(call, NamesOfCommands(call, [&](const Command& command) {
                        return found != kBuiltInModules.end() && command.group == found->group;
                      }));
  }
  if (EqualsIgnoreCase(by, "ACLCAT")) {
    const uint32_t category = FindCategory(value).value_or(0);
    return ReplyNames(call, NamesOfCommands(call, [category](const Command& command) {
                        return (CategoriesOf(command) & category) != 0;
                      }));
  }
  if (EqualsIgnoreCase(by, "PATTERN")) {
    GlobBudget budget;
    const auto names = NamesOfCommands(
        call, [&](const Command& command) { return budget.Matches(value, command.name, true); });
    return budget.spent() ? call.Error(GlobBudget::kSpentError) : ReplyNames(call, names);
  }
  call.Error("ERR syntax error");
}

// The keys of the command that begins at the third word. On an error, replies and returns nothing.
std::optional<UsedKeys> KeysOf(Call& call) {
  const auto words = call.args().subspan(2);
  const Command* const command = FindCommand(words);
  if (command == nullptr) {
    call.Error("ERR Invalid command specified");
    return std::nullopt;
  }
  if (command->keys[0].first == 0) {
    call.Error("ERR The command has no key arguments");
    return std::nullopt;
  }
  if (!ArityFits(*command, words.size())) {
    call.Error("ERR Invalid number of arguments specified for command");
    return std::nullopt;
  }
  return KeysUsedBy(*command, words);
}

void CommandGetKeys(Call& call) {
  const auto keys = KeysOf(call);
  if (!keys) return;
  ReplyWriter reply = call.Reply();
  reply.Array(keys->size());
  for (const UsedKey& found : *keys) reply.Bulk(found.name);
}

void CommandGetKeysAndFlags(Call& call) {
  const auto keys = KeysOf(call);
  if (!keys) return;
  ReplyWriter reply = call.Reply();
  reply.Array(keys->size());
  for (const UsedKey& found : *keys) {
    reply.Array(2);
    reply.Bulk(found.name);
    WriteSimpleSet(&reply, KeyFlagNames(found.flags));
  }
}

constexpr CommandRow kCommandTable[] = {
    {"command|count", 2, kAnytime, kNoKeys, CommandCount, "2.8.13", "How many commands there are."},
    {"command|docs", -2, kAnytime, kNoKeys, CommandDocs, "7.0.0",
     "Describes commands and their arguments.", "[command-name ...]",
     "no complexity, no history, and no replacements for old commands"},
    {"command|getkeys", -3, kAnytime, kNoKeys, CommandGetKeys, "2.8.13",
     "The keys of a whole command.", "command [arg ...]"},
    {"command|getkeysandflags", -3, kAnytime, kNoKeys, CommandGetKeysAndFlags, "7.0.0",
     "The keys of a whole command, with their access flags.", "command [arg ...]"},
    {"command|info", -2, kAnytime, kNoKeys, CommandInfo, "2.8.13",
     "Arity, flags and key positions of commands.", "[command-name ...]", "no tips"},
    {"command|list", -2, kAnytime, kNoKeys, CommandList, "7.0.0", "The names of commands.",
     "[FILTERBY filterby:(MODULE module-name | ACLCAT category | PATTERN pattern)]"},
};

void CommandCommand(Call& call) { ReplyAllCommands(call); }

constexpr CommandRow kIntrospectionCommands[] = {
    {"command", -1, kAnytime, kNoKeys, CommandCommand, "2.8.13",
     "Describes the commands of this server.", "", "", kCommandTable},
};

}  // namespace

CommandFamily IntrospectionCommands() { return {"server", kIntrospectionCommands}; }

}  // namespace cartwheel
