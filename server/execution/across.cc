#include "server/execution/across.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "commands/keys/value_use.h"
#include "commands/programs.h"
#include "commands/spanning_call.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

// From the second on, only a fault or a plain SET can change the keys.
constexpr int kMostConflicts = 8;

struct AcrossState : LocalRunState {
  Bytes bytes;
  ProgramCall whole;
  Key first;
  uint8_t r = 0;
  uint8_t w = 0;
  Continuation finish = nullptr;
  std::unique_ptr<CallState> before;
  uint64_t layout_epoch = 0;

  std::vector<Key> late;
  std::optional<SpanningCall> spanning;
  std::vector<uint64_t> versions;  // of its keys
  ProgramOutcome outcome;          // of its own commands
  int runs = 0;
  int conflicts = 0;
  uint64_t hold = 0;
};

void Divide(Call& call);

void SendCall(Call& call, Bytes bytes, Continuation then) {
  const auto& state = call.StateAs<AcrossState>();
  call.Start(ProgramOperation{state.first, std::move(bytes), state.r, state.w}, then);
}

void Release(Call& call) {
  auto& state = call.StateAs<AcrossState>();
  if (state.hold == 0) return;
  ProgramCall nothing;
  nothing.transaction = nothing.is_across = true;
  nothing.hold = std::exchange(state.hold, 0);
  std::string bytes;
  EncodeCall(nothing, &bytes);
  call.server().submit(ClientOp{kNobody, ProgramOperation{state.first, std::move(bytes)}});
}

void Finish(Call& call, Answer& answer) {
  Release(call);
  auto& state = call.StateAs<AcrossState>();
  const Continuation then = state.finish;
  std::unique_ptr<CallState> before = std::move(state.before);
  call.state = std::move(before);
  then(call, answer);
}

void FinishWith(Call& call, AnyResult result) {
  Answer answer;
  answer.result = std::move(result);
  Finish(call, answer);
}

void FinishAsChanged(Call& call) {
  ProgramAnswer answer;
  ReplyWriter(&answer.outcome.reply, call.Reply().version()).NullArray();
  FinishWith(call, std::move(answer));
}

// A strict database has rounds of its own. A database with a home site may run in another site.
bool MayRunAcross(const Call& call) {
  const auto& state = static_cast<const AcrossState&>(*call.state);
  const ClusterState& ring = call.server().node->cluster().state();
  bool may = Has(ring.level, Feature::kAcrossSlots) && call.sites() <= 1;
  const auto check = [&](const KeyName& key) {
    may = may && !ring.strict.contains(key.db) &&
          (key.db == state.first.db ||
           (!ring.home_sites.contains(key.db) && !ring.home_sites.contains(state.first.db)));
  };
  state.whole.ForEachKey(check);
  std::ranges::for_each(state.late, check);
  return may;
}

// Returns whether a change of layout has refused the call. It then begins again.
bool MeetsNewLayout(Call& call, const Answer& answer) {
  auto& state = call.StateAs<AcrossState>();
  const auto* const status = std::get_if<Status>(&answer.result);
  const uint64_t epoch = call.server().node->cluster().state().layouts.epoch;
  if (status == nullptr || status->code != ErrorCode::kBusy ||
      std::exchange(state.layout_epoch, epoch) == epoch)
    return false;
  state.whole.watched.empty() ? Divide(call) : FinishAsChanged(call);
  return true;
}

void OnWhole(Call& call, Answer& answer) {
  if (!MeetsNewLayout(call, answer)) Finish(call, answer);
}

void OnHeld(Call& call, Answer& answer) {
  std::holds_alternative<ProgramAnswer>(answer.result) ? Divide(call) : OnWhole(call, answer);
}

// The homes keep other programs off all keys, until the next call follows.
void Hold(Call& call) {
  auto& state = call.StateAs<AcrossState>();
  const CommandRow* const exists = FindProgram("exists");
  ProgramCall holding;
  holding.transaction = holding.is_across = holding.only_holds = true;
  holding.hold = state.hold = call.server().random.Next() | 1;
  const auto add = [&](const KeyName& key) {
    holding.commands.push_back({key.db, exists, {exists->name, key.bytes}});
  };
  state.whole.ForEachKey(add);
  std::ranges::for_each(state.late, add);
  std::string bytes;
  EncodeCall(holding, &bytes);
  SendCall(call, std::move(bytes), OnHeld);
}

void OnRest(Call& call, Answer& answer) {
  auto& state = call.StateAs<AcrossState>();
  auto* const done = std::get_if<ProgramAnswer>(&answer.result);
  if (done == nullptr || (done->outcome.reply.starts_with('-') && done->outcome.ends.empty()))
    return OnWhole(call, answer);
  state.hold = 0;
  if (!done->outcome.ends.empty() || done->outcome.reply.empty()) {
    done->outcome = state.spanning->Join(std::move(state.outcome), std::move(done->outcome));
    return Finish(call, answer);
  }
  if (++state.conflicts < kMostConflicts) return Hold(call);
  // A cache's replicas may differ for good.
  if (call.server().options.maxmemory_policy.evicts != Evicts::kNothing)
    return FinishWith(call, Scattered{});
  FinishWith(call, Status{ErrorCode::kBusy, "other clients keep changing the keys: try again"});
}

void OnRun(Call& call, Workspace* workspace, ProgramOutcome* outcome) {
  auto& state = call.StateAs<AcrossState>();
  // Only a home can give a script further keys, or a client a context.
  if (workspace->misses() ? RunsScript(state.spanning->own())
                          : std::ranges::any_of(workspace->entries(), &Workspace::Entry::ShowsDots))
    return FinishWith(call, Scattered{});
  if (workspace->misses()) {
    state.spanning.reset();
    for (Key& key : workspace->TakeMissing()) state.late.push_back(std::move(key));
    if (++state.runs < kMostRuns) return Divide(call);
    return FinishWith(call, Status{ErrorCode::kInvalid, "the command names ever more keys"});
  }
  if (outcome->ends.empty()) return FinishWith(call, ProgramAnswer{std::move(*outcome)});
  state.outcome = std::move(*outcome);
  SendCall(call, state.spanning->Rest(workspace, state.versions, state.hold), OnRest);
}

void OnRead(Call& call) {
  auto& state = call.StateAs<AcrossState>();
  std::vector<Answer>& answers = call.answers();
  for (Answer& answer : answers) {
    if (!std::holds_alternative<ReadAnswer>(answer.result))
      return FinishWith(call, std::move(answer.result));
  }
  const std::vector<Key>& keys = state.spanning->keys();
  for (size_t index = keys.size(); index < answers.size(); ++index) {
    const ProgramCall::Watched& watched = state.whole.watched[index - keys.size()];
    const Object& object = std::get<ReadAnswer>(answers[index].result).object;
    if (HasChangedSince(watched.version, object, call.ViewOf(watched.key.db)))
      return FinishAsChanged(call);
  }
  Workspace workspace;
  state.versions.clear();
  for (size_t index = 0; index < keys.size(); ++index) {
    auto& read = std::get<ReadAnswer>(answers[index].result);
    const View view = call.ViewOf(keys[index].db);
    state.versions.push_back(WatchedVersion(read.object, view));
    workspace.Add(keys[index], view, std::move(read.object));
    workspace.entries().back().use = read.use;
  }
  state.spanning->AddScratchKeys(call.ViewOf(state.first.db), &workspace);
  RunLocally(call, state.spanning->own(), std::move(workspace), OnRun);
}

void Divide(Call& call) {
  if (!MayRunAcross(call)) return FinishWith(call, Scattered{});
  auto& state = call.StateAs<AcrossState>();
  const SpanningCall& spanning =
      state.spanning.emplace(state.whole, call.server().node->cluster().state().settings.keys,
                             state.late, call.server().random.Next());
  const auto& own = spanning.own().commands;
  if (own.empty()) return SendCall(call, state.bytes, OnWhole);
  const bool heads = std::ranges::all_of(own, [](auto& one) { return IgnoresValues(*one.row); });
  const auto read = [&](Key key) {
    ReadOperation operation{.key = std::move(key), .r = state.r};
    heads ? call.JoinHead(std::move(operation), OnRead) : call.Join(std::move(operation), OnRead);
  };
  std::ranges::for_each(spanning.keys(), read);
  // The conflict may have been the client's own.
  if (state.conflicts == 0) return;
  for (const ProgramCall::Watched& watched : state.whole.watched) read(watched.key.Copy());
}

void OnInPlace(Call& call, Answer& answer) {
  std::holds_alternative<Scattered>(answer.result) ? Divide(call) : OnWhole(call, answer);
}

}  // namespace

void RunAcross(Call& call, ProgramCall program, uint8_t r, uint8_t w, Continuation then) {
  program.transaction = program.is_across = true;
  program.may_wait = false;
  std::string bytes;
  EncodeCall(program, &bytes);
  auto made = std::make_unique<AcrossState>();
  AcrossState& state = *made;
  state.bytes = std::move(bytes);
  CHECK(DecodeCall(state.bytes, &state.whole));
  state.whole.needs_room = NeedsRoom(state.bytes);
  std::optional<KeyName> first;
  state.whole.ForEachKey([&](const KeyName& key) { first = first.value_or(key); });
  state.first = first.value_or(KeyName(call.db(), {})).Copy();
  state.r = r;
  state.w = w;
  state.finish = then;
  const ClusterState& ring = call.server().node->cluster().state();
  state.layout_epoch = ring.layouts.epoch;
  state.before = std::exchange(call.state, std::move(made));
  // A lone node mostly runs all of it in place. A late key may belong to any database.
  const bool is_alone = ring.members.size() == 1 && ring.strict.empty() && ring.home_sites.empty();
  is_alone&& MayRunAcross(call) ? SendCall(call, state.bytes, OnInPlace) : Divide(call);
}

}  // namespace cartwheel
