#include "tests/simulation/races/slot_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/check.h"

namespace cartwheel::sim::races {
namespace {

// One chance of a request to take effect.
struct Chance {
  const Request* request;
  uint64_t ended;
  bool is_needed;  // it has given the replies
};

std::vector<Chance> ChancesOf(std::span<const Request> history) {
  std::vector<Chance> chances;
  for (const Request& request : history) {
    chances.push_back({&request, request.ended, request.ended != Request::kNever});
    chances.insert(chances.end(), request.second_versions, {&request, request.ended, false});
    chances.insert(chances.end(), request.twins, {&request, Request::kNever, false});
  }
  CHECK(chances.size() <= kMostSteps);
  return chances;
}

using OpenChances = uint64_t;  // a bit for each

bool IsOpen(OpenChances open, size_t chance) { return (open >> chance & 1) != 0; }

// Some needed chance must be taken by then.
uint64_t FirstEndOf(std::span<const Chance> chances, OpenChances open) {
  uint64_t first = Request::kNever;
  for (size_t i = 0; i < chances.size(); ++i) {
    if (IsOpen(open, i) && chances[i].is_needed) first = std::min(first, chances[i].ended);
  }
  return first;
}

// Closes that chance, and those that had ended before it began.
OpenChances OpenAfter(std::span<const Chance> chances, OpenChances open, size_t taken) {
  for (size_t i = 0; i < chances.size(); ++i) {
    if (i == taken || chances[i].ended < chances[taken].request->began)
      open &= ~(OpenChances{1} << i);
  }
  return open;
}

}  // namespace

bool IsLinearizable(std::span<const Request> history) {
  const std::vector<Chance> chances = ChancesOf(history);
  std::set<std::pair<OpenChances, Model>> seen{{~OpenChances{0}, Model()}};
  std::vector<const std::pair<OpenChances, Model>*> pending{&*seen.begin()};
  while (!pending.empty()) {
    const auto& [open, model] = *pending.back();
    pending.pop_back();
    const uint64_t first_end = FirstEndOf(chances, open);
    if (first_end == Request::kNever) return true;
    for (size_t i = 0; i < chances.size(); ++i) {
      const Request& request = *chances[i].request;
      if (!IsOpen(open, i) || request.began > first_end) continue;
      Model next = model;
      Texts replies;
      for (const Words& words : request.commands) next.Run(words, &replies);
      if (chances[i].is_needed ? replies != request.replies : next == model) continue;
      const auto [state, is_new] = seen.emplace(OpenAfter(chances, open, i), std::move(next));
      if (is_new) pending.push_back(&*state);
    }
  }
  return false;
}

std::string Describe(std::span<const Request> history) {
  std::string text;
  for (const Request& request : history) {
    const bool is_known = request.ended != Request::kNever;
    text += fmt::format("\n  {} to {}:", request.began,
                        is_known ? std::to_string(request.ended) : "unknown");
    for (const Words& words : request.commands) text += fmt::format(" {};", fmt::join(words, " "));
    if (is_known) text += fmt::format(" gives {}", fmt::join(request.replies, " "));
    if (request.second_versions + request.twins > 0)
      text +=
          fmt::format(" (second versions {}, twins {})", request.second_versions, request.twins);
  }
  return text;
}

}  // namespace cartwheel::sim::races
