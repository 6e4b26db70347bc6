#include "cluster/sites/held_answers.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

#include "base/check.h"
#include "cluster/ring/site_changes.h"
#include "cluster/ring/sites.h"
#include "cluster/sites/home/operations.h"
#include "cluster/sites/unchanged_keys.h"
#include "commands/collections/put_back.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kHeldPollUs = 10'000;
constexpr int kMostFailedPasses = 5;

bool HasWritten(const Answer& answer) {
  if (const auto* const ran = std::get_if<ProgramAnswer>(&answer.result))
    return ran->outcome.changed;
  if (const auto* const removal = std::get_if<DeleteAnswer>(&answer.result))
    return removal->deleted;
  return std::holds_alternative<PutAnswer>(answer.result);
}

// Only its reply has the element. An error in its place, or a crash during the wait, would lose it.
bool IsBlockingPop(const ClientOp& op) {
  return MayBlock(op) && TakesElementsAway(std::get<ProgramOperation>(op.operation).call);
}

}  // namespace

bool HeldAnswers::Note(const NodeStep& step, const ClientOp& op) {
  if (op.id == kNobody) return true;
  Held held{.began_us = step.now.mono_us, .sites = op.sites, .db = DatabaseOf(op).value_or(0)};
  const auto* const change = std::get_if<SitesOperation>(&op.operation);
  if (change != nullptr && change->change == SitesOperation::Change::kHome) {
    held.kind = Held::Kind::kHome;
    held.db = change->db;
    held.site = change->site;
  } else if (std::holds_alternative<RepairOperation>(op.operation)) {
    held.kind = Held::Kind::kRepair;
  } else if (op.sites <= 1 || !MayWrite(op) || IsBlockingPop(op)) {
    return true;
  }
  const auto reached = 1 + std::ranges::count_if(*links_, [](const auto& entry) {
                         return entry.second.site.takes_writes() && !entry.second.site.IsSilent();
                       });
  if (held.kind == Held::Kind::kWrite && reached < op.sites) {
    step.effects->answers.push_back(
        {op.id, 0, NoQuorum{kOfReachedSites, op.sites, static_cast<uint8_t>(reached)}});
    return false;
  }
  // The node's own databases hold scripts, which clients load again and again.
  if (held.kind == Held::Kind::kWrite && held.db < kSelectableDatabases) {
    if (const auto* const removal = std::get_if<DeleteOperation>(&op.operation)) {
      held.key = removal->key;
      held.r = removal->r;
      held.w = removal->w;
    } else if (const auto* const program = std::get_if<ProgramOperation>(&op.operation)) {
      held.key = program->key;
      held.call = program->call;
    }
  }
  noted_.try_emplace(op.id, std::move(held));
  return true;
}

uint8_t HeldAnswers::Forget(uint64_t client) {
  const auto node = noted_.extract(client);
  return node.empty() ? 0 : node.mapped().sites;
}

void HeldAnswers::Collect(const NodeStep& step) {
  const auto is_noted = [this](const Answer& answer) { return noted_.contains(answer.id); };
  if (noted_.empty() || std::ranges::none_of(step.effects->answers, is_noted)) return;
  std::vector<Held> taken;
  std::vector<Answer> others;
  for (Answer& answer : step.effects->answers) {
    auto node = noted_.extract(answer.id);
    const bool has_run = std::holds_alternative<ProgramAnswer>(answer.result) ||
                         std::holds_alternative<DeleteAnswer>(answer.result);
    const bool is_held = !node.empty() && (HasWritten(answer) || (has_run && node.mapped().key) ||
                                           std::holds_alternative<Done>(answer.result) ||
                                           std::holds_alternative<RepairAnswer>(answer.result));
    (is_held ? taken.emplace_back(std::move(node.mapped())).answer : others.emplace_back()) =
        std::move(answer);
  }
  step.effects->answers = std::move(others);
  for (Held& held : taken) Hold(step, std::move(held));
  if (!taken.empty()) Release(step);
}

void HeldAnswers::Hold(const NodeStep& step, Held held) {
  const int64_t now_us = step.now.mono_us;
  const uint64_t request = context_->NewOperation();
  if (held.kind == Held::Kind::kRepair) {
    std::vector<uint32_t> all(context_->ring->partition_count());
    std::iota(all.begin(), all.end(), 0U);
    // A new site has no writes of its own, and compares with nobody.
    const Site* const own = SiteNumbered(context_->whole(), context_->site);
    const bool compares = own != nullptr && own->status != SiteStatus::kJoining;
    for (auto& [number, link] : *links_) {
      if (compares && link.site.takes_writes() && !link.site.IsSilent()) {
        held.demands[number] = link.comparer.Demand(all);
      }
    }
  } else if (held.kind == Held::Kind::kHome) {
    held.until_us = now_us + 2000 * context_->options.node_timeout_ms;
  } else {
    held.until_us = now_us + 2 * context_->timeouts.ReplicaUs();
  }
  Held& kept = held_.emplace(request, std::move(held)).first->second;
  if (kept.kind == Held::Kind::kWrite) AskSpreaders(step, request, &kept);
}

void HeldAnswers::AskSpreaders(const NodeStep& step, uint64_t request, Held* held) {
  const bool has_written = HasWritten(held->answer);
  const NodeId spreader = SpreaderOf(*held);
  if (context_->whole().Find(spreader) != nullptr) held->asked = {spreader};
  std::string keys;
  if (held->key && strict_->Find(held->db) == nullptr) {
    const uint16_t slot = context_->SlotOf(*held->key);
    // A program's home has merged what it has read, unless it is a fallback.
    const bool has_copy = !held->call.view().empty() && context_->Holds(slot, spreader);
    if (has_copy || !has_written) keys = UnchangedKeys(*held->key, held->call.view(), has_written);
    if (!has_copy && !has_written) {
      // Any one of the R replicas may have had the version that the command has seen.
      held->asked.clear();
      std::ranges::copy_if(context_->ring->Replicas(slot), std::back_inserter(held->asked),
                           [this](NodeId node) { return context_->liveness.IsAlive(node); });
    }
  }
  if (held->asked.empty()) held->confirmed = 1;  // the home has died, and its queues with it
  const SitesRequest message{request,
                             context_->epoch(),
                             context_->StampOf({held->began_us, 0}),
                             held->sites,
                             held->db,
                             !keys.empty(),
                             !has_written,
                             keys};
  for (const NodeId node : held->asked) {
    if (node != context_->self()) step.Request(node, message);
  }
  // The step's own frame is another message.
  if (Contains(held->asked, context_->self()))
    Serve({step.now, step.effects}, context_->self(), message);
}

void HeldAnswers::OnRequest(const NodeStep& step, NodeId from, const SitesRequest& request) {
  Serve(step, from, request);
  Release(step);
}

void HeldAnswers::Serve(const NodeStep& step, NodeId from, const SitesRequest& request) {
  // Transit leaves out the time of the fastest message.
  constexpr int64_t kMarginUs = 100'000;
  if (request.has_keys) {
    const Resent resent = ResendKeys(context_, step, from, request);
    if (resent == Resent::kFailed) Confirm(step, from, {request.request, 1});
    if (resent != Resent::kQueued) return;
  }
  const int64_t now_us = step.now.mono_us;
  const int64_t from_us =
      from == context_->self()
          ? request.since.sent_us
          : now_us - std::min(context_->transit.Waited(from, request.since, now_us), now_us) -
                kMarginUs;
  // The copies include all earlier writes of their keys, so an earlier drop does not matter.
  const bool is_resend = request.has_keys && request.is_unchanged;
  Await(step,
        {from, request.request, request.sites, is_resend ? now_us : from_us, now_us, request.db});
}

NodeId HeldAnswers::SpreaderOf(const Held& held) const {
  if (const strict::Database* const database = strict_->Find(held.db)) {
    return database->election().home().node;
  }
  const auto* const ran = std::get_if<ProgramAnswer>(&held.answer.result);
  if (ran != nullptr) return ran->home;
  const auto* const removal = std::get_if<DeleteAnswer>(&held.answer.result);
  return removal != nullptr && removal->home != 0 ? removal->home : context_->self();
}

void HeldAnswers::Await(const NodeStep& step, Spread spread) {
  if (strict::Database* const database = strict_->Wake(step, spread.db)) {
    spread.is_strict = true;
    spread.proof = database->BeginProof();
  }
  spreads_.push_back(spread);
  for (auto& [number, link] : *links_) link.queue.Hurry(step.now.mono_us);
}

void HeldAnswers::OnResponse(const NodeStep& step, NodeId from, const SitesResponse& response) {
  NoteResponse(from, response);
  Release(step);
}

// The other replicas' word is not enough, because only the lost one may have had the tombstone.
void HeldAnswers::OnPeerLost(NodeId peer, std::vector<ClientOp>* again) {
  std::erase_if(held_, [&](const auto& entry) {
    const Held& held = entry.second;
    const auto* const removal = std::get_if<DeleteAnswer>(&held.answer.result);
    if (removal == nullptr || removal->deleted || !held.key || !Contains(held.asked, peer))
      return false;
    again->push_back({held.answer.id, DeleteOperation{*held.key, held.r, held.w}, held.sites});
    return true;
  });
}

void HeldAnswers::Confirm(const NodeStep& step, NodeId asker, const SitesResponse& response) {
  asker == context_->self() ? NoteResponse(asker, response) : step.Respond(asker, response);
}

void HeldAnswers::NoteResponse(NodeId from, const SitesResponse& response) {
  const auto found = held_.find(response.request);
  if (found == held_.end()) return;
  Held& held = found->second;
  if (held.confirmed || std::erase(held.asked, from) == 0) return;
  if (held.asked.empty() || response.sites < held.sites) held.confirmed = response.sites;
}

std::pair<uint8_t, int> HeldAnswers::Count(const Spread& spread) const {
  if (spread.is_strict) {
    const strict::Database* const database = strict_->Find(spread.db);
    if (database == nullptr || !spread.proof) return {1, 0};
    return {std::max<uint8_t>(database->SitesWith(*spread.proof), 1), spread.sites};
  }
  uint8_t stored = 1;
  int waiting = 0;
  for (const auto& [number, link] : *links_) {
    if (!link.site.takes_writes()) continue;
    const Queue::Fate fate = link.queue.FateOf(spread.from_us, spread.to_us);
    if (fate == Queue::Fate::kStored) ++stored;
    if (fate == Queue::Fate::kWaits) ++waiting;
  }
  return {stored, waiting};
}

bool HeldAnswers::Report(const NodeStep& step, const Spread& spread) {
  const auto [stored, waiting] = Count(spread);
  const bool is_late = step.now.mono_us > spread.to_us + 2 * context_->timeouts.ReplicaUs();
  if (stored < spread.sites && stored + waiting >= spread.sites && !is_late) return false;
  Confirm(step, spread.asker, {spread.request, stored});
  return true;
}

bool HeldAnswers::HasRepaired(Held* held) const {
  for (const auto& [number, demand] : held->demands) {
    const auto found = links_->find(number);
    if (found == links_->end() || found->second.comparer.HasMet(demand)) continue;
    const Link& link = found->second;
    if (!link.site.IsSilent() && link.comparer.failures() < kMostFailedPasses) return false;
    held->answer.result =
        Status{ErrorCode::kIo,
               fmt::format(
                   "this site is repaired, but site {} does not store what it lacks: see DYN.SITES",
                   link.site.name())};
  }
  return true;
}

bool HeldAnswers::Ends(const NodeStep& step, Held* held) const {
  const bool is_late = step.now.mono_us >= held->until_us;
  if (held->kind == Held::Kind::kRepair) return HasRepaired(held);
  if (held->kind == Held::Kind::kHome) {
    const auto home = context_->state->home_sites.find(held->db);
    if (!HasSiteChange(context_->whole(),
                       {SitesOperation::Change::kHome, held->site, {}, held->db})) {
      held->answer.result = Status{ErrorCode::kInvalid,
                                   "another change came between: see DYN.SITES for the home site"};
      return true;
    }
    if (home == context_->state->home_sites.end() || !home->second.is_closed) return true;
    if (!IsDraining(context_->whole(), held->db)) {
      held->answer.result =
          Status{ErrorCode::kInvalid,
                 "its old home site is away, and may have granted locks that no other site knows "
                 "of: the database stays closed until that returns, or until HOME with FORCE"};
      return true;
    }
    if (!is_late) return false;
    held->answer.result = Status{
        ErrorCode::kIo,
        fmt::format("the database waits until its new home site has all writes: see DYN.SITES for "
                    "a site that lags or is silent. HOME with {} ends the wait",
                    context_->state->IsStrict(held->db) ? "the old site" : "ANY")};
    return true;
  }
  CHECK(held->confirmed || !held->asked.empty());
  if (!held->confirmed && !is_late) return false;
  const uint8_t confirmed = held->confirmed.value_or(1);
  if (confirmed < held->sites) {
    ++context_->counters.no_quorum;
    held->answer.result = NoQuorum{kOfSites, held->sites, confirmed};
  }
  return true;
}

void HeldAnswers::Release(const NodeStep& step) {
  std::erase_if(spreads_, [&](const Spread& spread) { return Report(step, spread); });
  for (auto at = held_.begin(); at != held_.end();) {
    if (!Ends(step, &at->second)) {
      ++at;
      continue;
    }
    step.effects->answers.push_back(std::move(at->second.answer));
    at = held_.erase(at);
  }
  next_us_ = held_.empty() && spreads_.empty() ? INT64_MAX : step.now.mono_us + kHeldPollUs;
}

}  // namespace cartwheel::sites
