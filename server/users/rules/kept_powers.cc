#include "server/users/rules/kept_powers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <vector>

#include "base/text.h"

namespace cartwheel {
namespace {

struct SamePower {
  std::string_view ours;
  std::string_view denials;  // rules for Redis's commands, separated by blanks
};

constexpr std::string_view kDenialsOfJoining =
    "-cluster -cluster|meet -cluster|replicate -replicaof -slaveof";

constexpr SamePower kSamePowers[] = {
    {"dyn.backup", "-bgsave -psync -save -sync"},
    {"dyn.conflicts", "-scan"},
    {"dyn.del", "-del -unlink"},
    {"dyn.get", "-get"},
    {"dyn.import", "-replicaof -slaveof"},
    {"dyn.join", kDenialsOfJoining},
    {"dyn.layout", "-config -config|set"},
    {"dyn.leave", "-cluster -cluster|failover -cluster|reset -failover -shutdown"},
    {"dyn.put", "-set"},
    {"dyn.remove", "-cluster -cluster|forget"},
    {"dyn.replace", kDenialsOfJoining},
    {"dyn.resolver", "-function -function|load"},
    {"dyn.restore-part", "-restore"},
    {"dyn.restore-siblings", "-restore"},
    {"dyn.settings", "-config -config|set"},
    {"dyn.siblings", "-get"},
    {"dyn.sites", "-cluster -cluster|forget -config -config|set"},
    {"dyn.strict", "-config -config|set"},
    {"dyn.upgrade", "-config -config|set"},
};

struct KeptPowers {
  std::set<std::string> denied;
  std::set<std::string_view> kept;
};

// A selector drops a rule that takes nothing away. So each denial in its text has a meaning.
void FindKeptPowers(const Selector& selector, KeptPowers* found) {
  const std::string text = selector.Commands();
  const std::vector<std::string_view> rules = SplitAt(text, " ");
  const auto has = [&rules](std::string_view rule) { return std::ranges::count(rules, rule) > 0; };
  for (const SamePower& power : kSamePowers) {
    const Command* const ours = FindCommand(power.ours);
    if (ours == nullptr ||
        selector.Check(*ours, std::span(&power.ours, 1), {}, selector.databases().First()))
      continue;
    if (has("+" + std::string(power.ours))) continue;
    for (const std::string_view denial : SplitAt(power.denials, " ")) {
      if (!has(denial)) continue;
      found->denied.emplace(denial.substr(1));
      found->kept.insert(power.ours);
    }
  }
}

}  // namespace

std::string WarningOfKeptPowers(const User& user) {
  if (!user.is_on() || user.has_all_rights()) return {};
  KeptPowers found;
  for (const Selector& selector : user.selectors()) FindKeptPowers(selector, &found);
  if (found.kept.empty()) return {};
  return fmt::format(
      "user '{}' may not run {}, but has the same powers through DYN. commands: add the rules "
      "`-{}`",
      Shown(user.name()), UpperCase(fmt::format("{}", fmt::join(found.denied, ", "))),
      fmt::join(found.kept, " -"));
}

}  // namespace cartwheel
