// The files of console/, and Chart.js, as parts of the binary. The build makes the table
// (console/embed.cmake).
#pragma once

#include <span>
#include <string_view>

namespace cartwheel {

struct ConsoleFile {
  std::string_view name;  // such as "index.html"
  std::string_view bytes;
};

std::span<const ConsoleFile> ConsoleFiles();

}  // namespace cartwheel
