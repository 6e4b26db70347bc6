#include "cluster/strict/home/feed.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/segment_sender.h"
#include "cluster/strict/shared/bundle.h"

namespace cartwheel::strict {

namespace {

// Bound the batches that are not chosen.
constexpr uint64_t kMostOpenBatches = 64;
// Bounds those on their way to one follower.
constexpr uint64_t kMostFedBytes = 4 << 20;
constexpr int64_t kBundleEveryUs = 10'000;

}  // namespace

Feed::Feed(const Group* group, Copy* copy, const HomeBallot& ballot)
    : group_(group), copy_(copy), ballot_(ballot) {
  copy->LimitChosen();
  for (const NodeId node : group->holders()) {
    if (node == group->self()) continue;
    peers_.push_back({.node = node,
                      .stream = {copy->serial()},
                      .contact = {began_us_},
                      .pace = {began_us_, began_us_}});
  }
}

bool Feed::TakesBatch() const {
  const Serial& chosen = copy_->chosen();
  if (chosen.ballot != ballot_) return false;
  return copy_->serial().number - chosen.number < kMostOpenBatches &&
         copy_->tail().BytesAfter(chosen) < kMostUnchosenBytes;
}

bool Feed::Answers(const Peer& peer) const {
  return group_->now_us() <
         std::max(peer.contact.heard_us, peer.contact.busy_until_us) + group_->TimeoutUs();
}

// If a batch is not chosen, all disks may be slow. That is a fault only when calls begin to fail.
bool Feed::KeepsUp(const Peer& peer) const {
  const auto since = [&](int64_t us) {
    return group_->now_us() - std::max(us, peer.contact.busy_until_us);
  };
  return peer.counts && peer.acknowledged.stored != 0 && Answers(peer) &&
         since(peer.pace.chosen_us) < group_->StallUs() &&
         since(peer.pace.all_us) < group_->NodeTimeoutUs();
}

void Feed::NotePace(Peer* peer) const {
  const uint64_t stored = peer->acknowledged.stored;
  if (stored >= copy_->serial().number) peer->pace = {group_->now_us(), group_->now_us()};
  if (stored >= copy_->chosen().number) peer->pace.chosen_us = group_->now_us();
}

// No follower counts before it has the first batch, and that may be the one that stalls here.
bool Feed::HasFitterMajority() const {
  const auto is_able = WithSelf([this](const Peer& peer) {
    return Answers(peer) && (peer.counts || copy_->chosen().ballot != ballot_);
  });
  return group_->IsMajority([&](NodeId node) { return group_->IsFitter(node) && is_able(node); });
}

bool Feed::HasAll(NodeId node) const {
  const auto peer = std::ranges::find(peers_, node, &Peer::node);
  return peer != peers_.end() && peer->counts &&
         peer->acknowledged.stored == copy_->serial().number;
}

bool Feed::HearsMajority() const {
  return group_->IsMajority(WithSelf([this](const Peer& peer) { return Answers(peer); }));
}

bool Feed::HasQuorum() const {
  return group_->IsQuorum(
      WithSelf([this](const Peer& peer) { return peer.counts && Answers(peer); }));
}

// A follower with a full disk falls behind. One in memory takes every batch, so it needs room.
bool Feed::HasRoom() const {
  const auto has_room = [this](NodeId node) { return group_->HasRoom(node); };
  const auto lacks_memory = [this](const Peer& peer) { return peer.lacks_memory && Answers(peer); };
  return has_room(group_->self()) && group_->IsQuorum(has_room) &&
         std::ranges::none_of(peers_, lacks_memory);
}

uint8_t Feed::Counting() const {
  constexpr uint64_t kMostLag = 64 * kMostOpenBatches;
  const auto counts = WithSelf([this](const Peer& peer) {
    CODE_PROBE_IF(group_, "strict/stalled-follower-is-behind",
                  (told_counting_ & group_->BitOf(peer.node)) != 0 && peer.counts &&
                      Answers(peer) && !KeepsUp(peer));
    return KeepsUp(peer) && peer.acknowledged.stored + kMostLag >= copy_->serial().number;
  });
  // While the new home site lacks a majority, no voter is of use.
  if (group_->HomeSiteMoves() && group_->now_us() > began_us_ + group_->TimeoutUs() && !HasQuorum())
    return 0;
  unsigned bits = 0;
  const auto voters = group_->voters();
  for (size_t i = 0; i < voters.size(); ++i) bits |= counts(voters[i]) ? 1U << i : 0;
  return static_cast<uint8_t>(bits);
}

bool Feed::IsPartner(NodeId node) const {
  const auto peer = std::ranges::find(peers_, node, &Peer::node);
  if (peer == peers_.end() || !KeepsUp(*peer) || !group_->HasRoom(node)) return false;
  return peer->acknowledged.stored + kMostOpenBatches >= copy_->serial().number &&
         group_->IsPair(node, ballot_.node);
}

void Feed::Append(Ledger* news, const Rope& writes) {
  Rope batch;
  news->Encode(batch.tail());
  batch.Append(writes);
  Allow(batch.size());
  copy_->Advance({ballot_, copy_->serial().number + 1}, news, std::move(batch));
  Choose(copy_->serial().number);
}

void Feed::Allow(size_t bytes) {
  if (TransferUs(bytes) == 0) return;
  busy_until_us_ = std::max(busy_until_us_, group_->now_us() + TransferUs(bytes));
  for (Peer& peer : peers_) {
    // Otherwise a stream of large values would excuse a hung disk for ever.
    const bool stores =
        group_->now_us() < peer.pace.chosen_us + group_->StallUs() + TransferUs(bytes);
    if (stores && peer.contact.heard_us + group_->TimeoutUs() > group_->now_us())
      peer.contact.busy_until_us = busy_until_us_;
  }
  wants_beat_ = true;
}

void Feed::FollowTimeout() {
  const int64_t before_us = std::exchange(timeout_us_, group_->TimeoutUs());
  if (timeout_us_ >= before_us) return;
  for (Peer& peer : peers_) {
    if (group_->now_us() < peer.contact.heard_us + before_us)
      peer.contact.busy_until_us = std::max(peer.contact.busy_until_us, group_->now_us());
  }
}

void Feed::Excuse(NodeId node) {
  const int64_t until_us = group_->now_us() + group_->TimeoutUs() / 2;
  busy_until_us_ = std::max(busy_until_us_, until_us);
  for (Peer& peer : peers_) {
    if (peer.node == node)
      peer.contact.busy_until_us = std::max(peer.contact.busy_until_us, until_us);
  }
}

FeedMark Feed::Mark() {
  wants_beat_ = true;
  return {copy_->serial().number, beat_ + 1};
}

bool Feed::HasReached(const FeedMark& mark) const {
  if (copy_->chosen() < Serial{ballot_, mark.number}) return false;
  return group_->IsQuorum(
      WithSelf([&mark](const Peer& peer) { return peer.acknowledged.beat >= mark.beat; }));
}

uint8_t Feed::SitesWith(const FeedMark& mark) const {
  if (!HasReached(mark)) return 0;
  const NodeContext& context = *group_->context();
  const auto has =
      WithSelf([&mark](const Peer& peer) { return peer.acknowledged.stored >= mark.number; });
  return static_cast<uint8_t>(std::ranges::count_if(context.whole().sites, [&](const Site& site) {
    return site.votes() && group_->HasCopyIn(context.RingOf(site.number), has);
  }));
}

int64_t Feed::LagUs(uint8_t site) const {
  // The peers' levels are those of the last Send, so they age even while nothing is written.
  const auto has_all = WithSelf(
      [this](const Peer& peer) { return peer.acknowledged.stored >= copy_->serial().number; });
  if (group_->HasCopyIn(group_->context()->RingOf(site), has_all)) return 0;
  int64_t level_us = 0;
  for (const Peer& latest : peers_) {
    const auto has =
        WithSelf([&](const Peer& peer) { return peer.lag.level_us >= latest.lag.level_us; });
    if (!group_->HasCopyIn(group_->context()->RingOf(site), has)) continue;
    level_us = std::max(level_us, latest.lag.level_us);
  }
  return level_us == 0 ? 0 : group_->now_us() - level_us;
}

void Feed::NoteLevel(Peer* peer) const {
  if (peer->acknowledged.stored < peer->lag.awaited) return;
  peer->lag.awaited = copy_->serial().number;
  const int64_t before_us = std::exchange(peer->lag.awaited_us, group_->now_us());
  peer->lag.level_us = peer->acknowledged.stored >= peer->lag.awaited || before_us == 0
                           ? peer->lag.awaited_us
                           : before_us;
}

void Feed::NoteDelay(const NodeStep& step, Peer* peer) const {
  constexpr uint64_t kFewBytes = 64 << 10;  // sending these again costs less than waiting
  const NodeContext& context = *group_->context();
  Peer::Stream& stream = peer->stream;
  stream.is_delayed = false;
  const int64_t age_us = group_->now_us() - (stream.lost_us - group_->TimeoutUs() / 2);
  if (age_us < group_->TimeoutUs() / 8 || !stream.received) return;
  const Tail& tail = copy_->tail();
  if (tail.BytesAfter(*stream.received) <= tail.BytesAfter(stream.sent) + kFewBytes) return;
  // A bundle travels through any replica of its site.
  const auto carries = [&](const Peer& any) {
    return (&any == peer || (group_->IsBystander(peer->node) && group_->IsBystander(any.node))) &&
           context.links.IsUnderWay(any.node, step.now.mono_us - age_us, step.now.mono_us);
  };
  // The gauge needs a moment to see a slow transfer.
  stream.is_delayed = age_us < group_->TimeoutUs() || std::ranges::any_of(peers_, carries);
}

uint64_t Feed::Needless() const {
  uint64_t number = copy_->serial().number;
  for (const Peer& peer : peers_) number = std::min(number, peer.acknowledged.stored);
  return number;
}

// This node counts at once: a batch and its answers leave it only when they are stored here.
void Feed::Choose(uint64_t number) {
  if (group_->IsQuorum(
          WithSelf([number](const Peer& peer) { return peer.acknowledged.stored >= number; }))) {
    copy_->NoteChosen({ballot_, number}, Needless());
  }
}

void Feed::OnResponse(NodeId from, const FeedResponse& response) {
  const auto peer = std::ranges::find(peers_, from, &Peer::node);
  if (peer == peers_.end() || response.promise != ballot_) return;
  if (response.beat == 0 || response.beat > beat_ || response.stored > copy_->serial().number)
    return;
  const int64_t now_us = peer->contact.heard_us = group_->now_us();
  peer->counts = response.counts;
  peer->lacks_memory = response.lacks_memory;
  if (response.counts) {
    if (response.stored > peer->acknowledged.stored) peer->pace = {now_us, now_us};
    peer->acknowledged.beat = std::max(peer->acknowledged.beat, response.beat);
    peer->acknowledged.stored = std::max(peer->acknowledged.stored, response.stored);
    for (const Peer& any : peers_) {
      if (any.acknowledged.stored != 0) Choose(any.acknowledged.stored);
    }
  }
  const bool is_first = !peer->stream.received;
  if (is_first || response.received > *peer->stream.received) {
    peer->stream.received = response.received;
    peer->stream.lost_us =
        now_us + group_->TimeoutUs() / 2 + TransferUs(copy_->tail().BytesAfter(response.received));
  }
  if (response.received == copy_->serial()) {
    peer->stream.sent = response.received;
  } else if (is_first || (now_us >= peer->stream.lost_us && !peer->stream.is_delayed) ||
             response.received > peer->stream.sent) {
    peer->stream.received = response.received;
    peer->stream.goes_back = true;
  }
}

void Feed::OnPeerLost(NodeId node) {
  for (Peer& peer : peers_) peer.counts = peer.counts && peer.node != node;
}

const Tail::Batch* Feed::NextFor(const Peer& peer, uint64_t window) const {
  const Tail& tail = copy_->tail();
  const Tail::Batch* const next = Answers(peer) ? tail.After(peer.stream.sent) : nullptr;
  if (next == nullptr) return nullptr;
  const uint64_t unacknowledged = tail.BytesAfter(peer.stream.received.value_or(Serial()));
  return unacknowledged <= window + tail.BytesAfter(peer.stream.sent) ? next : nullptr;
}

void Feed::NoteSent(const Tail::Batch& batch, Peer* peer) const {
  if (peer->stream.sent == peer->stream.received)
    peer->stream.lost_us = group_->now_us() + group_->TimeoutUs() / 2;
  peer->stream.lost_us += TransferUs(batch.bytes.size());
  peer->stream.sent = batch.serial;
}

bool Feed::GoBack(const NodeStep& step, FeedRequest request, Peer* peer) {
  if (peer->stream.received == copy_->serial()) return false;
  if (peer->stream.sent > *peer->stream.received)
    peer->stream.direct_until_us = group_->now_us() + group_->NodeTimeoutUs();
  request.previous = peer->stream.sent = *peer->stream.received;
  if (copy_->tail().After(peer->stream.sent) != nullptr) return false;
  CODE_PROBE_IF(group_, "strict/follower-beyond-tail", !peer->stream.sent.empty());
  request.kind = FeedRequest::Kind::kCopy;
  request.serial = peer->stream.sent = copy_->serial();
  peer->stream.lost_us = group_->now_us() + group_->TimeoutUs() / 2;
  step.Request(peer->node, request, copy_->sequence());
  return true;
}

bool Feed::SendBatches(const NodeStep& step, FeedRequest request, Peer* peer) {
  if (std::exchange(peer->stream.goes_back, false) && GoBack(step, request, peer)) return true;
  if (group_->IsBystander(peer->node)) return false;
  request.kind = FeedRequest::Kind::kBatch;
  while (const Tail::Batch* const next = NextFor(*peer, kMostFedBytes)) {
    NoteSent(*next, peer);
    request.previous = next->previous;
    request.serial = next->serial;
    step.RequestWith(peer->node, request, next->bytes, copy_->sequence());
    // No client waits for a chosen batch.
    if (next->serial <= copy_->chosen() ||
        (next->bytes.size() >= kSlowBytes && group_->context()->links.IsFar(peer->node))) {
      group_->context()->segments.Carry(step);
    }
  }
  return !request.serial.empty();
}

// A mate acknowledges later. With the same window, it would drop out just when the link is full.
bool Feed::AreMates(const Peer& peer, const Peer& mate) const {
  if (&mate == &peer || !peer.counts || mate.stream.sent != peer.stream.sent) return false;
  if (group_->now_us() < mate.stream.direct_until_us) return false;
  const Member* const first = group_->context()->whole().Find(peer.node);
  const Member* const second = group_->context()->whole().Find(mate.node);
  return first != nullptr && second != nullptr && first->site == second->site &&
         NextFor(mate, 2 * kMostFedBytes) != nullptr;
}

void Feed::SendBundle(const NodeStep& step, FeedRequest request, Peer* peer) {
  BundleWriter bundle;
  std::vector<Peer*> takers{peer};
  for (Peer& mate : peers_) {
    if (!AreMates(*peer, mate)) continue;
    takers.push_back(&mate);
    bundle.AddMate(mate.node);
  }
  request.kind = FeedRequest::Kind::kBundle;
  request.previous = peer->stream.sent;
  while (const Tail::Batch* const next = NextFor(*peer, kMostFedBytes)) {
    if (!bundle.Takes(next->bytes)) break;
    if (!request.serial.empty() && next->serial.ballot != request.serial.ballot) break;
    bundle.Add(next->bytes);
    request.serial = next->serial;
    for (Peer* const taker : takers) NoteSent(*next, taker);
  }
  const Rope bytes = bundle.Finish(&group_->common()->compressor);
  step.RequestWith(peer->node, request, bytes, copy_->sequence());
  group_->context()->counters.site_bytes_sent += step.effects->outbox.sends.back().bytes;
  group_->context()->segments.Carry(step);
}

void Feed::FeedBystanders(const NodeStep& step, const FeedRequest& beat) {
  const bool is_due = step.now.mono_us >= bundle_us_;
  for (Peer& peer : peers_) {
    if (NextFor(peer, kMostFedBytes) == nullptr || !group_->IsBystander(peer.node)) continue;
    if (!is_due) return group_->TickAt(bundle_us_);
    bundle_us_ = step.now.mono_us + kBundleEveryUs;
    while (NextFor(peer, kMostFedBytes) != nullptr) SendBundle(step, beat, &peer);
  }
}

void Feed::SendLastBundles(const NodeStep& step) {
  bundle_us_ = 0;
  FeedBystanders(step, Beat());
}

FeedRequest Feed::Beat() const {
  return {group_->name(),
          group_->context()->epoch(),
          ballot_,
          beat_,
          std::max<int64_t>(busy_until_us_ - group_->now_us(), 0),
          copy_->chosen(),
          Needless(),
          told_counting_};
}

void Feed::Send(const NodeStep& step) {
  const int64_t now_us = group_->now_us();
  const uint8_t counting = Counting();
  const bool has_news = std::exchange(told_counting_, counting) != counting;
  const bool wants_beat = std::exchange(wants_beat_, false) || has_news;
  if (wants_beat) ++beat_;
  const FeedRequest beat = Beat();
  for (Peer& peer : peers_) {
    peer.CheckInvariants(copy_->serial().number, beat_);
    NotePace(&peer);
    if (group_->context()->other_sites != nullptr) NoteLevel(&peer);
    NoteDelay(step, &peer);
    const bool has_sent = SendBatches(step, beat, &peer);
    // A batch may wait for the disk, or take the link for large frames. So it is no heartbeat.
    const bool is_due = now_us >= peer.contact.beat_us + group_->TimeoutUs() / 4;
    if (!is_due && !(wants_beat && Answers(peer) && (!has_sent || beat.busy_us > 0))) continue;
    if (!is_due && group_->IsBystander(peer.node)) continue;
    peer.contact.beat_us = now_us;
    step.Request(peer.node, beat);
  }
  if (group_->context()->with_sites != nullptr) FeedBystanders(step, beat);
  uint64_t received = UINT64_MAX;
  for (const Peer& peer : peers_) {
    if (Answers(peer))
      received = std::min(received, peer.stream.received.value_or(Serial()).number);
  }
  copy_->NoteWanted(received);
}

}  // namespace cartwheel::strict
