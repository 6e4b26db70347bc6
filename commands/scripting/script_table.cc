#include "commands/scripting/script_table.h"

#include <utility>

#include "base/hash.h"
#include "base/memory_budgets.h"
#include "base/sort.h"
#include "base/text.h"

namespace cartwheel {

uint64_t ScriptTable::BytesOf(const Script& script) {
  constexpr size_t kEntryBytes = 384;  // the struct, and its SHA1 in the tables
  return script.text.size() + script.code_bytes + kEntryBytes;
}

const Script* ScriptTable::FindText(std::string_view text) const {
  uint64_t hash = Hash64(text);
  for (auto known = by_text_.find(hash); known != by_text_.end(); known = by_text_.find(++hash)) {
    if (known->second->text == text) return Use(known->second);
  }
  return nullptr;
}

const Script* ScriptTable::FindSha(std::string_view sha) const {
  auto found = by_sha_.find(absl::string_view(sha.data(), sha.size()));
  if (found == by_sha_.end()) found = by_sha_.find(LowerCase(sha));
  return found == by_sha_.end() ? nullptr : Use(found->second);
}

void ScriptTable::Index(const Script& script) {
  // A client can make two texts with one hash. The second takes the next free number.
  uint64_t hash = Hash64(script.text);
  while (by_text_.contains(hash)) ++hash;
  bytes_ += BytesOf(script);
  by_sha_[script.sha] = &script;
  by_text_[hash] = &script;
}

const Script* ScriptTable::Add(std::unique_ptr<Script> script) {
  Index(*script);
  return Use(scripts_.emplace_back(std::move(script)).get());
}

ScriptTable::Scripts ScriptTable::Take(const Choice& is_chosen) {
  by_text_.clear();
  by_sha_.clear();
  bytes_ = 0;
  Scripts taken;
  for (std::unique_ptr<Script>& script : std::exchange(scripts_, {})) {
    const bool goes = is_chosen(*script);
    if (!goes) Index(*script);
    (goes ? taken : scripts_).push_back(std::move(script));
  }
  kept_bytes_ = std::min(kept_bytes_, bytes_);
  return taken;
}

ScriptTable::Scripts ScriptTable::TakeOldest(const Choice& is_pinned) {
  constexpr uint64_t kPinnedTimes = 3;
  const uint64_t most_pinned = std::min(kPinnedTimes * most_bytes_, kMostCompiledBytes / 2);
  // The scripts that should stay come first.
  Sort(&scripts_, std::greater(), [&](const std::unique_ptr<Script>& script) {
    return std::pair(is_pinned(*script), script->last_use);
  });
  size_t count = 0;
  uint64_t bytes = 0;
  Scripts taken = Take([&](const Script& script) {
    const uint64_t most_bytes = is_pinned(script) ? most_pinned : most_bytes_ / 2;
    if (count >= kMostScripts / 2 || bytes + BytesOf(script) > most_bytes) return true;
    ++count;
    bytes += BytesOf(script);
    return false;
  });
  kept_bytes_ = bytes;
  return taken;
}

}  // namespace cartwheel
