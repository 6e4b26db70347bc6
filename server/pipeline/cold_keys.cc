#include "server/pipeline/cold_keys.h"

#include <array>
#include <utility>
#include <vector>

#include "commands/keys/value_use.h"
#include "commands/string_parts.h"
#include "protocol/skim.h"

namespace cartwheel {

bool ColdKeys::Await(const Command& command, uint32_t db, std::span<const std::string_view> words,
                     std::string_view input) {
  if (is_read_ != nullptr) return !*is_read_;
  // A command on more keys reads the rest when it runs.
  constexpr size_t kMostKeys = 16 << 10;
  constexpr size_t kFollowingCommands = 64;
  const bool overwrites = (command.keys[0].flags & kKeyOverwrite) != 0 || command.name == "set";
  const Reach reach =
      overwrites || IgnoresValues(command) || ReadsAPart(command) ? Reach::kOutline : Reach::kAll;
  std::vector<Stretch> cold;
  const auto note = [&](std::string_view key) {
    if (cold.size() < kMostKeys) server_->node->keys().NoteIfCold({db, key}, reach, &cold);
  };
  ForEachKey(command, words, [&](size_t index) { note(words[index]); });
  if (cold.empty()) return false;
  std::array<std::string_view, kFollowingCommands> following;
  const size_t count = SkimKeys(input, following);
  for (const std::string_view key : std::span(following).first(count)) note(key);
  ++server_->counters.cold_commands;
  is_read_ = std::make_shared<bool>(false);
  server_->read_cold(std::move(cold), [held = std::weak_ptr(is_read_), wake = wake_] {
    const std::shared_ptr<bool> is_read = held.lock();
    if (is_read == nullptr) return;  // the client is gone
    *is_read = true;
    (*wake)();
  });
  return true;
}

}  // namespace cartwheel
