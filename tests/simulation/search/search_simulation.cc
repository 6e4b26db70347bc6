#include "tests/simulation/search/search_simulation.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "cluster/messages/messages.h"
#include "tests/simulation/faults/faults.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/search/reference.h"
#include "tests/simulation/seed_run.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

class SearchRun : public SeedRun {
 public:
  explicit SearchRun(const SimulationOptions& options) : SeedRun(options, &world_) {}

 private:
  enum class Layout : uint8_t { kSpread, kEvicting, kStrict, kSites, kTogether };
  using Document = SearchReference::Document;
  using Then = std::function<void(const Answer&)>;
  static constexpr uint32_t kSearchedDb = 1;

  void OnAnswer(int /*node*/, const Answer& answer) override {
    if (nemesis_.OnAnswer(answer)) return;
    if (const auto asked = open_.extract(answer.id); asked && IsWell()) asked.mapped()(answer);
  }
  void OnNodeDown(int node) override { nemesis_.OnNodeDown(node); }

  WorldOptions DrawWorld();
  FaultSet DrawFaults();
  // Whether the node must see the acknowledged writes.
  bool IsNear(int node) const { return world_.SiteOf(node) == 0 || has_home_site_ || is_strict_; }
  void Request(
      int node, decltype(ClientOp::operation) operation, Then then = [](const Answer&) {});
  void AwaitAnswers();
  void AwaitRest();
  void Write(int node);
  bool MissesAFlush(int node);
  void Query(int node, const DrawnQuery& query);
  void Act(int node);
  void Prepare();
  void QueryAll();
  void CheckAtRest();
  Checker::Counts PlayPhases() override;

  const Layout layout_ = static_cast<Layout>(options_.seed % 5);
  const uint64_t variant_ = options_.seed / 5;
  const bool is_strict_ =
      layout_ == Layout::kStrict || (layout_ == Layout::kSites && variant_ % 3 == 1);
  const bool has_home_site_ = layout_ == Layout::kSites && variant_ % 3 == 2;
  const bool flushes_ = random_.Chance(1, 6);
  const WorldOptions shape_ = DrawWorld();
  const FaultSet faults_ = DrawFaults();
  World world_{shape_, this};
  Nemesis nemesis_{&world_, faults_, shape_, random_.Next()};
  SearchReference reference_;
  std::array<Document*, 8> in_use_ = {};
  std::map<uint64_t, Then> open_;
  bool is_final_ = false;
  bool knows_counts_ = false;  // the replicas agree, and the reference has what they have
};

WorldOptions SearchRun::DrawWorld() {
  WorldOptions world = WorldOptionsOf(options_);
  world.nodes = random_.Chance(1, 10) ? 1 : 3 + static_cast<int>(random_.Below(4));
  if (options_.nodes != 0) world.nodes = options_.nodes;
  world.spares = 2;
  world.seed = random_.Next();
  world.mode = static_cast<RedisMode>(random_.Below(3));
  if (random_.Chance(1, 2)) world.programs.slice_work = 4000;
  if (options_.runs) world.runs_in_four = RunsInFour(variant_);
  if (layout_ == Layout::kSites) ShapeSites(2, 3, &world);
  world.settings.keys.together = {0, 0};
  if (layout_ == Layout::kTogether || is_strict_ || has_home_site_)
    world.settings.keys.together = {0, kSearchedDb};
  if (is_strict_) world.strict = {kSearchedDb, kSearchedDb};
  if (layout_ == Layout::kEvicting) {
    world.evicts = Evicts::kAll;
  } else if (random_.Chance(1, 2)) {
    world.max_read_us = 2 * kMs;
  }
  return world;
}

FaultSet SearchRun::DrawFaults() {
  FaultSet faults;
  if (shape_.nodes == 1 || random_.Chance(1, layout_ == Layout::kEvicting ? 2 : 8)) return faults;
  // The other layouts have their own modes for lost disks and for operators.
  FaultKind last = FaultKind::kReplace;
  if (is_strict_ || layout_ == Layout::kSites) last = FaultKind::kCommitCrash;
  if (layout_ == Layout::kEvicting) last = FaultKind::kSlowNode;
  for (size_t i = 0; i < kFaultKinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    const bool moves = kind == FaultKind::kJoin || kind == FaultKind::kLeave;
    const bool fits = kind <= last || (moves && layout_ != Layout::kSites);
    if (random_.Chance(1, 4) && fits && options_.faults.Has(kind)) faults.Add(kind);
  }
  return faults;
}

void SearchRun::Request(int node, decltype(ClientOp::operation) operation, Then then) {
  open_[next_id()] = std::move(then);
  Send(node, std::move(operation));
}

void SearchRun::AwaitAnswers() {
  const auto unanswered = [this] {
    return open_.empty() ? Finding() : "a ring at rest gives no answer";
  };
  FailIf(Await(10 * kSecond, unanswered, 20 * kMs));
}

void SearchRun::AwaitRest() {
  AwaitCalm(300 * kSecond, [this] {
    // A cache's replicas may differ.
    auto why = layout_ == Layout::kEvicting ? world_.Unreached() : WhySitesDiffer(world_);
    for (const int node : NodesOfSite(world_, 0)) {
      if (!why && world_.node(node).cluster().ring().in_motion()) why = "the ring still moves";
    }
    return why;
  });
}

void SearchRun::Write(int node) {
  constexpr size_t kVersionsOfAKey = 8;
  constexpr int64_t kClockMarginUs = 300 * kMs;
  Document*& place = in_use_[random_.Below(in_use_.size())];
  if (place == nullptr || place->is_written || place->is_in_doubt ||
      place->versions.size() > kVersionsOfAKey) {
    const std::string number = std::to_string(reference_.documents.size());
    reference_.documents.push_back({(random_.Chance(1, 2) ? "json" : "hash") + number});
    place = &reference_.documents.back();
    place->may_vanish = flushes_ || (layout_ == Layout::kEvicting && !faults_.empty());
  }
  Document* const document = place;
  const size_t before = document->versions.size() - 1;
  const int number = random_.Chance(1, 4) ? 0 : 1 + static_cast<int>(random_.Below(1000));
  document->versions.push_back(
      {number, static_cast<char>('a' + random_.Below(3)), world_.now_us()});
  document->is_written = true;
  const Key key{kSearchedDb, document->key};
  const std::vector<std::string> words = document->Words();
  ProgramOperation program = MakeProgram(key, {words.begin(), words.end()});
  int64_t life_ms = 0;
  if (number != 0 && random_.Chance(1, 8)) {
    life_ms = 1 + static_cast<int64_t>(random_.Below(2000));
    std::vector<std::string> expiry{"pexpire", key.bytes, std::to_string(life_ms)};
    // If one indexed field expired alone, a concurrent version of it could show beside the others.
    if (!document->is_json() && random_.Chance(1, 2))
      expiry = {"hpexpire", key.bytes, std::to_string(life_ms), "fields", "4", "n", "t", "v", "w"};
    program = MakeTransaction(key, {words, expiry});
    document->versions.push_back({.from_us = world_.now_us() + life_ms * kMs - kClockMarginUs});
    document->is_in_doubt =
        faults_.Has(FaultKind::kClockJump) || faults_.Has(FaultKind::kClockDrift);
    place = nullptr;
  }
  world_.Trace(
      fmt::format("{}: node {} writes {} for {} ms", key.bytes, node + 1, number, life_ms));
  Request(node, std::move(program), [=, this](const Answer& answer) {
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    const bool is_sure = ran != nullptr && !answer.sloppy && !ran->outcome.reply.starts_with('-');
    world_.Trace(key.bytes + (is_sure ? ": written" : ": in doubt"));
    ++(is_sure ? counts_.acknowledged_writes : counts_.unknown_writes);
    document->is_written = false;
    document->is_in_doubt = document->is_in_doubt || !is_sure;
    document->versions[before].until_us = world_.now_us();
    if (life_ms != 0)
      document->versions[before + 1].until_us = world_.now_us() + life_ms * kMs + kClockMarginUs;
    world_.Call(world_.now_us() + 1, [=, this] {
      DrawnQuery query = DrawnQuery::Draw(&random_);
      query.on_json = document->is_json();
      if (!is_final_ && world_.IsUp(node) && random_.Chance(1, 2)) Query(node, query);
    });
  });
}

// Such a node still shows its flushed versions, to a GET as well. Later writes cannot end them,
// because the other replicas have dropped their records.
bool SearchRun::MissesAFlush(int node) {
  const auto flushed = [this](int one) {
    const bool serves = world_.IsUp(one) && world_.node(one).cluster().serves();
    return serves ? world_.node(one).cluster().state().FlushedBefore(kSearchedDb) : 0;
  };
  for (int other = 0; other < world_.size() && !is_strict_; ++other) {
    if (flushed(other) > flushed(node)) return true;
  }
  return false;
}

void SearchRun::Query(int node, const DrawnQuery& query) {
  const int64_t from_us = is_final_ || (IsNear(node) && !MissesAFlush(node)) ? world_.now_us() : 0;
  Request(node, query.Operation(kSearchedDb), [=, this](const Answer& answer) {
    const auto* const found = std::get_if<SearchAnswer>(&answer.result);
    Finding wrong;
    if (found != nullptr && found->findings->outcome == SearchFindings::Outcome::kDone) {
      ++counts_.reads;
      const bool is_sloppy = answer.sloppy && !is_strict_ && !is_final_;
      counts_.sloppy += is_sloppy ? 1 : 0;
      wrong = reference_.Judge(query, is_sloppy ? 0 : from_us, world_.now_us(),
                               query.HitsOf(*found->findings));
      if (!wrong && knows_counts_) wrong = reference_.JudgeScores(query, *found->findings);
    } else if (is_final_ || faults_.empty()) {
      wrong = fmt::format("fails with result {} {}", answer.result.index(),
                          found != nullptr ? found->findings->error : "");
    }
    if (!wrong) return;
    Fail(fmt::format("node {}'s query {} LIMIT {} {} of {} us {}", node + 1,
                     query.Operation(0).words[0], query.offset, query.limit, from_us, *wrong));
  });
}

void SearchRun::Act(int node) {
  if (!world_.IsUp(node)) return;
  if (flushes_ && random_.Chance(1, 100)) return Request(node, FlushOperation{kSearchedDb});
  Document* const victim = in_use_[random_.Below(in_use_.size())];
  if (layout_ == Layout::kEvicting && victim != nullptr && random_.Chance(1, 4)) {
    const Position position = PositionOf(kSearchedDb, victim->key, world_.keys());
    if (world_.engine(node).Written(position).empty()) return;
    victim->may_vanish = true;
    return world_.Evict(node, position);
  }
  if (is_strict_ && random_.Chance(1, 10)) {
    // These writes meet the query at the home.
    Query(node, {});
    for (int i = 0; i < 4 && world_.IsUp(node); ++i) {
      Write(node);
      Pass(Within(4 * kMs));
    }
    return;
  }
  IsNear(node) && random_.Chance(3, 4) ? Write(node) : Query(node, DrawnQuery::Draw(&random_));
}

// The indexes come after the first documents, and another node searches them at once.
void SearchRun::Prepare() {
  for (int site = 0; site < (layout_ == Layout::kSites ? 2 : 1); ++site) {
    StartNodes(site);
    AwaitRest();
  }
  if (has_home_site_) {
    Request(0, SitesOperation{SitesOperation::Change::kHome, World::SiteName(0), {}, kSearchedDb},
            [this](const Answer& answer) {
              if (const auto* const refusal = std::get_if<Status>(&answer.result))
                Fail(refusal->message);
            });
    AwaitRest();
  }
  is_final_ = true;
  for (int i = 0; i < 12; ++i) Write(0);
  AwaitAnswers();
  for (const bool on_json : {false, true}) {
    Request(0, CreationOfIndex(kSearchedDb, on_json), [=, this](const Answer&) {
      world_.Call(world_.now_us(), [=, this] { Query(shape_.nodes - 1, {.on_json = on_json}); });
    });
  }
  AwaitRest();
  is_final_ = false;
}

void SearchRun::QueryAll() {
  for (int node = 0; node < world_.size() && IsWell(); ++node) {
    if (world_.IsOut(node)) continue;
    if (world_.node(node).status().Indexes().size() != 2) Fail("a node does not know the indexes");
    for (const bool on_json : {false, true}) Query(node, {.on_json = on_json});
    Query(node, {.on_json = random_.Chance(1, 2), .order = DrawnQuery::Order::kByScore});
    for (int i = 0; i < 4; ++i) Query(node, DrawnQuery::Draw(&random_));
    AwaitAnswers();
  }
}

void SearchRun::CheckAtRest() {
  open_.clear();
  is_final_ = true;
  const int node = NodesOfSite(world_, 0).front();
  for (Document& document : reference_.documents) {
    const Key key{kSearchedDb, document.key};
    const std::string get = document.is_json() ? "json.get" : "hget";
    const std::string lasting = document.is_json() ? "n" : "x";
    Request(node,
            MakeTransaction(
                key, {{get, key.bytes, "n"}, {get, key.bytes, "t"}, {get, key.bytes, lasting}}),
            [this, &document](const Answer& answer) {
              const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
              if (ran == nullptr) return Fail("a read of the ring at rest has failed");
              const std::vector<std::string> texts = TextsOf(ran->outcome.reply);
              // Under a wrong clock, an expiry may lie far ahead.
              const bool may_expire = document.is_in_doubt && faults_.Has(FaultKind::kClockJump);
              document = {.key = document.key, .may_vanish = may_expire};
              document.is_bare = texts[0] == "(nil)" && texts[2] != "(nil)";
              if (texts[0] != "(nil)")
                document.versions = {{std::stoi(texts[0]), texts[1][texts[1].size() / 2]}};
            });
  }
  AwaitAnswers();
  knows_counts_ = layout_ != Layout::kEvicting;
  QueryAll();
  // A flush spares the writes of a clock that ran ahead.
  if (faults_.Has(FaultKind::kClockJump)) return;
  Request(node, FlushOperation{kSearchedDb});
  AwaitAnswers();
  Pass(kSecond);
  for (Document& document : reference_.documents) document = {document.key};
  QueryAll();
}

Checker::Counts SearchRun::PlayPhases() {
  Prepare();
  nemesis_.set_on_loss([this] {
    for (Document& document : reference_.documents) document.is_in_doubt = true;
  });
  nemesis_.Begin();
  // One replica misses many writes, which still have their quorum.
  world_.set_tamper([this](Delivery* delivery) {
    const bool writes = delivery->Is(WritesRequest::kType) || delivery->Is(VoteRequest::kType) ||
                        delivery->Is(MergeRequest::kType);
    if (writes && delivery->to == 1 && !faults_.empty() && random_.Chance(2, 3)) delivery->Lose();
  });
  ActFor(options_.seconds * kSecond, [this] { Act(AnyNode()); });
  world_.set_tamper({});
  nemesis_.Stop();
  Pass(5 * kSecond);
  AwaitRest();
  if (IsWell()) CheckAtRest();
  return counts_;
}

}  // namespace

SimulationResult SimulateSearch(const SimulationOptions& options) {
  return SearchRun(options).Play();
}

}  // namespace cartwheel::sim
