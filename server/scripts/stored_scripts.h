// StoredScripts: which scripts this node knows to be stored in the ring. Their texts are in the
// node's ScriptEngine.
#pragma once

#include <cstdint>
#include <set>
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
  void Add(const std::string& sha) {
    if (shas_.size() >= kMost) shas_.clear();
    shas_.insert(sha);
  }
  size_t CountSince(uint64_t flushed_before) const {
    return flushed_before == flushed_before_ ? shas_.size() : 0;
  }
  bool Contains(const std::string& sha) const { return shas_.contains(sha); }

 private:
  static constexpr size_t kMost = 100'000;

  uint64_t flushed_before_ = 0;
  std::set<std::string> shas_;
};

}  // namespace cartwheel
