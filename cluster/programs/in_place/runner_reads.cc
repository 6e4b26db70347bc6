// Runner: reads that take no key. GET and MGET answer from cells, without a program.
#include <algorithm>
#include <array>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/runner.h"
#include "cluster/pubsub/expired_events.h"
#include "storage/shown.h"

namespace cartwheel {

ReplyWriter Runner::BeginReplyOfCells(const CommandRun::Command& command) {
  outcome_.Clear();
  ReplyWriter reply(&outcome_.reply, command.resp);
  if (command.row->name == "mget") reply.Array(command.keys.count);
  return reply;
}

void Runner::ReplyWithCell(const Cell* live, ReplyWriter reply) {
  ++(live != nullptr ? outcome_.hits : outcome_.misses);
  live != nullptr ? reply.Bulk(live->value()) : reply.Null();
}

// The workspace has no change of the command's keys. Returns false unless each of them has a cell
// or no record, and the reply keeps its bound.
[[gnu::flatten, gnu::noinline]] bool Runner::ReadCells(const CommandRun& run,
                                                       const CommandRun::Command& command) {
  Replica& replica = context_->replica;
  const View view = context_->ViewOf(command.db, step_->now).ForClients();
  const ReplyWriter reply = BeginReplyOfCells(command);
  const size_t most_bytes = std::min(command.Bound().bytes(), kMostCellReplyBytes);
  const auto names = run.WordsOf(command).subspan(1);
  read_places_.assign(1, command.at);
  for (const std::string_view name : names.subspan(1))
    read_places_.push_back(context_->Locate(command.db, name).position);
  for (size_t i = 0; i < names.size(); ++i) {
    if (names.size() > 1 && i % kMostGroupKeys == 0) {
      replica.LookAhead(
          std::span(read_places_).subspan(i, std::min(kMostGroupKeys, names.size() - i)));
    }
    const KeyRef key{read_places_[i], command.db, names[i]};
    if (!host_->MayUse(key) || replica.IsCold(key.position, Reach::kAll)) return false;
    std::string_view object;
    const Result<VersionHead> head = replica.SmallHead(key, &object);
    if (!head || (head->hash != 0 && (object.empty() || !read_cell_.Read(object)))) return false;
    after_ = std::max(after_, head->sequence);
    ReplyWithCell(head->hash != 0 && read_cell_.LiveAt(view) ? &read_cell_ : nullptr, reply);
    if (outcome_.reply.size() > most_bytes) return false;
  }
  for (size_t i = 0; context_->options.programs.in_memory && i < names.size(); ++i)
    replica.Touch({read_places_[i], command.db, names[i]});
  first_key_ = kNoEntry;
  return true;
}

[[gnu::flatten, gnu::noinline]] const ProgramOutcome* Runner::Read(
    const Now& now, const CommandRun& run, const CommandRun::Command& command,
    std::string_view object) {
  Cell& cell = read_cell_;
  const bool is_cell = !object.empty() && cell.Read(object);
  const View view = context_->ViewOf(command.db, now);
  // The most common read needs no program. An MGET here has one key.
  if (is_cell && command.way == CommandRun::Way::kGet && cell.LiveAt(view.ForClients())) {
    ReplyWithCell(&cell, BeginReplyOfCells(command));
    return &outcome_;
  }
  host_ = nullptr;
  unstored_ = nullptr;
  FillCall(run, command, &call_);
  Workspace::Entry& entry = workspace_.Add({command.db, run.KeyOf(command)}, view);
  workspace_.Expect(&entry, {command.db, run.KeyOf(command)});
  SpareElements* const spares = context_->replica.spare_elements();
  bool has_run = true;
  if (is_cell) {
    entry.cell = &cell;
  } else if (!object.empty()) {
    has_run = DecodeIntactObject(object, &entry.object, {}, spares) && IsUnited(entry.object);
  }
  has_run = has_run && !(context_->expired_events.AreWanted() && ExpiredAtOf(&entry) != 0);
  workspace_.Seed(context_->random.Next());
  has_run = has_run && RunCall(call_, context_->options.programs.inline_work, now.wall_ms);
  spares->Keep(&entry.object.elements);
  workspace_.Clear();
  return has_run && !outcome_.changed && outcome_.events.empty() ? &outcome_ : nullptr;
}

}  // namespace cartwheel
