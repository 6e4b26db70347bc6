// Builds the calls of a run from words, as server/pipeline/run_builder.h does in the server.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/node/node.h"

namespace cartwheel::sim {

// The words of a command, or of each command of a transaction.
using CallWords = std::vector<std::vector<std::string>>;

// Adds a call that goes to its home, and returns it. The run's words are views of `call`.
CommandRun::Command& AddCall(const Node& node, uint32_t db, const CallWords& call,
                             bool is_transaction, CommandRun* run);
// The way of a call that nothing sends to its home. It knows only GET and a plain SET.
CommandRun::Way OwnWayOfCall(const CommandRun::Command& command);
bool CallOnlyReads(const Node& node, const CommandRun& run, const CommandRun::Command& command);
// Turns an EVAL into an EVALSHA, and loads its script into the node. Leaves other commands alone.
void NameScriptBySha(const Node& node, std::vector<std::string>* words);

}  // namespace cartwheel::sim
