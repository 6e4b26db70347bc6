#include "cluster/requests/runs.h"

#include <algorithm>
#include <array>
#include <utility>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_output.h"
#include "commands/key_options.h"

namespace cartwheel {

using Way = CommandRun::Way;

namespace {

int64_t ExpiryOfPut(const NodeContext& context, const Now& now, const CommandRun& run,
                    const CommandRun::Command& command) {
  // A time that was valid for the run's first wave may overflow by a later one.
  const int64_t at_ms =
      ExpiryOfPlainSet(command.row->name, run.WordsOf(command), now.wall_ms).value_or(INT64_MAX);
  if (at_ms == 0 || !command.Has(CommandRun::kImports)) return at_ms;
  return std::max(at_ms, context.ViewOf(command.db, now).wall_ms + 1);  // Execution::KeptExpiry
}

std::string_view ValueOfPut(const CommandRun& run, const CommandRun::Command& command) {
  return run.WordsOf(command)[command.words == 4 ? 3 : 2];  // SETEX and PSETEX have four words
}

uint8_t ROfProgram(const NodeContext& context, const CommandRun& run,
                   const CommandRun::Command& command) {
  if (command.way != Way::kPutAtHome) return run.r;
  return context.WOf(run.w) < context.ROf(run.r) ? context.WOf(run.w) : run.r;
}

Key KeyOfCommand(const CommandRun& run, const CommandRun::Command& command) {
  return {command.db, std::string(run.KeyOf(command))};
}

ReadOperation ReadOfCommand(const CommandRun& run, const CommandRun::Command& command) {
  return {.key = KeyOfCommand(run, command),
          .r = run.r,
          .peeks = run.Peeks(command),
          .bound = command.Bound()};
}

PutOperation PutOfCommand(int64_t expires_at_ms, const CommandRun& run,
                          const CommandRun::Command& command) {
  return {KeyOfCommand(run, command), std::nullopt,  Kind::kValue,
          ValueOfPut(run, command),   expires_at_ms, run.w};
}

ProgramOperation ProgramOfCommand(const NodeContext& context, const CommandRun& run,
                                  const CommandRun::Command& command) {
  return {KeyOfCommand(run, command), CallOf(run, command, context.options.programs.scripts),
          ROfProgram(context, run, command), run.w, run.connection};
}

bool IsBetterAtHome(NodeContext* context, const CommandRun& run,
                    const CommandRun::Command& command) {
  return command.way == Way::kRead &&
         ReadsBetterAtHome(context, {command.at, command.db, run.KeyOf(command)}, command.wanted);
}

}  // namespace

// A command may run in place unless it would overtake a program, or wake a client.
class Runs::HereHost final : public RunHost {
 public:
  HereHost(const Runs& runs, const NodeStep& step, absl::FunctionRef<bool(ProgramOutcome*)> on_ran)
      : context_(runs.context_), parts_(runs.parts_), step_(step), on_ran_(on_ran) {}

 private:
  bool MayUse(const KeyRef& key) override {
    const uint16_t slot = key.position.slot;
    if (context_->IsSealed(key.db)) return false;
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
  if (context_->state->members.size() > 1 || context_->other_sites != nullptr)
    return RunPlace::kInBatches;
  const bool decides = !context_->ring->in_motion() && context_->Replicates(0, context_->self()) &&
                       !context_->IsBehind(0) && !parts_.hand_over->holds();
  return decides ? RunPlace::kHere : RunPlace::kSingly;
}

Ran Runs::RunHere(const NodeStep& step, const CommandRun& run, OnRan on_ran) {
  if (const auto& before_commit = context_->transaction_gate.before_commit) [[unlikely]] {
    const auto may_span = [](const CommandRun::Command& command) {
      return command.keys.count > 1 && command.GoesHome() && !command.only_reads;
    };
    if (std::ranges::any_of(run.commands, may_span)) before_commit(step.now);
  }
  size_t index = 0;
  const auto count = [&](ProgramOutcome* outcome) {
    Count(run, run.commands[index], *outcome);
    return on_ran(index++, outcome);
  };
  HereHost host(*this, step, count);
  return parts_.runner->RunAll(step, run, &host);
}

// As the command's operations would.
void Runs::Count(const CommandRun& run, const CommandRun::Command& command,
                 const ProgramOutcome& outcome) {
  StatusCounters& counters = context_->counters;
  if (command.way == Way::kPut || command.way == Way::kDelete) {
    counters.writes += command.keys.count;
  } else if (command.GoesHome()) {
    if (!outcome.changed && PopsOrWaits(*command.row)) return;
    ++counters.programs;
    counters.updates += run.CountUpdates(command);
  } else {
    counters.reads += command.keys.count;
    if (outcome.hits != 0) parts_.runner->CountSiblings(&counters);
  }
}

bool Runs::TryRunHere(const NodeStep& step, uint64_t client, const ProgramOperation& operation) {
  if (client == kNobody || operation.call.is_large() || MayWait(operation.call)) return false;
  ProgramCall call;
  if (!DecodeCall(operation.call, &call)) return false;
  // As in a ring, a script must stay in its slot.
  if (call.is_across && (call.hold != 0 || RunsScript(call))) return false;
  const auto& before_commit = context_->transaction_gate.before_commit;
  if (call.is_across && before_commit) before_commit(step.now);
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

[[gnu::always_inline]] inline void Runs::StartRead(const NodeStep& step, uint64_t client,
                                                   const CommandRun& run,
                                                   const CommandRun::Command& command) {
  const bool peeks = run.Peeks(command);
  const ClientRead read{.key = {command.at, command.db, run.KeyOf(command)},
                        .r = run.r,
                        .bound = command.Bound(),
                        .peeks = peeks,
                        .shows_uses = peeks && context_->options.programs.in_memory &&
                                      command.row->name.starts_with("object|")};
  const auto reply = [&](std::string_view object) {
    return parts_.runner->Read(step.now, run, command, object);
  };
  const auto prefers_home = [&] { return IsBetterAtHome(context_, run, command); };
  if (parts_.reads->TryStart(step, client, read, reply, prefers_home)) return;
  parts_.reads->batches().SendBefore(step, command.at.slot);
  StartProgram(step, client, run, command);
}

void Runs::Start(const NodeStep& step, const SentRun& sent) {
  const CommandRun& run = *sent.run;
  uint64_t client = sent.id;
  for (size_t i = 0, looked = 0; i < sent.commands.size(); ++i, ++client) {
    const CommandRun::Command& command = sent.commands[i];
    if (command.way <= Way::kRead) {
      if (i >= looked) looked = i + LookAhead(sent.commands.subspan(i));
      StartRead(step, client, run, command);
      continue;
    }
    ReadBatches& reads = parts_.reads->batches();
    const bool is_plain_deletion = command.way == Way::kDelete &&
                                   !context_->WantsMajority(command.at.slot, context_->WOf(run.w));
    if (is_plain_deletion &&
        reads.TryAddDeletion(step, client, {command.at, command.db, run.KeyOf(command)}, run.r,
                             run.w))
      continue;
    reads.SendBefore(step, command.at.slot);
    if (command.way == Way::kPut) {
      StartPut(step, client, run, command);
    } else if (is_plain_deletion) {
      parts_.writes->Start(step, client, DeleteOperation{KeyOfCommand(run, command), run.r, run.w});
    } else {
      StartProgram(step, client, run, command);
    }
  }
}

// Prefetches the keys that the first commands read. Returns how many commands that covers.
size_t Runs::LookAhead(std::span<const CommandRun::Command> commands) const {
  if (commands.size() == 1) return 1;
  constexpr size_t kMostKeys = 32;
  std::array<Position, kMostKeys> places;
  commands = commands.first(std::min(kMostKeys, commands.size()));
  size_t count = 0;
  for (const CommandRun::Command& command : commands) {
    if (command.way <= Way::kRead) places[count++] = command.at;
  }
  context_->replica.LookAhead(std::span(places).first(count));
  return commands.size();
}

void Runs::StartPut(const NodeStep& step, uint64_t client, const CommandRun& run,
                    const CommandRun::Command& command) {
  const auto words = run.WordsOf(command);
  const BatchedPut put{command.db, ExpiryOfPut(*context_, step.now, run, command), words[1],
                       ValueOfPut(run, command)};
  // Only a PutAnswer says whether the key is new.
  const bool may_batch =
      !command.Has(CommandRun::kWantsEvents) || (context_->event_flags & kNotifyNew) == 0;
  if (may_batch && parts_.puts->TryAdd(step, client, command.at, put, run.w)) return;
  parts_.writes->Start(step, client, PutOfCommand(put.expires_at_ms, run, command));
}

void Runs::StartProgram(const NodeStep& step, uint64_t client, const CommandRun& run,
                        const CommandRun::Command& command) {
  if (parts_.batches->TryAdd(step, client, run, command, ROfProgram(*context_, run, command)))
    return;
  if (parts_.forwarder->HasLane(command.at.slot)) parts_.batches->SendAll(step);
  parts_.forwarder->Start(step, client, ProgramOfCommand(*context_, run, command));
}

ClientOp Runs::OperationOf(const Now& now, const SentRun& sent, size_t index) const {
  const CommandRun& run = *sent.run;
  const CommandRun::Command& command = sent.commands[index];
  ClientOp op{sent.id + index, {}, run.sites};
  if (command.GoesHome() || context_->state->strict.contains(command.db) ||
      (command.way == Way::kRead && context_->IsHomedElsewhere(command.db)) ||
      IsBetterAtHome(context_, run, command)) {
    op.operation = ProgramOfCommand(*context_, run, command);
  } else if (command.way == Way::kPut) {
    op.operation = PutOfCommand(ExpiryOfPut(*context_, now, run, command), run, command);
  } else if (command.way == Way::kDelete) {
    op.operation = DeleteOperation{KeyOfCommand(run, command), run.r, run.w};
  } else {
    op.operation = ReadOfCommand(run, command);
  }
  return op;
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
