// MGetBound: what an MGET over several slots may load in one wave of a run. Each of its reads loads
// this node's copy at once, long before the run's sender can count the answers.
#pragma once

#include <cstdint>

#include "cluster/api/run.h"
#include "cluster/context/node_context.h"
#include "commands/program_call.h"

namespace cartwheel {

class MGetBound {
 public:
  MGetBound(NodeContext* context, const CommandRun* run) : context_(context), run_(run) {}

  // Takes the wave's commands in their order. If it returns false, it has answered the client.
  bool Admits(const NodeStep& step, uint64_t client, const CommandRun::Command& command) {
    if (command.row->name != "mget" || command.GoesHome()) return true;
    if (!context_->Replicates(command.at.slot, context_->self())) return true;
    const char* const name = run_->WordsOf(command)[0].data();
    if (name != name_) bytes_ = 0;
    name_ = name;
    const auto head = context_->replica.Head({command.at, command.db, run_->KeyOf(command)});
    if (head) bytes_ += head->record_bytes;
    if (bytes_ <= kMostMovedBytes) return true;
    const Status refusal{ErrorCode::kInvalid, "the values of this command are too large together"};
    step.effects->answers.push_back({client, 0, refusal});
    return false;
  }

 private:
  NodeContext* context_;
  const CommandRun* run_;
  const char* name_ = nullptr;  // the reads of one MGET share the bytes of its first word
  uint64_t bytes_ = 0;
};

}  // namespace cartwheel
