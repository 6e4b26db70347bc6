// KeyOrder: the keys that one client's unanswered commands use. It says whether the client's next
// command must wait. A write waits for every command on its key, and a read waits for the writes.
// Keys with one hash count as one key. The loop's thread only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "server/execution/command_table.h"

namespace cartwheel {

class KeyOrder {
 public:
  using Words = std::span<const std::string_view>;

  bool Conflicts(const Command& command, uint32_t db, Words words) const {
    return readers_ + writers_ > 0 && ConflictsWithClaims(command, db, words);
  }
  // The command holds up others on its keys until Release. Adds the keys' hashes to `hashes`.
  void Claim(const Command& command, uint32_t db, Words words, std::vector<uint64_t>* hashes);
  void Release(const Command& command, std::span<const uint64_t> hashes);

 private:
  // The commands that have claimed one key.
  struct KeyUse {
    uint32_t readers = 0;
    uint32_t writers = 0;
    uint32_t at_home = 0;  // of the writers, those that run at the key's home
  };

  bool ConflictsWithClaims(const Command& command, uint32_t db, Words words) const;

  absl::flat_hash_map<uint64_t, KeyUse> keys_;
  uint32_t readers_ = 0;
  uint32_t writers_ = 0;
  uint32_t all_keys_readers_ = 0;
  uint32_t all_keys_writers_ = 0;
};

}  // namespace cartwheel
