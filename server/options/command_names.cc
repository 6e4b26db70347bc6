#include "server/options/command_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "server/table/command_table.h"
#include "server/users/rules/absent_names.h"

namespace cartwheel {
namespace {

// A redis.conf may rename these, whether Cartwheel has them or not.
constexpr std::string_view kCommandsOfRedis[] = {
    "bgrewriteaof", "commandlog", "failover",  "module",  "pfdebug", "pfselftest",
    "psync",        "replconf",   "replicaof", "slaveof", "sync"};

}  // namespace

bool CommandNames::Exists(std::string_view spoken) const {
  const std::optional<std::string_view> real = RealName(spoken);
  return real && (FindCommand(*real) != nullptr ||
                  std::ranges::count(kCommandsOfRedis, LowerCase(*real)) > 0);
}

std::string CommandNames::Rename(std::string_view from, std::string_view to) {
  // A foreign name is free as a new name, so Exists does not know it.
  const bool is_foreign =
      from.find_first_of("@|") == std::string_view::npos && IsForeignName(LowerCase(from));
  if (!Exists(from) && !(is_foreign && RealName(from))) {
    return RealName(from) ? fmt::format("there is no command '{}'", Shown(from))
                          : fmt::format("an earlier line has renamed '{}'", Shown(from));
  }
  // An earlier release's file may give away the name of a command that Cartwheel has gained since.
  const bool is_free = IsForeignName(LowerCase(to)) && !real_.contains(LowerCase(to));
  if (!EqualsIgnoreCase(from, to) && Exists(to) && !is_free) {
    return fmt::format("another command has the new name of '{}'", Shown(from));
  }
  std::string real = LowerCase(RealName(from).value_or(from));
  real_[LowerCase(from)].clear();
  if (!to.empty()) real_[LowerCase(to)] = std::move(real);
  longest_ = std::max({longest_, from.size(), to.size()});
  return {};
}

std::optional<std::string_view> CommandNames::RealName(std::string_view spoken) const {
  const auto found = spoken.size() <= longest_ ? real_.find(LowerCase(spoken)) : real_.end();
  if (found == real_.end()) return spoken;
  if (found->second.empty()) return std::nullopt;
  return found->second;
}

std::optional<std::string_view> CommandNames::SpokenName(std::string_view real) const {
  for (const auto& [spoken, meant] : real_) {
    if (EqualsIgnoreCase(meant, real)) return spoken;
  }
  return real_.contains(LowerCase(real)) ? std::nullopt : std::optional(real);
}

}  // namespace cartwheel
