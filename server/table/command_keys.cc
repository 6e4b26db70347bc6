#include "server/table/command_keys.h"

#include <algorithm>

#include "base/text.h"
#include "commands/key_options.h"

namespace cartwheel {
namespace {

using CommandWords = std::span<const std::string_view>;

// The key flags of SET, DELEX and BITFIELD depend on the arguments. Returns those for these words.
uint32_t FlagsHere(const KeyRange& range, CommandWords words) {
  if ((range.flags & kKeyVariable) == 0) return range.flags;
  const auto has = [words](size_t first, std::string_view word) {
    return std::ranges::any_of(words.subspan(first), [word](std::string_view other) {
      return EqualsIgnoreCase(word, other);
    });
  };
  const auto compares = [words](size_t first) {
    return std::ranges::any_of(words.subspan(first), ComparisonNamed);
  };
  if (EqualsIgnoreCase(words[0], "set")) {
    if (has(3, "GET")) return kChangesKey;
    return compares(3) ? kKeyReadWrite | kKeyUpdate : kStoredKey;
  }
  if (EqualsIgnoreCase(words[0], "delex"))
    return (compares(2) ? kKeyReadWrite : kKeyRemove) | kKeyDelete;
  return has(2, "SET") || has(2, "INCRBY") ? kChangesKey : kReadsKey;
}

// Calls visit(option, argument) for SORT's options with arguments. One may look like an option.
template <typename Visit>
void ForEachSortOption(CommandWords words, Visit visit) {
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    for (const std::string_view option : {"BY", "GET", "STORE", "LIMIT"}) {
      if (!EqualsIgnoreCase(words[i], option)) continue;
      visit(option, words[++i]);
      if (option == "LIMIT") ++i;
      break;
    }
  }
}

bool FollowsWord(const KeyRange& range) {
  return !range.word.empty() && !range.with_ids && range.first > 0;
}

// GEORADIUS has two such words, and the key after one may look like the other.
void AddKeysAfterWords(const Command& command, CommandWords words, UsedKeys* keys) {
  for (size_t i = 1; i + 1 < words.size(); ++i) {
    for (const KeyRange& range : command.keys) {
      if (!FollowsWord(range) || i < static_cast<size_t>(range.first)) continue;
      if (!EqualsIgnoreCase(words[i], range.word)) continue;
      keys->push_back({words[++i], range.flags});
      break;
    }
  }
}

// Such a command fails before it uses any of these keys.
bool CountsTooMany(const KeyRange& range, CommandWords words) {
  return range.count != 0 && ParseInteger(words[static_cast<size_t>(range.count)]).value_or(0) >
                                 std::ssize(words) - range.first;
}

}  // namespace

// kMovableKeys alone does not tell: Redis also calls keys movable if an argument counts them or
// they follow a keyword.
bool HasUnknownKeys(const Command& command) {
  return (command.flags & kMovableKeys) != 0 && std::ranges::all_of(command.keys, HasFixedPlace);
}

UsedKeys KeysUsedBy(const Command& command, CommandWords words) {
  UsedKeys keys;
  if (!ArityFits(command, words.size())) return keys;
  for (const KeyRange& range : command.keys) {
    if (range.first == 0 || FollowsWord(range) || CountsTooMany(range, words)) continue;
    const uint32_t flags = FlagsHere(range, words);
    ForEachKey(range, words, [&](size_t index) { keys.push_back({words[index], flags}); });
  }
  if ((command.flags & kMovableKeys) == 0) return keys;
  if (std::ranges::any_of(command.keys, FollowsWord)) AddKeysAfterWords(command, words, &keys);
  // With KEYS, an empty word stands in the place of MIGRATE's one key.
  if (command.name == "migrate" && keys.size() > 1) keys.erase(keys.begin());
  if ((command.flags & kWrite) != 0 && HasUnknownKeys(command)) {
    ForEachSortOption(words, [&keys](std::string_view option, std::string_view key) {
      if (option != "STORE") return;
      keys.resize(1);  // only the last one counts
      keys.push_back({key, kStoredKey});
    });
  }
  return keys;
}

std::string_view PatternOptionOf(CommandWords words) {
  std::string_view found;
  ForEachSortOption(words, [&found](std::string_view option, std::string_view pattern) {
    const bool reads = option == "GET" || (option == "BY" && pattern.find('*') != pattern.npos);
    if (reads && found.empty()) found = option;
  });
  return found;
}

}  // namespace cartwheel
