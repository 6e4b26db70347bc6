#include "server/process/driver.h"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "base/check.h"
#include "cluster/users/ring_users.h"
#include "commands/scripting/script_engine.h"
#include "io/log/log.h"
#include "io/time/clocks.h"
#include "server/execution/keyspace_events.h"
#include "server/execution/saves.h"
#include "server/process/open_engine.h"

namespace cartwheel {
namespace {

constexpr int64_t kLongTurnUs = 100'000;
constexpr int64_t kStopTimeoutUs = 5'000'000;
constexpr int64_t kLingerSeconds = 5;

}  // namespace

int Driver::Run() {
  EndTurn();  // carries out the effects of the node's start
  if (!server_.stops) service_.NoteStarted();
  if (!server_.stops && !server_.loads) service_.NoteReady();
  // If that turn has stopped the loop, only a run takes the request back.
  do {
    uv_run(&loop_, UV_RUN_ONCE);
  } while (!stopped_);
  const Result<void> closed = CloseEngine(engine_.get());
  if (!closed) Fatal(closed.error());
  CloseConnections();
  LogEvent(LogLevel::kNotice, "stopped");
  return exit_status_;
}

void Driver::RefreshTime() {
  timespec wall{};
  clock_gettime(CLOCK_REALTIME, &wall);
  const Now own{MonotonicUs(), int64_t{wall.tv_sec} * 1000 + wall.tv_nsec / 1000000};
  server_.now = node_ == nullptr ? own : node_->Corrected(own);
  if (memory_engine_ != nullptr) memory_engine_->set_time(own.mono_us);
}

void Driver::Deliver() {
  if (!effects_.published.empty()) TellSubscribers();
  while (HasAnswers() || !effects_.changed.empty()) {
    if (!effects_.published.empty()) TellSubscribers();
    if (!effects_.changed.empty()) server_.tracking.OnChanged(std::exchange(effects_.changed, {}));
    for (const uint64_t id : std::exchange(effects_.blocked, {})) server_.calls.NoteBlocked(id);
    if (!effects_.replies.empty()) {
      // A reply's event may step the node.
      replies_.list.swap(effects_.replies.list);
      replies_.bytes.swap(effects_.replies.bytes);
      server_.runs.Deliver(replies_);
      replies_.Clear();
    }
    answers_.swap(effects_.answers);
    for (size_t i = 0; i < answers_.size(); ++i) {
      if (i + 2 < answers_.size()) server_.calls.LookAhead(answers_[i + 2]);
      Answer& answer = answers_[i];
      RunPool::IsOfRun(answer.id) ? server_.runs.Deliver(std::move(answer))
                                  : server_.calls.Deliver(std::move(answer));
    }
    answers_.clear();
    if (server_.runs.HasDueWaves()) server_.runs.SendDueWaves();
  }
}

void Driver::TellSubscribers() {
  for (const Published& published : effects_.published) {
    server_.pubsub.Publish(published.sharded, published.channel, published.message);
  }
  effects_.published.clear();
}

bool Driver::HasWork() const {
  return clients_->HasWork() || effects_.control || HasAnswers() ||
         !effects_.outbox.sends.empty() || !effects_.sends_to_address.empty() ||
         !effects_.silent_links.empty() || !effects_.log.empty() ||
         !effects_.memory_wanted.empty() || !effects_.published.empty() ||
         !effects_.evicted.empty() || !effects_.changed.empty() || effects_.stop ||
         effects_.departed || cold_reads_->HasWork();
}

void Driver::GoOnLoading() {
  const LoadVerdict verdict = node_->status().JudgeLoad(server_.now);
  if (verdict == LoadVerdict::kGiveWay) {
    BeginStop(0, "this node begins anew, to join the other ring", true);
    return;
  }
  const bool has_joined = node_->cluster().whole_state().members.size() > 1;
  if (verdict == LoadVerdict::kWait && !has_joined && !first_load_->has_begun()) return;
  const Result<bool> has_ended = first_load_->GoOn(
      node_->cluster().state(), [this](int socket) { clients_->ServeLoader(socket); },
      [this] { waker_.Wake(); });
  if (has_ended == false) return;
  const std::unique_ptr<FirstLoad> load = std::move(first_load_);
  if (!has_ended) {
    effects_.stop = has_ended.error().message;
    return;
  }
  if (load->is_reload()) memory_bound_->Configure(server_.options);
  if (load->has_begun() && load->is_snapshot()) NoteSnapshotLoaded(&server_);
  server_.loads = false;
  node_->Tell(Loads{false});
  FollowHold();
  service_.NoteReady();
}

void Driver::FollowHold() {
  server_.why_apart = node_->status().WhyApart(server_.now);
  server_.holds_clients = server_.loads || !server_.why_apart.empty();
}

void Driver::EndTurn() {
  RefreshTime();
  wake_policy_.NoteTurn(server_.now.mono_us, cold_reads_->MayBeReading());
  // The core must notice a pause before any command runs, because the users may have changed.
  const int64_t long_ago_us = server_.now.mono_us - kLongTurnUs;
  if (std::exchange(turn_us_, server_.now.mono_us) < long_ago_us) {
    deadline_timer_.CatchUp(server_.now.mono_us);
    if (node_->NextDeadline() < long_ago_us) Step(Tick{});
  }
  if (const auto flags = std::exchange(effects_.event_flags, std::nullopt)) {
    server_.options.notifications = *flags;
  }
  if (Result<void> fits = server_.users.Follow(); !fits) effects_.stop = fits.error().message;
  if (first_load_ != nullptr && node_->cluster().ready() && !server_.stops) GoOnLoading();
  clients_->BeginTurn();
  std::optional<bool> has_room;
  bool is_first = true;
  do {
    // A turn takes the threads' reads only once, so that it ends although they go on.
    if (std::exchange(is_first, false) || cold_reads_->HasWork()) cold_reads_->EndSome();
    do {
      do {
        Deliver();
      } while (clients_->ProcessWoken());
      if (node_ != nullptr) node_->EndTurn(server_.now, &effects_);
    } while (HasAnswers());
    CarryOut();
    if (has_room.has_value()) continue;
    has_room = HoldMemory();
    clients_->NoteRoom(*has_room);
  } while (HasWork());
  if (memory_engine_ != nullptr) lazy_purge_.Add(memory_engine_->TakeLazilyFreed());
  ArmTimer();
  if (clients_->AnySpent() || !*has_room) {
    uv_idle_start(&no_sleep_, [](uv_idle_t*) {});
  } else {
    uv_idle_stop(&no_sleep_);
  }
  if (server_.stops) GoOnStopping();
}

bool Driver::HoldMemory() {
  if (server_.options.MayBoundClients()) clients_->EvictLargest();
  // A closed client's buffers are soon free. No key should be evicted because of them.
  if (clients_->Evicting()) return false;
  if (!memory_bound_) return true;
  // Lua has a budget of its own. Its garbage must not evict keys.
  const uint64_t passing_bytes =
      clients_->PassingBytes() + node_->services().scripts->memory()->bytes;
  return memory_bound_->Hold(server_.now.mono_us, passing_bytes,
                             [this] { node_->MakeRoom(server_.now, &effects_); });
}

// The contract of cluster/api/effects.h.
void Driver::CarryOut() {
  if (effects_.stops_at_once) Fatal({ErrorCode::kInvalid, *effects_.stop});
  if (effects_.control) {
    const bool is_outside = !node_->cluster().whole_state().members.empty() &&
                            node_->cluster().state().Find(node_->id()) == nullptr;
    if (is_outside && (effects_.departed || effects_.stop)) directory_->NoteLeft();
    const ControlFacts facts{
        .has_peers = !node_->cluster().ready() || node_->cluster().whole_state().members.size() > 1,
        .has_users = !node_->services().users->table().empty()};
    Result<void> written = directory_->WriteControlWith(*effects_.control, facts);
    if (written) written = FollowControl(engine_.get(), *directory_);
    if (!written) Fatal(written.error());
    effects_.control.reset();
    // A copy of this node may have taken its place while it stood still.
    if (const auto other = OtherAddress()) bus_->LookForClone(*other);
  }
  const Result<void> flushed = engine_->Flush();
  if (!flushed) Fatal(flushed.error());
  if (const WriteHold hold = engine_->hold(); std::max(hold, hold_) != WriteHold::kNone)
    HoldWriters(hold);
  const Sequences reached = engine_->sequences();
  for (const NodeId peer : std::exchange(effects_.silent_links, {})) {
    // The peer may still count as alive, if it has spoken after its last answer.
    chores_->cut_off_watch()->NoteLinkLost(peer, true);
    bus_->HangUp(peer);
  }
  if (effects_.libraries_changed) {
    effects_.libraries_changed = false;
    server_.functions.EndLease(MonotonicUs());
  }
  frame_sender_->Release(reached, &effects_);
  ReleaseSyncs(reached);
  bus_->Flush();
  FindMemory();
  TellSubscribers();
  server_.counters.expired_keys += std::exchange(effects_.swept_keys, 0);
  for (const Key& key : std::exchange(effects_.evicted, {})) NoteEvicted(&server_, key);
  clients_->Flush(reached.stored);

  for (const LogLine& line : effects_.log) {
    LogText(line.level, line.peer == 0 ? line.text : line.text + bus_->WhereIs(line.peer));
  }
  effects_.log.clear();
  if (effects_.stop) {
    const std::string why = *std::exchange(effects_.stop, std::nullopt);
    PrintFailure({ErrorCode::kInvalid, why});
    BeginStop(1, why);
  }
  if (std::exchange(effects_.departed, false)) OnDeparted();
}

void Driver::HoldWriters(WriteHold hold) {
  // A stop answers the commands that it has read.
  if (server_.stops) hold = WriteHold::kNone;
  bus_->PauseReading(hold >= WriteHold::kPeers, hold == WriteHold::kAll);
  // The peers alone could keep the buffer above the clients' share. So whenever they have used up
  // theirs, the clients get one turn.
  const bool has_turn =
      std::exchange(hold_, hold) == WriteHold::kClients && hold == WriteHold::kPeers;
  server_.writers.are_held = hold != WriteHold::kNone && !has_turn;
  if (server_.writers.are_held) return;
  for (Outlet* const writer : std::exchange(server_.writers.waiting, {})) writer->Wake();
}

void Driver::FindMemory() {
  for (MemoryWanted& wanted : std::exchange(effects_.memory_wanted, {})) {
    if (wanted.cold.empty()) {
      value_preparer_->Add(std::move(wanted));
    } else {
      cold_reads_->Begin(std::move(wanted.cold), [this, id = wanted.id] { Step(MemoryReady{id}); });
    }
  }
  value_preparer_->GoOn();
}

void Driver::ReleaseSyncs(const Sequences& reached) {
  std::erase_if(waiting_syncs_, [&](const WaitingSync& sync) {
    if (sync.sequence > reached.synced) return false;
    effects_.answers.push_back({sync.id, 0, Done{}});
    return true;
  });
}

void Driver::ArmTimer() {
  const int64_t deadline_us = std::min(node_->NextDeadline(), server_.timers.NextDue());
  if (deadline_timer_.Covers(deadline_us)) return;
  // Between two slices the loop only looks at its sockets.
  deadline_timer_.Arm(server_.now.mono_us, deadline_us, node_->HasSlices() ? 0 : 1);
}

void Driver::OnDeadline() {
  RefreshTime();
  server_.timers.RunDue(server_.now.mono_us);
  Step(Tick{});
}

void Driver::OnSignal(int number) {
  RefreshTime();
  if (number != SIGHUP) return OnStopSignal(number);
  const Result<void> opened = OpenLog(server_.options.logfile, server_.options.loglevel);
  LogEvent(LogLevel::kNotice, "SIGHUP: {}", opened ? "log reopened" : opened.error().message);
  const Options& options = server_.options;
  if (options.tls_port == 0 && !options.tls_cluster && !options.http_tls) return;
  const Result<void> read = certificates_.Read();
  if (read) return LogText(LogLevel::kNotice, "SIGHUP: certificates read again");
  LogEvent(LogLevel::kWarning, "SIGHUP: the old certificates stay: {}", read.error().message);
}

// As in Redis, only SIGINT gives up the save of a stop.
void Driver::OnStopSignal(int number) {
  const std::string_view name = number == SIGTERM ? "SIGTERM" : "SIGINT";
  if (!KeepsSnapshot(server_)) return BeginStop(0, name);
  if (server_.save.stop && number == SIGINT) return BeginStop(1, "SIGINT, before the save ended");
  SaveAndStop(&server_, false, [this, name] { BeginStop(0, name); });
}

// Some cluster clients reload their map only at a MOVED. They would go on dialling a closed port.
void Driver::OnDeparted() {
  if (server_.lingers) return;
  const auto stop = [this] {
    BeginStop(0, "this node has left its ring: the other members have its data");
  };
  if (server_.options.mode != RedisMode::kCluster || !node_->cluster().serves() || server_.stops) {
    return stop();
  }
  server_.lingers = true;
  LogEvent(LogLevel::kNotice, "the leave is complete: answering MOVED for {} s", kLingerSeconds);
  server_.timers.Add(server_.now.mono_us + kLingerSeconds * 1'000'000, stop);
  // The ring sends nothing here any more, so no client may go on waiting for news.
  server_.sessions.Close(nullptr, [](const Session& session) {
    return session.Subscriptions() > 0 || session.tracking.on;
  });
  Step(Ending{});
}

void Driver::BeginStop(int exit_status, std::string_view why, bool begins_anew) {
  begins_anew_ = begins_anew;
  exit_status_ = std::max(exit_status_, exit_status);
  if (server_.stops) return;
  server_.stops = true;
  stop_deadline_us_ = server_.now.mono_us + kStopTimeoutUs;
  LogEvent(LogLevel::kNotice, "stopping: {}", why);
  if (!begins_anew) service_.NoteStopping();
  ports_.StopListening();
  clients_->Finish();
  if (node_ != nullptr) Step(Ending{});
}

void Driver::GoOnStopping() {
  const bool done = clients_->empty() && server_.runs.IsIdle() && frame_sender_->empty() &&
                    bus_->Drained() && (node_ == nullptr || node_->MayEnd());
  if (stopped_ || (!done && server_.now.mono_us < stop_deadline_us_)) return;
  stopped_ = true;
  uv_stop(&loop_);
}

void Driver::CloseConnections() {
  server_.submit = [](ClientOp&&) {};  // The engine is closed, so the core must not run.
  uv_prepare_stop(&prepare_);
  uv_check_stop(&check_);
  bus_->CloseAll();
  conversations_.CloseAll();
  clients_->CloseAll();
  http_clients_->CloseAll();
  ports_.CloseHttp();
  ports_.StopListening();
}

// Closes the remaining handles, and runs the loop until all are closed.
void Driver::CloseLoop() {
  const auto close = [](uv_handle_t* handle, void*) {
    if (!uv_is_closing(handle)) uv_close(handle, nullptr);
  };
  Signals::Block();
  if (resolver_) resolver_->Stop();
  uv_walk(&loop_, close, nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);
  CHECK(uv_loop_close(&loop_) == 0);
}

// The process cannot keep its promises any more. The ring goes on without it.
void Driver::Fatal(const Status& status) {
  LogEvent(LogLevel::kWarning, "{}", status.message);
  PrintFailure(status);
  _exit(1);
}

}  // namespace cartwheel
