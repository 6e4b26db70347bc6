// StoredScripts: the scripts that clients may call through this node without a search, and where
// the ring has them. Their texts are in the node's ScriptEngine.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace cartwheel {

// Each place keeps a script more safely than the one before.
enum class ScriptPlace : uint8_t {
  kHere,       // only this node has it, and the next EVAL offers it to the ring again
  kEvaluated,  // the ring has taken it from an EVAL, and drops it for newer ones
  kLoaded,     // the ring keeps it until SCRIPT FLUSH
};

class StoredScripts {
 public:
  // A SCRIPT FLUSH through any node removes all scripts stored before it.
  void NoteFlush(uint64_t flushed_before) {
    if (flushed_before == flushed_before_) return;
    flushed_before_ = flushed_before;
    shas_.clear();
  }
  void Add(const std::string& sha, ScriptPlace place) {
    if (shas_.size() >= kMost) shas_.clear();
    ScriptPlace& known = shas_[sha];
    known = std::max(known, place);
  }
  void NoteDroppedByRing(std::string_view sha) {
    const auto found = shas_.find(sha);
    if (found != shas_.end() && found->second == ScriptPlace::kEvaluated)
      found->second = ScriptPlace::kHere;
  }
  // From time to time, forgets the scripts that are neither loaded nor compiled.
  template <typename IsCompiled>
  void Prune(IsCompiled is_compiled) {
    if (shas_.size() < prunes_at_) return;
    std::erase_if(shas_, [&](const auto& one) {
      return one.second != ScriptPlace::kLoaded && !is_compiled(one.first);
    });
    prunes_at_ = std::min(shas_.size() * 2 + kLeastPruned, kMost);
  }

  size_t CountSince(uint64_t flushed_before) const {
    return flushed_before == flushed_before_ ? shas_.size() : 0;
  }
  std::optional<ScriptPlace> PlaceOf(std::string_view sha) const {
    const auto found = shas_.find(sha);
    return found != shas_.end() ? std::optional(found->second) : std::nullopt;
  }

 private:
  static constexpr size_t kMost = 100'000;
  static constexpr size_t kLeastPruned = 1000;

  uint64_t flushed_before_ = 0;
  std::map<std::string, ScriptPlace, std::less<>> shas_;
  size_t prunes_at_ = kLeastPruned;
};

}  // namespace cartwheel
