#include "cluster/repair/anti_entropy.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coding.h"

namespace cartwheel {

MerkleTree AntiEntropy::TreeWith(NodeId peer) const {
  return {&context_->replica, &*context_->ring, context_->self(), peer};
}

// --- answering others ---

void AntiEntropy::OnTreeRequest(const NodeStep& step, NodeId from, const TreeRequest& request) {
  questions_[from] = {request, std::string(request.entries),
                      step.now.mono_us + context_->timeouts.ReplicaUs(), ReadsFor(from, request)};
  AnswerQuestions(step);
}

BucketReads AntiEntropy::ReadsFor(NodeId from, const TreeRequest& request) const {
  BucketReads reads;
  const TreeLevel level = request.level;
  if (level < TreeLevel::kBucket || request.placement != context_->placement()) return reads;
  if (level == TreeLevel::kMissed && !missed_.HasAnyFor(from)) return reads;
  const auto entries = ReadTreeEntries(request.entries);
  if (!entries) return reads;
  const MerkleTree tree = TreeWith(from);
  const size_t records = level == TreeLevel::kLeaf ? kMaxLeafVersions : BucketReads::kWholeLeaf;
  for (const TreeEntry& entry : *entries) {
    const auto bucket = Bucket::FromNumber(entry.index);
    if (!bucket || (level == TreeLevel::kBucket && tree.IsAboveLeaves(*bucket))) continue;
    reads.Add(*bucket, records, request.from);
  }
  return reads;
}

void AntiEntropy::AnswerQuestions(const NodeStep& step) {
  for (auto at = questions_.begin(); at != questions_.end();) {
    TreeQuestion& question = at->second;
    const bool is_read = question.reads.AreDone(context_->replica.disk_reads());
    if (!is_read && step.now.mono_us < question.deadline_us) {
      ++at;
      continue;
    }
    question.request.entries = question.entries;
    AnswerTreeRequest(step, at->first, question.request);
    at = questions_.erase(at);
  }
  questions_us_ = questions_.empty() ? kNever : step.now.mono_us + BucketReads::kPollUs;
}

void AntiEntropy::AnswerTreeRequest(const NodeStep& step, NodeId from, const TreeRequest& request) {
  TreeResponse response;
  response.request = request.request;
  response.may_have_lost = context_->catch_up.may_have_lost();
  if (request.placement != context_->placement()) {
    response.status = TreeStatus::kRefused;
  } else if (!LetsIn(step, from, request.catching_up)) {
    response.status = TreeStatus::kBusy;
  }
  std::string groups;
  if (response.status == TreeStatus::kHere) {
    if (request.level == TreeLevel::kRoot) {
      missed_.OnBegin(from);
    } else {
      NoteGuest(step, from);
    }
    bool understood = true;
    groups = GroupsBelow(from, request, &understood, &response);
    if (!understood) {
      ++context_->counters.messages_bad;
      return;
    }
    response.groups = groups;
  }
  const size_t frames_before = step.effects->outbox.frames.size();
  const bool has_objects = request.level == TreeLevel::kMissed;
  step.Respond(from, response, has_objects ? context_->replica.disk().sequences().applied : 0);
  const uint64_t bytes = step.effects->outbox.frames.size() - frames_before;
  context_->counters.anti_entropy_bytes_sent += bytes;
  if (has_objects) sender_.Charge(bytes, step.now.mono_us);
}

// Returns the level below each tree node whose sum differs. Refuses if this node cannot read.
std::string AntiEntropy::GroupsBelow(NodeId from, const TreeRequest& request, bool* understood,
                                     TreeResponse* response) {
  const MerkleTree tree = TreeWith(from);
  std::string groups;
  const auto entries = ReadTreeEntries(request.entries);
  *understood = entries.has_value();
  if (!entries) return groups;
  if (request.level == TreeLevel::kMissed) {
    return missed_.Give(tree, from, request.from, *entries, response);
  }
  uint64_t next = 0;
  size_t room = kMaxLeafVersions;
  for (const TreeEntry& entry : *entries) {
    if (!tree.Has(request.level, entry.index)) continue;
    if (tree.Sum(request.level, entry.index) == entry.sum) continue;
    std::string below;
    if (request.level != TreeLevel::kLeaf) {
      for (const uint64_t sum : tree.SumsBelow(request.level, entry.index)) {
        PutSum(sum, request.brief, &below);
      }
      PutTreeGroup(entry.index, below, &next, &groups);
      continue;
    }
    std::vector<VersionAt> versions;
    const Bucket leaf = *Bucket::FromNumber(entry.index);
    const Position first = std::max(leaf.first(), request.from);
    const auto stopped = tree.List(first, leaf.last(), room, &versions);
    if (!stopped) {
      response->status = TreeStatus::kRefused;
      return {};
    }
    room -= versions.size();
    for (const VersionAt& version : versions) PutLeafVersion(version, &below);
    PutTreeGroup(entry.index, below, &next, &groups);
    if (*stopped) {
      response->more = true;
      response->next = **stopped;
      break;
    }
  }
  return groups;
}

void AntiEntropy::OnFetchRequest(const NodeStep& step, NodeId from, const FetchRequest& request) {
  auto positions = ReadPositions(request.positions);
  if (!positions || positions->size() > kMaxFetched) {
    ++context_->counters.messages_bad;
    return;
  }
  if (request.placement != context_->placement()) {
    CODE_PROBE(context_, "repair/fetch-of-other-placement");
    TreeResponse refusal;
    refusal.request = request.request;
    refusal.status = TreeStatus::kRefused;
    step.Respond(from, refusal);
    return;
  }
  NoteGuest(step, from);
  std::erase_if(*positions, [&](const Position& position) {
    return !context_->Holds(position.slot, from) || context_->replica.HoldsEvictable(position);
  });
  // A peer runs one comparison at a time, so it no longer wants its earlier fetch.
  for (auto it = fetches_.begin(); it != fetches_.end();) {
    if (it->second.from != from) {
      ++it;
      continue;
    }
    CODE_PROBE(context_, "repair/fetch-replaced");
    sender_.Cancel(it->first);
    it = fetches_.erase(it);
  }
  const uint64_t job = sender_.Begin(step, from, *std::move(positions));
  fetches_[job] = {from, request.request};
  GoOn(step);
}

// --- comparing ---

void AntiEntropy::OnTreeResponse(const NodeStep& step, NodeId from, const TreeResponse& response) {
  if (!comparison_ || comparison_->peer() != from) return;
  comparison_->OnTreeResponse(step, response);
  GoOn(step);
}

void AntiEntropy::OnMerged(const NodeStep& step, NodeId from, const MergeRequest& request) {
  if (request.synced) hinted_us_ = step.now.mono_us;
  // Ignore the clients' writes that arrive through the same peer meanwhile.
  if (!request.compared) return;
  if (!comparison_ || comparison_->peer() != from || !comparison_->fetches()) return;
  comparison_->OnMerged(step, context_->Locate(request.db, request.key), request.object.size());
}

bool AntiEntropy::OnMergeResponse(const NodeStep& step, const MergeResponse& response) {
  if (!sender_.OnMergeResponse(step, response)) return false;
  GoOn(step);
  return true;
}

// --- choosing the time and the peer ---

// Whether the peer's comparison may continue here. A comparison repairs both sides, so two at once
// would carry the same objects twice. So a node takes part in one at a time. But a node that is
// catching up cannot use another node's result. All peers admit it, and it begins its own
// comparisons.
bool AntiEntropy::LetsIn(const NodeStep& step, NodeId peer, bool catching_up) {
  // A peer that has just started may ask before this node sees it alive. Its hints leave as soon as
  // it is seen alive, and their writes need not travel twice.
  if (!context_->liveness.IsAlive(peer)) return false;
  const auto soon = FindSoon(peer);
  const bool catch_up_here = !context_->catch_up.IsLevelWith(peer);
  if (!catching_up) {
    const bool goes_first = comparison_ && comparison_->at_work() &&
                            (comparison_->peer() != peer || context_->self() < peer);
    const bool has_guest = guest_ != peer && step.now.mono_us < guest_us_ + kGuestStaysUs;
    if (goes_first || has_guest || (soon != soon_.end() && catch_up_here)) return false;
  }
  if (soon != soon_.end() && !catch_up_here) soon_.erase(soon);
  return true;
}

void AntiEntropy::NoteGuest(const NodeStep& step, NodeId peer) {
  guest_ = peer;
  guest_us_ = step.now.mono_us;
}

void AntiEntropy::CompareSoon(NodeId peer, int64_t when_us) {
  const auto known = FindSoon(peer);
  if (known == soon_.end()) {
    soon_.push_back({peer, when_us});
  } else {
    known->due_us = std::min(known->due_us, when_us);
  }
}

std::vector<AntiEntropy::Soon>::iterator AntiEntropy::FindSoon(NodeId peer) {
  return std::find_if(soon_.begin(), soon_.end(),
                      [peer](const Soon& soon) { return soon.peer == peer; });
}

void AntiEntropy::OnAlive(const NodeStep& step, NodeId peer) {
  // After a network partition, each node sees the other return. The jitter lets one begin first.
  CompareSoon(peer, step.now.mono_us + static_cast<int64_t>(context_->random.Below(kJitterUs)));
}

// W nodes can take a write without this one.
void AntiEntropy::OnDown(const NodeStep& step, NodeId peer) {
  missed_.OnLost(step, peer);
  std::vector<NodeId> down = context_->state->MemberIds();
  std::erase_if(down, [this](NodeId node) { return context_->liveness.IsAlive(node); });
  if (down.size() < context_->ring->w()) return;
  for (const NodeId node : down) NoteAhead(step, node);
}

void AntiEntropy::OnPause(const NodeStep& step) {
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) NoteAhead(step, member.id);
  }
}

// In a cache the later version wins whole, wherever it is minted.
void AntiEntropy::NoteAhead(const NodeStep& step, NodeId peer) {
  if (context_->replica.is_cache()) return;
  context_->catch_up.OnAhead(peer);
  ahead_us_ = step.now.mono_us;
  if (context_->liveness.IsAlive(peer)) CompareSoon(peer, ahead_us_);
}

void AntiEntropy::OnPeerLost(const NodeStep& step, NodeId peer) {
  sender_.OnPeerLost(peer);
  CODE_PROBE_IF(context_, "repair/peer-lost-in-comparison",
                comparison_ && comparison_->peer() == peer);
  if (comparison_ && comparison_->peer() == peer) comparison_->End(ComparisonState::kFailed);
  GoOn(step);
}

void AntiEntropy::OnPlacementChanged(const NodeStep& step) {
  if (comparison_) comparison_->End(ComparisonState::kRefused);
  for (const auto& [job, fetch] : fetches_) sender_.Cancel(job);
  fetches_.clear();
  // These comparisons did not cover the slots that are new here.
  if (context_->catch_up.may_have_lost()) ForgetUnsynced();
  // The peers learn of the placement at about this time. After a start, their hints come first.
  const auto jitter_us = static_cast<int64_t>(context_->random.Below(kJitterUs));
  const int64_t soon_us =
      step.now.mono_us + jitter_us + (regular_us_ == kNever ? GossipIntervalUs() : 0);
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) CompareSoon(member.id, soon_us);
  }
  regular_us_ = step.now.mono_us + kGossipIntervalsBetween * GossipIntervalUs() + jitter_us;
  GoOn(step);
}

void AntiEntropy::CompareAll(const NodeStep& step) {
  if (comparison_) comparison_->End(ComparisonState::kRefused);  // it begins again
  ForgetUnsynced();
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self()) CompareSoon(member.id, step.now.mono_us);
  }
  GoOn(step);
}

uint64_t AntiEntropy::StartRepair(const NodeStep& step, uint64_t client) {
  const uint64_t number = repairs_ended_ + (repair_ ? 2 : 1);
  repair_clients_.push_back(client);
  GoOn(step);
  return number;
}

void AntiEntropy::Tick(const NodeStep& step) {
  sender_.Tick(step);
  AnswerQuestions(step);
  if (comparison_) comparison_->Tick(step);
  GoOn(step);
}

int64_t AntiEntropy::NextDeadline() const {
  const int64_t next = std::min({sender_.NextDeadline(), unsynced_us_, questions_us_});
  if (comparison_) return std::min(next, comparison_->NextDeadline());
  if (repair_) return std::min(next, repair_->next_us);
  int64_t begin_us = regular_us_;
  for (const Soon& soon : soon_) begin_us = std::min(begin_us, soon.due_us);
  return std::min(next, begin_us);
}

void AntiEntropy::GoOn(const NodeStep& step) {
  EndFetches(step);
  NoteSynced(step);
  while (comparison_ || ContinueRepair(step)) {
    if (comparison_->state() == ComparisonState::kRunning) return;
    Conclude(step);
  }
  BeginDue(step);
}

void AntiEntropy::EndFetches(const NodeStep& step) {
  for (const ObjectSender::Ended& sent : sender_.TakeEnded()) {
    if (comparison_) comparison_->OnSent(step, sent);
    const auto fetch = fetches_.find(sent.job);
    if (fetch == fetches_.end()) continue;
    if (!sent.failed) {
      TreeResponse done;
      done.request = fetch->second.request;
      step.Respond(fetch->second.from, done);
    }
    fetches_.erase(fetch);
  }
}

// The peer counts as compared only once its objects are on this node's disk. In the next moment
// this node may lose its power, and the peer may lose its disk.
void AntiEntropy::NoteEqual(const NodeStep& step, NodeId peer) {
  if (context_->catch_up.HasCompared(peer)) return;
  DiskState& disk = context_->replica.disk();
  unsynced_.push_back({peer, disk.sequences().applied});
  disk.SyncSoon(unsynced_.back().sequence);
  NoteSynced(step);
}

void AntiEntropy::NoteSynced(const NodeStep& step) {
  if (unsynced_.empty()) return;
  const uint64_t synced = context_->replica.disk().sequences().synced;
  std::erase_if(unsynced_, [&](const Equal& equal) {
    if (equal.sequence > synced) return false;
    context_->catch_up.OnCompared(equal.peer);
    return true;
  });
  unsynced_us_ = unsynced_.empty() ? kNever : step.now.mono_us + kSyncPollUs;
}

void AntiEntropy::ForgetUnsynced() {
  CODE_PROBE_IF(context_, "repair/unsynced-comparison-forgotten", !unsynced_.empty());
  unsynced_.clear();
  unsynced_us_ = kNever;
}

void AntiEntropy::Conclude(const NodeStep& step) {
  StatusCounters& counters = context_->counters;
  const NodeId peer = comparison_->peer();
  const uint64_t keys = comparison_->keys_repaired();
  const ComparisonState state = comparison_->state();
  if (state == ComparisonState::kDone && comparison_->complete()) {
    had_all_[peer] = {began_us_, comparison_->peer_may_have_lost()};
    NoteEqual(step, peer);
    if (began_us_ >= ahead_us_) context_->catch_up.OnLevel(peer);
  }
  comparison_.reset();
  if (keys > 0 || state != ComparisonState::kDone) cache_rest_factor_ = kLeastCacheRestFactor;
  if (context_->replica.is_cache() && state == ComparisonState::kDone) {
    const int64_t took_us = step.now.mono_us - began_us_;
    regular_us_ = std::max(regular_us_, step.now.mono_us + cache_rest_factor_ * took_us);
    cache_rest_factor_ = std::min(2 * cache_rest_factor_, kMostCacheRestFactor);
  }
  counters.anti_entropy_keys_repaired += keys;
  if (state == ComparisonState::kDone) {
    missed_.OnCompared(peer);
    ++counters.anti_entropy_rounds;
    counters.anti_entropy_last = static_cast<uint64_t>(step.now.wall_ms);
  }
  if (keys > 0) {
    step.effects->log.push_back(
        {LogLevel::kVerbose,
         "compared with node " + FormatNodeId(peer) + ": " + std::to_string(keys) + " repaired"});
  }
  const int64_t again_us = step.now.mono_us + GossipIntervalUs() +
                           static_cast<int64_t>(context_->random.Below(kJitterUs));
  const bool refused = state == ComparisonState::kRefused;
  const bool busy = state == ComparisonState::kBusy;
  if (for_repair_ && repair_) {
    repair_->keys += keys;
    if (busy || (refused && ++repair_->refusals <= kMaxRefusals)) {
      repair_->peers.push_back(peer);
      repair_->next_us = again_us;
    }
  } else if (refused || busy) {
    CompareSoon(peer, again_us);
  }
  for_repair_ = false;
}

// Returns true if it has begun a comparison.
bool AntiEntropy::ContinueRepair(const NodeStep& step) {
  if (!repair_) {
    if (repair_clients_.empty()) return false;
    repair_.emplace(RepairRun());
    repair_->clients = std::exchange(repair_clients_, {});
    for (const Member& member : context_->state->members) {
      if (member.id != context_->self()) repair_->peers.push_back(member.id);
    }
  }
  std::erase_if(repair_->peers, [this](NodeId peer) { return !context_->liveness.IsAlive(peer); });
  if (repair_->peers.empty()) {
    const uint64_t applied = context_->replica.disk().sequences().applied;
    for (const uint64_t client : repair_->clients) {
      if (client == kNobody) continue;
      step.effects->answers.push_back({client, applied, RepairAnswer{repair_->keys}});
    }
    ++repairs_ended_;
    repair_.reset();
    return ContinueRepair(step);
  }
  if (repair_->next_us > step.now.mono_us) return false;
  const NodeId peer = repair_->peers.front();
  repair_->peers.erase(repair_->peers.begin());
  for_repair_ = true;
  Begin(step, peer);
  return true;
}

void AntiEntropy::BeginDue(const NodeStep& step) {
  if (repair_) return;
  const int64_t now_us = step.now.mono_us;
  std::erase_if(soon_, [this](const Soon& soon) { return !context_->liveness.IsAlive(soon.peer); });
  // Hints bring the missed writes. An earlier comparison would fetch those from all replicas, too.
  // So a node waits while hints arrive, and while it keeps hints for the peer. Some hints may have
  // to stay, so the regular comparisons do not wait for kept hints.
  if (now_us < hinted_us_ + kHintsPauseUs) {
    for (Soon& soon : soon_) soon.due_us = std::max(soon.due_us, hinted_us_ + kHintsPauseUs);
    regular_us_ = std::max(regular_us_, hinted_us_ + kHintsPauseUs);
    return;
  }
  const auto& hinted = context_->replica.hints().targets();
  for (auto soon = soon_.begin(); soon != soon_.end(); ++soon) {
    if (soon->due_us > now_us) continue;
    if (hinted.contains(soon->peer)) {
      soon->due_us = now_us + kHintsPauseUs;
      continue;
    }
    const NodeId peer = soon->peer;
    soon_.erase(soon);
    return Begin(step, peer, true);
  }
  if (regular_us_ > now_us) return;
  regular_us_ = now_us + kGossipIntervalsBetween * GossipIntervalUs();
  const NodeId peer = NextRegularPeer();
  if (peer == 0) return;
  last_regular_peer_ = peer;
  Begin(step, peer);
}

void AntiEntropy::Begin(const NodeStep& step, NodeId peer, bool parted) {
  comparison_.emplace(context_, &sender_, peer, parted && !context_->replica.is_cache());
  began_us_ = step.now.mono_us;
  comparison_->Begin(step, for_repair_ && Contains(repair_->clients, kNobody));
}

// Returns the next live peer by id, wrapping around, or 0 if there is none.
NodeId AntiEntropy::NextRegularPeer() const {
  NodeId first = 0;
  NodeId next = 0;
  for (const Member& member : context_->state->members) {
    if (member.id == context_->self() || !context_->liveness.IsAlive(member.id)) continue;
    if (first == 0 || member.id < first) first = member.id;
    if (member.id > last_regular_peer_ && (next == 0 || member.id < next)) next = member.id;
  }
  return next != 0 ? next : first;
}

}  // namespace cartwheel
