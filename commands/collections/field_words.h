// The words of the commands on the expiry of hash fields. The allowed combinations and the error
// lines are those of Redis 8. Pure: the time is an argument. A failure's message is the whole error
// line.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/status.h"
#include "commands/key_options.h"

namespace cartwheel {

// Each parser takes all words of its command, which fit the row's arity.
struct FieldWords {
  using Words = std::span<const std::string_view>;

  Words fields;                             // for HSETEX, each with its value behind it
  uint32_t flags = 0;                       // ValueOption. FNX is kIfAbsent, and FXX is kIfPresent.
  std::optional<int64_t> deadline_ms = {};  // it may have passed
};

// key FIELDS numfields field ... `bad_count` is the error line for a numfields below 1.
Result<FieldWords> ParseFieldList(FieldWords::Words words, std::string_view bad_count);
// key time [NX | XX | GT | LT] FIELDS numfields field ... `unit` tells how to read the time.
Result<FieldWords> ParseFieldExpire(FieldWords::Words words, std::string_view command,
                                    ExpiryWord unit, int64_t wall_ms);
// key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS numfields field ...
Result<FieldWords> ParseFieldGetEx(FieldWords::Words words, int64_t wall_ms);
// key [NX | XX] [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL] FIELDS numfields field
// value ...
Result<FieldWords> ParseFieldSetEx(FieldWords::Words words, int64_t wall_ms);

}  // namespace cartwheel
