#include "server/execution/new_layout.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/api/run.h"
#include "commands/programs.h"

namespace cartwheel {

bool MayMeetNewLayout(const Call& call, const ProgramCall& program) {
  return program.may_wait || call.server().node->cluster().state().layouts.closed == call.db();
}

bool RunsInNewLayout(Call& call) {
  if (call.scratch.empty() ||
      !call.server().node->cluster().state().layouts.changed.contains(call.db()))
    return false;
  const std::string bytes = std::exchange(call.scratch, {});
  ProgramCall program;
  CHECK(DecodeCall(bytes, &program));
  auto& words = program.commands[0].words;
  if (NeedsOneSlot(call.command(), words)) return false;
  if (program.may_wait && call.command().keys[0].with_ids) {
    // The change has emptied the database, so each entry has come after the XREAD.
    const auto is_end = [](std::string_view id) { return id == "$" || id == "+"; };
    std::replace_if(words.end() - KeysOf(call.command(), words).count, words.end(), is_end, "0-0");
  }
  call.RunAgain(words);
  return true;
}

}  // namespace cartwheel
