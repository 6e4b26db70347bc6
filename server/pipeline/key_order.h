// KeyOrder: the keys that one client's unanswered commands use. It says whether the client's next
// command must wait. A write waits for every command on its key, and a read waits for the writes.
// Keys with one hash count as one key. A script may use keys that it does not name. So it counts as
// a command on all keys, except towards scripts in other slots. The loop's thread only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "server/execution/command_table.h"

namespace cartwheel {

struct Server;

class KeyOrder {
 public:
  using Words = std::span<const std::string_view>;

  explicit KeyOrder(const Server* server) : server_(server) {}

  bool Conflicts(const Command& command, uint32_t db, Words words) const {
    return all_.readers + all_.writers > 0 && ConflictsWithClaims(command, db, words);
  }
  // The command holds up others on its keys until Release. Adds the keys' hashes to `hashes`.
  void Claim(const Command& command, uint32_t db, Words words, std::vector<uint64_t>* hashes);
  void Release(const Command& command, std::span<const uint64_t> hashes);

 private:
  // A count of commands that have claimed something.
  struct Claims {
    uint32_t readers = 0;
    uint32_t writers = 0;
    uint32_t at_home = 0;  // of the writers of a key, those that run at its home

    uint32_t& Of(bool writes) { return writes ? writers : readers; }
    // How many of them hold up a command.
    uint32_t Against(bool writes) const { return writers + (writes ? readers : 0); }
  };

  bool ConflictsWithClaims(const Command& command, uint32_t db, Words words) const;
  std::optional<uint64_t> SlotHashOf(const Command& script, uint32_t db, Words words) const;

  const Server* const server_;
  absl::flat_hash_map<uint64_t, Claims> keys_;  // by the hash of a key, or of a script's slot
  // The hashes of some readers' keys, which are not in keys_. Most reads meet no write, and a short
  // list costs less than the table.
  std::vector<uint64_t> few_reads_;
  Claims all_;
  Claims of_all_keys_;  // includes all scripts
  Claims of_slots_;     // the scripts whose slot is known
};

}  // namespace cartwheel
