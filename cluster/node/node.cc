#include "cluster/node/node.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/node/node_parts.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {

std::string Node::Parts::EncodedControl() {
  return EncodeControlImage({.level = membership.NeededLevel(),
                             .births = context.replica.births()->bound(),
                             .may_have_lost = context.catch_up.may_have_lost(),
                             .membership = membership.Durable(),
                             .users = context.users.Durable(),
                             .strict = strict.Durable(),
                             .sites = sites.Durable()});
}

Result<void> Node::CheckControl(std::string_view control) {
  const Result<ControlImage> image = DecodeControlImage(control, kThisRelease);
  if (!image) return tl::unexpected(image.error());
  return DecodeMembershipImage(image->membership).map([](const MembershipImage&) {});
}

Result<ClusterState> Node::StoredState(std::string_view control) {
  return DecodeControlImage(control, kThisRelease)
      .and_then([](const ControlImage& image) { return DecodeMembershipImage(image.membership); })
      .and_then([](const MembershipImage& image) { return DecodeState(image.state); });
}

std::string Node::StoredHost(std::string_view control, NodeId id) {
  const Result<ClusterState> state = StoredState(control);
  const Member* const member = state ? state->Find(id) : nullptr;
  return member != nullptr ? member->host : "";
}

Result<std::unique_ptr<Node>> Node::Start(NodeOptions options, StorageEngine* engine,
                                          std::string_view control, Now now, Effects* effects) {
  const auto parsed = DecodeControlImage(control, options.release);
  if (!parsed) return tl::unexpected(parsed.error());
  // A new node has nothing to lose.
  options.may_have_lost = !control.empty() && (options.may_have_lost || parsed->may_have_lost);
  const uint64_t leap = Random(options.seed + 1).Below(Births::kMaxLeap);
  auto scripts = std::make_unique<ScriptEngine>();
  scripts->set_stopwatch(options.stopwatch);
  options.programs.scripts = scripts.get();
  auto parts = std::make_unique<Parts>(std::move(options), engine,
                                       Births(parsed->births, now.wall_ms, leap), !control.empty());
  parts->context.options.programs.pages = parts->context.replica.page_cache();
  parts->context.options.programs.siblings = &parts->siblings;
  const auto restored = parts->membership.Restore(parsed->membership, parsed->level);
  if (!restored) return tl::unexpected(restored.error());
  if (!parts->context.users.Restore(parsed->users)) {
    return Error(ErrorCode::kCorrupt, "the users in the node's control image are damaged");
  }
  if (!parts->strict.Restore(parsed->strict, parts->context.options.may_have_lost)) {
    return Error(ErrorCode::kCorrupt, "the promises in the node's control image are damaged");
  }
  if (!control.empty() && !parts->sites.Restore(parsed->sites)) {
    return Error(ErrorCode::kCorrupt, "the sites' times in the node's control image are damaged");
  }
  if (auto found = parts->context.replica.FindHints(); !found) {
    return tl::unexpected(found.error());
  }
  const NodeStep step{now, effects};
  parts->last_step_us = now.mono_us;
  parts->prober.Start(now);
  parts->context.expired_events.Start(now);
  if (!control.empty()) parts->context.grants.DoubtEarlierRun(now);
  parts->context.witness = Witness(now.mono_us);
  parts->context.replica.set_knows_time(false);
  parts->ApplyOptions(now, !control.empty());
  parts->NoteData();
  parts->membership.Start(now, effects);
  parts->Finish(step);
  return std::unique_ptr<Node>(new Node(std::move(scripts), std::move(parts)));
}

Node::Node(std::unique_ptr<ScriptEngine> scripts, std::unique_ptr<Parts> parts)
    : scripts_(std::move(scripts)), parts_(std::move(parts)) {}
Node::~Node() = default;

void Node::Reconfigure(const Now& now, const LiveOptions& options) {
  LiveOptions& own = parts_->context.options;
  const uint32_t level = own.programs.level;
  const std::optional<uint8_t> site = own.programs.site;
  own = options;
  own.programs.level = level;
  own.programs.site = site;
  own.programs.scripts = scripts_.get();
  own.programs.pages = pages();
  own.programs.siblings = siblings();
  parts_->ApplyOptions(now, false);
}

// Most parts read the options whenever they need them. These keep a copy.
void Node::Parts::ApplyOptions(const Now& now, bool returns) {
  const LiveOptions& options = context.options;
  context.audience.set_event_flags(options.notifications);
  cache.SetEvicts(options.evicts, now, returns);
  membership.SetEvicts(context.replica.is_cache());
  replica_log.set_names_keys(!options.hides_keys_in_log);
  transfer.SetRate(options.transfer_rate_bytes);
  refill.SetRate(options.transfer_rate_bytes);
  handoff.SetRate(options.repair_rate_bytes);
  anti_entropy.SetRate(options.repair_rate_bytes);
}

template <typename Input>
void Node::StepInput(const Now& now, Input&& input, Effects* effects) {
  NodeStep step{now, effects};
  if constexpr (std::is_same_v<Input, const FrameReceived&>) {
    step.source = input.source;
    step.fields = input.fields;
  }
  parts_->NoticePause(step);
  parts_->Dispatch(step, std::forward<Input>(input));
  parts_->Finish(step);
}

void Node::Step(const Now& now, ClientOp&& op, Effects* effects) {
  const NodeStep step{now, effects};
  const bool reads = std::holds_alternative<ReadOperation>(op.operation);
  parts_->NoticePause(step);
  parts_->Dispatch(step, std::move(op));
  // The start of a read leaves nothing to finish, unless it has dropped a damaged or stale record.
  const Replica& replica = parts_->context.replica;
  if (!reads || replica.HasNews() || replica.notes_changes()) parts_->Finish(step);
}
RunPlace Node::PlaceOfRuns(uint32_t db, uint8_t sites) const {
  if (!ready()) return RunPlace::kNowhere;
  const ClusterState& known = state();
  // A run would rely on slots that are about to change.
  if (known.layouts.closed == db) return RunPlace::kNowhere;
  if (sites > 1 || (parts_->sites.is_in_use() && !parts_->sites.AllowsRuns(db)))
    return RunPlace::kSingly;
  const StrictMode mode = known.StrictModeOf(db);
  if (mode == StrictMode::kOff) return parts_->coordinator.runs().Place();
  return mode == StrictMode::kOn ? RunPlace::kInLane : RunPlace::kSingly;
}

Ran Node::RunHere(const Now& now, const CommandRun& run, OnRan on_ran, Effects* effects) {
  const NodeStep step{now, effects};
  parts_->NoticePause(step);
  const Ran ran = parts_->coordinator.runs().RunHere(step, run, on_ran);
  parts_->Finish(step);
  return ran;
}

void Node::Step(const Now& now, const SentRun& sent, Effects* effects) {
  const NodeStep step{now, effects};
  parts_->NoticePause(step);
  Runs& runs = parts_->coordinator.runs();
  const bool is_outdated = sent.run->layout_epoch != whole_state().layouts.epoch;
  switch (is_outdated ? RunPlace::kSingly : PlaceOfRuns(sent.commands[0].db, sent.run->sites)) {
    case RunPlace::kInBatches: runs.Start(step, sent); break;
    case RunPlace::kInLane: parts_->strict.Start(step, sent); break;
    default:
      for (size_t i = 0; i < sent.commands.size(); ++i)
        parts_->Dispatch(step, runs.OperationOf(now, sent, i));
  }
  parts_->Finish(step);
}

void Node::Step(const Now& now, const FrameReceived& frame, Effects* effects) {
  StepInput(now, frame, effects);
}
void Node::Step(const Now& now, Tick tick, Effects* effects) { StepInput(now, tick, effects); }
void Node::Step(const Now& now, Ending ending, Effects* effects) {
  StepInput(now, ending, effects);
}
void Node::Step(const Now& now, MemoryReady ready, Effects* effects) {
  StepInput(now, ready, effects);
}
void Node::Step(const Now& now, LinkUp link, Effects* effects) { StepInput(now, link, effects); }
void Node::Step(const Now& now, LinkLost link, Effects* effects) { StepInput(now, link, effects); }

void Node::LookAhead(std::span<const FrameFields> frames) const {
  if (!ready()) return;
  // Messages with many keys look ahead in their own handlers.
  using WithOneKey = std::variant<ReadRequest, CompareRequest, MintRequest, MergeRequest>;
  const NodeContext& context = parts_->context;
  absl::InlinedVector<Position, 64> places;
  const auto note = [&](const auto& message) {
    places.push_back(PositionIn(message.slot, message.db, message.key));
  };
  for (const FrameFields& fields : frames) {
    switch (FrameType(fields)) {
      case ReadResponse::kType:
      case MintResponse::kType:
      case MergeResponse::kType:
      case ProgramResponse::kType: parts_->coordinator.LookAhead(RequestOfResponse(fields)); break;
      default: DecodeAsOneOf(static_cast<const WithOneKey*>(nullptr), fields, note);
    }
  }
  context.replica.LookAhead(places);
}

bool Node::IsCold(const Position& position) const {
  return parts_->context.replica.IsCold(position, Reach::kAll);
}

bool Node::MayBeCold() const { return parts_->context.replica.MayBeCold(); }

void Node::NoteIfCold(const KeyName& key, Reach reach, std::vector<Stretch>* cold) const {
  if (!ready()) return;
  const NodeContext& context = parts_->context;
  const Position position = context.Locate(key.db, key.bytes).position;
  if (context.Holds(position.slot, context.self()) && context.replica.IsCold(position, reach)) {
    cold->push_back(Stretch::Of(position, reach));
  }
}

bool Node::ReadsBetterAtHome(const KeyName& key, KeyNeed wanted) const {
  NodeContext& context = parts_->context;
  if (serves() && (state().strict.contains(key.db) || context.IsHomedElsewhere(key.db)))
    return true;
  return ready() &&
         cartwheel::ReadsBetterAtHome(&context, context.Locate(key.db, key.bytes), wanted);
}

[[gnu::always_inline]] inline void Node::Parts::RunCollected(const NodeStep& step) {
  // A client that was woken may send its program to this node itself.
  while (coordinator.HasCollected()) {
    coordinator.EndTurn(step);
    Finish(step);
  }
  while (strict.HasWork() && Serves()) {
    strict.EndTurn(step);
    if (strict.TakeWiped()) {
      reporter.NoteAll(step);
      follower.AnnounceAll(step);
    }
    Finish(step);
  }
  coordinator.reads().batches().SendAll(step);
}

[[gnu::noinline]] void Node::Parts::RunSearches(const NodeStep& step) {
  search.BeginSlice(step, sites.Serves());
  for (bool goes_on = true; goes_on && Serves();) {
    context.key_questions.TakeAnswers(&step.effects->answers);
    std::vector<ClientOp> operations = search.Work(step);
    goes_on = !operations.empty();
    for (ClientOp& op : operations) Dispatch(step, std::move(op));
    Finish(step);
    RunCollected(step);
  }
}

void Node::EndTurn(const Now& now, Effects* effects) {
  const NodeStep step{now, effects};
  parts_->RunCollected(step);
  if (parts_->search.is_in_use() && serves()) parts_->RunSearches(step);
  parts_->reporter.Flush(step);
  parts_->coordinator.keeper().EndTurn(step);
  if (parts_->sites.is_in_use()) parts_->sites.Collect(step);
}

void Node::SetUnsentSince(std::function<int64_t()> unsent_since_us) {
  parts_->context.unsent_since_us = std::move(unsent_since_us);
}

void Node::MakeRoom(const Now& now, Effects* effects) { parts_->Finish({now, effects}); }

bool Node::MayEnd() const {
  if (!serves()) return true;
  // A node that has left its ring must settle its pops, too. Otherwise their elements go back.
  if (!parts_->coordinator.keeper().HasToldAll() || !parts_->strict.MayEnd()) return false;
  if (!parts_->context.audience.MayEnd()) return false;
  return !ready() || (parts_->duty.HasLeft() && parts_->sites.MayEnd());
}

std::string Node::Opening(const Now& now) const {
  std::string frame;
  Encode(parts_->prober.MakePing(now), &frame);
  return frame;
}

void Node::NoteLookUp(const Now& now, const SeedLookUp& found) {
  parts_->membership.NoteLookUp(now, found);
}
void Node::NoteRefusal(const Now& now, const Address& address) {
  parts_->membership.NoteRefusal(now, address);
}
std::optional<Address> Node::AddressOf(NodeId member) const {
  return parts_->membership.sightings().AddressOf(member);
}

int64_t Node::NextDeadline() const {
  const int64_t always = Earliest(parts_->membership.NextDeadline(), slicer()->NextDeadline(),
                                  parts_->survey.NextDeadline(), parts_->syncs.NextDeadline());
  if (!serves()) return always;
  const int64_t serving =
      Earliest(always, parts_->coordinator.NextDeadline(), parts_->ranges.NextDeadline(),
               audience()->NextDeadline(), users()->NextDeadline(), parts_->backups.NextDeadline(),
               parts_->backup_source.NextDeadline(), parts_->context.offers.NextDeadline(),
               parts_->context.pulls.NextDeadline(), parts_->strict.NextDeadline(),
               parts_->context.long_turns.NextDeadline(), parts_->pacer.NextDeadline(),
               parts_->search.NextDeadline(),
               parts_->sites.is_in_use() ? parts_->sites.NextDeadline() : INT64_MAX);
  if (!ready()) return serving;
  return Earliest(
      serving, parts_->handoff.NextDeadline(), parts_->reaper.NextDeadline(),
      parts_->anti_entropy.NextDeadline(), parts_->transfer.NextDeadline(),
      parts_->motion.NextDeadline(), parts_->duty.NextDeadline(), parts_->expiry.NextDeadline(),
      parts_->fields.NextDeadline(), parts_->flushes.NextDeadline(), parts_->census.NextDeadline(),
      parts_->scrub.NextDeadline(), parts_->follower.NextDeadline(), parts_->cache.NextDeadline(),
      parts_->refill.NextDeadline(), parts_->prober.NextDeadline(),
      parts_->disk_watch.NextDeadline(), parts_->context.leases.NextDeadline());
}

bool Node::HasSlices() const {
  const NodeContext& context = parts_->context;
  return !context.slicer.empty() || context.offers.has_slices() || context.pulls.has_slices() ||
         parts_->search.has_slices();
}

bool Node::ready() const { return parts_->membership.ready(); }
bool Node::serves() const { return parts_->Serves(); }
NodeId Node::id() const { return parts_->context.self(); }
const ClusterState& Node::state() const {
  return parts_->context.with_sites != nullptr && serves() ? parts_->view : whole_state();
}
const ClusterState& Node::whole_state() const { return parts_->membership.state(); }
std::vector<SiteReport> Node::SiteReports(const Now& now) const {
  return ready() ? parts_->sites.Reports(now) : std::vector<SiteReport>();
}
bool Node::HasData() const { return serves() && parts_->sites.Serves(); }
const Ring& Node::ring() const { return *parts_->context.ring; }
bool Node::IsAlive(NodeId id) const { return parts_->context.liveness.IsAlive(id); }
Now Node::Corrected(const Now& own) const { return parts_->context.ring_clock.Correct(own); }
int64_t Node::ClockSkewMs(NodeId node) const {
  const RingClock& clock = parts_->context.ring_clock;
  return node == id() ? clock.OwnSkew() : clock.SkewOf(node).value_or(0);
}
std::optional<Release> Node::ReleaseOf(NodeId member) const {
  return parts_->membership.releases().Of(member);
}
uint32_t Node::LevelOfPeers() const {
  parts_->NoteData();
  return parts_->membership.LevelOfPeers();
}
bool Node::MayHaveLost() const { return parts_->context.catch_up.may_have_lost(); }
View Node::ViewOf(uint32_t db, Now now) const {
  return parts_->context.state == nullptr ? View{now.wall_ms, 0} : parts_->context.ViewOf(db, now);
}
Position Node::Place(const KeyName& key) const {
  return parts_->context.Locate(key.db, key.bytes).position;
}
ScriptEngine* Node::scripts() const { return scripts_.get(); }
SiblingHost* Node::siblings() const { return &parts_->siblings; }
PageCache* Node::pages() const { return parts_->context.replica.page_cache(); }
RingSubscriptions* Node::audience() const { return &parts_->context.audience; }
RingUsers* Node::users() const { return &parts_->context.users; }
ToolWatch* Node::tools() const { return &parts_->context.tools; }
bool Node::IsFirstLiveReplica(const KeyName& key) const {
  return serves() && parts_->context.IsFirstLiveReplica(SlotOf(key));
}
Slicer* Node::slicer() const { return &parts_->context.slicer; }
const StatusCounters& Node::counters() const { return parts_->context.counters; }
Health Node::JudgeHealth() const {
  Health health;
  if (ready()) {
    health = parts_->health.Judge(StrictDatabases());
    if (std::string why = parts_->sites.WhyNotReady(); !why.empty()) {
      if (!HasData()) health.why_not_serving = why;
      health.why_not_ready = std::move(why);
    }
    return health;
  }
  health.why_not_serving = health.why_not_ready =
      serves()
          ? "this node has left its ring"
          : "this node has no ring yet: " + parts_->membership.WhyWaiting(parts_->last_step_us);
  return health;
}
void Node::NoteRefusal(uint32_t db) { parts_->outages.NoteRefusal(db, parts_->last_step_us); }
Vitals Node::VitalsOf(NodeId member) const { return parts_->health.Of(member); }
void Node::SetUsage(const Usage& usage) { parts_->health.SetUsage(usage); }
const Notices& Node::notices() const { return parts_->health.notices(); }
void Node::SetNotices(const Notices& notices) { parts_->health.SetNotices(notices); }
NodeId Node::HomeInReach(uint16_t slot) const {
  const NodeId elected = parts_->strict.WayTo(slot);
  return elected != 0 && !parts_->IsFar(elected) ? elected : parts_->health.HomeInReach(slot);
}

std::vector<StrictStatus> Node::StrictDatabases() const {
  return serves() ? parts_->strict.Status() : std::vector<StrictStatus>();
}
std::vector<LocalIndexStatus> Node::Indexes() const { return parts_->search.Status(); }
void Node::SetFollowing(bool following) {
  parts_->follower.SetActive(following);
  if (following) parts_->context.replica.set_notes_changes(true);
}
bool Node::FollowsAll() const { return !ready() || parts_->follower.FollowsAll(); }
void Node::SetLoads(bool loads) { parts_->membership.SetLoads(loads); }
LoadVerdict Node::JudgeLoad(const Now& now) const {
  return parts_->membership.JudgeLoad(now.mono_us);
}
void Node::SetActiveExpire(bool active) {
  parts_->expiry.set_active(active);
  parts_->fields.set_active(active);
}

std::vector<NodeId> Node::WaitsFor() const {
  if (!ready()) return {};
  // A gainer lists itself only if it waits for no source.
  std::vector<NodeId> nodes = parts_->transfer.WaitsFor();
  if (nodes.empty()) nodes = parts_->refill.WaitsFor();
  for (const NodeId node : parts_->motion.WaitsFor()) {
    if (std::find(nodes.begin(), nodes.end(), node) != nodes.end()) continue;
    if (node != id() || nodes.empty()) nodes.push_back(node);
  }
  return nodes;
}
size_t Node::LeftOverSlots() const { return ready() ? parts_->handoff.LeftOverSlots() : 0; }

}  // namespace cartwheel
