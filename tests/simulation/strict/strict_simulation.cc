#include "tests/simulation/strict/strict_simulation.h"

#include <fmt/format.h>

#include <algorithm>

#include "storage/record.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/strict/aimed_faults.h"
#include "tests/simulation/strict/clock_faults.h"
#include "tests/simulation/strict/element_clients.h"
#include "tests/simulation/strict/flush_all.h"
#include "tests/simulation/strict/half_dead.h"
#include "tests/simulation/strict/long_work.h"
#include "tests/simulation/strict/lost_log.h"
#include "tests/simulation/strict/message_clients.h"
#include "tests/simulation/strict/outages.h"
#include "tests/simulation/strict/plot.h"
#include "tests/simulation/strict/register_clients.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/simulation/strict/spread_homes.h"
#include "tests/simulation/strict/transaction_clients.h"
#include "tests/simulation/strict/watch_clients.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace strict {
namespace {

class StrictRun : public SeedRun {
 public:
  explicit StrictRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

  void OnAnswer(int node, const Answer& answer) override {
    if (nemesis_.OnAnswer(answer) || backups_.OnAnswer(answer) || clocks_.OnAnswer(answer)) return;
    requests_.OnAnswer(node, answer);
    // The end of the strict mode refuses its calls at once.
    if (plot_.switches) return;
    if (const Finding hidden = UnreportedRefusal(world_, node, answer)) requests_.Fail(*hidden);
  }
  void OnNodeDown(int node) override;
  void OnPublished(int node, const Published& one) override { messages_.OnPublished(node, one); }
  void OnPut(int node, const Position& position, std::string_view image) override {
    TraceRecord(node, IsHint(position) ? "keeps a hint of" : "stores", image);
    if (on_put_) on_put_(node);
  }
  void OnDrop(int node, const Position&, std::string_view image) override {
    TraceRecord(node, "drops", image);
  }
  void OnStep(int node, const CausalContext*) override {
    RenewCopy(node);
    if (world_.node(node).status().counters().strict_mismatches == 0 || !IsWell()) return;
    requests_.Fail(fmt::format("a batch does not fit the copy of node {}", node + 1));
  }

 private:
  // Dynamo's rules promise less. So before OFF, clients end the operations that need more.
  enum class Stage : uint8_t { kStrict, kBeforeOff, kLoose };

  void RenewCopy(int node);
  void TraceRecord(int node, std::string_view verb, std::string_view image);
  // Fails the run unless the obstacle goes in time. Returns IsWell().
  bool Await(std::string_view when, int64_t seconds, const std::function<Finding()>& obstacle);
  bool AwaitAnswers();
  int AnyMember();
  bool MayLose() const;
  bool IsOnEverywhere() const;
  void AddOperation();
  void Operate(int node);
  void BackUp(int node);
  void AskOperator(int node, Operation operation);
  Finding Unserved();
  Finding Unequal() const;

  void Work();
  void Heal();
  void ServeWithBareMajority();
  void LoseLog();
  void Judge();
  void WorkLong();
  void LoseMajority();
  void PlayOutage();
  Checker::Counts PlayPhases() override;
  Finding FailureOfClients() const override { return requests_.failure(); }

  const Plot plot_ = Plot::Draw(options_, &random_);
  World world_{plot_.world, this};
  Requests requests_{&world_};
  TransactionClients transactions_{&requests_, random_.Next()};
  RegisterClients registers_{&requests_, plot_.has_flushed_db, random_.Next()};
  ElementClients elements_{&world_, &requests_, random_.Next()};
  MessageClients messages_{&world_, &requests_};
  WatchClients watches_{&requests_, plot_, random_.Next()};
  Nemesis nemesis_{&world_, plot_.lasting, plot_.world, random_.Next()};
  AimedFaults aimed_{&world_, &nemesis_, plot_.aimed, random_.Next()};
  // The operator's backups and outages draw from this.
  Random operator_random_{~options_.seed};
  const bool takes_backups_ = !plot_.switches && operator_random_.Chance(1, 3);
  BackupClient backups_{&world_, &requests_, plot_.Has(FaultKind::kFlippedRecord)};
  Outages outages_{&world_, &requests_, &backups_, std::bind_front(&StrictRun::Await, this)};
  ClockFaults clocks_{&world_, kMainDb, options_.seed};
  Stage stage_ = Stage::kStrict;
  std::map<int, std::pair<bool, bool>> modes_;  // by node: strict, and alone
  uint64_t first_loose_id_ = 0;
  std::vector<int64_t> offs_us_;  // when the operator has asked for OFF
  uint64_t command_id_ = 0;       // the operator's latest
  bool is_command_done_ = false;
  bool is_on_asked_ = false;
  int64_t next_command_us_ = 0;
  bool restarts_nodes_ = true;
  PutHook on_put_;
};

void StrictRun::OnNodeDown(int node) {
  requests_.OnNodeDown(node);
  backups_.OnNodeDown(node);
  if (restarts_nodes_) nemesis_.OnNodeDown(node);
}

// The manual forbids two kinds of old directories: one from before an OFF, and that of a ring of
// one which has grown since. So the operator copies the disk again.
void StrictRun::RenewCopy(int node) {
  if (!world_.node(node).cluster().ready()) return;
  const ClusterState& state = world_.node(node).cluster().state();
  const std::pair now(state.IsStrict(kMainDb), state.members.size() == 1);
  const auto before = std::exchange(modes_[node], now);
  if (before.first <= now.first && before.second <= now.second) return;
  world_.Call(world_.now_us(), [this, node] { world_.CopyDisk(node); });
}

void StrictRun::TraceRecord(int node, std::string_view verb, std::string_view image) {
  if (!world_.is_traced()) return;
  const auto record = ParseRecord(image);
  world_.Trace(fmt::format("node {} {} {}/{} {:x}", node + 1, verb, record->db, record->key,
                           record->version_hash));
}

bool StrictRun::Await(std::string_view when, int64_t seconds,
                      const std::function<Finding()>& obstacle) {
  const int64_t began_us = world_.now_us();
  const auto wait = [&] { Pass(20 * kMs + (world_.now_us() - began_us) / 8); };
  if (const Finding found = SeedRun::Await(seconds * kSecond, obstacle, wait))
    requests_.Fail(fmt::format("{}: {}", when, *found));
  return IsWell();
}

bool StrictRun::AwaitAnswers() {
  return Await("no answer", 20, [this]() -> Finding {
    if (requests_.OldestOpen() == 0) return std::nullopt;
    return fmt::format("operation {}", requests_.OldestOpen());
  });
}

int StrictRun::AnyMember() {
  const std::vector<int> members = MembersOf(world_);
  return members[random_.Below(members.size())];
}

// One disk at a time may lose data, if another has it.
bool StrictRun::MayLose() const {
  return !Unsound(world_) && std::ranges::all_of(MembersOf(world_), [this](int node) {
    return world_.node(node)
               .cluster()
               .ring()
               .ServingSeats(world_.keys().SlotOf(kMainDb, {}))
               .nodes.size() > 1;
  });
}

bool StrictRun::IsOnEverywhere() const {
  return !Unsettled(world_) &&
         world_.node(MembersOf(world_)[0]).cluster().state().StrictModeOf(kMainDb) ==
             StrictMode::kOn;
}

void StrictRun::AddOperation() {
  const bool is_strict = stage_ == Stage::kStrict;
  if (is_strict && random_.Chance(1, plot_.is_orderly ? 2 : 10)) messages_.AddScript();
  if (!plot_.switches && random_.Chance(1, 10)) watches_.AddAny();
  const uint64_t choice = random_.Below(100);
  if (choice < 2) return elements_.AddMember(0);
  if (choice < 4 || (!is_strict && !plot_.IsCalm())) return elements_.AddMember(kMainDb);
  if (choice < 10) return elements_.AddPush();
  if (choice < 19) return elements_.AddPop();
  if (choice < 27) return transactions_.AddTally(!is_strict || random_.Chance(2, 3));
  if (choice < 50) return transactions_.AddWrite();
  if (choice < 72 || !is_strict) return transactions_.AddRead(!is_strict);
  registers_.AddAny();
}

void StrictRun::AskOperator(int node, Operation operation) {
  const auto* strict = std::get_if<StrictOperation>(&operation);
  is_on_asked_ = strict != nullptr && strict->on;
  if (strict != nullptr) world_.Trace(is_on_asked_ ? "operator: ON" : "operator: OFF");
  command_id_ = requests_.next_id();
  is_command_done_ = false;
  requests_.Add(std::move(operation), [this](const Span& span, const std::vector<Reply>&) {
    is_command_done_ = span.is_done();
    if (!is_command_done_ && plot_.IsCalm() && restarts_nodes_)
      requests_.Fail("a switch fails without a fault: " + span.Text());
  });
  requests_.Submit(node);
}

void StrictRun::Operate(int node) {
  if (world_.now_us() < next_command_us_ || requests_.IsOpen(command_id_)) return;
  if (stage_ == Stage::kBeforeOff) {
    const uint64_t oldest = requests_.OldestOpen();
    if (!plot_.IsCalm() && oldest != 0 && oldest < first_loose_id_) return;
    stage_ = Stage::kLoose;
    offs_us_.push_back(world_.now_us());
    AskOperator(node, StrictOperation{kMainDb, false});
  } else if (stage_ == Stage::kLoose && is_on_asked_ && is_command_done_ && IsOnEverywhere()) {
    stage_ = Stage::kStrict;
  } else if (stage_ == Stage::kLoose) {
    AskOperator(node, StrictOperation{kMainDb, true});
  } else if (plot_.changes_n && random_.Chance(1, 4)) {
    const auto n = static_cast<uint8_t>(3 + random_.Below(3));
    const auto most = static_cast<uint8_t>(n / 2 + 1);
    // R may fall only after N has.
    const ClusterSettings now =
        world_.IsUp(node) ? world_.node(node).cluster().state().settings : ClusterSettings();
    const uint8_t quorum = n < now.n ? std::min(std::max(most, now.r), n) : most;
    AskOperator(node, SettingsOperation{{n, quorum, quorum}});
  } else if (plot_.switches && random_.Chance(1, 2)) {
    stage_ = Stage::kBeforeOff;
    first_loose_id_ = requests_.next_id();
    if (!plot_.IsCalm()) elements_.EndWaits();
  }
  requests_.set_is_loose(stage_ != Stage::kStrict);
  next_command_us_ = world_.now_us() + 400 * kMs + static_cast<int64_t>(random_.Below(kSecond));
}

void StrictRun::BackUp(int node) {
  using Kind = BackupClient::Kind;
  if (backups_.error() && plot_.IsCalm())
    requests_.Fail("a backup fails without a fault: " + *backups_.error());
  if (!backups_.runs() && operator_random_.Chance(1, 30))
    backups_.Begin(node, operator_random_.Chance(1, 2) ? Kind::kForced : Kind::kPlain);
  if (operator_random_.Chance(1, 2)) backups_.AddWrite();
}

void StrictRun::Work() {
  nemesis_.set_may_lose([this] { return MayLose(); });
  nemesis_.set_longest_downtime_us(random_.Chance(1, 2) ? 400 * kMs : 6 * kSecond);
  nemesis_.Begin();
  aimed_.Begin([this](int node) {
    if (!world_.IsUp(node)) return;
    AddOperation();
    AddOperation();
    requests_.Submit(node);
  });
  const uint64_t gap_us = 5 * kSecond / options_.ops_per_second;
  Repeat(options_.seconds * kSecond, [&] {
    const int node = AnyMember();
    if (world_.IsUp(node)) Operate(node);
    if (world_.IsUp(node)) {
      if (takes_backups_) BackUp(node);
      for (uint64_t left = random_.Chance(1, 6) ? 2 + random_.Below(6) : 1; left > 0; --left)
        AddOperation();
      requests_.Submit(node);
    }
    // Half of the turns follow so soon that they meet the one before.
    const auto soon_us = static_cast<uint64_t>(2 * plot_.world.max_latency_us);
    Pass(1 + static_cast<int64_t>(random_.Below(random_.Chance(1, 2) ? soon_us : gap_us)));
  });
  aimed_.Stop();
  nemesis_.Stop();
  if (plot_.IsCalm() && requests_.errors() > 0)
    requests_.Fail("an error without a fault: " + requests_.last_error());
}

// Writes and reads through every living member.
Finding StrictRun::Unserved() {
  const uint64_t errors = requests_.errors();
  for (const int node : MembersOf(world_)) {
    if (!world_.IsUp(node)) continue;
    transactions_.AddRead(false);
    transactions_.AddWrite();
    requests_.Submit(node);
  }
  AwaitAnswers();
  return requests_.errors() == errors ? Finding() : requests_.last_error();
}

Finding StrictRun::Unequal() const {
  if (auto unsettled = Unsettled(world_)) return unsettled;
  if (auto unsound = Unsound(world_)) return unsound;
  for (const int node : MembersOf(world_)) {
    if (world_.engine(node).hints() > 0) return fmt::format("node {} keeps hints", node + 1);
  }
  for (const uint32_t db : {kMainDb, kFlushedDb}) {
    if (auto unequal = UnequalCopies(world_, db)) return unequal;
  }
  return std::nullopt;
}

void StrictRun::Heal() {
  const auto at_rest = [this] {
    return Unsettled(world_) ? Unsettled(world_) : world_.Unreached();
  };
  Await("after the faults", 90, at_rest);
  Await("after the faults", 90, [this]() -> Finding {
    if (requests_.IsOpen(command_id_)) return "the operator gets no answer";
    if (stage_ != Stage::kLoose || (is_on_asked_ && is_command_done_ && IsOnEverywhere()))
      return std::nullopt;
    if (const int node = AnyMember(); world_.IsUp(node))
      AskOperator(node, StrictOperation{kMainDb, true});
    return "the database does not become strict again";
  });
  requests_.set_is_loose(false);
  Await("after the faults", 90,
        [this] { return backups_.runs() ? "a backup does not end" : Finding(); });
  if (!Await("after the faults", 90, [this] { return Unequal(); })) return;
  // The home closes the lanes of dead coordinators, and pushes their pops back.
  Pass(NodeOptions().node_timeout_ms * kMs + kSecond);
  if (!Await("after the faults", 90, at_rest)) return;
  elements_.AddLookAtWaits();
  requests_.Submit(AnyMember());
  Pass(1200 * kMs);
  elements_.EndWaits();
  AwaitAnswers();
  Await("no service after the faults", 20, [this] { return Unserved(); });
  Await("after the faults", 60, [this] { return Unequal(); });
}

void StrictRun::ServeWithBareMajority() {
  restarts_nodes_ = false;
  std::vector<int> down = ReplicasOf(world_, kMainDb);
  down.resize((down.size() - 1) / 2);
  for (const int node : down) world_.Crash(node, Loss::kNothing);
  Await("no service with a bare majority", 10, [this] { return Unserved(); });
  for (const int node : down) world_.Start(node);
  Await("at the end", 60, [this] { return Unequal(); });
}

void StrictRun::LoseLog() {
  const auto serve = [this] {
    return Await("no service around a lost log", 20, [this] { return Unserved(); });
  };
  LoseLogBesideLaggards(&world_, &random_, serve, [this] { Unserved(); });
  Await("after a lost log", 60, [this] { return Unequal(); });
  serve();
}

void StrictRun::Judge() {
  const uint64_t errors = requests_.errors();
  transactions_.AddLastReads();
  registers_.AddLastReads();
  elements_.AddLastReads();
  backups_.AddLastRead();
  requests_.Submit(AnyMember());
  if (!AwaitAnswers()) return;
  if (requests_.errors() != errors)
    return requests_.Fail("the last read fails: " + requests_.last_error());
  const bool has_right_clocks =
      !plot_.Has(FaultKind::kClockJump) && !plot_.Has(FaultKind::kClockDrift);
  if (const Finding wrong = messages_.Check(plot_.is_orderly || plot_.IsCalm()))
    requests_.Fail(*wrong);
  const bool has_silences = !HomesAgree(plot_.lasting) || !HomesAgree(plot_.aimed);
  for (const Finding& wrong : {transactions_.Check(), registers_.Check(has_right_clocks, offs_us_),
                               elements_.Check(has_silences)}) {
    if (wrong) requests_.Fail(*wrong);
  }
}

void StrictRun::WorkLong() {
  if (options_.seed % 16 == 0) {
    PlayLongCall(&world_, &requests_, &on_put_, AnyMember(), 5000);
  } else {
    PlaySlowCopy(&world_, &requests_);
  }
  if (!Await("after long work", 20, [this] { return Unequal(); })) return;
  PlayBusyHoles(&world_, &requests_);
  Await("after holes under writes", 20, [this] { return Unequal(); });
}

// The survivors have every write, so FORCE loses none.
void StrictRun::LoseMajority() {
  std::vector<int> lost = ReplicasOf(world_, kMainDb);
  if (lost.size() < 3) return;
  Pass(kSecond);
  lost.resize(lost.size() / 2 + 1);
  for (const int node : lost) world_.Crash(node, Loss::kAll);
  for (const int node : lost) world_.Start(node);
  if (!Unserved()) return requests_.Fail("the database serves although most copies are lost");
  Await("no service after FORCE", 20, [this] {
    AskOperator(AnyMember(), StrictOperation{kMainDb, true, true});
    return Unserved();
  });
  transactions_.AddLastReads();
  requests_.Submit(AnyMember());
  if (!AwaitAnswers()) return;
  if (const Finding wrong = transactions_.Check()) requests_.Fail("after FORCE: " + *wrong);
  Await("after FORCE", 20, [this] { return UnequalCopies(world_, kMainDb); });
}

// A survivor has every write, so the way out loses none.
void StrictRun::PlayOutage() {
  operator_random_.Chance(1, 2) ? outages_.LoseCalls() : outages_.RemoveByForce(&operator_random_);
  if (!Await("no service after an outage", 20, [this] { return Unserved(); })) return;
  transactions_.AddLastReads();
  backups_.AddLastRead();
  requests_.Submit(AnyMember());
  if (!AwaitAnswers()) return;
  if (const Finding wrong = transactions_.Check()) requests_.Fail("after an outage: " + *wrong);
  Await("after an outage", 60, [this] { return UnequalCopies(world_, kMainDb); });
}

Checker::Counts StrictRun::PlayPhases() {
  world_.Trace(plot_.Text());
  StartNodes();
  if (Await("at the start", 60, [this] { return Unequal(); })) Work();
  if (IsWell()) Heal();
  if (IsWell()) KeepHomes(&world_, &requests_);
  if (IsWell()) ServeBesideHalfDeadNode(&world_, &requests_, &transactions_, random_.Next());
  if (IsWell()) ServeWithBareMajority();
  if (IsWell() && random_.Chance(1, 4)) LoseLog();
  if (IsWell() && plot_.has_flushed_db)
    SpreadAfterRestarts(&world_, &requests_, &transactions_, random_.Next());
  if (IsWell()) KeepHomes(&world_, &requests_);
  if (IsWell()) Judge();
  if (IsWell() && plot_.ends_with_force) LoseMajority();
  if (IsWell() && !plot_.ends_with_force && options_.seed % 16 < 3) {
    WorkLong();
  } else if (IsWell() && !plot_.ends_with_force && operator_random_.Chance(1, 3)) {
    PlayOutage();
  } else if (IsWell() && random_.Chance(1, 3)) {
    PlayFlushAll(&world_, &requests_, random_.Next());
  } else if (IsWell() && !plot_.ends_with_force) {
    if (const Finding wrong = clocks_.Play()) requests_.Fail(*wrong);
  }
  Checker::Counts counts = requests_.counts();
  counts.popped = elements_.popped();
  return counts;
}

}  // namespace
}  // namespace strict

SimulationResult SimulateStrict(const SimulationOptions& options) {
  return strict::StrictRun(options).Play();
}

}  // namespace cartwheel::sim
