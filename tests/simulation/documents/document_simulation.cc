#include "tests/simulation/documents/document_simulation.h"

#include <array>
#include <deque>
#include <map>
#include <string>
#include <utility>

#include "cluster/messages/messages.h"
#include "storage/collection/liveness.h"
#include "storage/collection/merge.h"
#include "tests/simulation/checks/stored_copies.h"
#include "tests/simulation/documents/document_history.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class DocumentRun : public SeedRun {
 public:
  explicit DocumentRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  enum class Layout : uint8_t { kPlain, kEvicting, kStrict, kSites };
  using Promise = DocumentHistory::Promise;
  struct Asked {
    DocumentHistory* history;
    size_t number;
  };
  static constexpr uint32_t kFlushedDb = 1;
  static constexpr uint32_t kOtherStrictDb = 2;
  // Only its last generation meets the final check, so a key soon gives way to a new one.
  static constexpr size_t kRequestsOfAKey = 16;

  void OnAnswer(int node, const Answer& answer) override;
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }

  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  Promise PromiseOf(const Answer& answer) const;
  DocumentHistory* DrawKey();
  void Request(int node, DocumentHistory* history, decltype(ClientOp::operation) operation);
  void Act(int node);
  Finding WhyRestless(bool has_reaped) const;
  void AwaitRest();
  void ReadAll();
  Checker::Counts PlayPhases() override;

  const Layout layout_ = static_cast<Layout>(options_.seed % 4);
  const WorldOptions shape_ = DrawWorld();
  const FaultSet faults_ = DrawFaults();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
  std::deque<DocumentHistory> histories_;
  std::array<DocumentHistory*, 6> in_use_ = {};
  std::map<uint64_t, Asked> asked_;
  bool are_sites_cut_ = false;
  bool is_final_ = false;
};

WorldOptions DocumentRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.nodes = options_.nodes != 0 ? options_.nodes : 3 + static_cast<int>(random_.Below(4));
  world.seed = random_.Next();
  if (random_.Chance(1, 2)) world.tombstone_min_age_ms = 1500;
  if (options_.runs) world.runs_in_four = RunsInFour(options_.seed / 4);
  if (layout_ == Layout::kSites) ShapeSites(2, 3, &world);
  if (layout_ == Layout::kStrict) world.strict = {kFlushedDb, kOtherStrictDb};
  if (layout_ == Layout::kEvicting) {
    world.evicts = Evicts::kAll;
  } else if (random_.Chance(1, 2)) {
    world.max_read_us = 2 * kMs;
  }
  return world;
}

FaultSet DocumentRun::DrawFaults() {
  FaultSet faults;
  if (layout_ == Layout::kEvicting && random_.Chance(1, 2)) return faults;
  faults.Add(FaultKind::kTwoWayCut);
  for (const FaultKind kind : {FaultKind::kOneWayCut, FaultKind::kDelay, FaultKind::kLoss,
                               FaultKind::kReorder, FaultKind::kPause}) {
    if (random_.Chance(1, 2)) faults.Add(kind);
  }
  for (const FaultKind kind : {FaultKind::kCrash, FaultKind::kRestart, FaultKind::kCommitCrash}) {
    if (layout_ != Layout::kEvicting && random_.Chance(1, 3)) faults.Add(kind);
  }
  return faults;
}

DocumentRun::Promise DocumentRun::PromiseOf(const Answer& answer) const {
  // Of two concurrent versions, a cache keeps only the later.
  if (layout_ == Layout::kEvicting && !faults_.empty()) return Promise::kNothing;
  if (is_final_ || layout_ == Layout::kStrict) return Promise::kAllWrites;
  return answer.sloppy || layout_ == Layout::kSites ? Promise::kNothing : Promise::kSureWrites;
}

void DocumentRun::OnAnswer(int /*node*/, const Answer& answer) {
  const auto found = asked_.find(answer.id);
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (found == asked_.end() || program == nullptr || !IsWell()) return;
  const Asked asked = found->second;
  asked_.erase(found);
  ++(is_final_ ? counts_.reads : counts_.acknowledged_writes);
  counts_.sloppy += answer.sloppy ? 1 : 0;
  std::string line = asked.history->key().bytes + ": reply " + std::to_string(asked.number);
  for (const std::string& text : TextsOf(program->outcome.reply)) line += " " + text;
  world_.Trace(line + (answer.sloppy ? " (sloppy)" : ""));
  const auto wrong = asked.history->Judge(asked.number, program->outcome.reply, PromiseOf(answer));
  if (wrong) Fail(line + " " + *wrong);
}

DocumentHistory* DocumentRun::DrawKey() {
  DocumentHistory*& history = in_use_[random_.Below(in_use_.size())];
  if (history != nullptr && history->size() < kRequestsOfAKey) return history;
  const uint32_t other_db = layout_ == Layout::kStrict ? kOtherStrictDb : 0;
  DocumentHistory::Setting setting{.key = {random_.Chance(1, 3) ? kFlushedDb : other_db,
                                           "doc" + std::to_string(histories_.size())},
                                   .is_filter = random_.Chance(1, 3),
                                   .has_buffers = options_.seed / 4 % 2 != 0,
                                   .is_deleted = random_.Chance(1, 2)};
  setting.may_vanish =
      setting.is_deleted || setting.key.db == kFlushedDb || layout_ == Layout::kEvicting;
  return history = &histories_.emplace_back(std::move(setting));
}

void DocumentRun::Request(int node, DocumentHistory* history,
                          decltype(ClientOp::operation) operation) {
  const size_t number = history->size() - 1;
  std::string line = history->key().bytes + ": request " + std::to_string(number) + " to node " +
                     std::to_string(node + 1);
  if (const auto* const program = std::get_if<ProgramOperation>(&operation)) {
    for (const std::string& word : WordsOf(*program)) line += " " + word;
  }
  world_.Trace(line);
  asked_[++counts_.operations] = {history, number};
  CHECK(world_.Submit(node, {counts_.operations, std::move(operation)}));
}

void DocumentRun::Act(int node) {
  if (layout_ == Layout::kSites && random_.Chance(1, 80)) {
    are_sites_cut_ = !are_sites_cut_;
    SetCutOff(&world_, 1, are_sites_cut_);
  }
  if (random_.Chance(1, 200)) Send(node, FlushOperation{kFlushedDb});
  if (!world_.IsUp(node)) return;
  DocumentHistory* const history = DrawKey();
  if (layout_ == Layout::kEvicting && random_.Chance(1, 3)) {
    const Position victim = PositionOf(history->key().db, history->key().bytes, world_.keys());
    if (!world_.engine(node).Written(victim).empty()) world_.Evict(node, victim);
  }
  Request(node, history, history->DrawRequest(&random_));
}

Finding DocumentRun::WhyRestless(bool has_reaped) const {
  // A cache's replicas may differ, and eviction takes what they have left.
  if (layout_ == Layout::kEvicting) return world_.Unreached();
  if (auto why = WhySitesDiffer(world_)) return why;
  for (int node = 0; node < world_.size(); ++node) {
    if (world_.IsOut(node)) continue;
    for (const DocumentHistory& history : histories_) {
      const Key& key = history.key();
      Object object;
      Comparable(world_.engine(node), world_.node(node).keys().Place(key), &object);
      if (!has_reaped && !LacksNothing(object, object)) continue;
      const View view = world_.node(node).keys().ViewOf(key.db, world_.NowOf(node));
      if (object.elements && object.elements->HasEntries() && !IsAlive(object, view)) {
        return key.bytes + ": nobody removes its elements from node " + std::to_string(node + 1) +
               ": " + Describer().Of(object);
      }
    }
  }
  return std::nullopt;
}

void DocumentRun::AwaitRest() {
  constexpr int64_t kPatienceUs = 180 * kSecond;
  const int64_t until_us = world_.now_us() + kPatienceUs;
  // Elements that await a lost root stay as long as a tombstone: longer with several sites.
  const bool has_late_age = layout_ == Layout::kSites && shape_.tombstone_min_age_ms == 0;
  AwaitCalm(kPatienceUs + (has_late_age ? 600 * kSecond : shape_.LeastTombstoneAgeUs()), [&] {
    if (world_.now_us() > until_us) FailIf(WhyRestless(false));
    return WhyRestless(true);
  });
}

void DocumentRun::ReadAll() {
  counts_.unknown_writes = std::exchange(asked_, {}).size();
  is_final_ = true;
  for (DocumentHistory& history : histories_) Request(0, &history, history.Read());
  Pass(3 * kSecond);
  if (IsWell() && !asked_.empty()) Fail("a read of the ring at rest has failed");
}

Checker::Counts DocumentRun::PlayPhases() {
  const int sites = layout_ == Layout::kSites ? 2 : 1;
  for (int site = 0; site < sites; ++site) {
    StartNodes(site);
    AwaitRest();
  }
  nemesis_.Begin();
  // Lost writes let patches arrive before their roots.
  world_.set_tamper([this](Delivery* delivery) {
    const bool writes = delivery->Is(WritesRequest::kType) || delivery->Is(VoteRequest::kType) ||
                        delivery->Is(MergeRequest::kType);
    if (writes && !faults_.empty() && random_.Chance(1, 3)) delivery->Lose();
  });
  const int nodes = sites * shape_.nodes;
  ActFor(options_.seconds * kSecond, [&] { Act(static_cast<int>(random_.Below(nodes))); });
  if (are_sites_cut_) SetCutOff(&world_, 1, false);
  world_.set_tamper({});
  nemesis_.Stop();
  AwaitRest();
  if (IsWell()) ReadAll();
  return counts_;
}

}  // namespace

SimulationResult SimulateDocuments(const SimulationOptions& options) {
  return DocumentRun(options).Play();
}

}  // namespace cartwheel::sim
