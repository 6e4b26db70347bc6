#include "cluster/search/index_expiry.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/text.h"
#include "cluster/api/hybrid_clock.h"
#include "commands/program_call.h"
#include "commands/programs.h"

namespace cartwheel::searching {
namespace {

constexpr size_t kMostRunningExpiries = 8;
constexpr size_t kMostOpenDeletions = 128;
constexpr uint64_t kLeastExpiryPage = 500;
constexpr int64_t kIdleLookUs = 250'000;
constexpr int64_t kExpiryRetryUs = 1'000'000;

// The others may be cut off, and may still serve the index.
bool HearsMajorityOfEachSite(const NodeContext& context) {
  std::array<int, kMostSites> lead = {};
  const std::vector<Member>& members = context.whole().members;
  for (const Member& member : members)
    lead[member.site] += context.liveness.IsAlive(member.id) ? 1 : -1;
  return std::ranges::all_of(members, [&](const Member& member) { return lead[member.site] > 0; });
}

bool IsFirstLiveMember(const NodeContext& context) {
  for (const Member& member : context.whole().members) {
    if (member.status == MemberStatus::kNormal && context.liveness.IsAlive(member.id))
      return member.id == context.self();
  }
  return false;
}

}  // namespace

int64_t IdleUsOf(const IdleCall& call, const NodeContext& context, Catalog* catalog,
                 int64_t mono_us) {
  const KeptIndex* const index = catalog->Find(call.index);
  if (index == nullptr || index->definition()->hash != call.definition) return 0;
  int64_t used_us = index->use.last_us;
  for (const NodeId node : call.silent) used_us = std::max(used_us, context.liveness.HeardUs(node));
  return std::max<int64_t>(mono_us - used_us, 0);
}

// Clients wait from the mark on. So a first search tries whether the documents can be found.
IndexExpiry::IndexExpiry(const ClientSearch::Uses& uses, const KeptIndex& index)
    : uses_(uses),
      turn_(uses.turn),
      name_{index.db(), index.definition()->name},
      definition_(index.definition()),
      call_{name_, definition_->hash},
      round_{.limit = kLeastExpiryPage, .is_by_key = true} {
  if (index.use.is_ending) {
    NoteEnd(index.use.ended_ms != 0 ? index.use.ended_ms : turn_->step.now.wall_ms);
    FindPage();
  } else {
    Search(Stage::kTries, SearchOperation::Verb::kInfo, ClientSearch::Role::kTriesExpiry);
  }
}

bool IndexExpiry::Advance() {
  for (Stage before = Stage::kEnded; std::exchange(before, stage_) != stage_;) Step();
  return stage_ == Stage::kEnded;
}

void IndexExpiry::Step() {
  switch (stage_) {
    case Stage::kTries:
      if (AwaitSearch()) AskMembers();
      return;
    case Stage::kAsks: return AwaitMembers();
    case Stage::kMarks: return AwaitMark();
    case Stage::kFinds:
      if (const auto page = AwaitSearch()) TakePage(page.get());
      return;
    case Stage::kDeletes: return Delete();
    case Stage::kDrops:
      if (AwaitSearch()) stage_ = Stage::kEnded;
      return;
    case Stage::kEnded: return;
  }
}

void IndexExpiry::Search(Stage stage, SearchOperation::Verb verb, ClientSearch::Role role) {
  search_.emplace(uses_, 0, SearchOperation{verb, 0, 0, name_.db, name_.bytes, {"*", "NOCONTENT"}},
                  stage == Stage::kFinds ? std::optional(round_) : std::nullopt, role);
  stage_ = stage;
}

std::shared_ptr<SearchFindings> IndexExpiry::AwaitSearch() {
  const std::optional<Answer> answer = search_->Advance();
  if (!answer) return nullptr;
  search_.reset();
  const auto* const found = std::get_if<SearchAnswer>(&answer->result);
  if (found != nullptr && found->findings->outcome == SearchFindings::Outcome::kDone &&
      !found->findings->figures.is_past_memory)
    return found->findings;
  stage_ = Stage::kEnded;
  return nullptr;
}

void IndexExpiry::AskMembers() {
  const NodeContext& context = *turn_->context;
  stage_ = HearsMajorityOfEachSite(context) ? Stage::kAsks : Stage::kEnded;
  if (stage_ == Stage::kEnded) return;
  for (const Member& member : context.whole().members) {
    if (!context.liveness.IsAlive(member.id)) call_.silent.push_back(member.id);
  }
  for (const Member& member : context.whole().members) {
    if (member.id != context.self() && context.liveness.IsAlive(member.id))
      askings_.push_back(uses_.exchange->AskForReply(member.id, call_.Encode()));
  }
  asked_us_ = turn_->step.now.mono_us;
}

void IndexExpiry::AwaitMembers() {
  const int64_t now_us = turn_->step.now.mono_us;
  // An old answer says nothing about the time since.
  if (now_us - asked_us_ > turn_->context->timeouts.ReplicaUs()) {
    stage_ = Stage::kEnded;
    return;
  }
  if (!std::ranges::all_of(askings_, &Asking::is_done)) return turn_->WakeIn(turn_->PollUs());
  int64_t idle_us = IdleUsOf(call_, *turn_->context, uses_.catalog, now_us);
  for (const auto& asking : askings_) idle_us = std::min(idle_us, DecodeIdleReply(asking->reply));
  if (idle_us < definition_->idle_us) {
    uses_.catalog->NoteUse(name_, now_us - idle_us);
    stage_ = Stage::kEnded;
    return;
  }
  NoteEnd(turn_->step.now.wall_ms);
  mark_ = StartOnDefinitions(
      turn_, {.db = name_.db},
      {"hsetex", std::string(kIndexesKey), "FXX", "FIELDS", "1",
       FieldOfIndex(name_.db, name_.bytes), WithForm(definition_->stored, IndexForm::kEnding)});
  stage_ = Stage::kMarks;
}

void IndexExpiry::NoteEnd(int64_t wall_ms) {
  ended_ms_ = wall_ms;
  if (KeptIndex* const index = uses_.catalog->Find(name_)) index->use.ended_ms = wall_ms;
}

void IndexExpiry::AwaitMark() {
  if (!mark_->has_value()) return;
  const auto* const written = std::get_if<ProgramAnswer>(&(*mark_)->result);
  if (written == nullptr || written->outcome.reply != ":1\r\n") {
    stage_ = Stage::kEnded;
    return;
  }
  std::string text = "the temporary search index ";
  AppendQuoted(Shown(name_.bytes), &text);
  turn_->step.effects->log.push_back(
      {LogLevel::kNotice, text + " of database " + std::to_string(name_.db) +
                              " was idle for its time: deleting it with its documents"});
  FindPage();
}

// The pages go by key, so a key that a client writes again is not deleted twice.
void IndexExpiry::FindPage() {
  Search(Stage::kFinds, SearchOperation::Verb::kQuery, ClientSearch::Role::kExpires);
}

void IndexExpiry::TakePage(SearchFindings* page) {
  is_last_page_ = page->hits.size() < round_.limit;
  if (!is_last_page_) round_.after = SearchHit{"", page->hits.back().key};
  // Each page costs a pass over the index.
  round_.limit = static_cast<uint32_t>(
      std::clamp<uint64_t>(page->total / 100, round_.limit, kMostSearchResults));
  for (SearchFindings::Hit& hit : page->hits) keys_.push_back(std::move(hit.key));
  stage_ = Stage::kDeletes;
}

Pending IndexExpiry::DeleteIfOld(const Key& key, const Object& document) {
  if (HybridClock::ToWall(document.LatestTime()) >= ended_ms_) return nullptr;
  ProgramCall call;
  call.transaction = true;
  const View view = turn_->context->ViewOf(key.db, turn_->step.now).ForClients();
  call.watched.push_back({key, WatchedVersion(document, view)});
  call.commands.push_back({key.db, FindProgram("del"), {"del", key.bytes}});
  std::string bytes;
  EncodeCall(call, &bytes);
  return turn_->Start({0, ProgramOperation{key, std::move(bytes)}});
}

void IndexExpiry::Delete() {
  for (; !deletions_.empty() && deletions_.front().second->has_value(); deletions_.pop_front()) {
    const auto& [key, pending] = deletions_.front();
    const auto* const answer = std::get_if<ProgramAnswer>(&(*pending)->result);
    if (answer == nullptr) {
      stage_ = Stage::kEnded;
      return;
    }
    if (answer->outcome.changed) turn_->deleted.push_back(key);
  }
  for (; !reads_.empty() && reads_.front().second->has_value(); reads_.pop_front()) {
    const auto& [key, pending] = reads_.front();
    const auto* const answer = std::get_if<ReadAnswer>(&(*pending)->result);
    if (answer == nullptr) {
      stage_ = Stage::kEnded;
      return;
    }
    if (Pending deletion = DeleteIfOld(key, answer->object))
      deletions_.emplace_back(key, std::move(deletion));
  }
  for (;
       !keys_.empty() && reads_.size() + deletions_.size() < kMostOpenDeletions && turn_->MayWork();
       keys_.pop_back()) {
    Key key{name_.db, std::move(keys_.back())};
    Pending pending = turn_->Start({0, ReadOperation{key}});
    reads_.emplace_back(std::move(key), std::move(pending));
    turn_->Spend(8 * kWriteElementWork);
  }
  if (!keys_.empty() || !reads_.empty() || !deletions_.empty()) return;
  if (!is_last_page_) return FindPage();
  Search(Stage::kDrops, SearchOperation::Verb::kDrop, ClientSearch::Role::kExpires);
}

void IndexExpiries::StartDue() {
  const int64_t now_us = uses_.turn->step.now.mono_us;
  look_us_ = now_us + kIdleLookUs;
  if (!uses_.turn->has_data || !IsFirstLiveMember(*uses_.turn->context)) return;
  for (const KeptIndex* const index : uses_.catalog->temporary()) {
    if (running_.size() == kMostRunningExpiries) return;
    const KeptIndex::Use& use = index->use;
    const bool is_due = use.is_ending || now_us - use.last_us >= index->definition()->idle_us;
    if (is_due && use.retry_us <= now_us &&
        std::ranges::count(running_, Key{index->db(), index->definition()->name},
                           &IndexExpiry::name) == 0)
      running_.emplace_back(uses_, *index);
  }
}

void IndexExpiries::Work() {
  const int64_t now_us = uses_.turn->step.now.mono_us;
  if (look_us_ <= now_us) StartDue();
  running_.remove_if([&](IndexExpiry& expiry) {
    if (!expiry.Advance()) return false;
    if (KeptIndex* const index = uses_.catalog->Find(expiry.name()))
      index->use.retry_us = now_us + kExpiryRetryUs;
    look_us_ = now_us;  // another one may wait for this place
    return true;
  });
  uses_.turn->WakeIn(look_us_ - now_us);
}

}  // namespace cartwheel::searching
