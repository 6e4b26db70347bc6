#include "commands/deciding_calls.h"

#include <algorithm>
#include <span>
#include <string_view>

#include "base/text.h"
#include "commands/reading_calls.h"

namespace cartwheel {
namespace {

// clang-format off
constexpr std::string_view kMerging[] = {
    "del", "unlink", "mset", "setex", "psetex", "persist", "getex",
    "incr", "incrby", "decr", "decrby",
    "hset", "hmset", "hdel", "hincrby", "hincrbyfloat", "hpersist",
    "sadd", "srem", "zincrby", "zrem", "lpush", "rpush", "pfadd",
    "xadd", "xdel", "xtrim", "xack", "bf.add", "bf.madd", "bf.insert",
    "json.mset", "json.merge", "json.del", "json.forget", "json.clear", "json.numincrby",
    "json.arrappend", "json.arrinsert"};
// clang-format on

// These merge unless a condition stands among their options.
struct Conditional {
  std::string_view name;
  size_t first_option;
  size_t most_options;  // the words behind those are the user's
};
constexpr Conditional kConditionals[] = {
    {"set", 3, SIZE_MAX},     {"expire", 3, 2},        {"pexpire", 3, 2},  {"expireat", 3, 2},
    {"pexpireat", 3, 2},      {"hexpire", 3, 1},       {"hpexpire", 3, 1}, {"hexpireat", 3, 1},
    {"hpexpireat", 3, 1},     {"zadd", 2, 0},          {"geoadd", 2, 0},   {"json.set", 4, 1},
    {"dyn.put", 4, SIZE_MAX}, {"dyn.del", 3, SIZE_MAX}};

bool IsAnyOf(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(names, [word](auto name) { return EqualsIgnoreCase(word, name); });
}

bool IsCondition(std::string_view word) {
  return IsAnyOf(word,
                 {"NX", "XX", "GT", "LT", "GET", "IFEQ", "IFNE", "IFDEQ", "IFDNE", "IFCURRENT"});
}

bool Merges(const CommandRow& row, std::span<const std::string_view> words) {
  // The ring's own commands begin with a bar.
  if (row.name.starts_with('|') || std::ranges::count(kMerging, row.name) != 0) return true;
  const auto* const found = std::ranges::find(kConditionals, row.name, &Conditional::name);
  if (found == std::end(kConditionals)) return false;
  auto options = words.subspan(std::min(found->first_option, words.size()));
  if (found->most_options != 0)
    return std::ranges::none_of(options.first(std::min(found->most_options, options.size())),
                                IsCondition);
  // These options end at the first number.
  const auto other = std::ranges::find_if_not(options, [](auto word) {
    return IsAnyOf(word, {"CH", "INCR"});
  });
  return other == options.end() || !IsCondition(*other);
}

}  // namespace

bool Decides(const ProgramCall& call, ScriptEngine* scripts) {
  return !call.watched.empty() ||
         std::ranges::any_of(call.commands, [scripts](const ProgramCall::Command& command) {
           return !OnlyReads(*command.row, command.words, scripts) &&
                  !Merges(*command.row, command.words);
         });
}

}  // namespace cartwheel
