// Timeout: helpers for commands that wait for keys (Execution::Wait).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "commands/execution.h"

namespace cartwheel {

// Reads a timeout in ms that begins at `now_ms`. An error has the line of the reply.
Result<int64_t> ParseTimeoutMs(std::string_view word, int64_t now_ms);

// Reads a word as a timeout in seconds, and returns it in ms. 0 means for ever. For a bad word,
// writes the error reply and returns nothing.
std::optional<int64_t> ReadTimeout(Execution& x, size_t index);
// The same for a word in ms, as XREAD has it.
std::optional<int64_t> ReadTimeoutMs(Execution& x, size_t index);

// For a program that has found no elements: makes the client wait for the keys in the words [first,
// end). If the client may not wait, the reply is a null array.
void WaitForElements(Execution& x, KeyType type, size_t first, size_t end, int64_t timeout_ms);

}  // namespace cartwheel
