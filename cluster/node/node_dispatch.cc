#include <fmt/format.h>

#include <type_traits>
#include <utility>
#include <variant>

#include "cluster/node/node_parts.h"

namespace cartwheel {
namespace {

// Every request names its sender's epoch. All other messages answer this node's requests or probes,
// and so prove that a link works in both directions.
template <typename Message>
constexpr bool kIsRequest = requires(const Message& message) {
  message.epoch;
};

// Whether a client's operation concerns keys, not the ring.
template <typename T>
constexpr bool kIsOfKeys =
    std::is_same_v<T, ReadOperation> || std::is_same_v<T, PutOperation> ||
    std::is_same_v<T, DeleteOperation> || std::is_same_v<T, ProgramOperation> ||
    std::is_same_v<T, ScanOperation> || std::is_same_v<T, CountOperation> ||
    std::is_same_v<T, SearchOperation>;

// Whether the message is an answer that names its sender's placement.
template <typename Message>
constexpr bool kTellsPlacement = !kIsRequest<Message> && requires(const Message& message) {
  message.placement;
};

constexpr int64_t kPauseUs = 100'000;
constexpr int64_t kReadingUs = 50'000;

// Sends a published message to the members that may listen.
void SpreadPublish(const NodeStep& step, RingSubscriptions* audience, uint64_t client,
                   const PublishOperation& operation) {
  audience->Spread(step, operation.sharded, operation.channel, operation.message);
  step.effects->answers.emplace_back().id = client;
  step.effects->answers.back().result = Done{};
}

// Any replica may have been the slot's home.
void AwaitDelivery(const NodeStep& step, NodeContext* context, uint64_t client,
                   const DeliveryOperation& operation) {
  const NodeList senders =
      operation.slot ? context->HoldersOf(*operation.slot) : NodeList{context->self()};
  context->audience.deliveries().Await(step, senders, [client](const NodeStep& later) {
    later.effects->answers.push_back({client, 0, Done{}});
  });
}

// A client's reply rests on the receiver's copy of a key.
template <typename Message>
constexpr bool kRestsOnCopy =
    std::is_same_v<Message, ReadRequest> || std::is_same_v<Message, ProgramRequest> ||
    std::is_same_v<Message, BatchRequest> || std::is_same_v<Message, MintRequest> ||
    std::is_same_v<Message, MintsRequest> || std::is_same_v<Message, ValuesRequest> ||
    std::is_same_v<Message, LeaseRequest>;

}  // namespace

void NodeParts::Dispatch(const NodeStep& step, ClientOp&& op) {
  if ((sites.is_in_use() || op.sites > 1) && Serves() && sites.Take(step, &op)) return;
  if (strict.is_in_use() && Serves() && strict.Take(step, &op)) return;
  if (auto* join = std::get_if<JoinOperation>(&op.operation)) {
    NoteData();
    membership.Join(step.now, op.id, *join, step.effects);
    return;
  }
  if (auto* end = std::get_if<EndWaitOperation>(&op.operation)) {
    return coordinator.Start(step, op.id, EndWaitOperation(*end));
  }
  if (const auto* event = std::get_if<EventOperation>(&op.operation)) {
    for (const NodeId peer : event->listeners) {
      step.Request(peer, Publish{context.epoch(), false, event->channel, event->message});
    }
    return;
  }
  const bool is_of_keys =
      std::visit([](const auto& operation) { return kIsOfKeys<std::decay_t<decltype(operation)>>; },
                 op.operation);
  if (!membership.ready() && !(is_of_keys && OnlyCoordinates())) {
    if (op.id != kNobody) step.effects->answers.push_back({op.id, 0, Loading{}});
    return;
  }
  std::visit(
      [&](auto& operation) {
        using Type = std::decay_t<decltype(operation)>;
        if constexpr (std::is_same_v<Type, FlushOperation>) {
          membership.Flush(step.now, op.id, operation.db, step.effects);
        } else if constexpr (std::is_same_v<Type, ToolNote>) {
          membership.Note(step.now, op.id, std::move(operation), step.effects);
        } else if constexpr (std::is_same_v<Type, ResolverChange>) {
          membership.ChangeResolver(step.now, op.id, std::move(operation), step.effects);
        } else if constexpr (std::is_same_v<Type, LeaveOperation>) {
          membership.Leave(step.now, op.id, step.effects);
        } else if constexpr (std::is_same_v<Type, RemoveOperation>) {
          membership.Remove(step.now, op.id, operation, step.effects);
        } else if constexpr (std::is_same_v<Type, SettingsOperation>) {
          settings_guard.Start(step, op.id, operation.settings);
        } else if constexpr (std::is_same_v<Type, UpgradeOperation>) {
          membership.Upgrade(step.now, op.id, step.effects);
        } else if constexpr (std::is_same_v<Type, CountOperation> ||
                             std::is_same_v<Type, ScanOperation>) {
          ranges.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, SearchOperation>) {
          search.Start(step, op.id, std::move(operation));
        } else if constexpr (std::is_same_v<Type, ScriptsOperation>) {
          survey.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, StrictOperation> ||
                             std::is_same_v<Type, LayoutOperation>) {
          strict.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, SitesOperation>) {
          sites.Start(step, op.id, std::move(operation));
        } else if constexpr (std::is_same_v<Type, SyncOperation>) {
          syncs.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, RepairOperation>) {
          anti_entropy.StartRepair(step, op.id);
        } else if constexpr (std::is_same_v<Type, BackupOperation>) {
          backups.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, StepOperation>) {
          steps.Start(step, op.id, operation);
        } else if constexpr (std::is_same_v<Type, PublishOperation>) {
          SpreadPublish(step, &context.audience, op.id, operation);
        } else if constexpr (std::is_same_v<Type, DeliveryOperation>) {
          AwaitDelivery(step, &context, op.id, operation);
        } else if constexpr (std::is_same_v<Type, AudienceOperation>) {
          context.audience.Await(step, op.id);
        } else if constexpr (std::is_same_v<Type, UsersOperation>) {
          context.users.Await(step, op.id);
        } else if constexpr (!std::is_same_v<Type, JoinOperation> &&
                             !std::is_same_v<Type, EventOperation>) {
          coordinator.Start(step, op.id, std::move(operation));
        }
      },
      op.operation);
}

void NodeParts::Dispatch(const NodeStep& step, const FrameReceived& frame) {
  ++context.counters.messages_received;
  context.liveness.Heard(frame.from, step.now.mono_us);
  if (sites.is_in_use()) sites.OnHeard(frame.from);
  const uint8_t type = FrameType(frame.fields);
  const bool may = MaySay(membership.StandingOf(frame.from, step.now.mono_us), type);
  if (IsControlType(type)) {
    if (!IsKnownControlType(type)) return OnUnknown(step, frame.from, may);
    if (!may) {
      ++context.counters.messages_bad;
      return;
    }
    NoteData();
    if (!membership.Receive(step.now, frame.from, frame.fields, step.effects)) {
      ++context.counters.messages_bad;
    }
    return;
  }
  if (frame.late_us > 0 && type == Ping::kType) [[unlikely]] {
    if (Ping opening; Decode(frame.fields, &opening)) {
      context.transit.OpenLate(frame.from, opening.stamp, step.now.mono_us - frame.late_us);
    }
  }
  DispatchData(step, frame.from, may);
  if (context.waits.HasWork()) ResumeParked(step);
}

void NodeParts::DispatchAgain(const NodeStep& step, NodeId from) {
  const bool may = from == context.self() ||
                   MaySay(membership.StandingOf(from, step.now.mono_us), FrameType(step.fields));
  DispatchData(step, from, may);
}

void NodeParts::ResumeParked(const NodeStep& step) {
  context.waits.Resume(step, std::bind_front(&NodeParts::DispatchAgain, this));
}

void NodeParts::DispatchData(const NodeStep& step, NodeId from, bool may) {
  const bool is_new = step.waited == Waited::kNot;
  const Decoding decoding = DecodeData(step.fields, [&](auto& message) {
    using Message = std::decay_t<decltype(message)>;
    if constexpr (std::is_same_v<Message, Ping>) {
      context.transit.Waited(from, message.stamp, step.now.mono_us);
    }
    if (!membership.ready() && (kIsRequest<Message> || !OnlyCoordinates())) return;
    if constexpr (kIsRequest<Message>) {
      // A flush may also come while a peer's request waits.
      if (message.epoch != context.epoch() &&
          (is_new || (message.epoch < context.epoch() && from != context.self()))) {
        membership.SawEpoch(step.now, from, message.epoch, step.effects);
        if (message.epoch > context.epoch()) prober.DoubtClocks();
      }
    }
    if (!may) {
      ++context.counters.messages_bad;
      return;
    }
    if constexpr (kIsRequest<Message> && !std::is_same_v<Message, Ping>) {
      // A scan's replica judges which collections are alive, so it must know the sender's flushes.
      constexpr bool kScans = std::is_same_v<Message, ScanRequest>;
      if (message.epoch > context.epoch() && (kScans || context.state->layouts.closed) && is_new) {
        CODE_PROBE(&context, "node/early-request-kept");
        return early.Keep(step, from);
      }
    }
    if constexpr (!kIsRequest<Message>) {
      if (is_new) context.liveness.Answered(from, step.now.mono_us);
    }
    if constexpr (kTellsPlacement<Message>) {
      membership.SawPlacement(step.now, from, message.placement, step.effects);
    }
    if constexpr (!std::is_same_v<Message, Ping> && !std::is_same_v<Message, Pong>) {
      if (membership.ready()) duty.NoticePeers(step);
    }
    if (kRestsOnCopy<Message> && sites.WithholdsCopies()) return;
    On(step, from, message);
  });
  context.pulls.EndMessage();
  if (decoding == Decoding::kMalformed) ++context.counters.messages_bad;
  if (decoding == Decoding::kUnknownType) OnUnknown(step, from, may);
}

void NodeParts::On(const NodeStep& step, NodeId from, const StepRequest& m) {
  if (const auto response = step_source.Answer(step, m))
    step.Respond(from, *response, step_source.SequenceOfAnswer(m));
}

void NodeParts::DoubtHomes() {
  backup_source.OnHomesInDoubt();
  step_source.OnHomesInDoubt();
}

void NodeParts::OnUnknown(const NodeStep& step, NodeId from, bool may) {
  ++context.counters.messages_unknown;
  if (!may || step.fields.empty() || step.fields[0].empty()) return;
  const Unsupported answer{step.fields[0].substr(0, Unsupported::kMostHeadBytes)};
  ControlStep{step.now, step.effects}.Say(from, true, answer);
}

void NodeParts::Dispatch(const NodeStep& step, const Tick&) {
  NoteData();
  membership.Tick(step.now, step.effects);
  AdoptState(step);  // the node may just have founded its ring, which the parts below read
  context.slicer.Tick(step.now.mono_us);
  survey.Tick(step);
  syncs.Tick(step);
  if (!membership.ready() && !OnlyCoordinates()) return;
  coordinator.Tick(step);
  ranges.Tick(step);
  search.Tick(step);
  context.audience.Tick(step);
  context.users.Tick(step);
  backups.Tick(step);
  backup_source.Tick(step);
  steps.Tick(step);
  step_source.Tick(step.now);
  context.long_turns.Tick(step);
  context.offers.Tick(step);
  context.pulls.Tick(step, std::bind_front(&NodeParts::DispatchAgain, this));
  pacer.Tick(step, std::bind_front(&NodeParts::DispatchAgain, this));
  strict.Tick(step);
  if (sites.is_in_use()) sites.Tick(step);
  AdoptState(step);  // a ring of one decides a switch at once
  if (!membership.ready()) return;
  disk_watch.Tick(step);
  if (disk_watch.FollowHold(step.now)) anti_entropy.OnPause(step);
  outages.Tick(step);
  duty.Tick(step);
  handoff.Tick(step);
  reaper.Tick(step);
  if (context.forgetting.TakeDirty(step.now)) control_dirty = true;
  if (context.followers.TakeDirty()) control_dirty = true;
  anti_entropy.Tick(step);
  context.leases.Tick(step, [this](NodeId peer, int64_t at_us) {
    return anti_entropy.HasAllOf(peer, at_us) && !anti_entropy.WasBehind(peer);
  });
  context.key_uses.Tick(step);
  transfer.Tick(step);
  refill.Tick(step);
  motion.Tick(step);
  follower.Tick(step);
  cache.Tick(step);
  std::vector<EndedKey> ended;
  std::vector<EndedKey> gone;
  // To a long program an erasure would be a change of its key.
  if (!context.slicer.empty()) context.replica.erasing()->PauseUntil(step.now.mono_us + kPauseUs);
  expiry.set_doubts(context.expired_events.MayBeFalse(step.now));
  expiry.Tick(step.now, &gone, &ended);
  step.effects->swept_keys += gone.size();
  for (const EndedKey& key : gone) context.expired_events.OnSwept(step, key);
  for (const EndedKey& key : ended) {
    if (!sites.is_in_use() || sites.MayDelete(key)) coordinator.DeleteEnded(step, key);
  }
  const auto is_home = [this](uint16_t slot) { return context.homes.Of(slot) == context.self(); };
  for (const Key& key : fields.Tick(step.now, is_home)) {
    if (!sites.is_in_use() || sites.AllowsRuns(key.db)) coordinator.RemoveExpiredFields(step, key);
  }
  flushes.Tick(step.now);
  census.Tick(step.now);
  scrub.Tick(step.now, step.effects);
  if (step.now.mono_us >= prober.NextDeadline()) Probe(step);
}

void NodeParts::Dispatch(const NodeStep& step, const Ending&) {
  coordinator.waiting_clients().EndAll();
  context.lazy_frames.PauseUntil(INT64_MAX);
  context.slicer.End();
  context.leases.GiveBack(step);
  strict.OnEnding(step);
  sites.OnEnding(step);
  duty.Leave(step);
}

void NodeParts::Dispatch(const NodeStep& step, const MemoryReady& ready) {
  context.waits.OnMemoryReady(ready.id);
  ResumeParked(step);
  if (membership.ready()) coordinator.OnMemoryReady(step, ready.id);
}

void NodeParts::Dispatch(const NodeStep& step, const LinkUp& link) {
  context.liveness.NoteLink(link.peer, step.now.mono_us);
  if (!IsFar(link.peer)) coordinator.ForgetCompared();
  if (membership.ready() && context.ring_clock.may_be_ahead()) {
    step.Request(link.peer, prober.MakePing(step.now));
  }
}

void NodeParts::Dispatch(const NodeStep& step, const LinkLost& link) {
  const bool is_far = IsFar(link.peer);
  if (context.liveness.IsAlive(link.peer) && !is_far) DoubtHomes();
  context.liveness.Suspect(link.peer);
  context.audience.OnPeerLost(step, link.peer);
  context.users.LookSoon();
  context.links.OnPeerLost(link.peer, step.now.mono_us);
  context.segments.OnPeerLost(link.peer);
  context.pulls.OnPeerLost(link.peer);
  context.long_turns.OnPeerLost(link.peer);
  health.OnPeerLost(link.peer);
  early.OnPeerLost(link.peer);
  search.OnPeerLost(link.peer);
  if (sites.is_in_use()) sites.OnPeerLost(step, link.peer);
  if (is_far) return strict.OnPeerLost(step, link.peer);
  coordinator.OnPeerLost(step, link.peer);
  ranges.OnPeerLost(step, link.peer);
  strict.OnPeerLost(step, link.peer);
  anti_entropy.OnPeerLost(step, link.peer);
  transfer.OnPeerLost(step, link.peer);
}

// If a tick is over kPauseUs late, the node did not run. Its process was stopped, its machine
// moved, or a step was very long. The node forgives its peers' silence, and operations in flight
// keep their remaining time.
void NodeParts::NoticePause(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const int64_t gap = now_us - std::exchange(last_step_us, now_us);
  if (gap <= kPauseUs || !Serves()) return;
  int64_t due_us = std::min(coordinator.NextDeadline(), ranges.NextDeadline());
  if (membership.ready()) due_us = std::min(due_us, prober.NextDeadline());
  const int64_t late_us = now_us - due_us;
  if (late_us <= kPauseUs) return;
  context.liveness.Forgive(gap);
  context.users.OnPause(step, gap);
  context.expired_events.OnPause(step.now, gap);
  // Add a little time to read the answers that peers have sent meanwhile.
  const int64_t paused_us = std::min(gap, late_us + kReadingUs);
  coordinator.Forgive(paused_us);
  ranges.Forgive(paused_us);
  if (membership.ready() && gap > context.timeouts.ReplicaUs() / 2) anti_entropy.OnPause(step);
  if (gap <= context.options.node_timeout_ms * 1000 / 3) return;
  ++context.counters.pauses;
  DoubtHomes();
  step.effects->log.push_back(
      {LogLevel::kWarning, fmt::format("this node stood still for {} ms", gap / 1000)});
}

void NodeParts::Probe(const NodeStep& step) {
  prober.Probe(step);
  settings_guard.Expire(step);
  context.links.Expire(step.now.mono_us);
  context.segments.Expire(step);
  context.segment_receiver.Expire(step.now.mono_us);
  context.pulls.Expire(step.now.mono_us);
  for (const auto& [node, alive] : context.liveness.TakeTransitions()) {
    membership.SetAlive(node, alive);
    context.counters.nodes_lost += alive ? 0 : 1;
    step.effects->log.push_back({alive ? LogLevel::kNotice : LogLevel::kWarning,
                                 "node " + FormatNodeId(node) +
                                     (alive ? " is alive" : " does not answer: taken for down")});
    if (!alive) health.OnPeerLost(node);
    if (IsFar(node)) continue;
    DoubtHomes();
    coordinator.waiting_clients().RenewSoon();
    if (alive) {
      coordinator.ForgetCompared();
      handoff.OnAlive(node, step.now);
      anti_entropy.OnAlive(step, node);
    } else {
      anti_entropy.OnDown(step, node);
    }
  }
}

}  // namespace cartwheel
