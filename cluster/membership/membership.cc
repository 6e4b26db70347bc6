#include "cluster/membership/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <type_traits>
#include <utility>

#include "cluster/membership/joining/admission.h"
#include "cluster/membership/membership_image.h"

namespace cartwheel {
namespace {

template <typename T, typename... Types>
constexpr bool kIsOneOf = (std::is_same_v<T, Types> || ...);

}  // namespace

Membership::Membership(const NodeOptions& options, Random* random, HybridClock* clock)
    : options_(options),
      ring_(options.id),
      gossip_(options, random, &ring_),
      judge_(options, random, &ring_, &other_rings_),
      departure_(options, &ring_, &gossip_),
      decider_(options, {random, clock, &ring_, &gossip_, &judge_, &departure_, &flush_waits_}),
      removals_(options, random, &ring_, &gossip_, &decider_),
      sightings_(options, &ring_, &decider_),
      joiner_(options, random, &ring_, &decider_, &sightings_, &other_rings_),
      releases_(&ring_, options.release),
      pledge_(options, &ring_, &releases_, &gossip_, &decider_),
      raiser_(options, {random, &ring_, &gossip_, &flush_waits_, &decider_, &releases_, &pledge_}) {
}

// --- the durable data ---

Result<void> Membership::Restore(std::string_view durable, uint32_t level) {
  Result<MembershipImage> image = DecodeMembershipImage(durable);
  if (!image) return std::unexpected(std::move(image.error()));
  decider_.Restore(std::move(image->acceptor));
  joiner_.Restore(std::move(image->target));
  if (image->state.empty()) return {};
  Result<ClusterState> decoded = DecodeState(image->state);
  if (decoded->Find(ring_.self()) == nullptr && !image->departing) {
    return Error(
        ErrorCode::kInvalid,
        fmt::format("node {} left its ring or was removed from it (epoch {}): to join one, "
                    "give it an empty directory",
                    FormatNodeId(ring_.self()), decoded->epoch));
  }
  if (const Member* const self = decoded->Find(ring_.self());
      self != nullptr && SiteNameOf(*decoded, *self) != options_.site) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("this node belongs to site {0}, and its option `site` says {1}: start "
                             "it with `site {0}`. DYN.SITES RENAME gives a whole site another name",
                             SiteNameOf(*decoded, *self), options_.site));
  }
  ring_.Restore(*std::move(decoded));
  pledge_.Restore(level);
  if (removed()) departure_.Restore();
  return {};
}

std::string Membership::Durable() const {
  return EncodeMembershipImage(
      {ring_.encoded(), decider_.acceptor(), joiner_.target(), departure_.under_way()});
}

bool Membership::TakeDirty() {
  bool dirty = std::exchange(dirty_, false);
  dirty |= ring_.TakeDirty();
  dirty |= departure_.TakeDirty();
  dirty |= decider_.TakeDirty();
  dirty |= joiner_.TakeDirty();
  dirty |= pledge_.TakeDirty();
  return dirty;
}

// --- time ---

void Membership::Start(Now now, Effects* effects) {
  const ControlStep step{now, effects};
  dirty_ = true;
  if (removed()) return departure_.Begin(step);
  const bool was_member = ready();
  gossip_.Start(step);
  joiner_.Start(step);
  if (!was_member) return;
  step.Log(LogLevel::kNotice,
           fmt::format("member of ring {:016x}, epoch {}, {} members, level {}", state().ring_id,
                       state().epoch, state().members.size(), state().level));
  decider_.Adopt(step, state());
  decider_.Propose(step);
}

void Membership::Tick(Now now, Effects* effects) {
  const ControlStep step{now, effects};
  if (removed()) return departure_.Tick(step);
  decider_.ExpireWishes(step);
  flush_waits_.Tick(step);
  removals_.Tick(step);
  joiner_.ExpireJoinOp(step);
  decider_.TickRegister(step);
  joiner_.Tick(step);
  if (gossip_.TakeDue(step)) {
    sightings_.Tick(step);
    joiner_.LookAround(step);
    gossip_.TellSomeMember(step);
  }
  pledge_.Tick(step);
  decider_.Propose(step);
  raiser_.Advance(step);
}

int64_t Membership::NextDeadline() const {
  if (removed()) return departure_.NextDeadline();
  return Earliest(gossip_.NextDeadline(), flush_waits_.NextDeadline(), decider_.NextDeadline(),
                  removals_.NextDeadline(), joiner_.NextDeadline(), pledge_.NextDeadline(),
                  raiser_.NextDeadline());
}

// --- messages ---

bool Membership::Receive(Now now, NodeId from, std::span<const std::string_view> fields,
                         Effects* effects) {
  const ControlStep step{now, effects};
  const Result<ControlMessage> message = DecodeControl(fields);
  if (!message) return false;
  if (removed()) {
    departure_.Receive(step, from, *message);
  } else {
    Route(step, from, *message);
    decider_.Propose(step);
    raiser_.Advance(step);
  }
  return true;
}

void Membership::Route(ControlStep step, NodeId from, const ControlMessage& message) {
  std::visit(
      [&]<typename Message>(const Message& m) {
        if constexpr (kIsOneOf<Message, StateAsk>) {
          gossip_.Receive(step, from, m);
        } else if constexpr (kIsOneOf<Message, Prepare, Promise, Accept, Accepted>) {
          decider_.Receive(step, from, m);
        } else if constexpr (kIsOneOf<Message, HearAsk, HearAnswer>) {
          removals_.Receive(step, from, m);
        } else if constexpr (kIsOneOf<Message, SeedProbe, SeedAnswer>) {
          joiner_.Receive(step, from, m);
        } else if constexpr (kIsOneOf<Message, LevelAsk>) {
          pledge_.Receive(step, from, m);
        } else if constexpr (kIsOneOf<Message, LevelAnswer>) {
          raiser_.Receive(step, from, m);
        } else {
          On(step, from, m);  // it concerns several parts
        }
      },
      message);
}

void Membership::On(ControlStep step, NodeId from, const Digest& digest) {
  if (ring_.IsOurs(digest.ring)) flush_waits_.HearOfEpoch(step, from, digest.epoch);
  if (ring_.HasMember(from)) sightings_.NoteRing(step, from, digest.ring);
  gossip_.Receive(step, from, digest);
}

void Membership::On(ControlStep step, NodeId from, const StatePush& push) {
  Learn(step, from, push.nonce, push.state);
  gossip_.Acknowledge(step, from, push);
}

void Membership::On(ControlStep step, NodeId from, const JoinRequest& request) {
  std::optional<Wish> wish = AdmitJoiner(step, ring_, from, request);
  if (!wish || decider_.Renew(*wish)) return;
  if (decider_.Full()) return;  // the joiner asks again
  if (wish->replaces != 0) return removals_.Inquire(step, *std::move(wish));
  decider_.Submit(step, *std::move(wish));
}

void Membership::On(ControlStep step, NodeId from, const JoinAnswer& answer) {
  if (ready()) return;
  if (answer.status == JoinStatus::kRefused) joiner_.Refused(step, answer.text);
  if (answer.status == JoinStatus::kJoined) Learn(step, from, 0, answer.state);
}

void Membership::On(ControlStep step, NodeId from, const Unsupported& answer) {
  unsupported_warning_.Log(
      step, fmt::format("node {} does not know messages of type {}: see its version in DYN.NODES",
                        FormatNodeId(from), static_cast<uint8_t>(answer.head[0])));
}

void Membership::Learn(ControlStep step, NodeId from, uint64_t nonce, std::string_view encoded) {
  std::optional<ClusterState> next = judge_.Believe(step, from, nonce, encoded);
  if (!next) return;
  if (ring_.GoesOnIn(*next)) return decider_.Adopt(step, *std::move(next));
  joiner_.Enter(step, *std::move(next));
}

// --- wishes ---

Wish Membership::WishOfClient(Now now, Wish::Kind kind, uint64_t client_op_id) const {
  return {.kind = kind,
          .deadline_us = now.mono_us + 2 * options_.replica_timeout_ms * 1000,
          .client_op_id = client_op_id};
}

void Membership::Leave(Now now, uint64_t client_op_id, Effects* effects) {
  decider_.SubmitUnlessTrue({now, effects}, WishOfClient(now, Wish::Kind::kLeave, client_op_id));
}

void Membership::Remove(Now now, uint64_t client_op_id, const RemoveOperation& operation,
                        Effects* effects) {
  Wish wish = WishOfClient(now, Wish::Kind::kRemove, client_op_id);
  wish.nodes = operation.nodes;
  removals_.Remove({now, effects}, std::move(wish), operation.force);
}

void Membership::Set(Now now, uint64_t client_op_id, const QuorumSettings& settings,
                     Effects* effects) {
  Wish wish = WishOfClient(now, Wish::Kind::kSettings, client_op_id);
  wish.settings = settings;
  decider_.SubmitUnlessTrue({now, effects}, std::move(wish));
}

void Membership::Flush(Now now, uint64_t client_op_id, std::optional<uint32_t> db,
                       Effects* effects) {
  const ControlStep step{now, effects};
  if (!ready()) return step.Reply(client_op_id, Loading{});
  Wish wish = WishOfClient(now, Wish::Kind::kFlush, client_op_id);
  wish.db = db.value_or(kAllDbs);
  decider_.Submit(step, std::move(wish));
}

void Membership::Note(Now now, uint64_t client_op_id, ToolNote note, Effects* effects) {
  const ControlStep step{now, effects};
  if (!ready()) return step.Reply(client_op_id, Loading{});
  Wish wish = WishOfClient(now, Wish::Kind::kToolNote, client_op_id);
  wish.note = std::move(note);
  decider_.SubmitUnlessTrue(step, std::move(wish));
}

void Membership::ChangeResolver(Now now, uint64_t client_op_id, ResolverChange change,
                                Effects* effects) {
  const ControlStep step{now, effects};
  if (!ready()) return step.Reply(client_op_id, Loading{});
  Wish wish = WishOfClient(now, Wish::Kind::kResolver, client_op_id);
  wish.resolver = std::move(change);
  decider_.SubmitUnlessTrue(step, std::move(wish));
}

void Membership::EndPhase(Now now, uint64_t placement_version, Effects* effects) {
  if (decider_.Wishes(Wish::Kind::kPhase, placement_version)) return;
  decider_.SubmitAfterLeases({now, effects},
                             {.kind = Wish::Kind::kPhase, .placement_version = placement_version});
}

void Membership::Depart(Now now, Effects* effects) {
  const ControlStep step{now, effects};
  if (!departure_.MayBegin(step) || decider_.Wishes(Wish::Kind::kDepart)) return;
  decider_.Submit(step, {.kind = Wish::Kind::kDepart});
}

void Membership::ChangeSites(Now now, uint64_t client_op_id, SitesOperation operation,
                             Effects* effects) {
  Wish wish = WishOfClient(now, Wish::Kind::kSites, client_op_id);
  // FORCE on a strict database is judged by its copies, which hold only for this state.
  if (operation.change == SitesOperation::Change::kHome && operation.force &&
      ring_.state().IsStrict(operation.db)) {
    wish.state_hash = ring_.hash();
  }
  wish.sites = std::move(operation);
  removals_.ChangeSites({now, effects}, std::move(wish));
}

void Membership::TakeSiteStep(Now now, SiteStep site_step, Effects* effects) {
  if (decider_.Wishes(Wish::Kind::kSiteStep)) return;
  decider_.SubmitAfterLeases(
      {now, effects},
      {.kind = Wish::Kind::kSiteStep, .state_hash = ring_.hash(), .site_step = site_step});
}

void Membership::ChangeLayout(Now now, const LayoutChange& change, Effects* effects) {
  if (decider_.Wishes(Wish::Kind::kLayout)) return;
  decider_.SubmitAfterLeases(
      {now, effects}, {.kind = Wish::Kind::kLayout, .state_hash = ring_.hash(), .layout = change});
}

void Membership::SetStrictMode(Now now, uint32_t db, StrictMode mode, Effects* effects) {
  if (decider_.Wishes(Wish::Kind::kStrict)) return;
  decider_.SubmitAfterLeases(
      {now, effects},
      {.kind = Wish::Kind::kStrict, .db = db, .mode = mode, .state_hash = ring_.hash()});
}

}  // namespace cartwheel
