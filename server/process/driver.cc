#include "server/process/driver.h"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <ctime>
#include <utility>

#include "base/check.h"
#include "cluster/messages/messages.h"
#include "server/execution/keyspace_events.h"
#include "server/process/log.h"
#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

constexpr int64_t kStopTimeoutUs = 5'000'000;
constexpr int64_t kSweepUs = 1'000'000;
// The limit for frames that wait until the engine has stored the writes they report.
constexpr size_t kMaxWaitingBytes = 64 << 20;

// A large frame shares its values with the engine. It must not push out all small ones.
size_t CountedBytes(const Send& send) { return send.large ? Bytes::kLarge : send.bytes; }

}  // namespace

int Driver::Run() {
  EndTurn();  // carries out the effects of the node's start
  while (!stopped_) uv_run(&loop_, UV_RUN_ONCE);
  const Result<void> closed = CloseEngine();
  if (!closed) Fatal(closed.error());
  CloseConnections();
  LogEvent(LogLevel::kNotice, "stopped");
  return exit_status_;
}

void Driver::RefreshTime() {
  timespec wall{};
  clock_gettime(CLOCK_REALTIME, &wall);
  const Now own{static_cast<int64_t>(uv_hrtime() / 1000),
                int64_t{wall.tv_sec} * 1000 + wall.tv_nsec / 1000000};
  server_.now = node_ == nullptr ? own : node_->Corrected(own);
  if (memory_engine_ != nullptr) memory_engine_->set_time(own.mono_us);
}

void Driver::WarmUpNext() {
  if (memory_wanted_.empty() || std::exchange(prepares_, true)) return;
  const MemoryWanted& wanted = memory_wanted_.front();
  warm_up_->Begin(
      wanted.bytes, [this] { PrepareValues(); }, wanted.stored);
}

// Takes one slice a turn.
void Driver::PrepareValues() {
  RefreshTime();
  std::vector<Position>& places = memory_wanted_.front().places;
  while (!places.empty() && engine_->Prepare(places.back())) places.pop_back();
  if (!places.empty()) {
    server_.timers.Add(server_.now.mono_us + 1, [this] { PrepareValues(); });
    return;
  }
  Step(MemoryReady{memory_wanted_.front().id});
  memory_wanted_.pop_front();
  prepares_ = false;
}

void Driver::Deliver() {
  while (!effects_.answers.empty() || !effects_.asleep.empty() || !effects_.changed.empty()) {
    if (!effects_.changed.empty()) server_.tracking.OnChanged(std::exchange(effects_.changed, {}));
    for (const uint64_t id : std::exchange(effects_.asleep, {})) server_.calls.NoteAsleep(id);
    answers_.swap(effects_.answers);
    for (size_t i = 0; i < answers_.size(); ++i) {
      if (i + 2 < answers_.size()) server_.calls.LookAhead(answers_[i + 2]);
      batcher_.Deliver(std::move(answers_[i]));
    }
    answers_.clear();
  }
}

bool Driver::HasWork() const {
  return clients_->AnyWoken() || effects_.control || !effects_.answers.empty() ||
         !effects_.asleep.empty() || !effects_.outbox.sends.empty() ||
         !effects_.sends_to_address.empty() || !effects_.log.empty() ||
         !effects_.memory_wanted.empty() || !effects_.published.empty() ||
         !effects_.expired.empty() || !effects_.evicted.empty() || !effects_.changed.empty() ||
         effects_.stop || effects_.departed;
}

void Driver::EndTurn() {
  RefreshTime();
  wake_policy_.NoteTurn(server_.now.mono_us);
  clients_->BeginTurn();
  std::optional<bool> has_room;
  do {
    do {
      do {
        Deliver();
      } while (clients_->ProcessWoken());
      batcher_.Submit();
      if (node_ != nullptr) node_->EndTurn(server_.now, &effects_);
    } while (!effects_.answers.empty() || !effects_.asleep.empty());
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
  if (stopping_) GoOnStopping();
}

bool Driver::HoldMemory() {
  // A closed client's buffers are free in the next turn. No key should be evicted because of them.
  if (clients_->EvictLargest()) return false;
  return !memory_bound_ || memory_bound_->Hold(server_.now.mono_us,
                                               [this] { node_->MakeRoom(server_.now, &effects_); });
}

// The contract of cluster/api/effects.h.
void Driver::CarryOut() {
  if (effects_.control) {
    const Result<void> written = directory_->WriteControl(*effects_.control);
    if (!written) Fatal(written.error());
    effects_.control.reset();
    // A copy of this node may have taken its place while it stood still.
    if (const auto other = OtherAddress()) bus_->LookForTwin(*other);
  }
  const Result<void> flushed = engine_->Flush();
  if (!flushed) Fatal(flushed.error());
  const Sequences reached = engine_->sequences();
  ReleaseSends(reached);
  ReleaseSyncs(reached);
  bus_->Flush();
  for (MemoryWanted& wanted : effects_.memory_wanted) memory_wanted_.push_back(std::move(wanted));
  effects_.memory_wanted.clear();
  WarmUpNext();
  for (const Published& published : effects_.published) {
    server_.pubsub.Publish(published.sharded, published.channel, published.message);
  }
  effects_.published.clear();
  for (const Key& key : effects_.expired) NoteExpired(&server_, key);
  effects_.expired.clear();
  for (const Key& key : std::exchange(effects_.evicted, {})) NoteEvicted(&server_, key);
  clients_->Flush(reached.stored);

  for (const LogLine& line : effects_.log) {
    LogText(line.level, line.peer == 0 ? line.text : line.text + bus_->WhereIs(line.peer));
  }
  effects_.log.clear();
  if (effects_.stop) {
    const std::string why = *std::exchange(effects_.stop, std::nullopt);
    std::fprintf(stderr, "cartwheel: %s\n", why.c_str());
    BeginStop(1, why);
  }
  if (std::exchange(effects_.departed, false)) {
    BeginStop(0, "this node has left its ring: all that it held is with the others");
  }
}

void Driver::Leave(const Send& send, Rope frame) {
  if (frame.size() >= Bus::kLargeFrame) return bus_->SendLarge(send.to, std::move(frame));
  bus_->Send(send.to, send.response, frame.Flatten());
}

void Driver::ReleaseSends(const Sequences& reached) {
  std::erase_if(waiting_sends_, [&](WaitingSend& waiting) {
    if (!MayLeave(waiting.send.after, waiting.send.synced, reached)) return false;
    waiting_bytes_ -= CountedBytes(waiting.send);
    Leave(waiting.send, std::move(waiting.frame));
    return true;
  });
  std::swap(outbox_, effects_.outbox);
  Bytes source;
  if (outbox_.frames.size() >= Bus::kLargeFrame) source = std::exchange(outbox_.frames, {});
  const std::string_view frames = source.empty() ? outbox_.frames : source.view();
  for (const Send& send : outbox_.sends) {
    const bool may_leave = MayLeave(send.after, send.synced, reached);
    if (may_leave && send.bytes < Bytes::kLarge) {
      bus_->Send(send.to, send.response, frames.substr(send.begin, send.bytes));
      continue;
    }
    Rope frame = send.large ? outbox_.large_frames[send.begin]
                            : Rope(source.Keep(frames.substr(send.begin, send.bytes)));
    if (may_leave) {
      Leave(send, std::move(frame));
      continue;
    }
    // The engine is too far behind, so drop the frame. To the peer it looks like a lost message.
    if (waiting_bytes_ > 0 && waiting_bytes_ + CountedBytes(send) > kMaxWaitingBytes) {
      ++server_.bus.frames_dropped;
      ++frames_late_;
      continue;
    }
    waiting_bytes_ += CountedBytes(send);
    if (send.synced) engine_->SyncSoon(send.after);
    waiting_sends_.push_back({send, std::move(frame)});
  }
  outbox_.Clear();
  sends_to_address_.swap(effects_.sends_to_address);
  for (const SendToAddress& send : sends_to_address_) bus_->SendTo(send.to, send.frame);
  sends_to_address_.clear();
}

void Driver::ReleaseSyncs(const Sequences& reached) {
  std::erase_if(waiting_syncs_, [&](const WaitingSync& sync) {
    if (sync.sequence > reached.synced) return false;
    effects_.answers.push_back({sync.id, 0, Done{}});
    return true;
  });
}

// Rearms the timer only for an earlier deadline. A timer that fires too early does no harm.
void Driver::ArmTimer() {
  const int64_t deadline_us = std::min(node_->NextDeadline(), server_.timers.NextDue());
  if (deadline_us >= armed_for_us_) return;
  armed_for_us_ = deadline_us;
  // Between two slices the loop only looks at its sockets.
  const int64_t least_ms = node_->slicer()->empty() ? 1 : 0;
  const int64_t delay_ms =
      std::max<int64_t>((deadline_us - server_.now.mono_us + 999) / 1000, least_ms);
  uv_update_time(&loop_);
  uv_timer_start(
      &deadline_timer_,
      [](uv_timer_t* timer) {
        auto* self = static_cast<Driver*>(timer->data);
        self->armed_for_us_ = INT64_MAX;
        self->RefreshTime();
        self->server_.timers.RunDue(self->server_.now.mono_us);
        self->Step(Tick{});
      },
      static_cast<uint64_t>(delay_ms), 0);
}

void Driver::Sweep() {
  RefreshTime();
  bus_->Sweep();
  if (const bool full = engine_->Full(); full != full_) {
    full_ = full;
    LogEvent(LogLevel::kWarning, "{}",
             full ? "no room: new values are refused, deletions still go"
                  : "there is room again: new values are taken");
  }
  if (server_.now.mono_us - swept_at_us_ < kSweepUs) return;
  swept_at_us_ = server_.now.mono_us;
  clients_->Sweep();
  const ServerCounters& counters = server_.counters;
  server_.rates.Note(server_.now.mono_us, counters.commands_processed, counters.input_bytes,
                     counters.output_bytes);
  std::vector<StatusEntry> faults = CountersOf(server_);
  faults.push_back({"frames-late", frames_late_});
  for (const std::string& line : fault_log_.Note(server_.now.mono_us, faults)) {
    LogText(LogLevel::kWarning, line);
  }
}

void Driver::OnSignal(int number) {
  RefreshTime();
  if (number != SIGHUP) return BeginStop(0, number == SIGTERM ? "SIGTERM" : "SIGINT");
  const Result<void> opened = OpenLog(server_.options.logfile, server_.options.loglevel);
  LogEvent(LogLevel::kNotice, "SIGHUP: {}", opened ? "log reopened" : opened.error().message);
}

void Driver::BeginStop(int exit_status, std::string_view why) {
  exit_status_ = std::max(exit_status_, exit_status);
  if (stopping_) return;
  stopping_ = true;
  stop_deadline_us_ = server_.now.mono_us + kStopTimeoutUs;
  LogEvent(LogLevel::kNotice, "stopping: {}", why);
  for (const auto& listener : listeners_) listener->Close();
  clients_->Finish();
  batcher_.Submit();
  if (node_ != nullptr) Step(Ending{});
}

void Driver::GoOnStopping() {
  const bool done = clients_->empty() && waiting_sends_.empty() && bus_->Drained() &&
                    (node_ == nullptr || node_->MayEnd());
  if (stopped_ || (!done && server_.now.mono_us < stop_deadline_us_)) return;
  stopped_ = true;
  uv_stop(&loop_);
}

Result<void> Driver::CloseEngine() {
  auto* durable = dynamic_cast<LmdbEngine*>(engine_.get());
  return durable != nullptr ? durable->Close() : Result<void>{};
}

void Driver::CloseConnections() {
  server_.submit = [](ClientOp&&) {};  // The engine is closed, so the core must not run.
  uv_prepare_stop(&prepare_);
  uv_check_stop(&check_);
  bus_->CloseAll();
  conversations_.CloseAll();
  clients_->CloseAll();
  for (const auto& listener : listeners_) listener->Close();
}

// Closes the remaining handles, and runs the loop until all are closed.
void Driver::CloseLoop() {
  const auto close = [](uv_handle_t* handle, void*) {
    if (!uv_is_closing(handle)) uv_close(handle, nullptr);
  };
  // From here on, a second SIGTERM must not kill a process that is stopping cleanly.
  sigset_t stops;
  sigemptyset(&stops);
  for (const int number : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&stops, number);
  pthread_sigmask(SIG_BLOCK, &stops, nullptr);
  uv_walk(&loop_, close, nullptr);
  uv_run(&loop_, UV_RUN_DEFAULT);
  CHECK(uv_loop_close(&loop_) == 0);
}

// The process cannot keep its promises any more; the ring goes on without it.
void Driver::Fatal(const Status& status) {
  LogEvent(LogLevel::kWarning, "{}", status.message);
  std::fprintf(stderr, "cartwheel: %s\n", status.message.c_str());
  std::fflush(nullptr);
  _exit(1);
}

}  // namespace cartwheel
