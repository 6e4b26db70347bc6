// PatternReader: the unread part of a regular expression. The first fault empties it, which ends
// all loops.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <string_view>

#include "commands/json/path/pattern_syntax.h"

namespace cartwheel {

class PatternReader {
 public:
  explicit PatternReader(std::string_view pattern) : rest_(pattern) {}

  std::string_view rest() const { return rest_; }
  const std::optional<PatternFault>& fault() const { return fault_; }

  // The pattern is wrong in Redis, too.
  void Fail(std::string_view reason) { End({std::string(reason), true}); }
  // Redis may take the pattern.
  void Refuse(std::string_view what) { End({fmt::format("{} is not supported", what), false}); }

  std::string_view TakeBytes(size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  bool Take(std::string_view token) {
    return rest_.starts_with(token) && !TakeBytes(token.size()).empty();
  }
  // Takes `last` too, and returns what stands before it.
  std::string_view TakeUntil(char last) {
    const size_t at = rest_.find(last);
    if (at == std::string_view::npos) Fail(fmt::format("missing {}", last));
    return TakeBytes(at + 1).substr(0, at);
  }

 private:
  void End(PatternFault fault) {
    if (!fault_) fault_ = std::move(fault);
    rest_ = {};
  }

  std::string_view rest_;
  std::optional<PatternFault> fault_;
};

}  // namespace cartwheel
