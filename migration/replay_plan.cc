#include "migration/replay_plan.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/hash_tag.h"
#include "base/text.h"
#include "values/bloom.h"

namespace cartwheel {
namespace {

using Kind = PlannedStep::Kind;

bool IsOneOf(std::string_view word, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(
      names, [word](std::string_view name) { return EqualsIgnoreCase(word, name); });
}

// The index of the first word that may be EX, PX, EXAT or PXAT, or 0 if the command has none.
size_t FirstOptionOf(const OwnedCommand& words, size_t keys) {
  const std::string& name = words[0];
  if (name == "set") return 3;
  if (name == "msetex") return 2 + 2 * keys;
  return name == "getex" || name == "hgetex" || name == "hsetex" ? 2 : 0;
}

// Redis 7 sends each deadline as a Unix time in milliseconds. Earlier versions send durations,
// which would end late in the ring.
void PlanDeadline(Deadlines deadlines, PlannedStep* step) {
  OwnedCommand& words = step->words;
  const std::string& name = words[0];
  const auto is_absolute = [](const std::string& word) { return EqualsIgnoreCase(word, "ABSTTL"); };
  const bool restores = name.starts_with("restore") && words.size() > 4 &&
                        std::any_of(words.begin() + 4, words.end(), is_absolute);
  size_t at = name == "pexpireat" || name == "hpexpireat" || restores ? 2 : 0;
  for (size_t index = FirstOptionOf(words, step->keys.size());
       index > 0 && index + 1 < words.size(); ++index) {
    if (IsOneOf(words[index], {"EX", "PX", "EXAT"})) step->kind = Kind::kFetch;
    if (EqualsIgnoreCase(words[index], "PXAT")) at = index + 1;
    if (EqualsIgnoreCase(words[index], "FIELDS")) {
      const uint64_t fields = std::min(ParseUnsigned(words[index + 1]).value_or(0), words.size());
      index += 1 + fields * (name == "hsetex" ? 2 : 1);
    }
  }
  const auto deadline_ms = at != 0 && at < words.size() ? ParseInteger(words[at]) : std::nullopt;
  if (deadline_ms.value_or(0) <= 0 || deadlines == Deadlines::kTrue) return;
  words[at] = std::to_string(HeldDeadline(deadline_ms.value_or(0)));
  (name.starts_with('h') ? step->holds.fields : step->holds.keys) = true;
}

// The comparison has held at the source. In a cache that has evicted the key, it would fail.
void DropComparisons(OwnedCommand* command) {
  OwnedCommand& words = *command;
  for (size_t at = 3; words[0] == "set" && at + 1 < words.size();) {
    const auto here = words.begin() + static_cast<ptrdiff_t>(at);
    if (IsOneOf(*here, {"IFEQ", "IFNE", "IFDEQ", "IFDNE"})) {
      words.erase(here, here + 2);
    } else {
      ++at;
    }
  }
}

// Redis sends the exact result of a trim with ~, and leaves LIMIT in, which it takes from no
// client then. KEEPREF says what a trim does anyway.
void DropIdleStreamOptions(OwnedCommand* command) {
  OwnedCommand& words = *command;
  if (words[0] != "xadd" && words[0] != "xtrim") return;
  for (size_t at = 2; at < words.size();) {
    const auto here = words.begin() + static_cast<ptrdiff_t>(at);
    if (EqualsIgnoreCase(*here, "KEEPREF")) {
      words.erase(here);
    } else if (EqualsIgnoreCase(*here, "LIMIT") && at + 1 < words.size()) {
      words.erase(here, here + 2);
    } else if (IsOneOf(*here, {"MAXLEN", "MINID"}) && at + 1 < words.size()) {
      at += IsOneOf(here[1], {"=", "~"}) ? 3 : 2;
    } else if (IsOneOf(*here, {"NOMKSTREAM", "DELREF", "ACKED"})) {
      ++at;
    } else {
      return;  // the entry's id
    }
  }
}

// Its result depends on the time, on a dump's deadlines, or on keys in another database.
void FetchIfUnsure(PlannedStep* step) {
  const OwnedCommand& words = step->words;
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

// With `json-auto-create-deep-paths`, Redis also writes below those matches of a path that lack its
// last names. The ring would write only the others, and its reply would not show that.
void FetchIfPathBranches(PlannedStep* step) {
  const OwnedCommand& words = step->words;
  if (words.size() < 4 || !words[0].starts_with("json.") ||
      !IsOneOf(words[0], {"json.set", "json.merge", "json.arrappend", "json.arrinsert",
                          "json.numincrby", "json.strappend"})) {
    return;
  }
  const std::string& path = words[2];
  if (path.find_first_of("*?,:") != std::string::npos || path.find("..") != std::string::npos) {
    step->kind = Kind::kFetch;
  }
}

// The ring refuses to move an element between two slots.
void SplitMove(PlannedStep* step) {
  const OwnedCommand& words = step->words;
  const bool has_sides = words[0] == "lmove" && words.size() == 5;
  if (!has_sides && (words[0] != "rpoplpush" || words.size() != 3)) return;
  if (HashTag(words[1]) == HashTag(words[2])) return;
  step->kind = Kind::kMove;
  step->push = has_sides && EqualsIgnoreCase(words[4], "RIGHT") ? "rpush" : "lpush";
  step->words = {has_sides && EqualsIgnoreCase(words[3], "LEFT") ? "lpop" : "rpop", words[1]};
}

// A step with one key cannot draw others into a fetch. The source sends only commands that worked.
std::vector<OwnedCommand> SingleKeyCommands(OwnedCommand* whole) {
  OwnedCommand& words = *whole;
  const std::string& name = words[0];
  std::vector<OwnedCommand> parts;
  if (name == "smove" && words.size() == 4) {
    parts = {{"srem", words[1], words[3]}, {"sadd", words[2], words[3]}};
  } else if (name == "del" || name == "unlink") {
    for (size_t at = 1; at < words.size(); ++at) parts.push_back({"del", std::move(words[at])});
  } else if (name == "delex" && words.size() > 1) {
    parts.push_back({"del", std::move(words[1])});
  } else if (name == "mset" || name == "msetnx") {
    for (size_t at = 1; at + 1 < words.size(); at += 2) {
      parts.push_back({"set", std::move(words[at]), std::move(words[at + 1])});
    }
  } else if (name == "json.mset") {
    for (size_t at = 1; at + 2 < words.size(); at += 3) {
      parts.push_back({"json.set", words[at], words[at + 1], std::move(words[at + 2])});
    }
  }
  return parts;
}

}  // namespace

void PlanCommand(StreamCommand command, const std::vector<std::string>& keys, bool is_spread,
                 std::vector<PlannedStep>* steps, Deadlines deadlines) {
  const auto add = [steps](PlannedStep step) {
    FetchIfPathBranches(&step);
    step.effect = PrepareEffectCheck(&step.words);
    steps->push_back(std::move(step));
  };
  std::vector<OwnedCommand> parts = SingleKeyCommands(&command.words);
  for (OwnedCommand& part : parts) {
    add({Kind::kRun, command.offset, {{command.db, part[1]}}, std::move(part)});
  }
  if (!parts.empty()) return;
  PlannedStep step{Kind::kRun, command.offset, {}, std::move(command.words)};
  for (const std::string& key : keys) step.keys.push_back({command.db, key});
  DropComparisons(&step.words);
  DropIdleStreamOptions(&step.words);
  PlanDeadline(deadlines, &step);
  FetchIfUnsure(&step);
  if (is_spread) SplitMove(&step);
  add(std::move(step));
}

// BF.MADD refuses single items. Redis also passes on an add to a full filter, which it has refused.
const Reply* RefusalIn(const Reply& reply) {
  const auto refuses = [](const Reply& one) {
    return one.is_error() && one.text != kFullBloomError;
  };
  if (refuses(reply)) return &reply;
  const auto item = std::ranges::find_if(reply.elements, refuses);
  return item != reply.elements.end() ? &*item : nullptr;
}

OwnedCommand RepeatableForm(OwnedCommand words) {
  if (words[0] != "function" || words.size() < 3) return words;
  if (EqualsIgnoreCase(words[1], "LOAD")) return {"function", "load", "REPLACE", words.back()};
  if (EqualsIgnoreCase(words[1], "RESTORE") && !EqualsIgnoreCase(words.back(), "FLUSH")) {
    return {"function", "restore", words[2], "REPLACE"};
  }
  return words;
}

}  // namespace cartwheel
