#include "server/process/run.h"

#include <fmt/format.h>

#include <cstdio>
#include <span>

#include "server/memory/large_blocks.h"
#include "server/options/options.h"
#include "server/process/driver.h"
#include "server/process/version.h"

namespace cartwheel {
namespace {

int ExitWith(const Status& status) {
  std::fputs(fmt::format("cartwheel: {}\n", status.message).c_str(), stderr);
  return 1;
}

}  // namespace

int RunCommandLine(int argc, char** argv) {
  Result<CommandLine> command_line = ParseCommandLine(std::span(argv + 1, argv + argc));
  if (!command_line) return ExitWith(command_line.error());
  if (command_line->help) {
    std::fputs(HelpText().c_str(), stdout);
    return 0;
  }
  if (command_line->version) {
    std::fputs(fmt::format("cartwheel {}\n", Version()).c_str(), stdout);
    return 0;
  }
  SetUpLargeBlocks();
  Result<std::unique_ptr<Driver>> driver = Driver::Open(std::move(*command_line));
  if (!driver) return ExitWith(driver.error());
  return (*driver)->Run();
}

}  // namespace cartwheel
