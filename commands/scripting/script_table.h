// ScriptTable: the scripts that one ScriptEngine has compiled, by their texts and SHA1s. It chooses
// the scripts that go when they are too many, and knows nothing of Lua. The loop's thread only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"

namespace cartwheel {

struct Script {
  std::string sha;  // 40 lowercase hex digits
  std::string text;
  bool only_reads = false;            // it says "#!lua flags=no-writes"
  bool allows_oom = false;            // it may write although the engine is full
  int function = 0;                   // its place in the registry
  size_t code_bytes = 0;              // of that function
  mutable uint64_t pinned_until = 0;  // ScriptEngine::Pin
  mutable uint64_t last_use = 0;      // the table numbers the uses of its scripts

  // Whether it has a line "#!lua", and may write. A script without that line declares nothing.
  bool declares_writes() const { return !only_reads && text.starts_with("#!"); }
  // Whether a full node refuses to begin the script.
  bool needs_room() const { return declares_writes() && !allows_oom; }
};

class ScriptTable {
 public:
  using Scripts = std::vector<std::unique_ptr<Script>>;
  using Choice = std::function<bool(const Script&)>;

  // For the texts and their code. The table never takes more than its own bound.
  void set_most_bytes(uint64_t bytes) {
    most_bytes_ = std::min(bytes, kMostCompiledBytes);
    kept_bytes_ = 0;
  }

  // These count as a use. They return nullptr if the table lacks the script.
  const Script* FindText(std::string_view text) const;
  const Script* FindSha(std::string_view sha) const;
  bool Has(const std::string& sha) const { return by_sha_.contains(sha); }

  const Script* Add(std::unique_ptr<Script> script);
  // Removes the chosen scripts, and returns them. Pointers to the others stay valid.
  Scripts Take(const Choice& is_chosen);

  bool IsFull() const { return scripts_.size() >= kMostScripts || bytes_ > full_bytes(); }
  // Removes the least recently used scripts, until the table is half full. Commands under way need
  // the pinned ones. So those go last, and may take some times the bound.
  Scripts TakeOldest(const Choice& is_pinned);

 private:
  static constexpr size_t kMostScripts = 5000;

  static uint64_t BytesOf(const Script& script);
  uint64_t full_bytes() const { return std::max(most_bytes_, kept_bytes_ + most_bytes_ / 2); }
  void Index(const Script& script);
  const Script* Use(const Script* script) const {
    script->last_use = ++uses_;
    return script;
  }

  uint64_t most_bytes_ = kMostCompiledBytes;
  uint64_t bytes_ = 0;
  uint64_t kept_bytes_ = 0;  // that TakeOldest has left
  mutable uint64_t uses_ = 0;
  Scripts scripts_;
  absl::flat_hash_map<uint64_t, const Script*> by_text_;  // by the hash of the text
  absl::flat_hash_map<std::string, const Script*> by_sha_;
};

}  // namespace cartwheel
