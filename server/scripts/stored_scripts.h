// StoredScripts: the scripts that clients may call through this node without a search. Their texts
// are in the node's ScriptEngine. The ring stores them, unless it was full.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace cartwheel {

class StoredScripts {
 public:
  // A SCRIPT FLUSH through any node removes all scripts stored before it.
  void NoteFlush(uint64_t flushed_before) {
    if (flushed_before == flushed_before_) return;
    flushed_before_ = flushed_before;
    shas_.clear();
  }
  void Add(const std::string& sha, bool is_in_ring) {
    if (shas_.size() >= kMost) shas_.clear();
    shas_[sha] = is_in_ring;
  }
  size_t CountSince(uint64_t flushed_before) const {
    return flushed_before == flushed_before_ ? shas_.size() : 0;
  }
  bool Contains(const std::string& sha) const { return shas_.contains(sha); }
  bool IsInRing(const std::string& sha) const {
    const auto found = shas_.find(sha);
    return found != shas_.end() && found->second;
  }

 private:
  static constexpr size_t kMost = 100'000;

  uint64_t flushed_before_ = 0;
  std::map<std::string, bool> shas_;  // true: the ring stores it
};

}  // namespace cartwheel
