#include "tests/simulation/clients/field_history.h"

#include <algorithm>

namespace cartwheel::sim {

bool FieldHistory::MustKnow(const Look& look, const Write& write) {
  return write.answered_us < look.began_us &&
         (look.began_us == kNever || (look.is_sure && write.is_sure));
}

bool FieldHistory::IsReplaced(const Write& write, const Look& look) const {
  return write.is_sure && std::ranges::any_of(writes_, [&](const Write& later) {
           return later.is_sure && write.answered_us < later.began_us && MustKnow(look, later);
         });
}

std::optional<std::string> FieldHistory::JudgeFound(const Look& look) const {
  if (look.until_ms <= look.earliest_ms) return "shows after its deadline";
  const auto gives_deadline = [&](const Write& write) {
    const bool may_be_any = write.inherits && write.answered_us == kNever;
    return (may_be_any || write.until_ms == look.until_ms) && !IsReplaced(write, look);
  };
  if (std::ranges::none_of(writes_, gives_deadline)) {
    return "is back, with the deadline " + std::to_string(look.until_ms);
  }
  if (std::ranges::count(writes_, look.value, &Write::value) == 0) {
    return "has the value " + look.value + ", which nobody wrote";
  }
  return std::nullopt;
}

int64_t FieldHistory::Promised(const Look& look) const {
  int64_t promised_ms = kRemoved;
  for (const Write& write : writes_) {
    if (!MustKnow(look, write)) continue;
    int64_t until_ms = write.until_ms;
    for (const Write& other : writes_) {
      if (other.inherits || other.answered_us < write.began_us) continue;
      until_ms = std::min(until_ms, other.until_ms);
    }
    promised_ms = std::max(promised_ms, until_ms);
  }
  return promised_ms;
}

std::optional<std::string> FieldHistory::Judge(const Look& look) const {
  if (look.until_ms != kRemoved) {
    if (auto wrong = JudgeFound(look)) return wrong;
  }
  const int64_t promised_ms = Promised(look);
  if (promised_ms <= look.latest_ms || look.until_ms >= promised_ms) return std::nullopt;
  return "must stay until " + std::to_string(promised_ms) + ", but " +
         (look.until_ms == kRemoved ? "is lost" : "ends at " + std::to_string(look.until_ms));
}

}  // namespace cartwheel::sim
