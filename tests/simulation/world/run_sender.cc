#include "tests/simulation/world/run_sender.h"

#include <algorithm>
#include <utility>

#include "cluster/api/run_plan.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "storage/collection/chunks.h"
#include "storage/collection/liveness.h"
#include "storage/record.h"
#include "storage/shown.h"

namespace cartwheel::sim {
namespace {

uint32_t DatabaseOf(const ClientOp& op) {
  return std::visit(
      [](const auto& operation) -> uint32_t {
        if constexpr (requires { operation.key.db; }) return operation.key.db;
        return 0;
      },
      op.operation);
}

// Whether a run may have this command of a call on that key.
bool SuitsRun(const Key& key, const ProgramCall::Command& command, bool is_queued) {
  const CommandRow& row = *command.row;
  // No client sends the programs whose names begin with a bar.
  if (!MayBeInRun(row) || row.name.starts_with('|') || command.db != key.db) return false;
  if (KeysOf(row, command.words).count == 0) return false;
  if ((row.flags & kRunsScript) == 0) return true;
  return !is_queued && (row.name == "eval" || row.name == "eval_ro");
}

}  // namespace

size_t RunSender::Begin(const Turn& turn, std::span<const ClientOp> ops) {
  const RunPlace place =
      in_four_ == 0 ? RunPlace::kNowhere : turn.node->keys().PlaceOfRuns(DatabaseOf(ops.front()));
  if (place == RunPlace::kNowhere || place == RunPlace::kSingly) return 0;
  std::vector<Asked> commands;
  for (const ClientOp& op : ops.first(std::min(ops.size(), CommandRun::kMostCommands))) {
    if (op.id == kNobody || op.sites > 1 || !random_.Chance(in_four_, 4)) break;
    std::optional<Asked> next = CommandOf(turn, op);
    if (!next || !MayFollow(commands, *next)) break;
    if (next->call[0][0].starts_with("eval") && random_.Chance(3, 4))
      NameScriptBySha(*turn.node, &next->call.front());
    commands.push_back(*std::move(next));
  }
  if (commands.empty()) return 0;
  if (place == RunPlace::kHere) return RunHere(turn, commands);
  SendWave(turn, place, commands);
  return commands.size();
}

void RunSender::SendWave(const Turn& turn, RunPlace place, std::span<Asked> commands) {
  CommandRun run = RunOf(*turn.node, commands);
  for (CommandRun::Command& command : run.commands) {
    if (place == RunPlace::kInLane) {
      command.way = OwnWayOfCall(command);
      // The other half keeps the order of the lane, which the checkers then demand.
      command.only_reads = CallOnlyReads(*turn.node, run, command) && random_.Chance(1, 2);
    } else {
      command.only_reads = command.way == CommandRun::Way::kGet;
    }
  }
  RunPlan plan;
  plan.Make({place}, &run);
  // The commands are of different clients, so no push waits for another slot's write.
  CHECK(plan.size() == commands.size());
  turn.node->Step(turn.now, SentRun{next_id_, &run}, turn.effects);
  for (size_t i = 0; i < commands.size(); ++i) {
    if (run.commands[i].Has(CommandRun::kMayRepeat)) repeatable_.insert(commands[i].id);
    sent_.emplace(next_id_++, std::move(commands[i]));
  }
}

std::optional<RunSender::Asked> RunSender::CommandOf(const Turn& turn, const ClientOp& op) {
  Asked asked{.id = op.id, .key = {}};
  // The node's own copy says nothing about a reply from a strict database.
  const bool is_strict =
      turn.node->cluster().state().StrictModeOf(DatabaseOf(op)) != StrictMode::kOff;
  asked.is_program = std::holds_alternative<ProgramOperation>(op.operation);
  if (is_strict && !asked.is_program) return std::nullopt;
  bool is_made = false;
  if (const auto* read = std::get_if<ReadOperation>(&op.operation)) {
    is_made = MakeRead(turn, *read, &asked);
  } else if (const auto* put = std::get_if<PutOperation>(&op.operation)) {
    is_made = MakePut(turn, *put, &asked);
  } else if (const auto* removal = std::get_if<DeleteOperation>(&op.operation)) {
    is_made = MakeDelete(turn, *removal, &asked);
  } else if (const auto* program = std::get_if<ProgramOperation>(&op.operation)) {
    is_made = MakeProgram(turn, *program, &asked);
  }
  size_t bytes = 0;
  for (const auto& words : asked.call) {
    for (const std::string& word : words) bytes += word.size() + 1;
  }
  if (!is_made || bytes > CommandRun::kMostCommandBytes) return std::nullopt;
  asked.at = turn.node->keys().Place({asked.key.db, asked.key.bytes});
  return asked;
}

bool RunSender::MakeRead(const Turn& turn, const ReadOperation& read, Asked* asked) {
  const Position at = turn.node->keys().Place({read.key.db, read.key.bytes});
  if (read.explain || read.peeks || turn.engine->IsDamaged(at)) return false;
  asked->way = CommandRun::Way::kGet;
  asked->key = read.key;
  asked->r = read.r;
  const View view = turn.node->keys().ViewOf(read.key.db, turn.now);
  Object& copy = asked->copy;
  if (const std::string_view image = turn.engine->Written(at); !image.empty()) {
    copy = DecodeObject(ParseRecord(image).value().object).value();
    Unchunk(&copy);
  }
  if (!IsUnited(copy)) {
    UniteSiblings(&copy, view);
    UniteTwins(&copy);
  }
  asked->call.emplace_back() = {copy.elements ? "exists" : "get", read.key.bytes};
  if (copy.elements) {
    asked->reply = TypeOf(copy, view) == KeyType::kNone ? ":0\r\n" : ":1\r\n";
  } else if (const Sibling* const newest = copy.Newest(view)) {
    const std::string value(newest->bytes);
    asked->reply = "$" + std::to_string(value.size()) + "\r\n" + value + "\r\n";
  } else {
    asked->reply = "$-1\r\n";
  }
  return true;
}

bool RunSender::MakePut(const Turn& turn, const PutOperation& put, Asked* asked) {
  if (put.context || put.kind != Kind::kValue) return false;
  asked->way = CommandRun::Way::kPut;
  asked->key = put.key;
  asked->w = put.w;
  std::vector<std::string>& words = asked->call.emplace_back();
  words = {"set", put.key.bytes, std::string(put.bytes)};
  asked->reply = "+OK\r\n";
  if (put.expires_at_ms == 0) return true;
  words.insert(words.end(), {"pxat", std::to_string(put.expires_at_ms)});
  // A SET that has expired already is a deletion.
  return put.expires_at_ms > turn.now.wall_ms;
}

// In place, a DEL is a program like any other.
bool RunSender::MakeDelete(const Turn& turn, const DeleteOperation& removal, Asked* asked) {
  asked->way = CommandRun::Way::kDelete;
  asked->key = removal.key;
  asked->r = removal.r;
  asked->w = removal.w;
  asked->call.emplace_back() = {"del", removal.key.bytes};
  return turn.node->keys().PlaceOfRuns(removal.key.db) == RunPlace::kInBatches;
}

bool RunSender::MakeProgram(const Turn& turn, const ProgramOperation& program, Asked* asked) {
  ProgramCall call;
  if (!DecodeCall(program.call, &call) || call.is_across || call.may_wait || !call.watched.empty())
    return false;
  for (const ProgramCall::Command& command : call.commands) {
    if (!SuitsRun(program.key, command, call.transaction)) return false;
    asked->call.emplace_back(command.words.begin(), command.words.end());
  }
  asked->is_transaction = call.transaction;
  asked->key = program.key;
  asked->r = program.r;
  asked->w = program.w;
  const uint16_t slot = turn.node->keys().Place(program.key).slot;
  bool stays = !call.commands.empty();
  call.ForEachKey(
      [&](const KeyName& key) { stays = stays && turn.node->keys().Place(key).slot == slot; });
  return stays;
}

// Only programs share a slot in a run: the checkers need the version of each put, and the copy of
// each read.
bool RunSender::MayFollow(std::span<const Asked> earlier, const Asked& next) {
  return std::ranges::all_of(earlier, [&](const Asked& other) {
    if (other.key.db != next.key.db || other.r != next.r || other.w != next.w) return false;
    if (other.way != next.way) return other.at.slot != next.at.slot;
    const bool is_plain_write =
        next.way == CommandRun::Way::kPut || next.way == CommandRun::Way::kDelete;
    return !is_plain_write || other.at.slot != next.at.slot;
  });
}

CommandRun RunSender::RunOf(const Node& node, std::span<const Asked> commands) {
  CommandRun run;
  run.r = commands[0].r;
  run.w = commands[0].w;
  for (const Asked& asked : commands)
    AddCall(node, asked.key.db, asked.call, asked.is_transaction, &run).way = asked.way;
  return run;
}

size_t RunSender::RunHere(const Turn& turn, std::span<Asked> commands) {
  std::vector<ProgramOutcome> outcomes;
  const auto on_ran = [&](size_t index, ProgramOutcome* outcome) {
    CHECK(index == outcomes.size());
    outcomes.push_back(*outcome);
    // The server ends a run when its client's output is full.
    return !random_.Chance(1, 16);
  };
  const Ran ran = turn.node->RunHere(turn.now, RunOf(*turn.node, commands), on_ran, turn.effects);
  CHECK(ran.commands == outcomes.size());
  for (size_t i = 0; i < ran.commands; ++i) {
    turn.effects->answers.push_back(AnswerOf(std::move(commands[i]), std::move(outcomes[i])));
    turn.effects->answers.back().after = ran.after;
  }
  return ran.commands;
}

static decltype(Answer::result) DeletionOf(const ProgramOutcome& outcome) {
  if (outcome.reply.starts_with('-')) return Status{ErrorCode::kFull, outcome.reply};
  return DeleteAnswer{outcome.reply == ":1\r\n"};
}

Answer RunSender::AnswerOf(Asked asked, ProgramOutcome outcome) {
  if (asked.is_program) return {asked.id, 0, ProgramAnswer{std::move(outcome)}};
  if (asked.way == CommandRun::Way::kDelete) return {asked.id, 0, DeletionOf(outcome)};
  if (outcome.reply != asked.reply && !failure_) {
    failure_ = asked.call[0][0] + " " + asked.key.bytes + " in a run got " + outcome.reply +
               " instead of " + asked.reply;
  }
  if (asked.way == CommandRun::Way::kPut) return {asked.id, 0, PutAnswer{}};
  return {asked.id, 0, ReadAnswer{std::move(asked.copy), {}}};
}

std::optional<RunSender::Asked> RunSender::Take(uint64_t id) {
  auto found = sent_.extract(id);
  if (!found.empty()) return std::move(found.mapped());
  if (!failure_) failure_ = "a command of a run was answered twice, or never sent";
  return std::nullopt;
}

void RunSender::Translate(Effects* effects) {
  for (Answer& answer : effects->answers) {
    if (answer.id < kFirstId || answer.id >= next_id_) continue;
    const auto asked = Take(answer.id);
    if (!asked) continue;
    answer.id = asked->id;
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    if (ran != nullptr && !asked->is_program && asked->way == CommandRun::Way::kDelete)
      answer.result = DeletionOf(ran->outcome);
  }
  std::string_view bytes = effects->replies.bytes;
  for (const Replies::Reply& reply : effects->replies.list) {
    ProgramOutcome outcome;
    outcome.reply = bytes.substr(0, reply.bytes);
    outcome.changed = reply.changed;
    outcome.hits = reply.hits;
    outcome.misses = reply.misses;
    bytes.remove_prefix(reply.bytes);
    std::optional<Asked> asked =
        reply.id < kFirstId ? Asked{.id = reply.id, .key = {}, .is_program = true} : Take(reply.id);
    if (!asked) continue;
    Answer& answer = effects->answers.emplace_back(AnswerOf(*std::move(asked), std::move(outcome)));
    answer.after = reply.after;
    answer.sloppy = reply.sloppy;
  }
  effects->replies.Clear();
}

}  // namespace cartwheel::sim
