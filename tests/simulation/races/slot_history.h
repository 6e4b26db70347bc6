// Whether the requests on the keys of one slot are linearizable: one Redis could have given their
// replies, running each at some moment between its beginning and its end. The search is that of
// Wing and Gong, with Lowe's memory of visited states.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tests/simulation/races/model.h"

namespace cartwheel::sim::races {

struct Request {
  static constexpr uint64_t kNever = UINT64_MAX;

  std::vector<Words> commands;  // several are one transaction
  // Places in one order of all beginnings and ends. Without an end the outcome is unknown: the
  // request may take effect at any later time, or never.
  uint64_t began = 0;
  uint64_t ended = kNever;
  Texts replies = {};
  // A plain SET may take effect once more for each further version that the ring has minted of it
  // (docs/internals/versions.md). Nothing else may.
  int second_versions = 0;  // before its end
  int twins = 0;            // at any time
  bool is_sloppy = false;   // a fallback has helped
};

// With their further versions, the requests may be this many.
inline constexpr size_t kMostSteps = 64;

bool IsLinearizable(std::span<const Request> history);
// A line for each request.
std::string Describe(std::span<const Request> history);

}  // namespace cartwheel::sim::races
