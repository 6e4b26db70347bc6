#include "tests/simulation/pipelines/key_history.h"

#include <algorithm>
#include <set>

namespace cartwheel::sim {

void KeyHistory::NoteWrite(const std::string& text, bool replaces, bool is_acknowledged) {
  writes_.emplace(text, Write{writes_.size(), replaces, is_acknowledged});
  has_unknown_ = has_unknown_ || !is_acknowledged;
  if (is_acknowledged) expected_ = replaces ? text : expected_ + text;
}

std::optional<std::string> KeyHistory::Judge(std::string_view value, ReadPromise promise) const {
  std::set<std::string> seen;
  std::string acknowledged;
  size_t latest = 0;
  bool may_lack_first = promise == ReadPromise::kLatestOrMiss;
  while (!value.empty()) {
    const std::string text(value.substr(0, std::min(value.find(','), value.size()) + 1));
    value.remove_prefix(text.size());
    const auto found = writes_.find(text);
    if (found == writes_.end()) return text + " is no earlier write";
    if (!seen.insert(text).second) return text + " has run twice";
    latest = std::max(latest, found->second.number);
    if (found->second.is_acknowledged) {
      if (found->second.number < latest) return text + " has run behind a later write";
      acknowledged += text;
    } else if (found->second.replaces) {
      may_lack_first = true;
    }
  }
  if (promise == ReadPromise::kNothing || (has_unknown_ && promise != ReadPromise::kStrict))
    return std::nullopt;
  const std::string comma = ",";
  if (may_lack_first ? (comma + expected_).ends_with(comma + acknowledged)
                     : acknowledged == expected_)
    return std::nullopt;
  return "the acknowledged writes make " + expected_;
}

}  // namespace cartwheel::sim
