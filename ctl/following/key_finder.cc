#include "ctl/following/key_finder.h"

#include <algorithm>

#include "base/text.h"

namespace cartwheel::ctl {

KeyFinder::KeyFinder(const Reply& table) {
  for (const Reply& row : table.elements) {
    Add(row);
    if (row.elements.size() < 10) continue;
    for (const Reply& subcommand : row.elements[9].elements) Add(subcommand);
  }
}

// A row is [name, arity, flags, first key, last key, step, ...]. From Redis 7.0 on, its tenth
// element has the rows of the subcommands.
void KeyFinder::Add(const Reply& row) {
  const std::vector<Reply>& cells = row.elements;
  if (cells.size() < 6 || cells[3].integer <= 0 || cells[5].integer <= 0) return;
  const auto is_movable = [](const Reply& flag) { return flag.text == "movablekeys"; };
  if (std::ranges::any_of(cells[2].elements, is_movable)) return;
  commands_[LowerCase(cells[0].text)] = {cells[3].integer, cells[4].integer, cells[5].integer};
}

std::optional<std::vector<std::string>> KeyFinder::KeysOf(const Command& words) const {
  auto found = commands_.find(words[0]);
  if (found == commands_.end() && words.size() > 1) {
    found = commands_.find(words[0] + "|" + LowerCase(words[1]));
  }
  if (found == commands_.end()) return std::nullopt;
  const auto [first, last, step] = found->second;
  const int64_t count = std::ssize(words);
  std::vector<std::string> keys;
  for (int64_t at = first; at < count && at <= (last < 0 ? count + last : last); at += step) {
    keys.push_back(words[static_cast<size_t>(at)]);
  }
  return keys;
}

}  // namespace cartwheel::ctl
