// FailingInput: keeps the fuzz target's current input, and writes it to a file if the process dies.
// The cause may be a CHECK, a signal, a sanitizer's report or a timeout. One per process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace cartwheel {

// Takes effect from now on. The file is created only when an input fails.
void WriteFailingInputTo(const std::string& path);
// Notes the target's next input. The bytes must outlive the run, which may take kMaxInputSeconds.
void NoteInput(const uint8_t* data, size_t size);
inline constexpr unsigned kMaxInputSeconds = 60;

}  // namespace cartwheel
