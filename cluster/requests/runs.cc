#include "cluster/requests/runs.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/requests/in_place/batch_coding.h"
#include "cluster/requests/in_place/script_output.h"
#include "commands/key_options.h"

namespace cartwheel {

using Way = CommandRun::Way;

// A command may run in place unless it would overtake a program, or wake a client.
class Runs::HereHost final : public RunHost {
 public:
  HereHost(const Runs& runs, const NodeStep& step, absl::FunctionRef<bool(ProgramOutcome*)> on_ran)
      : context_(runs.context_), parts_(runs.parts_), step_(step), on_ran_(on_ran) {}

 private:
  bool MayUse(const KeyRef& key) override {
    const uint16_t slot = key.position.slot;
    return (parts_.lines->empty() || !parts_.lines->Has(slot)) &&
           !parts_.forwarder->HasLane(slot) && !parts_.waker->HasStakeIn(slot, {key.db, key.bytes});
  }
  bool OnRan(ProgramOutcome* outcome) override {
    if (!outcome->logged.empty()) LogScripts(step_, outcome);
    if (!outcome->messages.empty()) SendMessages(context_, step_, outcome);
    return on_ran_(outcome);
  }

  NodeContext* context_;
  const Parts& parts_;
  const NodeStep& step_;
  absl::FunctionRef<bool(ProgramOutcome*)> on_ran_;
};

RunPlace Runs::Place() const {
  if (context_->ring->in_motion()) return RunPlace::kNowhere;
  if (context_->state->members.size() > 1 || context_->other_sites != nullptr) {
    const bool has_batches =
        context_->state->Has(Feature::kBatches) && !context_->replica.is_cache();
    return has_batches ? RunPlace::kAtReplicas : RunPlace::kNowhere;
  }
  const bool decides = context_->Replicates(0, context_->self()) && !context_->IsBehind(0) &&
                       !parts_.hand_over->holds();
  return decides ? RunPlace::kHere : RunPlace::kNowhere;
}

Ran Runs::RunHere(const NodeStep& step, const CommandRun& run, OnRan on_ran) {
  size_t index = 0;
  const auto count = [&](ProgramOutcome* outcome) {
    Count(run.commands[index], *outcome);
    return on_ran(index++, outcome);
  };
  HereHost host(*this, step, count);
  return parts_.runner->RunAll(step, run, &host);
}

// As the command's operations would.
void Runs::Count(const CommandRun::Command& command, const ProgramOutcome& outcome) {
  StatusCounters& counters = context_->counters;
  if (command.way == Way::kPut) {
    counters.writes += command.keys.count;
  } else if (command.way == Way::kProgram) {
    ++counters.programs;
    counters.updates += (command.row->flags & kReadonly) == 0 ? 1 : 0;
  } else {
    counters.reads += command.keys.count;
    if (outcome.hits != 0) parts_.runner->CountSiblings(&counters);
  }
}

bool Runs::TryRunHere(const NodeStep& step, uint64_t client, const ProgramOperation& operation) {
  if (client == kNobody || operation.call.is_large() || MayWait(operation.call)) return false;
  ProgramCall call;
  if (!DecodeCall(operation.call, &call)) return false;
  ProgramAnswer answer;
  const auto keep = [&answer](ProgramOutcome* outcome) {
    answer.outcome = std::move(*outcome);
    return true;
  };
  HereHost host(*this, step, keep);
  const Ran ran = parts_.runner->RunOne(step, call, context_->SlotOf(operation.key), &host);
  if (ran.commands == 0) return false;
  ++context_->counters.programs;
  context_->counters.updates += CountUpdates(operation.call);
  step.effects->answers.push_back({client, ran.after, std::move(answer)});
  return true;
}

void Runs::Start(const NodeStep& step, const SentRun& sent) {
  const CommandRun& run = *sent.run;
  if (run.commands.size() > 1 && run.commands[0].way < Way::kPut) {
    std::array<Position, CommandRun::kMostCommands> places;
    const size_t count = std::min(places.size(), run.commands.size());
    for (size_t i = 0; i < count; ++i) places[i] = run.commands[i].at;
    context_->replica.LookAhead(std::span(places).first(count));
  }
  uint64_t client = sent.id;
  for (const CommandRun::Command& command : run.commands) {
    switch (command.way) {
      case Way::kGet:
      case Way::kRead: StartRead(step, client, run, command); break;
      case Way::kPut: StartPut(step, client, run, command); break;
      case Way::kProgram: StartProgram(step, client, run, command); break;
    }
    ++client;
  }
}

void Runs::StartRead(const NodeStep& step, uint64_t client, const CommandRun& run,
                     const CommandRun::Command& command) {
  const KeyRef key{command.at, command.db, run.KeyOf(command)};
  const auto reply = [&](std::string_view object) {
    return parts_.runner->Read(step.now, run, command, object);
  };
  if (parts_.reads->TryBatch(step, client, key, run.r, reply)) return;
  if (command.way == Way::kRead && ReadsBetterAtHome(context_, key, command.wanted))
    return StartProgram(step, client, run, command);
  parts_.reads->Start(step, client, {{key.db, std::string(key.bytes)}, run.r});
}

void Runs::StartPut(const NodeStep& step, uint64_t client, const CommandRun& run,
                    const CommandRun::Command& command) {
  const auto words = run.WordsOf(command);
  const int64_t expires_at_ms = ExpiryOfPlainSet(words, step.now.wall_ms).value_or(0);
  parts_.reads->batches().SendBefore(step, command.at.slot);
  const BatchedPut put{command.db, expires_at_ms, words[1], words[2]};
  if (parts_.puts->TryAdd(step, client, command.at, put, run.w)) return;
  parts_.writes->Start(step, client,
                       PutOperation{{command.db, std::string(words[1])},
                                    std::nullopt,
                                    Kind::kValue,
                                    words[2],
                                    expires_at_ms,
                                    run.w});
}

void Runs::StartProgram(const NodeStep& step, uint64_t client, const CommandRun& run,
                        const CommandRun::Command& command) {
  parts_.reads->batches().SendBefore(step, command.at.slot);
  if (parts_.batches->TryAdd(step, client, run, command)) return;
  parts_.batches->SendAll(step);
  parts_.forwarder->Start(
      step, client,
      {{command.db, std::string(run.KeyOf(command))}, CallOf(run, command), run.r, run.w});
}

bool ReadsBetterAtHome(NodeContext* context, const KeyRef& key, KeyNeed wanted) {
  constexpr size_t kLargeBytes = 32 << 10;
  const bool is_alone = context->state->members.size() == 1;
  if (is_alone && wanted != KeyNeed::kPart) return false;
  if (!context->Replicates(key.position.slot, context->self())) return wanted != KeyNeed::kValue;
  if (!is_alone && context->replica.OpenBytes(key.position) >= kLargeBytes) return true;
  return wanted == KeyNeed::kPart &&
         context->replica.Head(key).value_or(VersionHead{}).record_bytes >= kLargeObjectBytes;
}

}  // namespace cartwheel
