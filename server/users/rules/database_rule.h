// DatabaseRule: the databases that a selector may use, by Valkey's rules `alldbs`, `resetdbs` and
// `db=1,2`. It also knows which databases a command reaches. Plain data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/table/command_table.h"

namespace cartwheel {

class DatabaseRule {
 public:
  // Whether the rule takes databases away, as `resetdbs` and `db=` do.
  static bool Binds(std::string_view rule);
  // `rule` is one that Binds. Returns the reason if it is wrong, else an empty string.
  std::string_view Apply(std::string_view rule);

  bool allows_all() const { return allows_all_; }
  bool Allows(uint32_t db) const;
  // The lowest allowed database, or 0 if there is none.
  uint32_t First() const { return databases_.empty() ? 0 : databases_.front(); }
  // Nothing if a client in `db` may run the command. Otherwise the index of the word that names a
  // forbidden database, or 0 if no word names it.
  std::optional<size_t> RefusedWord(const Command& command, std::span<const std::string_view> words,
                                    uint32_t db) const;
  // "alldbs", "resetdbs" or "db=1,2".
  std::string Text() const;

 private:
  bool allows_all_ = true;
  std::vector<uint32_t> databases_;  // sorted
};

std::optional<uint32_t> DatabaseAfterEventPrefix(std::string_view channel);
// The database whose keyspace events go to this channel. Nothing for any other channel.
inline std::optional<uint32_t> DatabaseOfEvents(std::string_view channel) {
  return channel.starts_with("__key") ? DatabaseAfterEventPrefix(channel) : std::nullopt;
}

}  // namespace cartwheel
