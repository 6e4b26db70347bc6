#include "server/users/user_bounds.h"

#include <fmt/format.h>

#include <cstddef>
#include <optional>

#include "base/text.h"

namespace cartwheel {
namespace {

constexpr size_t kMostUserBytes = 4 << 20;
constexpr size_t kMostUserNameBytes = 4 << 10;
// The table keeps the names of deleted users. They count only against a longer name than this, so
// they can never shut out ordinary users. All short ones together take little room.
constexpr size_t kShortUserNameBytes = 128;

}  // namespace

UserChanges ChangesTo(const UserTable& table, const UserRules& users) {
  UserChanges changes;
  for (const auto& [name, entry] : table) {
    if (!entry.is_deleted() && !users.contains(name)) changes.emplace(name, std::nullopt);
  }
  for (const auto& [name, rules] : users) {
    const auto old = table.find(name);
    if (old == table.end() || old->second.is_deleted() || old->second.rules != rules) {
      changes.emplace(name, rules);
    }
  }
  return changes;
}

std::string WhyPastBounds(const UserTable& table, const UserChanges& changes) {
  size_t before = 0;
  size_t after = 0;
  size_t deleted = 0;
  for (const auto& [name, entry] : table) {
    const size_t bytes = name.size() + entry.rules.size();
    if (!entry.is_deleted()) before += bytes;
    if (!changes.contains(name)) (entry.is_deleted() ? deleted : after) += bytes;
  }
  bool adds_long_name = false;
  for (const auto& [name, rules] : changes) {
    (rules ? after : deleted) += name.size() + (rules ? rules->size() : 0);
    if (table.contains(name)) continue;
    if (name.size() > kMostUserNameBytes) {
      return WithoutControls(fmt::format("a user's name may have {} bytes, and '{}...' has {}",
                                         kMostUserNameBytes, Shown(name, 32), name.size()));
    }
    adds_long_name = adds_long_name || name.size() > kShortUserNameBytes;
  }
  if (after > kMostUserBytes && after > before) {
    return "the rules of all users may have 4 MB together";
  }
  if (adds_long_name && after + deleted > kMostUserBytes) {
    return fmt::format(
        "the users and the names of deleted users may have 4 MB together: choose a name of at most "
        "{} bytes",
        kShortUserNameBytes);
  }
  return {};
}

}  // namespace cartwheel
