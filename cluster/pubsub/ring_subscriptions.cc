#include "cluster/pubsub/ring_subscriptions.h"

#include <algorithm>

#include "base/glob.h"
#include "cluster/links/long_turns.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

size_t TableOf(Subscription kind) { return static_cast<size_t>(kind); }

uint64_t BytesOfCount(std::string_view name) { return name.size() + 96; }

// Returns the former count.
uint64_t SetClients(std::string_view name, uint64_t clients, RingSubscriptions::Counts* counts) {
  const auto at = counts->try_emplace(std::string(name)).first;
  const uint64_t before = std::exchange(at->second, clients);
  if (clients == 0) counts->erase(at);
  return before;
}

// If the patterns are slow to match, their own node decides.
bool MayMatchAny(const RingSubscriptions::Counts& patterns, std::string_view channel) {
  int64_t steps = 20'000;
  return std::ranges::any_of(patterns, [&](const auto& entry) {
    return --steps <= 0 ||
           GlobMatch(entry.first, channel).Go(&steps) != GlobMatch::Outcome::kDiffers;
  });
}

}  // namespace

bool RingSubscriptions::CoversRing() const { return context_->options.mode != RedisMode::kCluster; }

bool RingSubscriptions::IsShared() const {
  const auto counts = [](const auto& entry) { return entry.second.covers_ring; };
  return CoversRing() || std::ranges::any_of(peers_, counts);
}

bool RingSubscriptions::MayBeSkipped() const {
  return std::ranges::any_of(peers_, [](const auto& entry) {
    return entry.second.wants_lease && entry.second.known_version < entry.second.needed_version;
  });
}

void RingSubscriptions::NoteChange() {
  ++version_;
  next_us_ = 0;
}

void RingSubscriptions::SetOwnCount(Subscription kind, std::string_view name, uint64_t clients) {
  const uint64_t before = SetClients(name, clients, &own_[TableOf(kind)]);
  // Cluster clients publish at the node where they subscribe, so it will need its leases soon.
  if (kind == Subscription::kShard && context_->state != nullptr) uses_shards_ = true;
  NoteChange();
  for (auto& [id, peer] : peers_) {
    const bool changes_route = MaySkip(peer, kind) && (before == 0) != (clients == 0);
    if (changes_route && clients != 0) peer.needed_version = version_;
    if (peer.sent_update != 0 && (peer.gets_counts || changes_route))
      peer.unsent.emplace(kind, name);
    peer.must_drain = peer.must_drain || (clients < before && SharesCounts(peer));
  }
}

uint32_t RingSubscriptions::event_flags() const { return context_->event_flags; }
void RingSubscriptions::set_event_flags(uint32_t flags) { context_->event_flags = flags; }

void RingSubscriptions::ShareEventFlags(int64_t wall_ms) {
  setting_ = {std::max(setting_.time + 1, context_->clock.Tick(wall_ms)), context_->event_flags};
  NoteChange();
}

std::vector<const RingSubscriptions::Counts*> RingSubscriptions::CountsOfPeers(
    Subscription kind) const {
  std::vector<const Counts*> tables;
  if (!CoversRing()) return tables;
  for (const auto& [id, peer] : peers_) {
    const Counts& counts = peer.counts[TableOf(kind)];
    if (!counts.empty() && context_->liveness.IsAlive(id)) tables.push_back(&counts);
  }
  return tables;
}

uint64_t RingSubscriptions::BytesOfPeers() const {
  uint64_t bytes = 0;
  for (const auto& [id, peer] : peers_) bytes += peer.bytes;
  return bytes;
}

bool RingSubscriptions::MayListen(const Peer& peer, bool sharded, std::string_view channel) {
  if (peer.left_out_us != 0) return true;
  if (sharded) return peer.counts[TableOf(Subscription::kShard)].contains(channel);
  return peer.counts[TableOf(Subscription::kChannel)].contains(channel) ||
         MayMatchAny(peer.counts[TableOf(Subscription::kPattern)], channel);
}

std::vector<NodeId> RingSubscriptions::ListenersOf(std::string_view channel) const {
  std::vector<NodeId> listeners;
  for (const auto& [id, peer] : peers_) {
    if (!peer.covers_ring || peer.is_far || !context_->liveness.IsAlive(id)) continue;
    if (MayListen(peer, false, channel)) listeners.push_back(id);
  }
  return listeners;
}

bool RingSubscriptions::Skips(const Peer& peer, const Publish& publish, int64_t now_us) const {
  if (!MaySkip(peer, publish.sharded ? Subscription::kShard : Subscription::kChannel) ||
      MayListen(peer, publish.sharded, publish.channel)) {
    return false;
  }
  const bool has_lease = now_us < peer.lease_until_us;
  CODE_PROBE_IF(context_, "pubsub/message-skips-far-node", has_lease && peer.is_far);
  CODE_PROBE_IF(context_, "pubsub/message-skips-near-node", has_lease && !peer.is_far);
  CODE_PROBE_IF(context_, "pubsub/message-without-lease", !has_lease);
  return has_lease;
}

void RingSubscriptions::Spread(const NodeStep& step, bool sharded, std::string_view channel,
                               std::string_view message, uint64_t id) {
  Publish publish{context_->epoch(), sharded, channel, message, 0, id};
  if (channel.size() + message.size() >= kLargeMessageBytes && IsShared()) {
    publish.large = context_->clock.Tick(step.now.wall_ms);
  }
  if (sharded && !std::exchange(uses_shards_, true)) LookSoon();
  std::map<uint8_t, NodeList> by_site;
  for (const Member& member : context_->whole().members) {
    const bool will_read = context_->liveness.IsAlive(member.id) ||
                           context_->long_turns.HasAnnounced(member.id, step.now);
    if (member.id == context_->self() || !will_read) continue;
    const auto found = peers_.find(member.id);
    Peer* const peer = found != peers_.end() ? &found->second : nullptr;
    if (peer != nullptr && Skips(*peer, publish, step.now.mono_us)) continue;
    if (member.site == context_->site) {
      if (peer != nullptr && publish.large != 0) peer->large_sent = publish.large;
      step.Request(member.id, publish);
      deliveries_.NoteSent(member.id);
    } else {
      by_site[member.site].push_back(member.id);
    }
  }
  for (const auto& [site, recipients] : by_site) sender_.Send(step, publish, recipients);
}

void RingSubscriptions::Deliver(const NodeStep& step, bool sharded, std::string_view channel,
                                std::string_view message, uint64_t id) {
  const bool is_new = id == 0 || delivered_.Add(id);
  CODE_PROBE_IF(context_, "pubsub/repeated-message-dropped", !is_new);
  if (!is_new) return;
  step.effects->published.push_back({sharded, std::string(channel), std::string(message)});
}

void RingSubscriptions::OnPublish(const NodeStep& step, NodeId from, const Publish& publish) {
  Deliver(step, publish.sharded, publish.channel, publish.message, publish.id);
  const auto found = publish.large != 0 ? peers_.find(from) : peers_.end();
  if (found == peers_.end()) return;
  found->second.large_received = publish.large;
  TakeAnswer(step, from);
}

void RingSubscriptions::On(const NodeStep& step, NodeId from, const RelayPublish& publish) {
  receiver_.OnPublish(step, from, publish);
  TakeAnswer(step, publish.origin);
}

void RingSubscriptions::On(const NodeStep& step, NodeId from, const RelaySettled& settled) {
  receiver_.OnSettled(step, from, settled);
  TakeAnswer(step, from);
}

void RingSubscriptions::On(const NodeStep& step, NodeId from, const RelayHeard& heard) {
  sender_.OnHeard(step, from, heard);
}

void RingSubscriptions::OnPeerLost(const NodeStep& step, NodeId lost) {
  if (const auto found = peers_.find(lost); found != peers_.end()) {
    // If the peer restarts, it forgets the leases that it has given.
    found->second.lease_until_us = found->second.lease_retry_us = 0;
    BeginAnew(&found->second);
  }
  sender_.OnPeerLost(step, lost);
  receiver_.OnPeerLost(step, lost);
  LookSoon();
}

void RingSubscriptions::Await(const NodeStep& step, uint64_t client) {
  if (!IsShared() && !MayBeSkipped()) return step.effects->answers.push_back({client, 0, Done{}});
  waiters_.push_back({client, version_, step.now.mono_us + context_->timeouts.ReplicaUs()});
  GoOn(step);
}

void RingSubscriptions::OnUpdate(const NodeStep& step, NodeId from, const AudienceUpdate& update) {
  if (from == context_->self()) return;
  Peer& peer = PeerOf(from);
  peer.covers_ring = update.covers_ring;
  if (update.request == peer.table) return;  // a duplicate must not empty a leased table
  if (update.follows == 0) {
    peer.table = update.request;
    peer.lease_until_us = 0;
    peer.counts = {};
    peer.bytes = peer.large_sent = 0;
    peer.left_out_us = 0;
    // If the peer has just started, it lacks this node's counts.
    if (!peer.is_asked) peer.due_us = next_us_ = 0;
  }
  const bool fits = TakeCounts(update, step.now.mono_us, &peer);
  if (update.setting > setting_) {
    setting_ = update.setting;
    step.effects->event_flags = context_->event_flags = setting_.flags;
    NoteChange();
  }
  AudienceHeard heard{update.request, fits};
  const bool is_leasing = update.wants_lease;
  // A first table goes ahead of the answer, so that the peer has its lease after one round trip.
  const bool sends_table = is_leasing && !peer.wants_lease && peer.sent_update == 0;
  if (sends_table) {
    peer.gets_counts = SharesCounts(peer);
    SendUpdate(step, from, &peer);
    LookSoon();
  }
  if (is_leasing) heard.leased_table = GrantLease(step.now.mono_us, &peer);
  if (!update.drains && !sends_table) return step.Respond(from, heard);
  heard.last_large = std::exchange(peer.large_sent, 0);
  heard.last_relayed = sender_.LastUnderWay(from);
  // Published messages are requests. A response takes another link, and could overtake them.
  step.Request(from, heard);
}

// Returns AudienceHeard::leased_table.
uint64_t RingSubscriptions::GrantLease(int64_t now_us, Peer* peer) {
  // So far, no subscriber has waited for this peer.
  if (!std::exchange(peer->wants_lease, true)) peer->owed_version = peer->needed_version;
  CHECK(peer->owed_version <= peer->needed_version && peer->needed_version <= version_);
  // The peer takes a lease only if it has the table's first update.
  const uint64_t known =
      peer->sent_update == peer->sent_table ? peer->sent_version : peer->known_version;
  if (known == 0 || known < peer->owed_version) return 0;
  peer->granted_until_us = now_us + kLeaseUs + kLeaseUs / 16;  // the peer's clock may be slower
  return peer->sent_table;
}

// Returns false if the peer must begin anew.
bool RingSubscriptions::TakeCounts(const AudienceUpdate& update, int64_t now_us, Peer* peer) {
  if (update.follows != 0 && update.follows != peer->last_update) return false;
  const uint64_t of_others = BytesOfPeers() - peer->bytes;
  const bool has_room_again = peer->left_out_us != 0 && of_others + peer->bytes < most_bytes_ / 2 &&
                              now_us >= peer->left_out_us + kAskAgainUs;
  if (has_room_again) return false;
  peer->last_update = update.request;
  for (const SubscriberCount& count : update.counts) {
    Counts& counts = peer->counts[TableOf(count.kind)];
    const uint64_t bytes = BytesOfCount(count.name);
    const bool is_full = of_others + peer->bytes + bytes > most_bytes_;
    if (is_full && count.clients != 0 && !counts.contains(count.name)) {
      peer->left_out_us = std::max<int64_t>(now_us, 1);
      continue;
    }
    if (SetClients(count.name, count.clients, &counts) != 0) peer->bytes -= bytes;
    if (count.clients != 0) peer->bytes += bytes;
  }
  return true;
}

void RingSubscriptions::OnHeard(const NodeStep& step, NodeId from, const AudienceHeard& heard) {
  const auto found = peers_.find(from);
  if (found == peers_.end() || !found->second.is_asked ||
      found->second.sent_update != heard.request)
    return;
  Peer& peer = found->second;
  if (heard.leased_table != 0 && heard.leased_table == peer.table) {
    peer.lease_until_us = peer.asked_us + kLeaseUs;
    peer.lease_retry_us = 0;
  } else if (WantsLease(peer)) {
    peer.lease_retry_us = std::clamp<int64_t>(4 * peer.lease_retry_us, 1000, kBeatUs);
  }
  if (!heard.taken) {
    BeginAnew(&peer);
    return GoOn(step);
  }
  peer.early_answer = heard;
  TakeAnswer(step, from);
}

void RingSubscriptions::TakeAnswer(const NodeStep& step, NodeId from) {
  const auto found = peers_.find(from);
  if (found == peers_.end()) return;
  Peer& peer = found->second;
  if (!peer.early_answer || peer.early_answer->last_large > peer.large_received ||
      !receiver_.HasPassed(from, peer.early_answer->last_relayed)) {
    return;
  }
  CHECK(peer.is_asked && peer.known_version <= peer.sent_version);
  peer.is_asked = false;
  peer.early_answer.reset();
  peer.due_us = step.now.mono_us + (peer.lease_retry_us != 0 ? peer.lease_retry_us : kBeatUs);
  peer.known_version = peer.sent_version;
  // Each later table has these names, too. So no client need wait for them after a broken link.
  if (peer.known_version >= peer.needed_version) peer.needed_version = peer.owed_version = 0;
  GoOn(step);
}

void RingSubscriptions::BeginAnew(Peer* peer) {
  peer->unsent.clear();
  peer->is_asked = false;
  peer->early_answer.reset();
  peer->sent_update = peer->sent_version = peer->known_version = 0;
}

void RingSubscriptions::SendUpdate(const NodeStep& step, NodeId to, Peer* peer) {
  for (size_t kind = 0; kind < own_.size() && peer->sent_update == 0; ++kind) {
    if (!peer->gets_counts && !MaySkip(*peer, static_cast<Subscription>(kind))) continue;
    for (const auto& [name, clients] : own_[kind]) {
      peer->unsent.emplace_hint(peer->unsent.end(), static_cast<Subscription>(kind), name);
    }
  }
  AudienceUpdate update{context_->NewOperation(), context_->epoch(), peer->sent_update,
                        CoversRing()};
  if (peer->gets_counts && !peer->is_far) update.setting = setting_;
  update.wants_lease = WantsLease(*peer);
  if (update.follows == 0) peer->sent_table = update.request;
  size_t bytes = 0;
  while (!peer->unsent.empty() && bytes < kUpdateBytes) {
    auto [kind, name] = std::move(peer->unsent.extract(peer->unsent.begin()).value());
    const Counts& counts = own_[TableOf(kind)];
    const auto found = counts.find(name);
    bytes += name.size() + sizeof(SubscriberCount);
    update.counts.push_back({kind, std::move(name), found != counts.end() ? found->second : 0});
  }
  if (peer->unsent.empty()) {
    peer->sent_version = version_;
    update.drains = std::exchange(peer->must_drain, false);
  }
  peer->sent_update = update.request;
  peer->is_asked = true;
  peer->due_us = step.now.mono_us + 2 * context_->timeouts.ReplicaUs() + TransferUs(bytes);
  if (peer->is_far) {
    // The tables of all nodes may share a slow link, and a timeout would send them again.
    constexpr int64_t kFarUsPerByte = 64;
    peer->due_us += kLeaseUs + static_cast<int64_t>(bytes) * kFarUsPerByte;
  }
  peer->asked_us = step.now.mono_us;
  step.Request(to, update);
}

int64_t RingSubscriptions::NextDeadline() const {
  const bool may_have_peers = NeedsAllPeers() || !peers_.empty() || context_->with_sites != nullptr;
  if (!may_have_peers) return deliveries_.NextDeadline();
  return std::min(
      {next_us_, sender_.NextDeadline(), receiver_.NextDeadline(), deliveries_.NextDeadline()});
}

void RingSubscriptions::Tick(const NodeStep& step) {
  if (step.now.mono_us < NextDeadline()) return;
  deliveries_.Tick(step);
  sender_.Tick(step);
  receiver_.Tick(step);
  if (step.now.mono_us >= next_us_) GoOn(step);
}

RingSubscriptions::Peer& RingSubscriptions::PeerOf(NodeId id) {
  Peer& peer = peers_[id];
  const Member* const member = context_->whole().Find(id);
  peer.is_far = member != nullptr && member->site != context_->site;
  return peer;
}

// A member's entry stays, because it may record a lease.
void RingSubscriptions::ChoosePeers() {
  std::erase_if(
      peers_, [this](const auto& entry) { return context_->whole().Find(entry.first) == nullptr; });
  for (const Member& member : context_->whole().members) {
    const bool is_wanted = member.site != context_->site || NeedsAllPeers();
    if (is_wanted && member.id != context_->self()) PeerOf(member.id);
  }
}

// Returns when to look at the waiter again, or INT64_MAX if it may go. A peer that it has given up
// gets no further lease before it knows the waiter's names.
int64_t RingSubscriptions::HoldUntilUs(const Waiter& waiter, int64_t now_us) {
  int64_t until_us = INT64_MAX;
  for (auto& [id, peer] : peers_) {
    const bool may_answer = now_us < waiter.until_us && context_->liveness.IsAlive(id);
    const uint64_t needed = std::min(waiter.version, peer.needed_version);
    const bool may_skip = peer.known_version < needed && now_us < peer.granted_until_us;
    const bool miscounts = peer.gets_counts && peer.known_version < waiter.version;
    if (may_skip) until_us = std::min(until_us, peer.granted_until_us);
    if (may_answer && (may_skip || miscounts)) {
      until_us = std::min(until_us, waiter.until_us);
    } else {
      CODE_PROBE_IF(context_, "pubsub/subscriber-outlasts-lease", may_skip);
      peer.owed_version = std::max(peer.owed_version, needed);
    }
  }
  return until_us;
}

void RingSubscriptions::GoOn(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  ChoosePeers();
  next_us_ = now_us + kBeatUs;
  for (auto& [id, peer] : peers_) {
    const bool is_alive = context_->liveness.IsAlive(id);
    const bool has_new_mode = peer.gets_counts != SharesCounts(peer);
    if (!is_alive || has_new_mode || (peer.is_asked && now_us >= peer.due_us)) BeginAnew(&peer);
    peer.gets_counts = SharesCounts(peer);
    if (!is_alive) continue;
    const bool has_news = peer.known_version == 0 || !peer.unsent.empty() ||
                          (peer.gets_counts && peer.known_version < version_);
    if (!peer.is_asked && (has_news || now_us >= peer.due_us)) SendUpdate(step, id, &peer);
    next_us_ = std::min(next_us_, peer.due_us);
  }
  for (; !waiters_.empty(); waiters_.pop_front()) {
    const int64_t until_us = HoldUntilUs(waiters_.front(), now_us);
    next_us_ = std::min(next_us_, until_us);
    if (until_us != INT64_MAX) break;
    step.effects->answers.push_back({waiters_.front().client, 0, Done{}});
  }
}

}  // namespace cartwheel
