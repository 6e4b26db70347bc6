// The process's arguments, as every user of the machine sees them in the list of processes. Call it
// before any thread starts.
#pragma once

#include <algorithm>
#include <cstring>
#include <span>
#include <string>

namespace cartwheel {

// Writes `shown` over the arguments of main, which are of no use afterwards. It cuts what does not
// fit. Linux keeps all arguments in one block.
inline void ShowArgumentsAs(std::span<char* const> arguments, std::span<const std::string> shown) {
  char* place = arguments.front();
  char* const end = arguments.back() + std::strlen(arguments.back());
  std::fill(place, end, '\0');
  for (const std::string& word : shown) {
    if (place >= end) return;
    place += word.copy(place, static_cast<size_t>(end - place)) + 1;
  }
}

}  // namespace cartwheel
