// Pipeline, the order of commands: a command waits for the unanswered ones that use its keys.
#include "base/hash.h"
#include "server/execution/pipeline.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

uint64_t HashKey(uint32_t db, std::string_view key) { return Hash64(key, db); }

}  // namespace

bool Pipeline::Conflicts(const Command& command) const {
  if ((command.flags & kBarrier) != 0) return oldest_ != nullptr;
  if (readers_ + writers_ == 0) return false;
  // Publish only after pending writes finish, so that subscribers can read them.
  if ((command.flags & kPubSub) != 0 && (command.flags & kMayReplicate) != 0) return writers_ > 0;
  const bool writes = MayWrite(command);
  if ((command.flags & kAllKeys) != 0) return writes || writers_ > 0;
  const bool at_home = RunsAtHome(command);
  bool conflict = false;
  ForEachKey(command, words_, [&](size_t index) {
    if (all_keys_writers_ > 0 || (writes && all_keys_readers_ > 0)) conflict = true;
    const auto found = keys_.find(HashKey(session_.db, words_[index]));
    if (found == keys_.end()) return;
    const KeyUse& use = found->second;
    // Programs of one key run in their order, and need not wait for each other here.
    if (at_home && use.readers == 0 && use.writers == use.at_home) return;
    conflict = conflict || writes || use.writers > 0;
  });
  return conflict;
}

// A call whose operations were not answered at once holds up others on its keys.
void Pipeline::Register(Call* call, std::span<const std::string_view> words) {
  const Command& command = *call->command_;
  const bool writes = MayWrite(command);
  call->registered_ = true;
  ++(writes ? writers_ : readers_);
  if ((command.flags & kAllKeys) != 0) ++(writes ? all_keys_writers_ : all_keys_readers_);
  const bool at_home = RunsAtHome(command);
  ForEachKey(command, words, [&](size_t index) {
    const uint64_t hash = HashKey(call->db_, words[index]);
    call->key_hashes_.push_back(hash);
    KeyUse& use = keys_[hash];
    ++(writes ? use.writers : use.readers);
    use.at_home += at_home ? 1 : 0;
  });
  for (const std::string_view word : words) call->held_bytes_ += word.size();
  call_bytes_ += call->held_bytes_;
  if (writes) return;
  call->reserved_bytes_ = expected_reply_;
  call_bytes_ += call->reserved_bytes_;
}

void Pipeline::Unregister(Call* call) {
  const bool writes = MayWrite(*call->command_);
  --(writes ? writers_ : readers_);
  if ((call->command_->flags & kAllKeys) != 0) --(writes ? all_keys_writers_ : all_keys_readers_);
  const bool at_home = RunsAtHome(*call->command_);
  for (const uint64_t hash : call->key_hashes_) {
    const auto use = keys_.find(hash);
    --(writes ? use->second.writers : use->second.readers);
    use->second.at_home -= at_home ? 1 : 0;
    if (use->second.readers + use->second.writers == 0) keys_.erase(use);
  }
}

}  // namespace cartwheel
