#include "cluster/strict/databases.h"

#include <algorithm>
#include <utility>

#include "cluster/strict/force_check.h"

namespace cartwheel::strict {

bool Databases::Restore(std::string_view durable, bool may_have_lost) {
  may_have_lost_ = may_have_lost;
  for (Reader in(durable); !in.done();) {
    Pledged& pledged = pledged_[static_cast<uint32_t>(in.Varint())];
    pledged = {
        in.Fixed64(), {in.Varint(), in.Varint(), in.Fixed64()}, static_cast<Recovery>(in.Byte())};
    if (!in.ok() || pledged.recovery > Recovery::kAsks) return false;
    if (may_have_lost) pledged.recovery = Recovery::kAsks;
  }
  return true;
}

std::string Databases::Durable() const {
  std::string bytes;
  for (const auto& [db, pledged] : pledged_) {
    PutVarint(&bytes, db);
    PutFixed64(&bytes, pledged.life);
    PutVarint(&bytes, pledged.promise.placement);
    PutVarint(&bytes, pledged.promise.counter);
    PutFixed64(&bytes, pledged.promise.node);
    bytes.push_back(static_cast<char>(pledged.recovery));
  }
  return bytes;
}

// Ticks come far more often than this. After a longer gap, the node has stood still.
void Databases::NoteTime(const NodeStep& step) {
  const int64_t gap_us = step.now.mono_us - std::exchange(last_us_, step.now.mono_us);
  common_.now_us += std::clamp<int64_t>(gap_us, 0, context_->timeouts.ReplicaUs() / 5);
}

Database* Databases::Wake(const NodeStep& step, uint32_t db) {
  NoteTime(step);
  const auto found = databases_.find(db);
  if (found == databases_.end()) return nullptr;
  if (!std::exchange(found->second.is_due, true)) due_.push_back(&found->second);
  return &found->second;
}

void Databases::WakeAll(const NodeStep& step) {
  for (const auto& [db, database] : databases_) Wake(step, db);
}

// --- operations ---

std::optional<uint32_t> Databases::DatabaseOf(const ClientOp& op) const {
  // In cluster mode, only one node lists a slot.
  const auto lists = [this](uint32_t db, bool whole) {
    return whole || context_->options.mode != RedisMode::kCluster ||
           context_->IsFirstLiveReplica(context_->SlotOf({db, {}}));
  };
  const auto only_if = [this](bool holds, uint32_t db) {
    return holds || context_->state->layouts.closed == db ? std::optional(db) : std::nullopt;
  };
  return std::visit(
      [&]<typename Type>(const Type& operation) -> std::optional<uint32_t> {
        if constexpr (std::is_same_v<Type, ReadOperation>) {
          return only_if(!operation.explain, operation.key.db);
        } else if constexpr (requires { operation.key.db; }) {
          return operation.key.db;
        } else if constexpr (std::is_same_v<Type, ScanOperation>) {
          return only_if(lists(operation.db, operation.whole) && !operation.conflicts,
                         operation.db);
        } else if constexpr (std::is_same_v<Type, CountOperation>) {
          if (operation.for_info) return std::nullopt;
          return only_if(lists(operation.db, operation.whole), operation.db);
        } else if constexpr (std::is_same_v<Type, FlushOperation>) {
          return operation.db;
        }
        return std::nullopt;
      },
      op.operation);
}

bool Databases::Take(const NodeStep& step, ClientOp* op) {
  if (const auto* const end = std::get_if<EndWaitOperation>(&op->operation)) EndWait(step, *end);
  const std::optional<uint32_t> db = DatabaseOf(*op);
  const StrictMode mode = db ? context_->state->StrictModeOf(*db) : StrictMode::kOff;
  if (!db || (mode == StrictMode::kOff && context_->state->layouts.closed != db)) return false;
  Database* const database = Wake(step, *db);
  mode == StrictMode::kOn ? database->lane_client()->Start(step, std::move(*op))
                          : held_.push_back({*db, common_.now_us, std::move(*op)});
  return true;
}

void Databases::Start(const NodeStep& step, const SentRun& sent) {
  Wake(step, sent.run->commands[0].db)->lane_client()->Start(step, sent);
}

void Databases::EndWait(const NodeStep& step, const EndWaitOperation& operation) {
  for (auto& [db, database] : databases_) {
    if (!database.lane_client()->blocked()->empty())
      Wake(step, db)->lane_client()->blocked()->End(operation);
  }
  std::erase_if(held_, [&](const Held& held) {
    const auto* const program = std::get_if<ProgramOperation>(&held.op.operation);
    if (held.op.id != operation.operation || program == nullptr || !MayWait(program->call))
      return false;
    ProgramAnswer answer;
    answer.outcome.reply = ReplyOfEndedWait(operation.how, program->call);
    step.effects->answers.push_back({held.op.id, 0, std::move(answer)});
    return true;
  });
}

// Clients that have waited for keys come before all newer commands.
void Databases::Hold(uint32_t db, std::vector<ClientOp> operations) {
  for (auto op = operations.rbegin(); op != operations.rend(); ++op)
    held_.push_front({db, common_.now_us, std::move(*op)});
}

// --- the switch ---

void Databases::Start(const NodeStep& step, uint64_t client, const StrictOperation& operation) {
  if (operation.home != 0) {
    Database* const database = Wake(step, operation.db);
    if (database == nullptr) return RefuseHomeMove(step, client, operation.db);
    return database->home_move()->Start(step, client, operation.home);
  }
  NoteTime(step);
  driver_.Start(step, client, operation);
  DriveSwitch(step);
}

void Databases::Start(const NodeStep& step, uint64_t client, const LayoutOperation& operation) {
  NoteTime(step);
  driver_.Start(step, client, operation);
  DriveSwitch(step);
}

SwitchResponse Databases::Report(const NodeStep& step, const SwitchRequest& request) {
  Database* const database = Wake(step, request.db);
  is_in_use_ = true;
  driver_.NoteAsked(request.db);
  if (context_->state->StrictModeOf(request.db) == StrictMode::kHeld ||
      context_->state->layouts.closed == request.db) {
    std::vector<ClientOp> waiting;
    coordinator_->waiting_clients().GiveUp(step, request.db, &waiting);
    Hold(request.db, std::move(waiting));
  }
  if (database == nullptr) return steps_.Report(step, request, nullptr);
  const SwitchSteps::OfStrict own{database->copy(), database->lane_client()->IsIdle(),
                                  database->IsClean(), database->Status().behind.empty()};
  return steps_.Report(step, request, &own);
}

void Databases::On(const NodeStep& step, NodeId from, const SwitchRequest& request) {
  step.Respond(from, Report(step, request));
}

void Databases::On(const NodeStep& step, NodeId from, const SwitchResponse& response) {
  NoteTime(step);
  driver_.OnResponse(step, from, response);
  DriveSwitch(step);
}

void Databases::DriveSwitch(const NodeStep& step) {
  is_in_use_ = true;
  driver_.Work(
      step, [&](const SwitchRequest& request) { return Report(step, request); },
      [&](uint32_t db, ForceCheck check, ForceWait* wait) {
        return CheckForce(Wake(step, db), check, wait);
      });
}

// --- the spread of the homes ---

void Databases::WantHomes() {
  wanted_.clear();
  for (auto& [db, database] : databases_)
    database.SetWanted(WantNextHome(database.group().voters(), &wanted_));
}

// The highest database goes first, because Sentinel clients reconnect when database 0 moves.
void Databases::SpreadHomes() {
  Database* next = nullptr;
  bool hands_over = false;
  for (auto& [db, database] : databases_) {
    if (database.MayReturn()) next = &database;
    const Election& election = database.election();
    const bool has_resigned = election.home().node == context_->self() && !election.has_won();
    hands_over = hands_over || has_resigned || database.home_return()->is_under_way();
  }
  if (next == nullptr || hands_over) return;
  HomeCounts present;
  for (const auto& [db, database] : databases_) {
    const Election& election = database.election();
    ++present[election.home().node != 0 ? election.home().node : election.wanted()];
  }
  if (ShouldShedHome(context_->self(), present, wanted_)) next->home_return()->Begin();
}

// --- other inputs ---

void Databases::OnState(const NodeStep& step) {
  const ClusterState& state = *context_->state;
  const auto has_ended = [&state](const auto& one) {
    return !state.IsStrict(one.first) || state.strict.at(one.first).life != one.second.life;
  };
  for (const auto& one : pledged_) {
    const auto found = databases_.find(one.first);
    if (!has_ended(one) || found == databases_.end()) continue;
    found->second.End(step);
    std::erase(due_, &found->second);
    databases_.erase(found);
  }
  std::erase_if(pledged_, has_ended);
  for (const auto& [db, entry] : state.strict) {
    if (!state.IsStrict(db)) continue;
    // A restored directory may be older than the switch.
    const bool may_have_lost =
        may_have_lost_ && !steps_.HasCompared(db, entry.life - state.ring_id - 1);
    const Pledged fresh{entry.life, {}, may_have_lost ? Recovery::kAsks : Recovery::kSound};
    Pledged* const pledged = &pledged_.try_emplace(db, fresh).first->second;
    databases_.try_emplace(db, context_, &common_, db, pledged).first->second.OnState();
    common_.is_control_dirty = true;
  }
  WantHomes();
  std::deque<Held> held = std::exchange(held_, {});
  for (Held& one : held) {
    const StrictMode mode = state.StrictModeOf(one.db);
    const auto* const program = std::get_if<ProgramOperation>(&one.op.operation);
    if ((mode != StrictMode::kOn && mode != StrictMode::kOff) || state.layouts.closed == one.db) {
      held_.push_back(std::move(one));
    } else if (program != nullptr && !program->others.empty() &&
               state.settings.keys.together.Contains(one.db)) {
      // Its keys share a slot now, so the caller must make one call of them.
      step.effects->answers.push_back({one.op.id, 0, Scattered{}});
    } else {
      released_.push_back(std::move(one.op));
    }
  }
  is_in_use_ = is_in_use_ || !state.strict.empty() || state.layouts.closed;
  common_.tick_us = step.now.mono_us;
  WakeAll(step);
}

void Databases::OnPeerLost(const NodeStep& step, NodeId peer) {
  for (const auto& [db, database] : databases_) Wake(step, db)->OnPeerLost(peer);
}

void Databases::OnEnding(const NodeStep& step) {
  common_.ends = true;
  common_.ends_us = common_.now_us;
  EndAllWaits(step);
}

void Databases::EndAllWaits(const NodeStep& step) {
  for (const auto& [db, database] : databases_) Wake(step, db)->lane_client()->blocked()->EndAll();
}

void Databases::Tick(const NodeStep& step) {
  constexpr int64_t kMostPauseUs = 50'000;
  if (step.now.mono_us < NextDeadline()) return;
  NoteTime(step);
  common_.tick_us = step.now.mono_us + std::min(kMostPauseUs, context_->timeouts.ReplicaUs() / 20);
  WakeAll(step);
  std::erase_if(held_, [&](const Held& held) {
    if (common_.now_us < held.since_us + 2000 * context_->options.node_timeout_ms ||
        held.op.id == kNobody)
      return false;
    const char which = context_->state->layouts.closed == held.db ? kOfLayout : kOfMajority;
    step.effects->answers.push_back({held.op.id, 0, NoQuorum{which}});
    return true;
  });
  SpreadHomes();
  steps_.Tick(step);
  DriveSwitch(step);
  is_in_use_ = !context_->state->strict.empty() || !databases_.empty() || !driver_.IsIdle() ||
               !steps_.IsIdle() || context_->state->layouts.closed;
}

void Databases::EndTurn(const NodeStep& step) {
  NoteTime(step);
  for (Database* const database : due_) {
    database->is_due = false;
    database->Work(step);
    Hold(database->group().db(), database->lane_client()->blocked()->TakeGivenUp());
  }
  due_.clear();
  common_.tails.Enforce(*context_);
}

// --- questions ---

std::vector<StrictStatus> Databases::Status() const {
  std::vector<StrictStatus> rows;
  for (const auto& [db, entry] : context_->state->strict) {
    const auto found = databases_.find(db);
    rows.push_back(found != databases_.end() ? found->second.Status() : StrictStatus{db});
    if (entry.mode != StrictMode::kOn) rows.back().state = StrictStatus::State::kSwitching;
  }
  return rows;
}

NodeId Databases::WayTo(uint16_t slot) const {
  for (const auto& [db, database] : databases_) {
    if (database.group().slot() == slot && database.election().counting() != 0)
      return database.election().way();
  }
  return 0;
}

bool Databases::HaveFetched() {
  return std::ranges::all_of(databases_, [](auto& one) { return one.second.HasFetched(); });
}

bool Databases::HaveSwitched() const {
  return std::ranges::all_of(databases_, [](const auto& one) {
    return !one.second.group().Moves() || one.second.election().IsChosenInPlacement();
  });
}

bool Databases::MayEnd() const {
  return std::ranges::all_of(databases_, [](const auto& one) { return one.second.MayEnd(); });
}

}  // namespace cartwheel::strict
