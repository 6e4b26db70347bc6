#include "cluster/sites/link/queue.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/sort.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_sender.h"
#include "cluster/messages/written.h"
#include "storage/cell.h"

namespace cartwheel::sites {
namespace {

constexpr int64_t kGatherUs = 10'000;
constexpr int64_t kLookUs = 100'000;
constexpr int64_t kLongestParcelUs = 1'000'000;
constexpr int kMostSends = 4;

// Leaves out each cell that a later one of its key replaces. So a hot counter costs one write.
void DropReplaced(std::string* writes) {
  std::vector<Written> all;
  absl::flat_hash_map<std::pair<uint32_t, std::string_view>, size_t> latest;
  Cell earlier;
  Cell later;
  bool has_dropped = false;
  ForEachWritten(*writes, [&](const Written& write) {
    const auto [known, is_new] = latest.try_emplace({write.key.db, write.key.bytes}, all.size());
    Written* const before = is_new ? nullptr : &all[std::exchange(known->second, all.size())];
    if (before != nullptr && earlier.Read(before->encoded) && later.Read(write.encoded) &&
        later.Supersedes(earlier)) {
      before->whole = {};
      has_dropped = true;
    }
    all.push_back(write);
  });
  if (!has_dropped) return;
  std::string kept;
  for (const Written& write : all) kept += write.whole;
  *writes = std::move(kept);
}

bool AreHeldOffers(const Offers& offers, std::string_view writes) {
  bool are_held = true;
  ForEachWritten(writes, [&](const Written& write) {
    are_held = are_held && IsOffer(write.encoded) && offers.StillHolds(write.encoded);
  });
  return are_held;
}

}  // namespace

Queue::Queue(NodeContext* context, const FarSite* site, Compressor* compressor, int64_t mono_us)
    : context_(context),
      site_(site),
      compressor_(compressor),
      last_request_(context->random.Below(uint64_t{1} << 27)),
      dropped_us_(mono_us - 1) {}

template <typename Visit>
void Queue::ForEachParcel(Visit visit, bool only_routed) const {
  for (const auto& [node, line] : lines_) {
    if (only_routed && node == 0) continue;
    std::ranges::for_each(line.sent, visit);
    std::ranges::for_each(line.unsent, visit);
  }
}

// --- adding ---

void Queue::Add(int64_t mono_us, const Rope& writes, uint16_t first_slot) {
  FollowSite();
  // One value may be larger than the buffer.
  const uint64_t most = std::max<uint64_t>(context_->options.site_buffer_bytes, writes.size());
  while (bytes_ + writes.size() > most) DropOldest();
  Route(writes, first_slot, mono_us, mono_us);
  next_us_ = std::min(next_us_, mono_us + (writes.is_flat() ? kGatherUs : 0));
}

void Queue::Hurry(int64_t mono_us) {
  hurried_us_ = mono_us;
  if (bytes_ > 0) next_us_ = mono_us;
}

Queue::Line& Queue::LineFor(uint16_t slot, int64_t last_us) {
  const uint32_t partition = context_->ring->PartitionOf(slot);
  if (receivers_[partition] == 0) {
    int64_t& unrouted_us = unrouted_us_[partition];
    unrouted_us = std::max(unrouted_us, last_us);
  }
  return lines_[receivers_[partition]];
}

void Queue::Route(const Rope& writes, uint16_t first_slot, int64_t first_us, int64_t last_us) {
  bytes_ += writes.size();
  if (!writes.is_flat()) {
    LineFor(first_slot, last_us).unsent.push_back({writes, first_slot, first_us, last_us, false});
    return;
  }
  ++additions_;
  ForEachWritten(writes.tail_view(), [&](const Written& write) {
    Line& line = LineFor(context_->SlotOf(write.key), last_us);
    const bool is_offer = IsOffer(write.encoded);
    // An offer takes its time, so it shares a parcel only with its own transaction.
    if (is_offer && line.addition != additions_ && !line.unsent.empty()) {
      line.unsent.back().takes_more = false;
    }
    Parcel& parcel = ParcelFor(&line, first_us, last_us);
    parcel.writes.tail()->append(write.whole);
    parcel.takes_more = parcel.takes_more && !is_offer;
    parcel.offered_bytes += is_offer ? Pulls::SizeOf(write.encoded) : 0;
  });
}

// One addition's writes stay in one parcel.
Queue::Parcel& Queue::ParcelFor(Line* line, int64_t first_us, int64_t last_us) {
  if (std::exchange(line->addition, additions_) == additions_) return line->unsent.back();
  const Parcel* const last = line->unsent.empty() ? nullptr : &line->unsent.back();
  if (last == nullptr || !last->takes_more || last->writes.size() >= kParcelBytes ||
      first_us < last->first_us || last_us > last->first_us + kLongestParcelUs) {
    line->unsent.push_back({.first_us = first_us});
  }
  Parcel& parcel = line->unsent.back();
  parcel.last_us = std::max(parcel.last_us, last_us);
  return parcel;
}

// Finds new receivers for all waiting writes if the site's nodes have changed. A slot's writes
// stay in one line, and so keep their order.
void Queue::FollowSite() {
  if (std::exchange(shape_, site_->Shape()) == shape_ && !receivers_.empty()) return;
  const Ring& ring = *context_->ring;
  std::vector<NodeId> receivers(ring.partition_count());
  for (uint32_t partition = 0; partition < receivers.size(); ++partition) {
    receivers[partition] = site_->Receiver(ring.FirstSlot(partition));
  }
  if (std::exchange(receivers_, std::move(receivers)) == receivers_) return;
  std::vector<Parcel> parcels;
  for (auto& [node, line] : std::exchange(lines_, {})) {
    for (const Parcel& parcel : line.sent) context_->segments.Cancel(node, parcel.ticket);
    std::ranges::move(line.sent, std::back_inserter(parcels));
    std::ranges::move(line.unsent, std::back_inserter(parcels));
  }
  CODE_PROBE_IF(context_, "sites/writes-change-receiver", !parcels.empty());
  StableSort(&parcels, {}, &Parcel::first_us);
  bytes_ = 0;
  for (Parcel& parcel : parcels) {
    Route(std::exchange(parcel.writes, {}), parcel.slot, parcel.first_us, parcel.last_us);
  }
}

// --- dropping ---

void Queue::NoteDropped(NodeId to, const Parcel& parcel) {
  CHECK(bytes_ >= parcel.writes.size());
  bytes_ -= parcel.writes.size();
  dropped_us_ = std::max(dropped_us_, parcel.last_us);
  if (to != 0) routed_dropped_us_ = std::max(routed_dropped_us_, parcel.last_us);
  dropped_bytes_ += parcel.writes.size();
  context_->counters.site_bytes_dropped += parcel.writes.size();
}

void Queue::DropOldest() {
  const auto first_us = [](const auto& entry) {
    const Line& line = entry.second;
    const std::deque<Parcel>& parcels = line.sent.empty() ? line.unsent : line.sent;
    return parcels.empty() ? INT64_MAX : parcels.front().first_us;
  };
  auto& [node, line] = *std::ranges::min_element(lines_, {}, first_us);
  std::deque<Parcel>& parcels = line.sent.empty() ? line.unsent : line.sent;
  CODE_PROBE(context_, "sites/full-queue-drops-writes");
  NoteDropped(node, parcels.front());
  context_->segments.Cancel(node, parcels.front().ticket);
  if (!line.sent.empty()) line.sent_bytes -= parcels.front().writes.size();
  parcels.pop_front();
}

// The receiver refuses old writes, and a slow link makes them older still.
bool Queue::IsOld(const Parcel& parcel, int64_t mono_us) const {
  return parcel.first_us < mono_us - context_->timeouts.OldestDataUs() / 2;
}

void Queue::DropOld(int64_t mono_us) {
  for (auto& [node, line] : lines_) {
    for (; !line.unsent.empty() && IsOld(line.unsent.front(), mono_us); line.unsent.pop_front()) {
      CODE_PROBE(context_, "sites/old-writes-dropped");
      NoteDropped(node, line.unsent.front());
    }
  }
}

// --- sending ---

void Queue::Tick(const NodeStep& step) {
  if (step.now.mono_us < next_us_) return;
  FollowSite();
  DropOld(step.now.mono_us);
  KeepOffers(step.now.mono_us);
  if (site_->IsSilent()) silent_us_ = step.now.mono_us;
  next_us_ = bytes_ > 0 ? step.now.mono_us + kLookUs : INT64_MAX;
  for (auto& [node, line] : lines_) {
    if (node != 0) Pump(step, node, &line);
  }
}

void Queue::KeepOffers(int64_t mono_us) {
  if (mono_us < kept_us_ + kLongestParcelUs) return;
  kept_us_ = mono_us;
  ForEachParcel([&](const Parcel& parcel) {
    if (parcel.offered_bytes == 0) return;
    ForEachWritten(parcel.writes.tail_view(), [&](const Written& write) {
      if (IsOffer(write.encoded)) context_->offers.Keep(write.encoded, mono_us);
    });
  });
}

// After a cut, the site's nodes return one by one. A large value waits a little for its usual
// receiver, which may have a part of it.
bool Queue::AwaitsSite(const Parcel& parcel, int64_t mono_us) const {
  const auto lives = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  return parcel.is_large() && mono_us < silent_us_ + context_->options.node_timeout_ms * 1000 &&
         !std::ranges::all_of(site_->members(), lives);
}

int64_t Queue::TookUs(const Parcel& parcel, int64_t mono_us) const {
  return std::min(mono_us - parcel.first_sent_us, context_->options.node_timeout_ms * 1000);
}

// If a later parcel has its answer, the first one is lost. Otherwise the link may just be slow.
int64_t Queue::RepeatUs(const Line& line, const Parcel& first) const {
  const bool is_overtaken = line.answered_sent_us > first.sent_us;
  const int64_t patience_us = 2 * std::max(context_->timeouts.ReplicaUs() << (first.sends - 1),
                                           is_overtaken ? 0 : line.took_us) +
                              4 * TransferUs(first.writes.size() + first.offered_bytes);
  return (is_overtaken ? first.sent_us : std::max(first.sent_us, line.answered_us)) + patience_us;
}

// Pings and all other messages share the link. So a slow link gets no more until it has caught up.
bool Queue::HasRoom(NodeId to, const Line& line, int64_t mono_us) const {
  // The answer to an offer waits for its pull, so it says nothing of the link.
  const auto first = std::ranges::find(line.sent, size_t{0}, &Parcel::offered_bytes);
  const bool is_slow = first != line.sent.end() && line.answered_sent_us <= first->sent_us &&
                       mono_us > first->sent_us + context_->timeouts.ReplicaUs();
  return line.sent_bytes < context_->links.Window(to, LinkGauge::Direction::kOut) && !is_slow;
}

void Queue::RepeatLost(const NodeStep& step, NodeId to, Line* line) {
  const int64_t now_us = step.now.mono_us;
  for (size_t i = 0; i < line->sent.size() && RepeatUs(*line, line->sent[i]) <= now_us;) {
    const auto at = line->sent.begin() + static_cast<ptrdiff_t>(i);
    const bool is_overtaken = !at->is_large() && line->answered_sent_us > at->sent_us;
    if (context_->segments.Carries(to, at->ticket) ||
        (!is_overtaken && context_->links.IsUnderWay(to, at->sent_us, now_us))) {
      CODE_PROBE(context_, "sites/late-parcel-under-way");
      ++i;
      continue;
    }
    Parcel parcel = std::move(*at);
    line->sent.erase(at);
    line->sent_bytes -= parcel.writes.size();
    context_->links.ResetWindow(to, LinkGauge::Direction::kOut);
    line->took_us = std::max(line->took_us, TookUs(parcel, now_us));
    // A pull renews the age of an offer.
    const bool is_vain =
        parcel.sends == kMostSends || (parcel.offered_bytes == 0 && IsOld(parcel, now_us));
    CODE_PROBE_IF(context_, "sites/writes-sent-again", !is_vain);
    is_vain ? NoteDropped(to, parcel) : Transmit(step, to, line, std::move(parcel));
  }
}

void Queue::Pump(const NodeStep& step, NodeId to, Line* line) {
  CHECK(line->sent_bytes <= bytes_ && line->sent.empty() == (line->sent_bytes == 0));
  const int64_t now_us = step.now.mono_us;
  RepeatLost(step, to, line);
  for (; !line->unsent.empty() && HasRoom(to, *line, now_us); line->unsent.pop_front()) {
    Parcel& parcel = line->unsent.front();
    if (AwaitsSite(parcel, now_us)) return;
    const int64_t due_us = parcel.first_us + kGatherUs;
    if (line->unsent.size() == 1 && parcel.takes_more && parcel.first_us > hurried_us_ &&
        due_us > now_us) {
      next_us_ = std::min(next_us_, due_us);
      return;
    }
    Transmit(step, to, line, std::move(parcel));
  }
}

void Queue::Transmit(const NodeStep& step, NodeId to, Line* line, Parcel parcel) {
  const bool compresses =
      parcel.writes.is_flat() && parcel.writes.size() <= SiteWrites::kMostExpandedBytes;
  if (parcel.sends++ == 0) {
    parcel.request = ++last_request_;
    parcel.first_sent_us = step.now.mono_us;
    bytes_ -= parcel.writes.size();
    if (compresses) DropReplaced(parcel.writes.tail());
    bytes_ += parcel.writes.size();
  }
  SiteWrites message{parcel.request, context_->epoch(), context_->StampOf({parcel.first_us, 0})};
  // The receiver begins no pull for an old offer.
  if (parcel.offered_bytes > 0 && IsOld(parcel, step.now.mono_us) &&
      AreHeldOffers(context_->offers, parcel.writes.tail_view())) {
    message.stamp = context_->StampOf(step.now);
  }
  const std::string_view packed =
      compresses ? compressor_->Compress(parcel.writes.tail_view()) : "";
  message.is_compressed = compresses && packed.size() < parcel.writes.size();
  message.writes = packed;
  message.is_compressed ? step.Request(to, message) : step.RequestWith(to, message, parcel.writes);
  context_->counters.site_bytes_sent += step.effects->outbox.sends.back().bytes;
  parcel.ticket = context_->segments.Carry(step, SegmentSender::Traffic::kOrdered);
  parcel.sent_us = step.now.mono_us;
  parcel.takes_more = false;
  line->sent_bytes += parcel.writes.size();
  line->sent.push_back(std::move(parcel));
}

void Queue::OnStored(const NodeStep& step, NodeId from, const SiteStored& stored) {
  const auto found = lines_.find(from);
  if (found == lines_.end()) return;
  Line& line = found->second;
  const auto parcel = std::ranges::find(line.sent, stored.request, &Parcel::request);
  if (parcel == line.sent.end()) return;
  line.answered_us = step.now.mono_us;
  line.answered_sent_us = std::max(line.answered_sent_us, parcel->sent_us);
  line.took_us = TookUs(*parcel, step.now.mono_us);
  const size_t bytes = parcel->writes.size();
  if (!parcel->is_large()) {
    context_->links.FitWindow(from, LinkGauge::Direction::kOut,
                              {bytes, line.sent_bytes, step.now.mono_us - parcel->first_sent_us,
                               context_->timeouts.ReplicaUs()});
  }
  context_->segments.Cancel(from, parcel->ticket);
  line.sent_bytes -= bytes;
  bytes_ -= bytes;
  line.sent.erase(parcel);
  Pump(step, from, &line);
}

// The peer may be back before FollowSite has seen it down.
void Queue::OnPeerLost(NodeId peer) {
  const auto found = lines_.find(peer);
  if (found == lines_.end() || found->second.sent.empty()) return;
  FollowSite();
  next_us_ = 0;
}

// --- questions ---

Queue::Fate Queue::FateOfKept(int64_t from_us, int64_t to_us, bool only_routed) const {
  bool waits = false;
  const auto note = [&](const Parcel& parcel) {
    waits = waits || (parcel.first_us <= to_us && parcel.last_us >= from_us);
  };
  ForEachParcel(note, only_routed);
  return waits ? Fate::kWaits : Fate::kStored;
}

Queue::Fate Queue::FateOf(int64_t from_us, int64_t to_us) const {
  return dropped_us_ >= from_us ? Fate::kDropped : FateOfKept(from_us, to_us, false);
}

Queue::Fate Queue::FateOfRouted(int64_t from_us, int64_t to_us) const {
  return routed_dropped_us_ >= from_us ? Fate::kDropped : FateOfKept(from_us, to_us, true);
}

bool Queue::HasLackedReceiver(uint32_t partition, int64_t from_us) const {
  const auto found = unrouted_us_.find(partition);
  return found != unrouted_us_.end() && found->second >= from_us;
}

size_t Queue::BacklogBytes() const {
  size_t bytes = 0;
  const auto add = [&bytes](const Parcel& parcel) {
    bytes += parcel.writes.size() + std::min(parcel.offered_bytes, 2 * kParcelBytes);
  };
  ForEachParcel(add, true);
  return bytes;
}

bool Queue::HasLargeBefore(int64_t mono_us) const {
  bool has = false;
  const auto note = [&](const Parcel& parcel) {
    has = has || (parcel.is_large() && parcel.first_us < mono_us);
  };
  ForEachParcel(note, true);
  return has;
}

bool Queue::IsSending() const {
  return std::ranges::any_of(lines_, [](const auto& entry) {
    return entry.first != 0 && !(entry.second.sent.empty() && entry.second.unsent.empty());
  });
}

std::optional<int64_t> Queue::OldestUs() const {
  std::optional<int64_t> oldest_us;
  ForEachParcel([&oldest_us](const Parcel& parcel) {
    oldest_us = std::min(oldest_us.value_or(INT64_MAX), parcel.first_us);
  });
  return oldest_us;
}

}  // namespace cartwheel::sites
