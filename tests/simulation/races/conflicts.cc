#include "tests/simulation/races/conflicts.h"

#include <algorithm>
#include <set>

namespace cartwheel::sim::races {
namespace {

struct Outcomes {
  Texts replies;            // of the acknowledged commands with one name
  Texts values;             // their last words
  Texts exclusive_replies;  // without those that fallbacks have given
  size_t unknown = 0;
};

Outcomes OutcomesOf(std::span<const Request> history, std::string_view name) {
  Outcomes outcomes;
  for (const Request& request : history) {
    for (size_t i = 0; i < request.commands.size(); ++i) {
      if (request.commands[i][0] != name) continue;
      if (request.ended == Request::kNever) {
        ++outcomes.unknown;
        continue;
      }
      outcomes.replies.push_back(request.replies[i]);
      outcomes.values.push_back(request.commands[i].back());
      if (!request.is_sloppy) outcomes.exclusive_replies.push_back(request.replies[i]);
    }
  }
  return outcomes;
}

bool HasRepeats(const Texts& texts) {
  return std::set(texts.begin(), texts.end()).size() < texts.size();
}

std::optional<std::string> FindInCounter(const Outcomes& counts, const std::string& last) {
  if (HasRepeats(counts.exclusive_replies)) return "a number is drawn twice";
  const size_t count = last == "(nil)" ? 0 : std::stoul(last);
  if (count < counts.replies.size()) return "an increment is lost";
  if (count > counts.replies.size() + counts.unknown) return "an increment has run twice";
  return std::nullopt;
}

std::optional<std::string> FindInLock(const Outcomes& tries, const std::string& last) {
  const auto granted = std::ranges::count(tries.replies, "OK");
  if (granted > 1) return "a lock is granted twice";
  if (granted == 1 && last == "(nil)") return "a lock is lost";
  return std::nullopt;
}

std::optional<std::string> FindInQueue(const Outcomes& pushes, const Outcomes& pops, Texts found) {
  found.append_range(pops.replies);
  std::erase(found, "(nil)");
  if (HasRepeats(found)) return "a job is given twice";
  const auto is_gone = [&](const std::string& job) { return !std::ranges::contains(found, job); };
  if (static_cast<size_t>(std::ranges::count_if(pushes.values, is_gone)) > pops.unknown)
    return "a job is lost";
  return std::nullopt;
}

}  // namespace

std::optional<std::string> FindConflict(std::span<const Request> history) {
  const Request& last = history.back();
  if (last.commands[0][0] == "lrange")
    return FindInQueue(OutcomesOf(history, "rpush"), OutcomesOf(history, "lpop"), last.replies);
  if (const Outcomes counts = OutcomesOf(history, "incr"); !counts.replies.empty())
    return FindInCounter(counts, last.replies[0]);
  return FindInLock(OutcomesOf(history, "set"), last.replies[0]);
}

}  // namespace cartwheel::sim::races
