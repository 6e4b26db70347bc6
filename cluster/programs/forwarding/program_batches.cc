#include "cluster/programs/forwarding/program_batches.h"

#include <algorithm>
#include <utility>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/quorum/operations/candidates.h"

namespace cartwheel {

bool ProgramBatches::TryAdd(const NodeStep& step, uint64_t client, const CommandRun& run,
                            const CommandRun::Command& command, uint8_t r) {
  constexpr size_t kMostBytes = 64 << 10;
  // With more texts, the frame could take the link for large ones.
  constexpr size_t kMostScripts = 6;
  // A round fails as a whole, and a read must not fail with the writes of other slots.
  if (command.only_reads && command.GoesHome() && !command.Has(CommandRun::kKeepsOrder))
    return false;
  const uint16_t slot = command.at.slot;
  if (context_->ring->Moves(slot)) return false;
  r = context_->ROf(r);
  // Forwarder::AddOwn may raise the R of a stream's reader.
  const auto reads_stream = [](const CommandRow& row, auto) { return row.keys[0].with_ids; };
  if (r == 1 && run.AnyPart(command, reads_stream)) return false;
  Batch* const batch = BatchFor(step, slot, r, context_->WOf(run.w));
  if (batch == nullptr || !forwarder_->TryEnterLane(slot, batch->home)) return false;
  ++context_->counters.programs;
  context_->counters.updates += run.CountUpdates(command);
  timetable_->Count(1);
  batch->items.push_back(
      {.client = client,
       .serial = programs_->NextSerial(),
       .connection = run.connection,
       .slot = slot,
       .keeps_order = !command.only_reads || command.Has(CommandRun::kKeepsOrder)});
  AppendCommand(run, command, &batch->commands);
  if (command.NamesScript()) AddScriptName(run.WordsOf(command)[1], &batch->scripts);
  if (batch->items.size() == BatchRequest::kMostCommands || batch->commands.size() >= kMostBytes ||
      batch->scripts.size() == kMostScripts) {
    Send(step, GroupOfSlot(*context_, slot, batch->home));
  }
  return true;
}

// Returns nullptr unless Forwarder::PassOn would simply send the slot's programs to their home.
ProgramBatches::Batch* ProgramBatches::BatchFor(const NodeStep& step, uint16_t slot, uint8_t r,
                                                uint8_t w) {
  if (!unsent_.empty() &&
      (unsent_.begin()->second.head.r != r || unsent_.begin()->second.head.w != w))
    SendAll(step);
  const NodeId home = context_->homes.Of(slot);
  const uint64_t list = GroupOfSlot(*context_, slot, home);
  if (const auto found = unsent_.find(list); found != unsent_.end()) {
    if (found->second.home == home) return &found->second;
    Send(step, list);
  }
  const bool is_ready = home == context_->self()
                            ? !hand_over_->holds() && !context_->replica.disk().Full()
                            : context_->liveness.IsPrompt(home);
  if (!is_ready || !context_->homes.MayBeHome(home) || !context_->Replicates(slot, home))
    return nullptr;
  Batch& batch = unsent_[list];
  batch.head = {.from = context_->self(),
                .slot = slot,
                .r = r,
                .w = w,
                .sent_us = step.now.mono_us,
                .placement = context_->placement()};
  batch.home = home;
  return &batch;
}

void ProgramBatches::SendAll(const NodeStep& step) {
  while (!unsent_.empty()) Send(step, unsent_.begin()->first);
}

void ProgramBatches::Send(const NodeStep& step, uint64_t list) {
  auto node = unsent_.extract(list);
  if (node.mapped().items.empty()) return;
  // No name is 0, and the last one does not wrap.
  node.key() = context_->NewOperation() / 2 + 1;
  Batch& batch = node.mapped();
  ProgramHead& head = batch.head;
  head.request = node.key();
  head.sent_us = batch.started_us = step.now.mono_us;
  batch.open = batch.items.size();
  // That is ForwardedProgram::doubt_us, its first deadline.
  batch.due_us = step.now.mono_us + context_->timeouts.ReplicaUs() / 2;
  if (MayFailOver(batch))
    batch.due_us = std::min(batch.due_us, step.now.mono_us + context_->PatienceUs(batch.home) / 2);
  due_us_ = std::min(due_us_, batch.due_us);
  CHECK(sent_.insert(std::move(node)).inserted);
  if (batch.home == context_->self()) return RunHere(step, &batch);
  head.name = head.request;
  if (context_->ring->in_motion() && head.placement == context_->placement()) head.placement = 0;
  std::string with_texts;
  if (!batch.scripts.empty()) {
    with_texts = sent_scripts_.TextsFor(batch.home, context_->options.programs.scripts,
                                        step.now.mono_us, &batch.scripts);
    if (!with_texts.empty()) with_texts += batch.commands;
  }
  step.Request(batch.home, BatchRequest{head.request, context_->epoch(), head.r, head.w,
                                        context_->StampOf(step.now), head.placement,
                                        with_texts.empty() ? batch.commands : with_texts});
}

// The home may answer at once, and so end the batch.
void ProgramBatches::RunHere(const NodeStep& step, Batch* batch) {
  const bool is_current = std::exchange(batch->head.placement, 0) == context_->placement() &&
                          context_->homes.Of(batch->head.slot) == context_->self();
  const ProgramHead head = batch->head;
  if (is_current && home_->Run(step, head, batch->commands)) return;
  const size_t count = batch->items.size();
  for (size_t i = 0; i < count; ++i) {
    OnResponse(step, head.from,
               ProgramResponse{
                   .request = head.request + i, .status = ProgramStatus::kElsewhere, .outcome = {}},
               0);
  }
}

void ProgramBatches::OnResponse(const NodeStep& step, NodeId from, const BatchResponse& response,
                                uint64_t after) {
  const auto found = sent_.find(response.request);
  if (found == sent_.end() || found->second.home != from) return;
  Batch& batch = found->second;
  // A cache holds such answers for a while (cluster/cache/held_answers.h).
  if (response.sloppy && context_->SharesCache()) Unfold(step, &batch);
  if (batch.has_unfolded) return AnswerUnfolded(step, batch, response, after);
  if (!batch.scripts.empty()) sent_scripts_.NoteArrived(from, batch.scripts);
  std::vector<std::pair<uint16_t, Forwarder::Ran>> slots;
  slots.reserve(batch.open);
  for (Reader in(response.replies); !in.done();) {
    const BatchReply reply = ReadReply(&in);
    if (!in.ok() || reply.index >= batch.items.size()) {
      ++context_->counters.messages_bad;
      break;
    }
    Item& item = batch.items[reply.index];
    if (std::exchange(item.is_answered, true)) continue;
    if (reply.is_long) {
      step.effects->answers.push_back(
          {item.client, after, ProgramAnswer{reply.Outcome()}, response.sloppy});
    } else {
      step.effects->replies.Add(
          {item.client, after, 0, reply.hits, reply.misses, reply.changed, response.sloppy, true},
          reply.text);
    }
    context_->load.Note(step.now.mono_us - batch.head.sent_us, step.now.mono_us);
    slots.emplace_back(item.slot,
                       Forwarder::Ran{item.keeps_order ? item.serial : 0, item.connection});
  }
  timetable_->Count(-std::ssize(slots));
  batch.open -= slots.size();
  if (batch.open == 0) sent_.erase(found);
  if (sent_.empty()) due_us_ = kNoDeadline;
  // This may resume parked programs, and bring further answers.
  for (const auto& [slot, ran] : slots) forwarder_->LeaveLane(step, slot, ran);
}

void ProgramBatches::AnswerUnfolded(const NodeStep& step, const Batch& batch,
                                    const BatchResponse& response, uint64_t after) {
  for (Reader in(response.replies); !in.done();) {
    const BatchReply reply = ReadReply(&in);
    if (!in.ok() || reply.index >= batch.items.size()) return;
    ProgramResponse one{.request = batch.items[reply.index].program,
                        .status = ProgramStatus::kDone,
                        .sloppy = response.sloppy,
                        .outcome = reply.Outcome()};
    if (one.request != 0) forwarder_->OnResponse(step, batch.home, std::move(one), after);
  }
}

void ProgramBatches::OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                                uint64_t after) {
  if (auto found = sent_.upper_bound(response.request); found != sent_.begin()) {
    Batch& batch = (--found)->second;
    const uint64_t index = response.request - found->first;
    if (index < batch.items.size() && batch.home == from) {
      Unfold(step, &batch);
      response.request = batch.items[index].program;
      if (response.request == 0) return;
    }
  }
  forwarder_->OnResponse(step, from, std::move(response), after);
}

void ProgramBatches::Unfold(const NodeStep& step, Batch* batch) {
  if (std::exchange(batch->has_unfolded, true)) return;

  timetable_->Count(-static_cast<ptrdiff_t>(batch->open));
  const NodeStep then{{batch->started_us, step.now.wall_ms}, step.effects};
  CommandRun run;
  Reader in(batch->commands);
  ProgramHead head = batch->head;
  for (Item& item : batch->items) {
    CHECK(ReadCommand(&in, &run));
    if (!item.is_answered) {
      const CommandRun::Command& command = run.commands.back();
      ProgramOperation operation{{command.db, std::string(run.KeyOf(command))},
                                 CallOf(run, command, context_->options.programs.scripts),
                                 head.r,
                                 head.w,
                                 item.connection};
      item.program = forwarder_->Adopt(then, item.client, std::move(operation), head, batch->home,
                                       item.serial);
    }
    if (head.name != 0) ++head.name;
  }
  std::string().swap(batch->commands);
}

void ProgramBatches::UnfoldAll(const NodeStep& step) {
  sent_scripts_.Forget();
  SendAll(step);
  for (auto& [request, batch] : sent_) Unfold(step, &batch);
}

bool ProgramBatches::MayFailOver(const Batch& batch) const {
  return batch.home != context_->self() &&
         context_->StandInFor(batch.home, batch.head.slot, batch.head.w) != 0;
}

// A home that is only busy answers a ping, and its batch need not unfold yet.
bool ProgramBatches::WaitsOn(const NodeStep& step, Batch* batch) {
  const int64_t now_us = step.now.mono_us;
  const int64_t last_us = batch->started_us + context_->timeouts.ReplicaUs() / 2;
  if (batch->has_unfolded || now_us >= last_us) return false;
  if (now_us - batch->due_us <= kLateForDoubtUs) Doubt(context_, step, batch->home);
  batch->due_us = std::min(last_us, now_us + context_->PatienceUs(batch->home) / 2);
  return context_->liveness.IsPrompt(batch->home);
}

void ProgramBatches::Tick(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (due_us_ > now_us) return;
  due_us_ = kNoDeadline;
  const auto is_open = [this](const Item& item) {
    return item.program != 0 && programs_->Find(item.program) != nullptr;
  };
  for (auto at = sent_.begin(); at != sent_.end();) {
    Batch& batch = at->second;
    if (batch.due_us <= now_us && !WaitsOn(step, &batch)) {
      Unfold(step, &batch);
      batch.due_us = now_us + context_->timeouts.ReplicaUs() / 2;
    }
    if (batch.has_unfolded && std::ranges::none_of(batch.items, is_open)) {
      at = sent_.erase(at);
    } else {
      due_us_ = std::min(due_us_, batch.due_us);
      ++at;
    }
  }
}

void ProgramBatches::Forgive(int64_t us) {
  for (auto& [request, batch] : sent_) {
    batch.due_us += us;
    batch.started_us += us;
  }
}

}  // namespace cartwheel
