#include "cluster/search/local_search.h"

#include <algorithm>

#include "base/glob.h"
#include "base/work_meter.h"

namespace cartwheel::searching {
namespace {

// If writes keep changing the hits at a home, the next pass runs in one turn.
constexpr int kMostSlicedPasses = 3;
constexpr uint64_t kEarlyWork = 1'000'000;

}  // namespace

bool LocalSearch::MayServe(Turn* turn) {
  const NodeContext& context = *turn->context;
  // An earlier state may lack a flush.
  if (context.epoch() < epoch_) return false;
  if (!question_.is_strict) {
    return turn->has_data && context.placement() == question_.placement &&
           !context.state->IsStrict(question_.db);
  }
  strict::Database* const database = strict_->Wake(turn->step, question_.db);
  if (database == nullptr || !database->election().has_won()) return false;
  if (!ballot_) ballot_ = database->election().promise();
  const strict::Progress* const progress = database->HomeProgress();
  return ballot_ == database->election().promise() && progress != nullptr &&
         progress->chore != strict::Chore::kWipe && database->copy()->holes().empty();
}

bool LocalSearch::MayWork(Turn* turn) const {
  return (question_.is_strict && passes_ > kMostSlicedPasses) || turn->MayWork();
}

MatchesStatus LocalSearch::Advance(Turn* turn) {
  if (!MayServe(turn)) return MatchesStatus::kRefused;
  if (barrier_) {
    if (!barrier_->has_value()) return MatchesStatus::kWorks;
    return std::holds_alternative<CountAnswer>((*barrier_)->result) ? MatchesStatus::kDone
                                                                    : MatchesStatus::kRefused;
  }
  KeptIndex* const index = catalog_->Find({question_.db, question_.name});
  if (index == nullptr || index->definition()->hash != question_.definition) {
    if (refreshed_ != 0)
      return catalog_->reads() < refreshed_ ? MatchesStatus::kWorks : MatchesStatus::kRefused;
    CODE_PROBE(turn->context, "search/replica-lacks-definition");
    refreshed_ = catalog_->Refresh(false);
    turn->WakeIn(0);
    return MatchesStatus::kWorks;
  }
  if (!pass_.lease || pass_.lease->is_void) {
    if (!index->IsCurrent()) {
      index->Hurry();
      if (index->is_past_memory()) return MatchesStatus::kPastMemory;
      turn->WakeIn(ReadTicket::kPollUs);
      return index->is_built() ? MatchesStatus::kWorks : MatchesStatus::kBuilds;
    }
    if (!turn->MayWork()) return MatchesStatus::kWorks;
    auto request = question_.Parse(index->definition());
    if (!request) return MatchesStatus::kRefused;
    pass_.trial.reset();  // it uses the request
    const Pass last = std::exchange(pass_, Pass());
    ++passes_;
    request_ = *std::move(request);
    pass_.lease = index->Lend(question_.is_strict && !question_.asks_for_counts);
    if (question_.asks_for_counts) {
      pass_.counting = std::make_unique<ScoreCounting>(index->rows(), *request_,
                                                       turn->context->ring->partition_count(),
                                                       turn->context->state->level);
      return Count(turn);
    }
    pass_.view = index->view();
    pass_.search = std::make_unique<IndexSearch>(index->rows(), *request_, question_.most);
    pass_.tallies.resize(turn->context->ring->partition_count());
    LoadEarly(turn, last.matches.hits);
  }
  if (index->rows()->is_changing()) {
    turn->WakeIn(ReadTicket::kPollUs);
    return MatchesStatus::kWorks;
  }
  if (pass_.counting) return Count(turn);
  if (pass_.search) {
    if (!Search(turn)) return MatchesStatus::kWorks;
    Conclude(*turn->context, *index);
  }
  if (pass_.bytes > turn->context->options.budgets.FoundDocuments())
    return MatchesStatus::kTooLarge;
  return question_.is_strict ? LoadContents(turn, *index) : MatchesStatus::kDone;
}

bool LocalSearch::IsReadable(Turn* turn, std::string_view key) const {
  return std::ranges::any_of(*question_.readable, [&](const std::string& pattern) {
    int64_t steps = INT64_MAX;
    const bool matches = GlobMatch(pattern, key).Go(&steps) == GlobMatch::Outcome::kMatches;
    turn->Spend(static_cast<uint64_t>(INT64_MAX - steps));
    return matches;
  });
}

bool LocalSearch::Search(Turn* turn) {
  const Ring& ring = *turn->context->ring;
  const auto admit = [&](const IndexedKey& row) {
    const uint32_t partition = ring.PartitionOf(row.position.slot);
    if (!question_.Names(partition) || partition >= pass_.tallies.size()) return false;
    if (question_.readable && !IsReadable(turn, row.key)) return false;
    ++pass_.tallies[partition].matches;
    pass_.tallies[partition].sum += row.position.low;
    return true;
  };
  while (MayWork(turn)) {
    const uint64_t before = pass_.search->work();
    const bool has_ended =
        pass_.search->Step(turn->context->options.programs.slice_work / 4, admit);
    turn->Spend(pass_.search->work() - before + 1);
    if (has_ended) return true;
  }
  return false;
}

// Counts decide no match, so a home needs no barrier for them.
MatchesStatus LocalSearch::Count(Turn* turn) {
  for (bool has_ended = false; !has_ended;) {
    if (!turn->MayWork()) return MatchesStatus::kWorks;
    uint64_t work = 1;
    has_ended = pass_.counting->Step(&work);
    turn->Spend(work);
  }
  pass_.matches.counts = pass_.counting->TakeCounts();
  for (PartitionCounts& counts : pass_.matches.counts)
    std::erase_if(counts, [this](const auto& count) { return !question_.Names(count.first); });
  pass_.matches.is_behind = IsBehind(*turn->context);
  return MatchesStatus::kDone;
}

bool LocalSearch::IsBehind(const NodeContext& context) const {
  if (question_.is_strict || !context.catch_up.may_have_lost()) return false;
  for (uint32_t partition = 0; partition < context.ring->partition_count(); ++partition) {
    if (question_.Names(partition) && context.IsBehind(context.ring->FirstSlot(partition)))
      return true;
  }
  return false;
}

void LocalSearch::Conclude(const NodeContext& context, const KeptIndex& index) {
  Matches& matches = pass_.matches;
  matches.has_more = pass_.search->has_more();
  for (SearchHit& hit : pass_.search->TakeHits()) {
    matches.hits.emplace_back().hit = std::move(hit);
    pass_.bytes += BytesOf(matches.hits.back());
  }
  pass_.search.reset();
  // KNN needs its documents for their final order.
  const bool needs_documents = !request_->no_content || request_->nearest || request_->with_scores;
  pass_.loaded = needs_documents ? FirstShown(*request_) : matches.hits.size();
  matches.is_behind = IsBehind(context);
  for (uint32_t partition = 0; partition < pass_.tallies.size(); ++partition) {
    if (pass_.tallies[partition].matches != 0)
      matches.tallies[partition] = pass_.tallies[partition];
  }
  // Only a count can be for FT.INFO.
  if (request_->wanted() != 0) return;
  for (const auto& [slot, count] : index.failures())
    matches.tallies[context.ring->PartitionOf(slot)].failures += count;
}

bool LocalSearch::IsInMemory(NodeContext* context, const Position& position) {
  constexpr size_t kReadTogether = 256;
  if (passes_ > kMostSlicedPasses || pass_.loaded < pass_.warm ||
      !context->replica.IsCold(position, Reach::kOutline))
    return true;
  const std::vector<FoundDocument>& hits = pass_.matches.hits;
  const size_t end = std::min(hits.size(), pass_.loaded + kReadTogether);
  const bool is_read = ticket_.IsReady(context->replica.disk_reads(), [&] {
    std::vector<Stretch> records;
    for (size_t i = pass_.loaded; i < end; ++i)
      records.push_back(Stretch::Of(context->Locate(question_.db, hits[i].hit.key).position));
    return records;
  });
  if (is_read) pass_.warm = end;
  return is_read;
}

std::unique_ptr<DocumentTrial> LocalSearch::Load(NodeContext* context, const KeyRef& key) const {
  StoredVersion version;
  if (!context->replica.Load(key, &version)) return nullptr;
  return std::make_unique<DocumentTrial>(&*request_, std::string(key.bytes),
                                         std::move(version.object), pass_.view);
}

// Most hits of the last pass are hits again. Once they are loaded, a write cannot spoil this pass.
void LocalSearch::LoadEarly(Turn* turn, const std::vector<FoundDocument>& likely) {
  Turn extra{.context = turn->context, .work = kEarlyWork};
  for (size_t i = 0; i < likely.size() && extra.work > 0; ++i) {
    const KeyRef key = turn->context->Locate(question_.db, likely[i].hit.key);
    if (turn->context->replica.IsCold(key.position, Reach::kOutline)) continue;
    const auto trial = Load(turn->context, key);
    if (trial && extra.Finish(trial.get()) && trial->test() == DocumentTest::kMatch)
      pass_.early.emplace(key.bytes, trial->TakeFound());
  }
}

MatchesStatus LocalSearch::LoadContents(Turn* turn, const KeptIndex& index) {
  NodeContext* const context = turn->context;
  for (auto& hits = pass_.matches.hits; pass_.loaded < hits.size(); ++pass_.loaded) {
    if (!MayWork(turn)) return MatchesStatus::kWorks;
    const KeyRef key = context->Locate(question_.db, hits[pass_.loaded].hit.key);
    if (!IsInMemory(context, key.position)) {
      turn->WakeIn(ReadTicket::kPollUs);
      return MatchesStatus::kWorks;
    }
    auto early = pass_.early.extract(hits[pass_.loaded].hit.key);
    if (!early && !pass_.trial && index.HasChanged(key.position)) {
      CODE_PROBE(context, "search/hit-changes-at-home");
      std::partition(hits.begin(), hits.end(), [&](const FoundDocument& one) {
        return index.HasChanged(context->Locate(question_.db, one.hit.key).position);
      });
      pass_.lease.reset();
      turn->WakeIn(0);
      return MatchesStatus::kWorks;
    }
    if (!early && !pass_.trial) pass_.trial = Load(context, key);
    while (pass_.trial && !turn->Finish(pass_.trial.get())) {
      if (!MayWork(turn)) return MatchesStatus::kWorks;
    }
    const auto trial = std::move(pass_.trial);
    if (!early && (!trial || trial->test() != DocumentTest::kMatch)) return MatchesStatus::kRefused;
    hits[pass_.loaded] = early ? std::move(early.mapped()) : trial->TakeFound();
    pass_.bytes += BytesOf(hits[pass_.loaded]);
    if (pass_.bytes > turn->context->options.budgets.FoundDocuments())
      return MatchesStatus::kTooLarge;
  }
  pass_.lease.reset();
  barrier_ = turn->StartBarrier(question_.db);
  return MatchesStatus::kWorks;
}

Matches LocalSearch::TakeMatches(MatchesStatus status) {
  Matches matches = status == MatchesStatus::kDone ? std::move(pass_.matches) : Matches();
  if (const KeptIndex* const index = catalog_->Find({question_.db, question_.name})) {
    matches.figures = index->Status().figures;
    matches.is_inherited = index->is_inherited();
  }
  if (question_.readable) matches.figures.last_failure = matches.figures.last_failed_key = "";
  return matches;
}

}  // namespace cartwheel::searching
