#include "ctl/following/plan.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/hash_tag.h"
#include "base/text.h"
#include "ctl/copying/held_deadline.h"

namespace cartwheel::ctl {
namespace {

using Kind = PlannedStep::Kind;

bool IsOneOf(std::string_view word, Words names) {
  return std::ranges::any_of(
      names, [word](std::string_view name) { return EqualsIgnoreCase(word, name); });
}

// The index of the first word that may be EX, PX, EXAT or PXAT, or 0 if the command has none.
size_t FirstOptionOf(const Command& words, size_t keys) {
  const std::string& name = words[0];
  if (name == "set") return 3;
  if (name == "msetex") return 2 + 2 * keys;
  return name == "getex" || name == "hgetex" || name == "hsetex" ? 2 : 0;
}

// Redis 7 sends each deadline as a Unix time in milliseconds. Earlier versions send durations,
// which would end late in the ring.
void HoldDeadline(PlannedStep* step) {
  Command& words = step->words;
  const std::string& name = words[0];
  size_t at = name == "pexpireat" || name == "hpexpireat" ? 2 : 0;
  for (size_t index = FirstOptionOf(words, step->keys.size());
       index > 0 && index + 1 < words.size() && !EqualsIgnoreCase(words[index], "FIELDS");
       ++index) {
    if (IsOneOf(words[index], {"EX", "PX", "EXAT"})) step->kind = Kind::kFetch;
    if (EqualsIgnoreCase(words[index], "PXAT")) at = index + 1;
    if (IsOneOf(words[index], {"IFEQ", "IFNE", "IFDEQ", "IFDNE"})) ++index;  // a value follows
  }
  if (at == 0 || at >= words.size()) return;
  const int64_t deadline_ms = ParseInteger(words[at]).value_or(0);
  if (HeldDeadline(deadline_ms) == deadline_ms) {
    step->kind = Kind::kFetch;  // GT and LT would compare it with a held one
    return;
  }
  words[at] = std::to_string(HeldDeadline(deadline_ms));
  (name.starts_with('h') ? step->holds_field : step->holds_key) = true;
}

// Its result depends on the time, on a dump's deadlines, or on keys in another database.
void FetchIfUnsure(PlannedStep* step) {
  const Command& words = step->words;
  const std::string& name = words[0];
  if (IsOneOf(name, {"setex", "psetex", "expire", "pexpire", "expireat", "hexpire", "hpexpire",
                     "hexpireat", "restore", "restore-asking", "sort"})) {
    step->kind = Kind::kFetch;
    step->keys.erase(step->keys.begin(), step->keys.end() - 1);  // SORT only reads the others
  }
  size_t db_at = name == "move" ? 2 : 0;
  for (size_t index = 3; name == "copy" && index + 1 < words.size(); ++index) {
    if (EqualsIgnoreCase(words[index], "DB")) db_at = index + 1;
  }
  if (db_at == 0 || db_at >= words.size()) return;
  step->kind = Kind::kFetch;
  if (name == "copy") step->keys.erase(step->keys.begin());
  if (name == "move") step->keys.push_back(step->keys.front());
  step->keys.back().db = static_cast<uint32_t>(ParseUnsigned(words[db_at]).value_or(0));
}

// The ring refuses to move an element between two slots.
void SplitMove(PlannedStep* step) {
  const Command& words = step->words;
  const bool has_sides = words[0] == "lmove" && words.size() == 5;
  if (!has_sides && (words[0] != "rpoplpush" || words.size() != 3)) return;
  if (HashTag(words[1]) == HashTag(words[2])) return;
  step->kind = Kind::kMove;
  step->push = has_sides && EqualsIgnoreCase(words[4], "RIGHT") ? "rpush" : "lpush";
  step->words = {has_sides && EqualsIgnoreCase(words[3], "LEFT") ? "lpop" : "rpop", words[1]};
}

// A step with one key cannot draw others into a fetch. The source sends only commands that worked.
std::vector<Command> SingleKeyCommands(Command* whole) {
  Command& words = *whole;
  const std::string& name = words[0];
  std::vector<Command> parts;
  if (name == "smove" && words.size() == 4) {
    parts = {{"srem", words[1], words[3]}, {"sadd", words[2], words[3]}};
  } else if (name == "del" || name == "unlink") {
    for (size_t at = 1; at < words.size(); ++at) parts.push_back({"del", std::move(words[at])});
  } else if (name == "mset" || name == "msetnx") {
    for (size_t at = 1; at + 1 < words.size(); at += 2) {
      parts.push_back({"set", std::move(words[at]), std::move(words[at + 1])});
    }
  }
  return parts;
}

}  // namespace

void PlanCommand(StreamCommand command, const std::vector<std::string>& keys, bool is_spread,
                 std::vector<PlannedStep>* steps) {
  std::vector<Command> parts = SingleKeyCommands(&command.words);
  for (Command& part : parts) {
    steps->push_back({Kind::kRun, command.offset, {{command.db, part[1]}}, std::move(part)});
  }
  if (!parts.empty()) return;
  PlannedStep step{Kind::kRun, command.offset, {}, std::move(command.words)};
  for (const std::string& key : keys) step.keys.push_back({command.db, key});
  HoldDeadline(&step);
  FetchIfUnsure(&step);
  if (is_spread) SplitMove(&step);
  steps->push_back(std::move(step));
}

Command RepeatableForm(Command words) {
  if (words[0] != "function" || words.size() < 3) return words;
  if (EqualsIgnoreCase(words[1], "LOAD")) return {"function", "load", "REPLACE", words.back()};
  if (EqualsIgnoreCase(words[1], "RESTORE") && !EqualsIgnoreCase(words.back(), "FLUSH")) {
    return {"function", "restore", words[2], "REPLACE"};
  }
  return words;
}

}  // namespace cartwheel::ctl
