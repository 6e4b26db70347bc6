#include "cluster/search/client_search.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/search/scoring.h"

namespace cartwheel::searching {
namespace {

// If replicas differ about at most so many matches, the coordinator counts them one by one.
constexpr uint32_t kMostRecounted = 1000;

}  // namespace

ClientSearch::ClientSearch(const Uses& uses, uint64_t client, SearchOperation&& operation,
                           std::optional<SearchRound> round, Role role)
    : uses_(uses),
      turn_(uses.turn),
      context_(turn_->context),
      operation_(std::move(operation)),
      round_(std::move(round)),
      role_(role),
      began_us_(turn_->now_us),
      answer_{client, 0, Done{}} {}

std::optional<Answer> ClientSearch::Advance() {
  for (Stage before = Stage::kEnded; std::exchange(before, stage_) != stage_;) Step();
  if (used_) uses_.catalog->NoteUse(*used_, turn_->step.now.mono_us);
  if (stage_ != Stage::kEnded && request_.timeout_ms != 0) {
    const int64_t left_us = began_us_ + int64_t{request_.timeout_ms} * 1000 - turn_->now_us;
    turn_->WakeIn(left_us);
    if (left_us <= 0) End(Outcome::kRefused, "Timeout limit was reached");  // Redis's words
  }
  if (stage_ != Stage::kEnded) return std::nullopt;
  return std::move(answer_);
}

template <typename Result>
Result* ClientSearch::Await() {
  if (!pending_->has_value()) return nullptr;
  Answer& answer = **pending_;
  answer_.after = std::max(answer_.after, answer.after);
  answer_.sloppy = answer_.sloppy || answer.sloppy;
  auto* const result = std::get_if<Result>(&answer.result);
  if (result == nullptr) Fail(std::move(answer.result));
  return result;
}

void ClientSearch::Step() {
  switch (stage_) {
    case Stage::kNew: return LookUp();
    case Stage::kLooksUp:
      if (auto* const read = Await<ReadAnswer>()) OnDefinitions(&read->object);
      return;
    case Stage::kAwaitsEnd: return AwaitEnd();
    case Stage::kWrites:
      if (const auto* const written = Await<ProgramAnswer>()) OnWritten(written->outcome.reply);
      return;
    case Stage::kRefreshes:
      if (uses_.catalog->reads() >= refreshed_) End(Outcome::kDone);
      return;
    case Stage::kFindsHome:
      if (Await<CountAnswer>() != nullptr) Ask();
      return;
    case Stage::kAsks: return AwaitMatches();
    case Stage::kTests: return AwaitTests();
    case Stage::kEnded: return;
  }
}

void ClientSearch::End(Outcome outcome, std::string error) {
  CHECK(stage_ != Stage::kEnded);
  findings_.outcome = outcome;
  findings_.error = std::move(error);
  answer_.result = SearchAnswer{std::make_shared<SearchFindings>(std::move(findings_))};
  stage_ = Stage::kEnded;
}

void ClientSearch::Fail(decltype(Answer::result) failure) {
  answer_.result = std::move(failure);
  stage_ = Stage::kEnded;
}

void ClientSearch::EndTooLarge() {
  is_too_large_ = true;
  End(Outcome::kRefused,
      fmt::format("ERR the documents of this {} are too large: {}. They may take {} MiB",
                  round_ ? "aggregation" : "search",
                  round_ ? "load less" : "use a lower LIMIT, RETURN or NOCONTENT",
                  context_->options.budgets.FoundDocuments() / kMiB));
}

// --- the definitions ---

void ClientSearch::LookUp() {
  set_.reset();
  // R has no effect in a strict database.
  const auto majority = static_cast<uint8_t>(context_->ring->n() / 2 + 1);
  const uint8_t r = context_->state->IsStrict(operation_.db) ? majority : operation_.r;
  pending_ = turn_->Start({0, ReadOperation{KeyOfDefinitions(), r}});
  looked_us_ = turn_->now_us;
  stage_ = Stage::kLooksUp;
}

// Otherwise a client could find half of the documents, or lose those of its next index.
void ClientSearch::AwaitEnd() {
  if (turn_->now_us - began_us_ >= kMostSearchUs) {
    return End(Outcome::kRefused,
               "BUSY this temporary index has expired, and its documents are still being deleted");
  }
  const int64_t left_us = looked_us_ + turn_->PollUs() - turn_->now_us;
  left_us > 0 ? turn_->WakeIn(left_us) : LookUp();
}

void ClientSearch::OnDefinitions(Object* object) {
  Key name{operation_.db, operation_.name};
  const Key* const only = searches() ? &name : nullptr;
  auto definitions = DefinitionsIn(*turn_, object, only);
  const bool is_index = definitions && definitions->contains(name);
  const auto aliases = is_index && searches() ? Aliases() : AliasesIn(*turn_, object, only);
  const bool is_alias = !is_index && aliases && aliases->contains(name);
  if (is_alias) name.bytes = aliases->at(name);
  if (is_alias && searches()) definitions = DefinitionsIn(*turn_, object, only);
  if (!definitions || !aliases)
    return Fail(
        Status{ErrorCode::kBusy, "a page of the indexes' definitions is damaged: try again"});
  const bool exists = definitions->contains(name);
  const bool is_ending = exists && IsEnding(definitions->at(name));
  if (role_ == Role::kExpires && !is_ending) return End(Outcome::kNoIndex);
  if (role_ == Role::kUses && is_ending && (searches() || operation_.verb == Verb::kCreate)) {
    stage_ = Stage::kAwaitsEnd;
    return;
  }
  if (role_ == Role::kUses && !uses_.catalog->temporary().empty()) used_ = name;
  if (operation_.verb == Verb::kList) return List(name, *definitions);
  if (changes_alias()) return ChangeAlias(*definitions, *aliases);
  if (operation_.verb == Verb::kCreate && is_alias)
    return End(Outcome::kRefused, "ERR an alias has this name: send FT.ALIASDEL first");
  if (operation_.verb == Verb::kCreate && exists) return End(Outcome::kExists);
  if ((searches() || operation_.verb == Verb::kDrop) && !exists) return End(Outcome::kNoIndex);
  searches() ? Prepare(definitions->at(name)) : Change(name, *definitions, *aliases);
}

void ClientSearch::List(const Key& name, const Definitions& definitions) {
  for (const auto& [other, stored] : definitions) {
    if (other.db == name.db) findings_.names.push_back(other.bytes);
    if (other == name) findings_.definition = DecodeIndexDefinition(stored).value_or(nullptr);
  }
  End(Outcome::kDone);
}

// Clients compare the words of the errors without a code.
void ClientSearch::ChangeAlias(const Definitions& definitions, const Aliases& aliases) {
  const Key alias{operation_.db, operation_.name};
  if (operation_.verb == Verb::kDeleteAlias)
    return Write({"hdel", std::string(kIndexesKey), FieldOfAlias(alias)});
  const std::string& index = operation_.words.at(0);
  if (!definitions.contains({alias.db, index}))
    return End(Outcome::kRefused, "Unknown index name (or name is an alias itself)");
  if (definitions.contains(alias)) return End(Outcome::kRefused, "ERR an index has this name");
  if (alias.bytes.size() > kMostAliasBytes ||
      (aliases.size() >= kMostAliases && !aliases.contains(alias))) {
    return End(Outcome::kRefused, fmt::format("ERR a ring has at most {} aliases, of {} bytes each",
                                              kMostAliases, kMostAliasBytes));
  }
  Write({operation_.verb == Verb::kAddAlias ? "hsetnx" : "hset", std::string(kIndexesKey),
         FieldOfAlias(alias), index});
}

void ClientSearch::Change(const Key& index, const Definitions& definitions,
                          const Aliases& aliases) {
  const bool creates = operation_.verb == Verb::kCreate;
  if (creates && definitions.size() >= kMostIndexes) {
    return End(Outcome::kRefused,
               fmt::format("ERR a ring has at most {} indexes: drop one first", kMostIndexes));
  }
  std::vector<std::string> words{creates ? "hsetnx" : "hdel", std::string(kIndexesKey)};
  if (operation_.verb == Verb::kDropAll) {
    for (const auto& [name, stored] : definitions) {
      if (operation_.db == kAllDbs || operation_.db == name.db)
        words.push_back(FieldOfIndex(name.db, name.bytes));
    }
    if (words.size() == 2) return End(Outcome::kDone);
  } else {
    words.push_back(FieldOfIndex(index.db, index.bytes));
    if (creates) words.push_back(operation_.words.at(0));
  }
  for (const auto& [alias, target] : aliases) {
    const bool goes = operation_.verb == Verb::kDropAll || target == index.bytes;
    if (!creates && goes && (operation_.db == kAllDbs || operation_.db == alias.db))
      words.push_back(FieldOfAlias(alias));
  }
  Write(words);
}

void ClientSearch::Write(const std::vector<std::string>& words) {
  pending_ = StartOnDefinitions(turn_, operation_, words);
  stage_ = Stage::kWrites;
}

void ClientSearch::OnWritten(const std::string& reply) {
  if (reply.starts_with('-')) return End(Outcome::kRefused, reply.substr(1, reply.size() - 3));
  if (changes_alias()) {
    if (reply != ":0\r\n" || operation_.verb == Verb::kUpdateAlias) return End(Outcome::kDone);
    return End(Outcome::kRefused, operation_.verb == Verb::kAddAlias ? "Alias already exists"
                                                                     : "Alias does not exist");
  }
  if (reply == ":0\r\n" && operation_.verb != Verb::kDropAll)
    return End(operation_.verb == Verb::kCreate ? Outcome::kExists : Outcome::kNoIndex);
  refreshed_ = uses_.catalog->Refresh(true);
  turn_->WakeIn(0);
  stage_ = Stage::kRefreshes;
}

// --- a query ---

void ClientSearch::Prepare(const std::string& stored) {
  const KeptIndex* const own = uses_.catalog->Find({operation_.db, operation_.name});
  const SearchResult<SharedDefinition> definition =
      own != nullptr && own->definition()->IsStoredAs(stored) ? own->definition()
                                                              : DecodeIndexDefinition(stored);
  if (!definition) return End(Outcome::kRefused, definition.error());
  findings_.definition = *definition;
  if (operation_.verb > Verb::kQuery) return End(Outcome::kDone);
  findings_.hits.clear();
  question_.round = round_;
  question_.db = operation_.db;
  question_.name = (*definition)->name;
  if (question_.definition != (*definition)->hash) question_.basis.reset();
  question_.definition = (*definition)->hash;
  question_.readable = operation_.readable;
  question_.words = operation_.words;
  if (operation_.verb == Verb::kInfo) question_.words = {"*", "LIMIT", "0", "0"};
  SearchResult<SearchRequest> request = question_.Parse(*definition);
  if (!request) return End(Outcome::kRefused, std::move(request.error()));
  request_ = *std::move(request);
  PlanScores(&question_, &request_);
  question_.most = request_.wanted();
  rest_.reset();
  if (request_.offset + request_.limit > kMostSearchResults) {
    if (!request_.nearest && request_.limit != 0) rest_ = {request_.offset, request_.limit};
    PlanRound(std::nullopt);
  }
  epoch_ = context_->epoch();
  question_.is_strict = context_->state->StrictModeOf(operation_.db) != StrictMode::kOff;
  if (!question_.is_strict) return Ask();
  // The barrier waits for an election, a switch or a flush.
  pending_ = turn_->StartBarrier(operation_.db);
  stage_ = Stage::kFindsHome;
}

// A round that lies before the page reads only its last hit, after which the next one begins.
void ClientSearch::PlanRound(std::optional<SearchHit> after) {
  if (!rest_) return;
  const uint32_t offset = std::min(rest_->offset, kMostSearchResults - 1);
  request_.Narrow({offset, std::min(rest_->limit, kMostSearchResults - offset), std::move(after)});
  question_.round = request_.round;
  question_.most = request_.wanted();
}

NodeId ClientSearch::Home() const {
  const strict::Database* const database = uses_.strict->Find(operation_.db);
  return database != nullptr ? database->election().home().node : 0;
}

void ClientSearch::Ask() {
  home_ = Home();
  hoped_us_ = turn_->now_us;
  candidates_.reset();
  set_.emplace(context_, uses_.exchange, question_, operation_.r, home_);
  stage_ = Stage::kAsks;
}

void ClientSearch::AwaitMatches() {
  using State = CoveringSet::State;
  const bool is_late = turn_->now_us - began_us_ >= kMostSearchUs;
  const bool is_outdated = epoch_ != context_->epoch() || home_ != Home();
  if (is_outdated && !is_late) {
    CODE_PROBE(context_, "search/ring-changes-under-query");
    return LookUp();
  }
  const State state = is_outdated ? State::kWorks : set_->Advance();
  CODE_PROBE_IF(context_, "search/query-awaits-build", state == State::kBuilds);
  if (state == State::kCovered) return OnCovered();
  if (state == State::kTooLarge) return EndTooLarge();
  if (is_late) {
    return End(Outcome::kRefused,
               fmt::format("BUSY the search has not ended in {} s: if INFO shows that an index "
                           "is being built, try again later",
                           kMostSearchUs / 1'000'000));
  }
  turn_->WakeIn(turn_->PollUs());
  if (state == State::kWorks) hoped_us_ = turn_->now_us;
  // A replica that lacks memory looks for room when it is asked, so it gets a second question.
  const int64_t patience_us =
      state == State::kPastMemory ? 2 * turn_->PollUs() : context_->timeouts.ReplicaUs();
  if (turn_->now_us - hoped_us_ >= patience_us) OnStalled(state);
}

void ClientSearch::OnStalled(CoveringSet::State state) {
  using State = CoveringSet::State;
  constexpr int kMostStalls = 3;
  // Some clients name new keys by the count of documents. So a restart must not lower that count.
  const bool rebuilds = std::ranges::any_of(set_->askings(), [](const auto& asking) {
    return asking->Says(MatchesStatus::kBuilds) && asking->matches.is_inherited;
  });
  if (operation_.verb == Verb::kInfo && state != State::kLacks && !rebuilds) {
    CoveringSet::Sums sums = set_->Sum();
    findings_.figures = std::move(sums.figures);
    return Show(sums.matches, {});
  }
  if (state == State::kPastMemory) {
    return End(
        Outcome::kRefused,
        "OOM this index does not fit into half of 'maxmemory' or of the container's "
        "limit, which all indexes share: raise it, delete keys, or drop an index without DD");
  }
  if (state == State::kBuilds) {
    hoped_us_ = turn_->now_us;
    return;
  }
  // The index may have been dropped, or a strict database may need a new home.
  if (++stalls_ < kMostStalls) return LookUp();
  ++context_->counters.no_quorum;
  Fail(set_->lack());
}

void ClientSearch::OnCovered() {
  if (question_.asks_for_counts) {
    AdoptCounts(*set_, &question_, &request_);
    Ask();
    return AwaitMatches();
  }
  CoveringSet::Sums sums = set_->Sum();
  findings_.figures = std::move(sums.figures);
  answer_.after = context_->replica.disk().sequences().applied;
  answer_.sloppy = answer_.sloppy || set_->is_sloppy();
  if (question_.is_strict)
    return Show(sums.matches, std::move(set_->askings().front()->matches.hits));
  const bool has_more = std::ranges::any_of(
      set_->askings(), [](const auto& asking) { return asking->matches.has_more; });
  if (sums.is_disputed && has_more && sums.matches <= kMostRecounted &&
      question_.most < kMostRecounted) {
    CODE_PROBE(context_, "search/total-recounted");
    question_.most = kMostRecounted;
    Ask();
    return turn_->WakeIn(0);
  }
  candidates_.emplace(*set_, &request_, sums.matches);
  set_.reset();
  stage_ = Stage::kTests;
}

void ClientSearch::AwaitTests() {
  switch (candidates_->Advance(turn_, operation_.db, operation_.r, &answer_)) {
    case Candidates::State::kReads: return;
    case Candidates::State::kSettled: return Show(candidates_->Total(), candidates_->TakeBest());
    case Candidates::State::kTooLarge: return EndTooLarge();
    case Candidates::State::kFailed: return Fail(std::move(answer_.result));
    case Candidates::State::kTooFew: break;
  }
  if (question_.most == kMostListedHits) {
    return End(Outcome::kRefused,
               "TRYAGAIN the replicas differ in too many matches: wait for their repair");
  }
  CODE_PROBE(context_, "search/more-hits-asked");
  question_.most = std::min(4 * question_.most, kMostListedHits);
  Ask();
}

void ClientSearch::Show(uint64_t matches, std::vector<FoundDocument> best) {
  const uint64_t total = CutSearchPage(request_, matches, &best);
  if (!request_.round.after) findings_.total = total;
  findings_.no_content = request_.no_content;
  findings_.with_scores = request_.with_scores;
  std::optional<SearchHit> last;
  if (rest_ && best.size() == request_.limit) last = best.back().hit;
  if (rest_) {
    if (rest_->offset >= kMostSearchResults) best.clear();
    rest_->offset -= std::min(rest_->offset, kMostSearchResults);
    rest_->limit -= static_cast<uint32_t>(best.size());
    for (const FoundDocument& found : best) rest_->bytes += sizeof(found) + BytesOf(found);
    if (rest_->bytes > context_->options.budgets.FoundDocuments()) return EndTooLarge();
  }
  for (FoundDocument& found : best)
    findings_.hits.push_back({std::move(found.hit.key), std::move(found.contents), found.score});
  if (!rest_ || !last || rest_->limit == 0) return End(Outcome::kDone);
  PlanRound(std::move(last));
  Ask();
  turn_->WakeIn(0);
}

}  // namespace cartwheel::searching
