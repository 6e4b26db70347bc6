#include "server/process/run.h"

#include <fmt/format.h>

#include <csignal>
#include <cstdio>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/release.h"
#include "io/log/log.h"
#include "io/process/arguments.h"
#include "io/process/signals.h"
#include "server/commands/families.h"
#include "server/memory/large_blocks.h"
#include "server/options/options.h"
#include "server/options/secrets.h"
#include "server/process/config_check.h"
#include "server/process/driver.h"
#include "server/process/first_load.h"
#include "server/process/service.h"
#include "server/process/sync_alarm.h"

namespace cartwheel {
namespace {

int ExitWith(const Status& status) {
  PrintFailure(status);
  return 1;
}

int OnlyCheck(CommandLine command_line) {
  const Result<void> checked = CheckConfig(std::move(command_line));
  if (!checked) return ExitWith(checked.error());
  DrainLog();
  std::fputs("The options are valid.\n", stdout);
  return 0;
}

// Returns the exit status. A node that gives up its first load starts again within this process.
Result<int> Serve(const CommandLine& command_line, Service* service) {
  while (true) {
    Result<std::unique_ptr<Driver>> driver = Driver::Open(command_line, service);
    if (!driver) return std::unexpected(std::move(driver.error()));
    const int status = (*driver)->Run();
    if (!(*driver)->begins_anew()) return status;
    driver->reset();
    const Result<void> discarded = FirstLoad::Discard(command_line.options.dir);
    if (!discarded) return std::unexpected(discarded.error());
    Signals::EndAtOnce();
  }
}

}  // namespace

int RunCommandLine(int argc, char** argv) {
  InstallCommands();
  const std::vector<std::string> words(argv, argv + argc);
  ShowArgumentsAs(std::span(argv, argv + argc), WithoutSecretFlags(words));
  std::vector<const char*> arguments;
  for (const std::string& word : std::span(words).subspan(1)) arguments.push_back(word.c_str());
  Result<CommandLine> command_line = ParseCommandLine(arguments);
  if (!command_line) return ExitWith(command_line.error());
  if (command_line->help) {
    std::fputs(HelpText().c_str(), stdout);
    return 0;
  }
  if (command_line->version) {
    std::fputs(fmt::format("cartwheel {}\n", VersionText(kThisRelease)).c_str(), stdout);
    return 0;
  }
  if (command_line->check_config) return OnlyCheck(*std::move(command_line));
  // The call that meets these then fails, and its caller can say why.
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGXFSZ, SIG_IGN);
  Service service(command_line->options);
  if (const Result<void> detached = service.Detach(); !detached) return ExitWith(detached.error());
  Signals::EndAtOnce();
  SetUpLargeBlocks();
  const SyncAlarm alarm;
  const Result<int> status = Serve(*command_line, &service);
  if (!status) return ExitWith(status.error());
  DrainLog();
  return *status;
}

}  // namespace cartwheel
