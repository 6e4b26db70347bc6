#include "server/users/rules/database_rule.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "server/table/command_categories.h"
#include "server/users/rules/acl_selector.h"

namespace cartwheel {
namespace {

constexpr std::string_view kListOfDatabases = "db=";
constexpr size_t kMostDatabaseRuleBytes = 1 << 20;

// The databases that a command uses.
enum DatabaseReach : uint8_t {
  kOwnDatabase = 1,    // that of the connection
  kEveryDatabase = 2,  // it shows or changes keys of any database
  kInFirstWord = 4,
  kInSecondWord = 8,
  kAfterDbOption = 16,    // COPY
  kAfterHomeOption = 32,  // DYN.SITES
};

// The commands whose keys and categories do not tell.
constexpr std::pair<std::string_view, uint8_t> kSpecialReaches[] = {
    {"cluster|countkeysinslot", kOwnDatabase},
    {"cluster|getkeysinslot", kOwnDatabase},
    {"commandlog|get", kEveryDatabase},
    {"copy", kOwnDatabase | kAfterDbOption},
    {"debug", kOwnDatabase},
    {"dyn.backup", kEveryDatabase},
    {"dyn.import", kEveryDatabase},
    {"dyn.layout", kInFirstWord},
    {"dyn.resolver|del", kOwnDatabase},
    {"dyn.resolver|list", kEveryDatabase},
    {"dyn.resolver|restore", kOwnDatabase},
    {"dyn.resolver|set", kOwnDatabase},
    {"dyn.sites", kAfterHomeOption},
    {"dyn.strict", kInFirstWord},
    {"flushall", kEveryDatabase},
    {"move", kOwnDatabase | kInSecondWord},
    {"select", kInFirstWord},
    {"slowlog|get", kEveryDatabase},
    {"swapdb", kInFirstWord | kInSecondWord},
    {"sync", kEveryDatabase},
};

uint8_t FindDatabaseReach(const Command& command) {
  for (const auto& [name, reach] : kSpecialReaches) {
    if (name == command.name) return reach;
  }
  const bool has_keys = command.keys[0].first != 0 && (command.keys[0].flags & kKeyNotKey) == 0;
  const bool uses_data = has_keys || (command.flags & (kReadonly | kWrite | kRunsScript)) != 0 ||
                         (CategoriesOf(command) & FindCategory("keyspace").value_or(0)) != 0;
  return uses_data ? kOwnDatabase : 0;
}

uint8_t DatabaseReachOf(const Command& command) {
  static const std::vector<uint8_t> kReaches = [] {
    std::vector<uint8_t> reaches(CommandCount());
    ForEachCommand([&reaches](const Command& each) { reaches[each.id] = FindDatabaseReach(each); });
    return reaches;
  }();
  return kReaches[command.id];
}

bool NamesDatabase(uint8_t reach, std::span<const std::string_view> words, size_t index) {
  const auto follows = [&](std::string_view option) {
    return EqualsIgnoreCase(words[index - 1], option);
  };
  return ((reach & kInFirstWord) != 0 && index == 1) ||
         ((reach & kInSecondWord) != 0 && index == 2) ||
         ((reach & kAfterDbOption) != 0 && index > 3 && follows("DB")) ||
         ((reach & kAfterHomeOption) != 0 && index == 2 && follows("HOME"));
}

// It takes a sign and leading zeros, so it reads every number that any command reads. A number
// that is too large comes back as one above INT32_MAX.
std::optional<int64_t> LooseNumber(std::string_view text) {
  const bool is_negative = text.starts_with('-');
  if (is_negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty()) return std::nullopt;
  int64_t number = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    number = std::min(number * 10 + (digit - '0'), int64_t{INT32_MAX} + 1);
  }
  return is_negative ? -number : number;
}

bool IsDatabaseNumber(int64_t number) { return number >= 0 && number <= INT32_MAX; }

}  // namespace

bool DatabaseRule::Binds(std::string_view rule) {
  return EqualsIgnoreCase(rule, "resetdbs") ||
         EqualsIgnoreCase(rule.substr(0, kListOfDatabases.size()), kListOfDatabases);
}

std::string_view DatabaseRule::Apply(std::string_view rule) {
  if (rule.size() > kMostDatabaseRuleBytes) return "A list of databases may have 1 MB";
  std::vector<uint32_t> databases;
  const bool has_list = !EqualsIgnoreCase(rule, "resetdbs");
  for (size_t begin = kListOfDatabases.size(); has_list && begin <= rule.size();) {
    const size_t end = std::min(rule.find(',', begin), rule.size());
    const std::optional<int64_t> number = LooseNumber(rule.substr(begin, end - begin));
    if (!number) return kBadRuleSyntax;
    if (!IsDatabaseNumber(*number)) return "The provided database ID is out of range";
    databases.push_back(static_cast<uint32_t>(*number));
    begin = end + 1;
  }
  std::ranges::sort(databases);
  databases.erase(std::unique(databases.begin(), databases.end()), databases.end());
  databases_ = std::move(databases);
  allows_all_ = false;
  return {};
}

bool DatabaseRule::Allows(uint32_t db) const {
  return allows_all_ || std::ranges::binary_search(databases_, db);
}

// A word that is no database's number passes, because the command itself refuses it.
std::optional<size_t> DatabaseRule::RefusedWord(const Command& command,
                                                std::span<const std::string_view> words,
                                                uint32_t db) const {
  if (allows_all_) return std::nullopt;
  const uint8_t reach = DatabaseReachOf(command);
  if ((reach & kEveryDatabase) != 0 || ((reach & kOwnDatabase) != 0 && !Allows(db))) return 0;
  for (size_t index = 1; reach > kOwnDatabase && index < words.size(); ++index) {
    const auto named =
        NamesDatabase(reach, words, index) ? LooseNumber(words[index]) : std::nullopt;
    if (named && IsDatabaseNumber(*named) && !Allows(static_cast<uint32_t>(*named))) return index;
  }
  return std::nullopt;
}

std::string DatabaseRule::Text() const {
  if (databases_.empty()) return allows_all_ ? "alldbs" : "resetdbs";
  return fmt::format("{}{}", kListOfDatabases, fmt::join(databases_, ","));
}

std::optional<uint32_t> DatabaseAfterEventPrefix(std::string_view channel) {
  if (!channel.starts_with("__keyspace@") && !channel.starts_with("__keyevent@")) {
    return std::nullopt;
  }
  channel.remove_prefix(channel.find('@') + 1);
  const size_t end = channel.find("__:");
  const auto db = end != channel.npos ? LooseNumber(channel.substr(0, end)) : std::nullopt;
  if (!db || !IsDatabaseNumber(*db)) return std::nullopt;
  return static_cast<uint32_t>(*db);
}

}  // namespace cartwheel
