// PUBLISH and SPUBLISH within an EXEC that writes. They join the EXEC's call, so their messages
// keep the order of the writes. In one slot, the home sends them. So the EXEC waits before and
// after its call, and they keep the order of the client's other messages, too
// (docs/internals/pubsub.md).
#pragma once

#include <optional>

#include "commands/program_call.h"
#include "server/execution/command.h"

namespace cartwheel {

// Returns true if the EXEC must first wait for its client's earlier messages. `again` runs then.
bool AwaitsOwnMessages(Call& call, Joined again);
// Sets QueuedCommand::publishes, and returns whether one has it. `first` is the first key of an
// EXEC in one slot.
bool ChoosePublishing(Call& call, const ProgramCall& program, const std::optional<Key>& first);
// The call has run, and each of its commands has its reply. Returns what the EXEC must wait for.
std::optional<DeliveryOperation> FinishPublishing(Call& call);

}  // namespace cartwheel
