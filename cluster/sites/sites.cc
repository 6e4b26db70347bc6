#include "cluster/sites/sites.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/check.h"
#include "cluster/ring/sites.h"
#include "cluster/sites/home/best_copy.h"
#include "cluster/sites/home/operations.h"
#include "cluster/sites/reports.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kCalmLookUs = 250'000;
constexpr int64_t kBusyLookUs = 20'000;
constexpr int64_t kWarningUs = 60'000'000;
// The clocks of two sites may differ by this much without a correction.
constexpr int64_t kClockMarginMs = 2000;

}  // namespace

Sites::Sites(NodeContext* context, const Uses& uses) : context_(context), uses_(uses) {}

// --- clients ---

bool Sites::Refuses(const NodeStep& step, const ClientOp& op) const {
  const bool lists = std::holds_alternative<ScanOperation>(op.operation) ||
                     std::holds_alternative<CountOperation>(op.operation) ||
                     std::holds_alternative<BackupOperation>(op.operation) ||
                     std::holds_alternative<StepOperation>(op.operation);
  const std::optional<uint32_t> db = DatabaseOf(op);
  Answer refusal{op.id, 0, Loading{}};
  if (leaves_ && MayWrite(op)) {
    refusal.result =
        Status{ErrorCode::kInvalid, "this node's site is leaving the ring: write at another site"};
  } else if (Serves() || (!lists && !db) || (!joins_ && db && context_->state->IsStrict(*db))) {
    return false;  // a strict database finds its losses by itself
  } else if (IsGuest(op.id)) {
    refusal.result = NoQuorum{kOfHomeSite};
  }
  if (op.id != kNobody) step.effects->answers.push_back(std::move(refusal));
  return true;
}

bool Sites::Take(const NodeStep& step, ClientOp* op) {
  if (const auto* const end = std::get_if<EndWaitOperation>(&op->operation)) {
    caller_.EndWait(step, *end);
  }
  const std::optional<uint32_t> db = DatabaseOf(*op);
  if (db && IsGuest(op->id) && !gateway_.Hosts(*db)) {
    CODE_PROBE(context_, "sites/call-sent-back");
    held_.Forget(op->id);
    gateway_.SendBack(step, *op);
    return true;
  }
  if (db && !joins_ && !IsGuest(op->id) && caller_.Takes(*db)) {
    op->sites = std::max(op->sites, held_.Forget(op->id));
    caller_.Start(step, *db, std::move(*op));
    return true;
  }
  return Refuses(step, *op) || !held_.Note(step, *op);
}

void Sites::Start(const NodeStep& step, uint64_t client, SitesOperation operation) {
  const bool closes =
      operation.change == SitesOperation::Change::kHome && operation.site != kAnySite;
  const bool drains = operation.change == SitesOperation::Change::kRemove && !operation.force;
  for (const auto& [number, link] : links_) {
    if (!(closes || drains) || !link.site.votes() || !link.site.IsSilent()) continue;
    return step.effects->answers.push_back(
        {client, 0,
         Status{
             ErrorCode::kInvalid,
             fmt::format("site {0} is silent: wait for it, or first send DYN.SITES AWAY {0} FORCE",
                         link.site.name())}});
  }
  Result<SitesOperation> judged = ChoosesBestCopy(*context_, *uses_.strict, operation);
  if (!judged) return step.effects->answers.push_back({client, 0, judged.error()});
  operation = *std::move(judged);
  CODE_PROBE_IF(context_, "sites/strict-moves-to-small-site", operation.accepts_small_site);
  uses_.membership->ChangeSites(step.now, client, std::move(operation), step.effects);
}

void Sites::Collect(const NodeStep& step) {
  held_.Collect(step);
  gateway_.Collect(step);
  if (losses_.lost().empty()) return;
  for (Answer& answer : step.effects->answers) {
    if (auto* const backup = std::get_if<BackupAnswer>(&answer.result)) {
      backup->partitions_behind = std::max(backup->partitions_behind, losses_.lost_count());
    }
  }
}

int64_t Sites::BehindMs(const Now& now) const {
  int64_t behind_ms = 0;
  for (const auto& [number, link] : links_)
    behind_ms = std::max(behind_ms, progress_.BehindMs(link, now));
  return behind_ms;
}

std::string Sites::WhyNotReady() const {
  if (losses_.loads()) {
    return fmt::format(
        "this site has lost {} partitions, and is loading them: use another site meanwhile. If "
        "that does not end, start all nodes, give them room, and check the link",
        losses_.lost_count());
  }
  if (leaves_) return "this node's site is leaving the ring";
  const Site* const own = SiteNumbered(context_->whole(), context_->site);
  if (!joins_ || own == nullptr) return {};
  if (TakesWrites(context_->whole(), *own)) {
    return fmt::format("site {} is getting the ring's data from the other sites", own->name);
  }
  return fmt::format(
      "site {0} is new, and has {1} of the {2} nodes that it needs: start more, or send DYN.SITES "
      "COPIES {0} {1}. If the name is misspelt, send DYN.SITES REMOVE {0}",
      own->name, own->serving.seats.size(), context_->state->copies());
}

bool Sites::MayDelete(const EndedKey& ended) const {
  if (joins_ || leaves_ || !losses_.lost().empty() || caller_.Takes(ended.key.db)) return false;
  if (ended.expired_at_ms == 0 || gateway_.Hosts(ended.key.db)) return true;
  const Position position = context_->Locate(ended.key.db, ended.key.bytes).position;
  const uint32_t partition = context_->ring->PartitionOf(position.slot);
  unsigned unheard = 0;
  for (const auto& [number, link] : links_) {
    if (link.site.status() != SiteStatus::kJoining &&
        link.received.MsOf(partition) < ended.expired_at_ms + kClockMarginMs) {
      unheard |= 1U << number;
    }
  }
  if (unheard == 0) return true;
  if ((unheard & ~unsigned{fences_.Absent()}) != 0) return false;
  const auto record = context_->replica.RecordAt(position);
  return record && fences_.IsUnknownTo(static_cast<Set>(unheard), record->object.context);
}

// --- peers ---

void Sites::OnState(const NodeStep& step) {
  const ClusterState& whole = context_->whole();
  is_in_use_ = is_in_use_ || whole.has_several_sites();
  losses_.OnState();
  if (!is_in_use_) return;
  // A node that has left with its site goes on refusing writes until its process ends.
  if (const Site* const own = SiteOfMember(whole, context_->self())) {
    joins_ = own->status == SiteStatus::kJoining;
    leaves_ = own->status == SiteStatus::kLeaving;
  }
  const auto is_gone = [&whole](NodeId node) { return whole.Find(node) == nullptr; };
  if (std::ranges::any_of(std::exchange(members_, whole.MemberIds()), is_gone)) fences_.EndAll();
  // Another site may have taken the number since.
  std::erase_if(links_, [&](const auto& entry) {
    return SiteNumbered(whole, entry.first) == nullptr ||
           std::ranges::all_of(entry.second.site.members(), is_gone);
  });
  for (const Site& site : whole.sites) {
    if (site.number == context_->site) continue;
    // What it has missed so far counts as dropped.
    if (links_.contains(site.number) && !links_.at(site.number).site.takes_writes()) {
      links_.erase(site.number);
    }
    Link& link = links_.try_emplace(site.number, context_, &compressor_, step.now).first->second;
    link.site.Adopt(site);
    link.comparer.OnState(step);
  }
  context_->other_sites = links_.empty() ? nullptr : this;
  progress_.OnState(step);
  CHECK(!joins_ || !losses_.loads());
  gateway_.OnState();
  caller_.OnState();
  drain_.OnState(step);
  look_us_ = step.now.mono_us;
}

void Sites::Send(int64_t mono_us, const Rope& writes, uint16_t first_slot) {
  for (auto& [number, link] : links_) {
    if (link.site.takes_writes()) link.queue.Add(mono_us, writes, first_slot);
  }
}

bool Sites::HasSent(int64_t mono_us) const {
  return std::ranges::all_of(links_, [mono_us](const auto& entry) {
    return entry.second.queue.OldestUs().value_or(INT64_MAX) > mono_us;
  });
}

Link* Sites::LinkOf(NodeId member) {
  const Member* const known = context_->whole().Find(member);
  const auto found = known != nullptr ? links_.find(known->site) : links_.end();
  return found != links_.end() ? &found->second : nullptr;
}

void Sites::OnPeerLost(const NodeStep& step, NodeId peer) {
  if (Link* const link = LinkOf(peer)) {
    link->site.OnPeerLost(peer);
    link->queue.OnPeerLost(peer);
    link->comparer.OnPeerLost(peer);
  }
  losses_.OnPeerLost(peer);
  held_.OnPeerLost(peer, &ready_);
  gateway_.OnPeerLost(peer);
  caller_.OnPeerLost(step, peer);
}

// The reaper no longer asks a former member, so its copies could bring deleted keys back.
void Sites::On(const NodeStep& step, NodeId from, const SiteWrites& m) {
  CODE_PROBE_IF(context_, "sites/write-of-former-member", context_->whole().Find(from) == nullptr);
  if (context_->whole().Find(from) == nullptr) return;
  SayIfFull(step, from, m.request);
  receiver_.OnWrites(step, from, m);
}

void Sites::On(const NodeStep& step, NodeId from, const SiteStored& m) {
  Link* const link = LinkOf(from);
  if (link == nullptr) return;
  link->queue.OnStored(step, from, m);
  link->comparer.OnStored(step);
  held_.Release(step);
}

void Sites::SayIfFull(const NodeStep& step, NodeId to, uint64_t request) const {
  if (context_->replica.Refuses(true)) step.Respond(to, SiteFull{request});
}

void Sites::On(const NodeStep& step, NodeId from, const SiteFull& /*m*/) {
  Link* const link = LinkOf(from);
  if (link == nullptr || !link->site.NoteFull(from, step.now.mono_us)) return;
  link->queue.OnPeerLost(from);
  link->comparer.OnPeerLost(from);
  if (step.now.mono_us < link->next_full_warning_us) return;
  link->next_full_warning_us = step.now.mono_us + kWarningUs;
  step.effects->log.push_back(
      {LogLevel::kWarning,
       fmt::format("node {} of site {} is full: that site gets writes only while W nodes have room",
                   FormatNodeId(from), link->site.name())});
}

// A new site completes no comparison before it has its copies of the strict databases.
void Sites::On(const NodeStep& step, NodeId from, const SiteQuestion& m) {
  SayIfFull(step, from, m.request);
  if (joins_ && !uses_.strict->HaveFetched()) return step.Respond(from, SiteAnswer{m.request});
  answerer_.OnQuestion(step, from, m);
}

void Sites::On(const NodeStep& step, NodeId from, const SiteAnswer& m) {
  if (Link* const link = LinkOf(from)) link->comparer.OnAnswer(step, from, m);
}

void Sites::On(const NodeStep& step, NodeId from, const SiteMarks& m) {
  if (Link* const link = LinkOf(from)) {
    if (m.site == context_->site) link->received.Note(m);
  } else if (links_.contains(m.site)) {
    links_.at(m.site).comparer.marks().Note(m);
  }
  progress_.Look(step);
}

void Sites::On(const NodeStep& step, NodeId from, const StopNotice& m) {
  if (Link* const link = LinkOf(from)) link->site.NoteStopping(from, step.now.mono_us);
  if (!caller_.HasCallsAt(from)) step.Respond(from, StopHeard{m.request});
}

void Sites::OnEnding(const NodeStep& step) {
  if (stop_ || !is_in_use_) return;
  stop_.emplace(context_, &links_, &held_, step.now.mono_us);
  progress_.StoreNow();
  gateway_.Close();
  look_us_ = step.now.mono_us;
}

// --- time ---

void Sites::Tick(const NodeStep& step) {
  if (step.now.mono_us >= look_us_) Look(step);
  if (step.now.mono_us >= held_.NextDeadline()) held_.Release(step);
  answerer_.Tick(step);
  for (auto& [number, link] : links_) {
    link.comparer.Tick(step);
    link.queue.Tick(step);
  }
  drain_.Tick(step);
}

int64_t Sites::NextDeadline() const {
  int64_t next_us =
      std::min({look_us_, held_.NextDeadline(), answerer_.NextDeadline(), drain_.NextDeadline()});
  for (const auto& [number, link] : links_) {
    next_us = std::min({next_us, link.comparer.NextDeadline(), link.queue.NextDeadline()});
  }
  return next_us;
}

void Sites::Look(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const bool is_busy = stop_ || !losses_.is_sure() || drain_.NextDeadline() != INT64_MAX ||
                       !gateway_.Strays().empty();
  look_us_ = now_us + (is_busy ? kBusyLookUs : kCalmLookUs);
  if (stop_) {
    stop_->Tell(step);
    caller_.EndAllWaits(step);
  }
  receiver_.Expire(now_us);
  gateway_.Expire(now_us);
  caller_.Tick(step);
  MoveWaitingClients(step);
  progress_.Look(step);
  for (auto& [number, link] : links_) {
    link.site.ForgetOldNotes(now_us);
    fences_.Watch(step, link.site);
    LogChanges(step, &link);
  }
  if (HasEarnedVote()) uses_.membership->TakeSiteStep(step.now, SiteStep::kVote, step.effects);
}

void Sites::LogChanges(const NodeStep& step, Link* link) const {
  const std::string& name = link->site.name();
  const bool is_silent = link->site.IsSilent();
  if (std::exchange(link->was_silent, is_silent) != is_silent) {
    step.effects->log.push_back(
        is_silent
            ? LogLine{LogLevel::kWarning,
                      fmt::format("site {} is silent: it gets its writes when it returns", name)}
            : LogLine{LogLevel::kNotice, fmt::format("site {} answers again", name)});
  }
  const uint64_t dropped = link->queue.dropped_bytes() - link->logged_drops;
  if (dropped == 0 || step.now.mono_us < link->next_warning_us) return;
  link->logged_drops += dropped;
  link->next_warning_us = step.now.mono_us + kWarningUs;
  step.effects->log.push_back(
      {LogLevel::kWarning,
       fmt::format(
           "the queue for site {} has dropped {} bytes, which a comparison will send. If the "
           "site is not silent, its link or its nodes are slower than the writes: see "
           "`site-buffer`",
           name, dropped)});
}

// Clients that wait for keys follow their database to its home site, or to another gateway.
void Sites::MoveWaitingClients(const NodeStep& step) {
  std::vector<uint32_t> databases = gateway_.Strays();
  for (const auto& [db, home] : context_->state->home_sites) {
    if (home.is_closed) databases.push_back(db);
  }
  for (const uint32_t db : databases) {
    std::vector<ClientOp> waiting;
    std::vector<ClientOp> own;
    uses_.coordinator->waiting_clients().GiveUp(step, db, &waiting);
    for (ClientOp& op : waiting) (IsGuest(op.id) ? ready_ : own).push_back(std::move(op));
    CODE_PROBE_IF(context_, "sites/waiting-client-follows-home", !waiting.empty());
    caller_.HoldFirst(step, db, std::move(own));
  }
}

// A site votes once it has compared with all voting sites that it reaches. The first of its live
// members proposes that.
bool Sites::HasEarnedVote() const {
  const Site* const own = SiteOfMember(context_->whole(), context_->self());
  if (own == nullptr || own->votes()) return false;
  for (const Member& member : context_->state->members) {
    if (member.id < context_->self() && context_->liveness.IsAlive(member.id)) return false;
  }
  bool has_source = false;
  for (const auto& [number, link] : links_) {
    if (!link.site.votes() || link.site.IsSilent()) continue;
    if (link.received.OldestEpoch() < own->since_epoch) return false;
    if (!joins_ && link.comparer.marks().OldestEpoch() < own->since_epoch) return false;
    has_source = true;
  }
  return has_source;
}

std::vector<SiteReport> Sites::Reports(const Now& now) const {
  return ReportSites(*context_, links_, losses_, progress_, now);
}

}  // namespace cartwheel::sites
