// The ring's users, and the messages that spread them.
// cluster/users/ring_users.h has their rules.
//
//   table := { name:bytes life:varint time:varint follows:varint rules:bytes }     by name
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "cluster/messages/frame.h"

namespace cartwheel {

// The last change of one user. Of two entries, the greater one holds whole. So a deletion beats all
// changes that did not know of it, and two changes never add up.
struct UserEntry {
  uint64_t life = 0;     // rises when the user is deleted, and when it is made again
  uint64_t time = 0;     // hybrid
  uint64_t follows = 0;  // the time of the entry that this one has replaced
  std::string rules;     // only the server reads them

  bool is_deleted() const { return life % 2 == 1; }
  auto operator<=>(const UserEntry&) const = default;
};
using UserTable = std::map<std::string, UserEntry, std::less<>>;

std::string EncodeUsers(const UserTable& table);
bool DecodeUsers(std::string_view bytes, UserTable* table);

struct UsersPush {
  static constexpr uint8_t kType = 125;
  uint64_t epoch = 0;
  bool knows = false;  // else the sender is new in the ring, and only asks
  UserTable table = {};
  uint64_t pauses = 0;  // how often the sender has stood still
};
struct UsersHeard {
  static constexpr uint8_t kType = 126;
  bool knows = false;
  uint64_t hash = 0;     // of the sender's table, after the push
  UserTable table = {};  // empty if it equals the pushed one
  uint64_t pauses = 0;   // of the push
};

}  // namespace cartwheel
