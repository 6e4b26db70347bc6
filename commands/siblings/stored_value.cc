#include "commands/siblings/stored_value.h"

#include <utility>

#include "commands/programs.h"

namespace cartwheel {

std::optional<std::string> ResolveCopy(const ProgramSettings& settings, const KeyName& key,
                                       Object united, const View& view, const WorkMeter& meter) {
  Workspace workspace;
  workspace.Add(key, view, std::move(united));
  *workspace.meter() = meter;
  ProgramOutcome outcome;
  const Execution::Setting setting{&settings, view.true_ms(), Resp::k2, false};
  Execution x(*FindProgram("get"), {}, key.db, setting, &workspace, &outcome);
  const std::optional<Execution::Value> value = x.Get(key);
  return value ? std::optional(std::string(value->bytes)) : std::nullopt;
}

bool HidesValue(const ProgramSettings& settings, const KeyName& key, int64_t now_ms,
                Workspace* workspace) {
  ProgramOutcome outcome;
  const Execution::Setting setting{&settings, now_ms, Resp::k2, false};
  return Execution(*FindProgram("get"), {}, key.db, setting, workspace, &outcome).HidesValue(key);
}

}  // namespace cartwheel
