// What a program's outcome tells its client, the counters and the subscribers (programs.h).
#include <string_view>
#include <utility>

#include "io/log/log.h"
#include "server/execution/observers.h"
#include "server/execution/programs.h"

namespace cartwheel {

void ReplyWith(Call& call, ProgramOutcome& outcome) {
  NoteOutcome(call, outcome);
  if (!outcome.reply.starts_with('-')) {
    return call.Reply().Encoded(std::move(outcome.reply));
  }
  const auto line = std::string_view(outcome.reply).substr(1, outcome.reply.size() - 3);
  if (line.starts_with(NoRoomError(true)) || line.starts_with(NoRoomError(false))) {
    call.NoteRingFailed();
  }
  call.Error(line);
}

void NoteOutcome(Call& call, const ProgramOutcome& outcome) {
  Server& server = call.server();
  CountOutcome(&server, outcome);
  PublishEvents(&server, &call.session(), outcome.events);
  for (const auto& [level, text] : outcome.logged) {
    LogEvent(static_cast<LogLevel>(level), "script: {}", text);
  }
  for (const auto& [sharded, channel, text] : outcome.messages) {
    server.pubsub.Publish(sharded, channel, text);
    call.session().has_published = true;
    call.Start(PublishOperation{sharded, channel, text}, [](Call&, Answer&) {});
  }
}

}  // namespace cartwheel
