// CacheHistory: the answers that clients of a simulated cache got for one key, and their rules. A
// read may always miss. It must not show a version that an acknowledged write has replaced. It must
// not show a value that no write left, such as half a hash or the sum of two counters.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace cartwheel::sim {

struct CacheHistory {
  static constexpr int64_t kNever = INT64_MAX / 2;

  struct Write {
    int64_t began_us = 0;
    int64_t acknowledged_us = kNever;
    int64_t binds_us = kNever;  // from then on no read may show the versions that it replaced
    std::string left = {};      // the key's value after it; empty: none, or not known
    // Under a volatile policy, a value without an expiry counts without vouchers. Its replica drops
    // it only with a key note.
    bool stays = false;
    int64_t noted_us = kNever;  // like binds_us, for the versions that stay
    // No replica had it, so none could note it. It may return after a later version is evicted.
    bool is_only_a_hint = false;
  };
  struct Read {
    int64_t began_us = 0;
    int node = 0;
    std::string shown;
  };

  // The first read that breaks the rules.
  std::optional<std::string> Violation() const;

  std::vector<Write> writes;
  std::vector<Read> hits;
};

}  // namespace cartwheel::sim
