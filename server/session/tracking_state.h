// The state of client-side caching for one connection, and for one of its calls. Plain data for
// server/tracking/tracking.h. The loop's thread only.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace cartwheel {

// The options of CLIENT TRACKING.
struct TrackingMode {
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  uint64_t redirect = 0;  // the client that gets the invalidations; 0: this one
};

// A count of the changes that this node has heard of. A read is stale if its key has changed since
// the read began.
using ChangeCount = uint64_t;
// A read that began at this count is always stale.
inline constexpr ChangeCount kBeforeAllChanges = 0;

struct TrackingState {
  // NOLOOP: invalidations of a key wait while the client writes it.
  struct OwnWrites {
    uint32_t in_flight = 0;
    uint32_t made = 0;   // changes by this client
    uint32_t heard = 0;  // changes by anybody
  };

  bool on = false;
  TrackingMode mode;
  std::set<std::string> prefixes;
  bool broken_redirect = false;
  bool caching = false;       // CLIENT CACHING holds for the next command
  bool exec_caching = false;  // it holds for the commands of the last EXEC
  ChangeCount exec_began = kBeforeAllChanges;
  std::map<std::string, OwnWrites, std::less<>> own_writes;
};

struct TrackedCall {
  ChangeCount began = kBeforeAllChanges;
  bool homes_know_flushes = false;  // as of the call's start
  bool is_exec = false;
  bool asks_for_reads = false;  // the answer names the keys that its scripts have read
  // Below level 5, a script's declared keys stand for those. They count if it has read any key.
  bool has_read = false;
  std::vector<std::string> read;
  // With NOLOOP: the keys that it may write, and whether a program has changed each.
  std::map<std::string, bool> written;
  size_t puts = 0;  // successful puts: each made its own version

  // For an answer of the keys' home.
  void NoteProgram() {
    if (!homes_know_flushes) began = kBeforeAllChanges;
  }
};

// Adds the reads of one command to those of a transaction or a run. Either may be nullptr.
inline void JoinReads(std::unique_ptr<TrackedCall> one, std::unique_ptr<TrackedCall>* all) {
  if (*all == nullptr) std::swap(one, *all);
  if (one == nullptr) return;
  (*all)->began = std::min((*all)->began, one->began);
  for (std::string& key : one->read) (*all)->read.push_back(std::move(key));
}

}  // namespace cartwheel
