#include "server/pipeline/key_order.h"

#include "base/hash.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

uint64_t HashKey(uint32_t db, std::string_view key) { return Hash64(key, db); }

}  // namespace

bool KeyOrder::ConflictsWithClaims(const Command& command, uint32_t db, Words words) const {
  // Publish only after pending writes finish, so that subscribers can read them.
  if ((command.flags & kPubSub) != 0 && (command.flags & kMayReplicate) != 0) return writers_ > 0;
  const bool writes = MayWrite(command);
  if ((command.flags & kAllKeys) != 0) return writes || writers_ > 0;
  const bool at_home = RunsAtHome(command);
  bool conflict = false;
  ForEachKey(command, words, [&](size_t index) {
    if (all_keys_writers_ > 0 || (writes && all_keys_readers_ > 0)) conflict = true;
    const auto found = keys_.find(HashKey(db, words[index]));
    if (found == keys_.end()) return;
    const KeyUse& use = found->second;
    // Programs of one key run in their order, and need not wait for each other here.
    if (at_home && use.readers == 0 && use.writers == use.at_home) return;
    conflict = conflict || writes || use.writers > 0;
  });
  return conflict;
}

void KeyOrder::Claim(const Command& command, uint32_t db, Words words,
                     std::vector<uint64_t>* hashes) {
  const bool writes = MayWrite(command);
  ++(writes ? writers_ : readers_);
  if ((command.flags & kAllKeys) != 0) ++(writes ? all_keys_writers_ : all_keys_readers_);
  const bool at_home = RunsAtHome(command);
  ForEachKey(command, words, [&](size_t index) {
    const uint64_t hash = HashKey(db, words[index]);
    hashes->push_back(hash);
    KeyUse& use = keys_[hash];
    ++(writes ? use.writers : use.readers);
    use.at_home += at_home ? 1 : 0;
  });
}

void KeyOrder::Release(const Command& command, std::span<const uint64_t> hashes) {
  const bool writes = MayWrite(command);
  --(writes ? writers_ : readers_);
  if ((command.flags & kAllKeys) != 0) --(writes ? all_keys_writers_ : all_keys_readers_);
  const bool at_home = RunsAtHome(command);
  for (const uint64_t hash : hashes) {
    const auto use = keys_.find(hash);
    --(writes ? use->second.writers : use->second.readers);
    use->second.at_home -= at_home ? 1 : 0;
    if (use->second.readers + use->second.writers == 0) keys_.erase(use);
  }
}

}  // namespace cartwheel
