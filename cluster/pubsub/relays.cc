#include "cluster/pubsub/relays.h"

#include <algorithm>

#include "base/memory_budgets.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

constexpr int64_t kRelayAnswerUs = 50'000;   // one answer serves the messages of this time
constexpr int64_t kRelayUsPerByte = 8;       // 1 Mbit/s
constexpr int64_t kRelayGapUs = 60'000'000;  // a live origin closes a gap much sooner
constexpr size_t kRelayRunsPerMember = 4;

// On the link for large frames, a message may arrive after its RelaySettled. It is then delivered
// late, and its id tells it from a repeat. The margin is for the list of recipients.
bool MayTakeLargeLink(const auto& publish) {
  return publish.channel.size() + publish.message.size() >= kLargeMessageBytes - (64 << 10);
}

OwnedPublish OwnPublish(const auto& publish) {
  return {{publish.sharded, std::string(publish.channel), std::string(publish.message)},
          publish.id};
}

}  // namespace

void RelaySender::Send(const NodeStep& step, const Publish& publish,
                       std::span<const NodeId> recipients) {
  if (run_ == 0) run_ = context_->NewOperation();
  Publish named = publish;
  if (named.id == 0 && MayTakeLargeLink(named)) named.id = context_->NewOperation();
  NodeList together;
  for (const NodeId& to : recipients) {
    if (copied_bytes_ < context_->options.budgets.RelayCopies() &&
        step.now.mono_us >= streams_[to].direct_until_us) {
      together.push_back(to);
    } else {
      SendVia(step, named, to, {&to, 1});
    }
  }
  if (!together.empty()) SendVia(step, named, together[run_ % together.size()], together);
}

void RelaySender::SendVia(const NodeStep& step, const Publish& publish, NodeId relay,
                          std::span<const NodeId> recipients) {
  RelayPublish frame{context_->epoch(), context_->self(), run_,           publish.sharded,
                     publish.id,        publish.channel,  publish.message};
  std::shared_ptr<const OwnedPublish> copy;
  if (recipients.size() > 1) {
    copy = std::make_shared<const OwnedPublish>(OwnPublish(publish));
    copied_bytes_ += copy->bytes();
  }
  const size_t bytes = publish.channel.size() + publish.message.size();
  for (const NodeId to : recipients) {
    Stream& stream = streams_[to];
    CHECK(stream.settled + stream.unheard.size() <= stream.sent);
    frame.recipients.push_back({to, ++stream.sent, stream.settled});
    stream.unheard.push_back({stream.sent, bytes, relay, to == relay ? nullptr : copy});
    if (stream.unheard.size() > 1) continue;
    stream.progress_us = step.now.mono_us;
    next_us_ = std::min(next_us_, DueUs(to, stream));
  }
  step.Request(relay, frame);
}

int64_t RelaySender::DueUs(NodeId to, const Stream& stream) const {
  if (stream.unheard.empty()) return INT64_MAX;
  // The patience stays long after a link was slow, and all later messages wait behind a lost one.
  const int64_t patience_us =
      std::min(context_->liveness.PatienceUs(to), context_->options.node_timeout_ms * 1000);
  return stream.progress_us + kRelayAnswerUs +
         std::max(context_->timeouts.ReplicaUs(), patience_us) +
         static_cast<int64_t>(stream.unheard.front().bytes) * kRelayUsPerByte;
}

void RelaySender::Forget(uint64_t last, Stream* stream) {
  for (auto& unheard = stream->unheard; !unheard.empty() && unheard.front().number <= last;
       unheard.pop_front()) {
    const auto& copy = unheard.front().copy;
    if (copy.use_count() != 1) continue;
    CHECK(copied_bytes_ >= copy->bytes());
    copied_bytes_ -= copy->bytes();
  }
}

void RelaySender::OnHeard(const NodeStep& step, NodeId from, const RelayHeard& heard) {
  const auto found = streams_.find(from);
  if (found == streams_.end() || heard.last.run != run_) return;
  Stream& stream = found->second;
  if (heard.last.number <= stream.settled || heard.last.number > stream.sent) return;
  stream.settled = heard.last.number;
  stream.progress_us = step.now.mono_us;
  Forget(stream.settled, &stream);
  next_us_ = std::min(next_us_, DueUs(from, stream));
}

// `settled` stays, because a later message could carry it past these frames, through a relay.
// A repeated message has the relay 0. Its answer gets one more period, because a node that ended at
// once could reset its connection with these frames still on their way.
void RelaySender::Repeat(const NodeStep& step, NodeId to, Stream* stream) {
  std::deque<Unheard>& unheard = stream->unheard;
  while (!unheard.empty() && unheard.front().relay == 0) Forget(unheard.front().number, stream);
  if (unheard.empty()) return;
  for (Unheard& one : unheard) {
    one.relay = 0;
    if (one.copy == nullptr) continue;
    const auto& [sharded, channel, text] = one.copy->published;
    RelayPublish frame{context_->epoch(), context_->self(), run_, sharded,
                       one.copy->id,      channel,          text};
    frame.recipients.push_back({to, one.number, stream->settled});
    step.Request(to, frame);
  }
  step.Request(to, RelaySettled{context_->epoch(), {run_, stream->sent}});
  stream->progress_us = step.now.mono_us;
  next_us_ = std::min(next_us_, DueUs(to, *stream));
}

void RelaySender::OnPeerLost(const NodeStep& step, NodeId peer) {
  const auto went_via_peer = [peer](const Unheard& one) { return one.relay == peer; };
  for (auto& [to, stream] : streams_) {
    if (to == peer) {
      // The peer may restart, and would then take a repeat for a new message.
      stream.settled = stream.sent;
      Forget(stream.sent, &stream);
    } else if (std::ranges::any_of(stream.unheard, went_via_peer)) {
      CODE_PROBE(context_, "pubsub/relay-lost");
      Repeat(step, to, &stream);
    }
  }
}

RelayPlace RelaySender::LastUnderWay(NodeId peer) const {
  const auto found = streams_.find(peer);
  if (found == streams_.end() || found->second.settled == found->second.sent) return {};
  return {run_, found->second.sent};
}

void RelaySender::Tick(const NodeStep& step) {
  if (step.now.mono_us < next_us_) return;
  next_us_ = INT64_MAX;
  for (auto& [to, stream] : streams_) {
    if (step.now.mono_us >= DueUs(to, stream)) {
      CODE_PROBE(context_, "pubsub/relayed-message-overdue");
      stream.direct_until_us = step.now.mono_us + context_->options.node_timeout_ms * 1000;
      Repeat(step, to, &stream);
    }
    next_us_ = std::min(next_us_, DueUs(to, stream));
  }
  std::erase_if(streams_, [this](const auto& entry) {
    return entry.second.unheard.empty() && context_->whole().Find(entry.first) == nullptr;
  });
}

void RelayReceiver::OnPublish(const NodeStep& step, NodeId from, const RelayPublish& publish) {
  if (publish.origin == context_->self()) return;
  RelayPublish passed_on = publish;
  passed_on.epoch = context_->epoch();
  for (const RelayRecipient& recipient : publish.recipients) {
    if (recipient.node == context_->self()) {
      Take(step, publish, recipient);
    } else if (from == publish.origin && context_->state->Find(recipient.node) != nullptr) {
      passed_on.recipients.assign(1, recipient);
      step.Request(recipient.node, passed_on);
    }
  }
}

RelayReceiver::Inbox* RelayReceiver::Open(const NodeStep& step, NodeId origin, uint64_t run) {
  if (inboxes_.size() > kRelayRunsPerMember * context_->whole().members.size()) {
    const auto oldest = std::ranges::min_element(
        inboxes_, {}, [](const auto& entry) { return entry.second.used_us; });
    PassGaps(step, &oldest->second);
    inboxes_.erase(oldest);
  }
  Inbox& inbox = inboxes_[{origin, run}];
  inbox.used_us = step.now.mono_us;
  inbox.owes_answer = true;
  next_us_ = std::min(next_us_, step.now.mono_us + kRelayAnswerUs);
  return &inbox;
}

void RelayReceiver::Take(const NodeStep& step, const RelayPublish& publish,
                         const RelayRecipient& own) {
  Inbox* const inbox = Open(step, publish.origin, publish.run);
  Pass(step, own.settled, inbox);
  if (own.number > inbox->passed + 1) {
    CODE_PROBE(context_, "pubsub/relayed-message-early");
    if (inbox->early.empty()) inbox->gap_until_us = step.now.mono_us + kRelayGapUs;
    const auto [at, is_new] = inbox->early.emplace(own.number, OwnPublish(publish));
    if (is_new) early_bytes_ += at->second.bytes();
    if (early_bytes_ > context_->options.budgets.EarlyRelays()) PassGaps(step, inbox);
    return;
  }
  const bool is_late = own.number <= inbox->passed;
  CODE_PROBE_IF(context_, "pubsub/relayed-message-late", is_late);
  if (is_late && !MayTakeLargeLink(publish)) return;
  context_->audience.Deliver(step, publish.sharded, publish.channel, publish.message, publish.id);
  Pass(step, own.number, inbox);
}

void RelayReceiver::Pass(const NodeStep& step, uint64_t last, Inbox* inbox) {
  if (last <= inbox->passed) return;
  inbox->passed = last;
  inbox->gap_until_us = step.now.mono_us + kRelayGapUs;
  while (!inbox->early.empty() && inbox->early.begin()->first <= inbox->passed + 1) {
    const auto first = inbox->early.extract(inbox->early.begin());
    const auto& [sharded, channel, text] = first.mapped().published;
    context_->audience.Deliver(step, sharded, channel, text, first.mapped().id);
    inbox->passed = std::max(inbox->passed, first.key());
    CHECK(early_bytes_ >= first.mapped().bytes());
    early_bytes_ -= first.mapped().bytes();
  }
}

void RelayReceiver::PassGaps(const NodeStep& step, Inbox* inbox) {
  if (!inbox->early.empty()) Pass(step, inbox->early.rbegin()->first, inbox);
  CHECK(inbox->early.empty());
}

void RelayReceiver::OnSettled(const NodeStep& step, NodeId from, const RelaySettled& settled) {
  if (from != context_->self()) Pass(step, settled.last.number, Open(step, from, settled.last.run));
}

// The origin may have ended, and then closes no gap.
void RelayReceiver::OnPeerLost(const NodeStep& step, NodeId peer) {
  const int64_t until_us = step.now.mono_us + context_->options.node_timeout_ms * 1000;
  for (auto& [key, inbox] : inboxes_) {
    if (key.first != peer || inbox.early.empty()) continue;
    inbox.gap_until_us = std::min(inbox.gap_until_us, until_us);
    next_us_ = std::min(next_us_, until_us);
  }
}

bool RelayReceiver::HasPassed(NodeId origin, const RelayPlace& place) const {
  const auto found = inboxes_.find({origin, place.run});
  return place.number <= (found != inboxes_.end() ? found->second.passed : 0);
}

void RelayReceiver::Tick(const NodeStep& step) {
  if (step.now.mono_us < next_us_) return;
  next_us_ = INT64_MAX;
  for (auto& [key, inbox] : inboxes_) {
    if (step.now.mono_us >= inbox.gap_until_us) PassGaps(step, &inbox);
    if (!inbox.early.empty()) next_us_ = std::min(next_us_, inbox.gap_until_us);
    if (std::exchange(inbox.owes_answer, false)) {
      step.Respond(key.first, RelayHeard{{key.second, inbox.passed}});
    }
  }
}

}  // namespace cartwheel
