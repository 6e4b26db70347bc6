#include "cluster/membership/joining/joiner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "cluster/membership/joining/admission.h"
#include "cluster/ring/placement_rules.h"
#include "cluster/ring/site_changes.h"
#include "cluster/ring/state_changes.h"
#include "cluster/ring/strict_changes.h"

namespace cartwheel {
namespace {

constexpr int64_t kProbeMs = 200;    // between probes of a node without a ring
constexpr int64_t kEagerMs = 10000;  // after that only every gossip-interval
constexpr int64_t kRequestMs = 500;  // between two JoinRequests
constexpr int64_t kFirstWaitLogMs = 1000;
constexpr int64_t kOccupantHoldsMs = 3000;
constexpr int kCalmIntervals = 10;
constexpr size_t kMostProbed = 8;

}  // namespace

void Joiner::Start(ControlStep step) {
  started_us_ = step.now.mono_us;
  if (ring_.ready()) return LookForRivals(step);
  next_wait_log_us_ = step.in_ms(kFirstWaitLogMs);
  if (options_.bootstrap && options_.replaces == 0) {
    target_.reset();
    return MakeRingOfOne(step, "bootstrap yes");
  }
  ApplyStartRules(step);
  if (!ring_.ready()) ProbeAll(step);
}

void Joiner::Tick(ControlStep step) {
  if (ring_.ready() && !join_op_) return;
  if (step.now.mono_us >= next_probe_us_) {
    ApplyStartRules(step);
    ProbeAll(step);
  }
  if (!ring_.ready() && step.now.mono_us >= next_wait_log_us_) LogWaiting(step);
}

int64_t Joiner::NextDeadline() const {
  int64_t next = INT64_MAX;
  if (!ring_.ready()) next = std::min(next_probe_us_, next_wait_log_us_);
  if (join_op_) next = std::min({next, next_probe_us_, join_op_->deadline_us});
  return next;
}

// --- a ring of one ---

void Joiner::ApplyStartRules(ControlStep step) {
  if (ring_.ready() || target_) return;
  if (const auto why = seeds_.WhyFound(step.now.mono_us)) MakeRingOfOne(step, *why);
}

void Joiner::MakeRingOfOne(ControlStep step, std::string_view why) {
  rivals_.clear();
  uint64_t ring = 0;
  while (ring == 0) ring = random_->Next();
  Member founder = options_.self;
  founder.id = ring_.self();
  step.Log(LogLevel::kNotice, fmt::format("made a ring of one, {:016x} ({})", ring, why));
  ClusterState state = NewRing(ring, options_.settings, founder, step.now.wall_ms);
  state.context_key = options_.context_key;
  state.level = options_.release.highest_level;
  if (options_.read_lease_ms != 0) state.read_lease_ms = options_.read_lease_ms;
  AddStrictDatabases(options_.strict, &state);
  decider_.Adopt(step, WithFirstSite(std::move(state), options_.site));
}

// --- probes ---

SeedProbe Joiner::MakeProbe(std::string_view asked) const {
  SeedProbe probe;
  probe.asked = asked;
  probe.node = ring_.self();
  probe.host = options_.self.host;
  probe.bus_port = options_.self.bus_port;
  probe.ring = ring_.state().ring_id;
  probe.members = ring_.state().members.size();
  probe.has_data = ring_.has_data();
  probe.joining = join_op_.has_value();
  probe.replaces = Replaces();
  probe.release = options_.release;
  probe.site = options_.site;
  return probe;
}

void Joiner::Probe(ControlStep step, const Address& address) const {
  step.SayTo(address, MakeProbe(ToString(address)));
}

void Joiner::ProbeSome(ControlStep step, std::vector<Address> addresses, size_t most) const {
  for (size_t i = 0; i < std::min(addresses.size(), most); ++i) {
    std::swap(addresses[i], addresses[i + random_->Below(addresses.size() - i)]);
    Probe(step, addresses[i]);
  }
}

void Joiner::ProbeAll(ControlStep step) {
  const bool eager = step.now.mono_us < started_us_ + kEagerMs * 1000 || join_op_;
  next_probe_us_ = step.in_ms(eager ? std::min(kProbeMs, options_.gossip_interval_ms)
                                    : options_.gossip_interval_ms);
  if (join_op_) Probe(step, join_op_->peer);
  if (ring_.ready()) return;
  if (target_ && !(join_op_ && join_op_->peer == target_->peer)) Probe(step, target_->peer);
  for (const Address& seed : seeds_.Others(step.now.mono_us)) {
    if (!target_ || target_->peer != seed) Probe(step, seed);
  }
}

void Joiner::LookAround(ControlStep step) {
  const bool has_moved = sightings_.HasMoved();
  const bool is_amiss =
      has_moved || ring_.IsAlone() || !ring_.down().empty() || sightings_.HasStrangers();
  if (!is_amiss && calm_intervals_-- > 0) return;
  calm_intervals_ = kCalmIntervals - 1;
  const std::vector<Address> seeds = seeds_.Others(step.now.mono_us);
  std::vector<Address> silent;
  for (const Member& member : ring_.state().members) {
    if (member.id == ring_.self()) continue;
    Address address = *sightings_.AddressOf(member.id);
    if (has_moved || sightings_.IsStranger(member.id)) {
      step.Say(member.id, false, MakeProbe(ToString(address)));
    }
    const bool is_seed = std::ranges::find(seeds, address) != seeds.end();
    if (ring_.IsDown(member.id) && !is_seed) silent.push_back(std::move(address));
  }
  ProbeSome(step, seeds, is_amiss ? kMostProbed : 1);
  ProbeSome(step, std::move(silent), kMostProbed);
}

void Joiner::NoteLookUp(Now now, const SeedLookUp& found) {
  seeds_.NoteLookUp(found);
  if (!ring_.ready()) next_probe_us_ = std::min(next_probe_us_, now.mono_us);
}

void Joiner::LogWaiting(ControlStep step) {
  next_wait_log_us_ = step.in_ms(kRepeatLogMs);
  step.Log(LogLevel::kNotice, "waiting for a ring: " + WhyWaiting(step.now.mono_us, false));
}

std::string Joiner::WhyWaiting(int64_t mono_us, bool with_refusal) const {
  std::vector<std::string> whom = seeds_.Describe(mono_us);
  std::string way_out;
  if (HasAsked()) {
    whom.insert(
        whom.begin(),
        ToString(target_->peer) +
            " (asked to be taken into its ring: that needs a majority of its members; start "
            "them, or take the lost ones out with DYN.REMOVE and FORCE)");
  } else if (seeds_.ShowRing(mono_us)) {
    if (with_refusal && !refusal_.empty()) way_out = "; that ring has not taken it: " + refusal_;
  } else if (target_) {
    way_out = fmt::format(
        "; {} had a ring: start that node, or one other with `bootstrap yes` if it is lost for "
        "good",
        ToString(target_->peer));
  } else if (options_.replaces == 0) {
    way_out =
        "; start the seeds, and see the log if they run. If no ring exists, `bootstrap yes` on one "
        "node founds it";
  }
  return fmt::format("{}{}", fmt::join(whom, ", "), way_out);
}

void Joiner::Receive(ControlStep step, NodeId from, const SeedProbe& probe) {
  if (from == ring_.self()) return AnsweredSelf(step, probe.asked);
  const ClusterState& state = ring_.state();
  const Address asker{std::string(probe.host), probe.bus_port};
  sightings_.NoteProbe(step, from, probe);
  SeedAnswer answer;
  answer.asked = probe.asked;
  answer.has_data = ring_.has_data();
  answer.joining = join_op_.has_value();
  std::string refusal;
  if (ring_.ready()) {
    answer.ring = state.ring_id;
    answer.epoch = state.epoch;
    answer.members = state.members.size();
    answer.required_weight = RequiredWeight(state, probe.site, from);
    answer.settings = state.settings;
    answer.has_strict = !state.strict.empty();
    answer.has_new_layout = state.layouts.epoch != 0;
    if (Has(options_.release.highest_level, Feature::kToldLevel)) answer.level = state.level;
    answer.has_sites = JoinsSeveralSites(state, probe.site);
    answer.knows_site = probe.site != kDefaultSite;
    answer.candidate = answer.level != 0 && ring_.IsAlone() && Leads();
    refusal = WhyNotAdmitted(ring_, from, probe);
    if (refusal.empty() && FindRival(step.now.mono_us)) refusal = kHasRival;
    answer.refusal = refusal;
    answer.refused_for_good =
        !refusal.empty() && (state.WasRemoved(probe.replaces) || !MayRun(state, probe.release) ||
                             (answer.has_sites && refusal == kSitesForbidEviction));
    const Member* const occupant = state.FindByBus(asker);
    if (occupant != nullptr && !ring_.HasMember(from)) answer.occupant = occupant->id;
  } else {
    seeds_.NoteAsker(step.now.mono_us, from, probe);
    answer.candidate = seeds_.IsFirst();
  }
  step.Say(from, true, answer);
  if (probe.ring == 0 || probe.ring == state.ring_id || !ring_.ready() || probe.joining) return;
  // This node may have to join the asker's ring. Probe it to find out.
  if (ShouldYieldTo(probe.ring, probe.members, probe.has_data)) return Probe(step, asker);
  const bool it_yields = probe.members == 1 && !probe.has_data && refusal.empty();
  if (!it_yields && !ring_.HasMember(from)) {
    WarnOfRing(step, asker, probe.ring, refusal.empty() ? "neither is empty" : refusal);
  }
}

// --- answers to probes ---

void Joiner::Receive(ControlStep step, NodeId from, const SeedAnswer& answer) {
  if (answer.asked.starts_with(kLevelTest)) return AnsweredTest(step, from, answer);
  if (from == ring_.self()) return AnsweredSelf(step, answer.asked);
  const Address asked = ParseAddress(answer.asked).value_or(Address());
  if (!ring_.ready() || ring_.IsAlone()) seeds_.NoteAnswer(step.now.mono_us, from, asked, answer);
  if (!answer.joining) sightings_.NoteRing(step, from, answer.ring);
  if (MustTestLevel(answer)) return TestLevel(step, asked);
  NoteRival(step, from, asked, answer);
  if (join_op_ && join_op_->peer == asked && AnsweredJoinOp(step, from, asked, answer)) return;
  if (!ring_.ready() && answer.ring == 0) {
    AnsweredWithoutRing(step, asked);
  } else if (!ring_.ready()) {
    AnsweredWithRing(step, asked, answer);
  } else if (answer.ring != 0 && answer.ring != ring_.state().ring_id) {
    MetOtherRing(step, asked, answer);
  }
}

void Joiner::AnsweredSelf(ControlStep step, std::string_view asked) {
  seeds_.NoteSelf(ParseAddress(asked).value_or(Address()));
  if (join_op_ && ToString(join_op_->peer) == asked) {
    FinishJoinOp(step, Status{ErrorCode::kInvalid, fmt::format("{} is this node itself", asked)});
  }
  ApplyStartRules(step);
}

void Joiner::AnsweredWithoutRing(ControlStep step, const Address& asked) {
  if (!target_ || target_->peer != asked) {
    ApplyStartRules(step);
    return;
  }
  // The target ring is gone. Its node may have given it up to join ours. Stop asking after a random
  // time, because that node may do the same.
  if (give_up_join_us_ == INT64_MAX) {
    give_up_join_us_ = step.in_ms(1000 + static_cast<int64_t>(random_->Below(2000)));
  }
  if (step.now.mono_us < give_up_join_us_) return;
  Refused(step, fmt::format("{} has no ring any more", ToString(asked)));
}

void Joiner::AnsweredWithRing(ControlStep step, const Address& asked, const SeedAnswer& answer) {
  give_up_join_us_ = INT64_MAX;
  if (HasAsked() && target_->peer != asked && target_->ring != answer.ring) return;
  if (!target_ && join_op_ && join_op_->peer != asked) return;
  if (LearnsOccupant(step, answer)) return;
  if (!answer.refusal.empty()) {
    if (answer.refused_for_good && !join_op_) step.effects->stop = answer.refusal;
    return TurnedAway(step, asked, answer.refusal);
  }
  if (const std::string conflict = SettingsConflict(options_, answer); !conflict.empty()) {
    // The node's own options conflict with the ring, so it cannot start.
    if (!HasAsked() && !join_op_) step.effects->stop = conflict;
    Refused(step, conflict);
    return;
  }
  const ClusterSettings& mine = options_.settings;
  const ClusterSettings& theirs = answer.settings;
  const bool differ = mine.n != theirs.n || mine.r != theirs.r || mine.w != theirs.w;
  if (options_.quorum_given && differ && !settings_logged_) {
    settings_logged_ = true;
    step.Log(LogLevel::kNotice,
             fmt::format("the ring's n={} r={} w={} hold, not this node's n={} r={} w={}", theirs.n,
                         theirs.r, theirs.w, mine.n, mine.r, mine.w));
  }
  RequestJoin(step, asked, answer.ring);
}

// The ring may take this node later, as when its founder has loaded its data. If the ring falls
// silent meanwhile, this node must not found a second one, not even after a restart.
void Joiner::TurnedAway(ControlStep step, const Address& asked, std::string_view why) {
  refusal_ = why;
  if (target_ && !HasAsked()) return LogRefusal(step, why);
  const bool came_by_seeds = !join_op_;
  Refused(step, why);
  if (!came_by_seeds || ring_.ready() || step.effects->stop) return;
  target_ = JoinTarget{asked, 0};
  dirty_ = true;
}

void Joiner::LogRefusal(ControlStep step, std::string_view why) {
  refusal_warning_.Log(step, fmt::format("not taken into a ring: {}", why));
}

// --- joining ---

// A node of the memory engine has lost nothing with its directory but its id. So it takes the place
// of the member at its address. Returns true if the answer was to a probe that did not say so.
bool Joiner::LearnsOccupant(ControlStep step, const SeedAnswer& answer) {
  if (!options_.programs.in_memory || options_.replaces != 0 || join_op_) return false;
  if (answer.occupant != 0) occupant_named_us_ = step.now.mono_us;
  // One refusal proves little: its sender may lag behind the others.
  const bool is_outdated = step.now.mono_us >= occupant_named_us_ + kOccupantHoldsMs * 1000;
  const bool is_gone = answer.refused_for_good || (!answer.refusal.empty() && is_outdated);
  if (answer.occupant == occupant_ || (answer.occupant == 0 && !is_gone)) return false;
  occupant_ = answer.occupant;
  if (occupant_ == 0) return true;  // that member was removed or has moved, or its ring is gone
  step.Log(LogLevel::kNotice, fmt::format("member {} has this node's address: asking to replace it",
                                          FormatNodeId(occupant_)));
  return true;
}

// The member that this node wants to replace, from the current command or else from its start.
NodeId Joiner::Replaces() const {
  if (join_op_) return join_op_->replaces;
  return options_.replaces != 0 ? options_.replaces : occupant_;
}

void Joiner::RequestJoin(ControlStep step, const Address& peer, uint64_t ring) {
  if (step.now.mono_us < next_request_us_) return;
  next_request_us_ = step.in_ms(kRequestMs);
  if (!target_ || target_->ring != ring) {
    target_ = JoinTarget{peer, ring, target_ && target_->had_ring};
    dirty_ = true;
  }
  JoinRequest request;
  request.ring = ring;
  request.member = options_.self;
  request.member.id = ring_.self();
  request.replaces = Replaces();
  request.release = options_.release;
  request.site = options_.site;
  step.SayTo(peer, request);
}

void Joiner::Enter(ControlStep step, ClusterState state) {
  step.Log(LogLevel::kNotice, fmt::format("joined ring {:016x}, epoch {}, {} members",
                                          state.ring_id, state.epoch, state.members.size()));
  target_.reset();
  rivals_.clear();
  has_joined_ = true;
  occupant_ = 0;
  calm_intervals_ = kCalmIntervals;
  decider_.Adopt(step, std::move(state));
  FinishJoinOp(step, Done{});
}

void Joiner::Refused(ControlStep step, std::string_view text) {
  LogRefusal(step, text);
  give_up_join_us_ = INT64_MAX;
  FinishJoinOp(step, Status{ErrorCode::kInvalid, std::string(text)});
  if (!target_) return;
  const bool had_ring = target_->had_ring;
  target_.reset();
  dirty_ = true;
  if (had_ring) {
    MakeRingOfOne(step, "in place of the one that was given up");
  } else {
    ApplyStartRules(step);
  }
}

// --- rings that meet ---

// Only an empty ring of one yields. If both are such rings, the larger id yields.
bool Joiner::ShouldYieldTo(uint64_t ring, uint64_t members, bool has_data) const {
  if (!ring_.IsEmptyRingOfOne()) return false;
  return members > 1 || has_data || ring < ring_.state().ring_id;
}

void Joiner::MetOtherRing(ControlStep step, const Address& asked, const SeedAnswer& answer) {
  const bool it_yields = answer.members == 1 && !answer.has_data &&
                         !(ring_.IsEmptyRingOfOne() && answer.ring < ring_.state().ring_id);
  const bool is_kept_out = ring_.state().FindByBus(asked) != nullptr;
  if ((it_yields && !is_kept_out) || answer.joining) return;
  if (!it_yields && ring_.loads() && !options_.bootstrap)
    return MetRivalOfLoad(step, asked, answer);
  std::string why = it_yields ? "it has the address of a member" : "neither is empty";
  if (ShouldYieldTo(answer.ring, answer.members, answer.has_data)) {
    if (LearnsOccupant(step, answer)) return Probe(step, asked);
    why = answer.refusal.empty() ? SettingsConflict(options_, answer) : answer.refusal;
    if (why.empty()) {
      Yield(step, asked, answer.ring);
      return;
    }
  }
  WarnOfRing(step, asked, answer.ring, why);
}

void Joiner::WarnOfRing(ControlStep step, const Address& at, uint64_t ring, std::string_view why) {
  other_rings_->Log(
      step, fmt::format("{} is of another ring, {:016x}, than this node, {:016x}: they are not "
                        "mixed ({})",
                        ToString(at), ring, ring_.state().ring_id, why));
}

// Gives up the ring of one: the node has no ring until the other one has taken it.
void Joiner::Yield(ControlStep step, const Address& peer, uint64_t ring) {
  step.Log(LogLevel::kNotice, fmt::format("gave up the empty ring {:016x} for ring {:016x} of {}",
                                          ring_.state().ring_id, ring, ToString(peer)));
  decider_.GiveUpRing(step);
  target_ = JoinTarget{peer, ring, true};
  dirty_ = true;
  next_request_us_ = step.now.mono_us;
  next_probe_us_ = step.in_ms(kProbeMs);
  next_wait_log_us_ = step.in_ms(kFirstWaitLogMs);
  RequestJoin(step, peer, ring);
}

// --- DYN.JOIN ---

void Joiner::Join(ControlStep step, uint64_t client_op_id, const JoinOperation& operation) {
  const auto refuse = [&](std::string text) {
    step.Reply(client_op_id, Status{ErrorCode::kInvalid, std::move(text)});
  };
  if (join_op_) return refuse("another join is under way");
  if (ring_.ready() && !ring_.IsAlone()) {
    return refuse(
        fmt::format("this node is a member of a ring of {} already", ring_.state().members.size()));
  }
  if (ring_.has_data()) return refuse("this node holds data: rings that hold data are never mixed");
  if (!ring_.ready()) target_.reset();  // the operator's peer replaces the earlier target
  join_op_ = JoinOp{client_op_id, operation.peer, operation.replaces,
                    step.in_ms(2 * options_.replica_timeout_ms)};
  ProbeAll(step);
}

// Returns true if the answer is fully handled.
bool Joiner::AnsweredJoinOp(ControlStep step, NodeId from, const Address& asked,
                            const SeedAnswer& answer) {
  if (target_) return false;  // the join is already requested
  std::string why;
  if (answer.ring == 0) {
    why = fmt::format("{} has no ring yet", ToString(asked));
  } else if (ring_.ready() && (answer.ring == ring_.state().ring_id || ring_.HasMember(from))) {
    FinishJoinOp(step, Done{});
    return true;
  } else if (!answer.refusal.empty()) {
    why = answer.refusal;
  } else if (ring_.ready() && (!ring_.IsAlone() || ring_.has_data())) {
    why = "this node's ring is not empty any more";
  } else {
    why = SettingsConflict(options_, answer);
  }
  if (!why.empty()) {
    FinishJoinOp(step, Status{ErrorCode::kInvalid, std::move(why)});
    return true;
  }
  if (!ring_.ready()) return false;  // goes on as with any seed
  Yield(step, asked, answer.ring);
  return true;
}

void Joiner::ExpireJoinOp(ControlStep step) {
  if (!join_op_ || step.now.mono_us < join_op_->deadline_us) return;
  FinishJoinOp(
      step, Status{ErrorCode::kIo, fmt::format("no decision about the join through {} in time{}",
                                               ToString(join_op_->peer),
                                               ring_.ready() ? "" : "; this node goes on asking")});
}

void Joiner::FinishJoinOp(ControlStep step, decltype(Answer::result) result) {
  if (!join_op_) return;
  step.Reply(join_op_->client_op_id, std::move(result));
  join_op_.reset();
}

}  // namespace cartwheel
