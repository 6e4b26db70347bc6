#include "cluster/node/node.h"

#include <utility>
#include <variant>
#include <vector>

#include "cluster/node/control_image.h"
#include "cluster/node/node_parts.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

struct Listener {
  void operator()(const LookedUp& found) { parts.membership.NoteLookUp(found.now, found.seed); }
  void operator()(const DialRefused& dial) { parts.membership.NoteRefusal(dial.now, dial.address); }
  void operator()(QuorumMissed missed) { parts.outages.NoteRefusal(missed.db, parts.last_step_us); }
  void operator()(const Usage& usage) { parts.health.SetUsage(usage); }
  void operator()(const Notices& notices) { parts.health.SetNotices(notices); }
  void operator()(Following following) {
    parts.follower.SetActive(following.is_on);
    if (following.is_on) parts.context.replica.set_notes_changes(true);
  }
  void operator()(Loads loads) { parts.membership.SetLoads(loads.is_on); }
  void operator()(ActiveExpiry expiry) {
    parts.expiry.set_active(expiry.is_on);
    parts.fields.set_active(expiry.is_on);
  }
  void operator()(UnsentSince& unsent) {
    parts.context.unsent_since_us = std::move(unsent.mono_us);
  }

  NodeParts& parts;
};

}  // namespace

std::string NodeParts::EncodedControl() {
  return EncodeControlImage({.level = membership.NeededLevel(),
                             .births = context.replica.births()->bound(),
                             .may_have_lost = context.catch_up.may_have_lost(),
                             .membership = membership.Durable(),
                             .users = context.users.Durable(),
                             .strict = strict.Durable(),
                             .sites = sites.Durable(),
                             .voted_ms = context.forgetting.voted_ms(),
                             .forgotten_ms = context.forgetting.forgotten_ms(),
                             .kept_from_ms = context.followers.kept_from_ms()});
}

Result<std::unique_ptr<Node>> Node::Start(NodeOptions options, StorageEngine* engine,
                                          std::string_view control, Now now, Effects* effects) {
  const auto parsed = DecodeControlImage(control, options.release);
  if (!parsed) return std::unexpected(parsed.error());
  // A new node has nothing to lose.
  options.may_have_lost = !control.empty() && (options.may_have_lost || parsed->may_have_lost);
  const uint64_t leap = Random(options.seed + 1).Below(Births::kMaxLeap);
  auto scripts = std::make_unique<ScriptEngine>();
  scripts->set_stopwatch(options.stopwatch);
  options.programs.scripts = scripts.get();
  auto parts = std::make_unique<NodeParts>(
      std::move(options), engine, Births(parsed->births, now.wall_ms, leap), !control.empty());
  parts->context.options.programs.pages = parts->context.replica.page_cache();
  parts->context.options.programs.siblings = &parts->siblings;
  parts->context.options.programs.work_sum = &parts->context.work_sum;
  const auto restored = parts->membership.Restore(parsed->membership, parsed->level);
  if (!restored) return std::unexpected(restored.error());
  if (!parts->context.users.Restore(parsed->users)) {
    return Error(ErrorCode::kCorrupt, "the users in the node's control image are damaged");
  }
  if (!parts->strict.Restore(parsed->strict, parts->context.options.may_have_lost)) {
    return Error(ErrorCode::kCorrupt, "the promises in the node's control image are damaged");
  }
  if (!control.empty() && !parts->sites.Restore(parsed->sites)) {
    return Error(ErrorCode::kCorrupt, "the sites' times in the node's control image are damaged");
  }
  parts->context.forgetting.Restore(parsed->voted_ms, parsed->forgotten_ms,
                                    parts->context.replica.disk().stats().records > 0);
  parts->context.followers.Restore(parsed->kept_from_ms, parts->context.options.may_have_lost, now);
  if (parsed->kept_from_ms != 0)
    parts->context.replica.erasing()->PauseUntil(now.mono_us + Followers::kKnownUs);
  if (auto found = parts->context.replica.FindHints(); !found) {
    return std::unexpected(found.error());
  }
  const NodeStep step{now, effects};
  parts->last_step_us = now.mono_us;
  parts->prober.Start(now);
  parts->context.expired_events.Start(now);
  if (!control.empty()) parts->context.grants.DoubtEarlierRun(now);
  if (!control.empty()) parts->context.replica.erasing()->NoteRestart(now.wall_ms);
  parts->context.witness = Witness(now.mono_us);
  parts->context.replica.set_knows_time(false);
  parts->ApplyOptions(now, !control.empty());
  parts->NoteData();
  parts->membership.Start(now, effects);
  parts->Finish(step);
  return std::unique_ptr<Node>(new Node(std::move(scripts), std::move(parts)));
}

Node::Node(std::unique_ptr<ScriptEngine> scripts, std::unique_ptr<NodeParts> parts)
    : scripts_(std::move(scripts)), parts_(std::move(parts)) {}
Node::~Node() = default;

void Node::Reconfigure(const Now& now, const LiveOptions& options) {
  LiveOptions& own = parts_->context.options;
  const uint32_t level = own.programs.level;
  const std::optional<uint8_t> site = own.programs.site;
  const bool has_imports = own.programs.has_imports;
  own = options;
  own.programs.has_imports = has_imports;
  own.programs.level = level;
  own.programs.site = site;
  own.programs.scripts = scripts_.get();
  own.programs.pages = parts_->context.replica.page_cache();
  own.programs.siblings = &parts_->siblings;
  own.programs.work_sum = &parts_->context.work_sum;
  parts_->ApplyOptions(now, false);
}

// Most parts read the options whenever they need them. These keep a copy.
void NodeParts::ApplyOptions(const Now& now, bool returns) {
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
  const bool is_outdated = sent.run->layout_epoch != cluster().whole_state().layouts.epoch;
  switch (is_outdated ? RunPlace::kSingly
                      : keys().PlaceOfRuns(sent.commands[0].db, sent.run->sites)) {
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
  if (!cluster().ready()) return;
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

[[gnu::always_inline]] inline void NodeParts::RunCollected(const NodeStep& step) {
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

[[gnu::noinline]] void NodeParts::RunSearches(const NodeStep& step) {
  search.BeginSlice(step, sites.Serves());
  for (bool goes_on = true; goes_on && Serves();) {
    context.key_questions.TakeAnswers(&step.effects->answers);
    std::vector<ClientOp> operations = search.Work(step);
    for (const Key& key : search.TakeDeletedKeys())
      context.expired_events.PublishOwn(step, key, "del", kNotifyGeneric);
    goes_on = !operations.empty();
    for (ClientOp& op : operations) Dispatch(step, std::move(op));
    Finish(step);
    RunCollected(step);
  }
}

void Node::EndTurn(const Now& now, Effects* effects) {
  const NodeStep step{now, effects};
  parts_->RunCollected(step);
  if (parts_->search.is_in_use() && cluster().serves()) parts_->RunSearches(step);
  parts_->reporter.Flush(step);
  parts_->coordinator.keeper().EndTurn(step);
  if (parts_->sites.is_in_use()) parts_->sites.Collect(step);
  NodeContext& context = parts_->context;
  context.work_sum.EndTurn(now.mono_us);
  context.lazy_frames.EndTurn(now.mono_us, &effects->outbox);
  size_t most_bytes = effects->outbox.frames.size();
  for (const Rope& frame : effects->outbox.large_frames)
    most_bytes = std::max(most_bytes, frame.size());
  if (const int64_t us = Timeouts::LongWayUs(most_bytes); us != 0)
    context.long_way_until_us = std::max(context.long_way_until_us, now.mono_us + us);
  context.applied_in_last_turn = context.replica.disk().sequences().applied;
}

void Node::MakeRoom(const Now& now, Effects* effects) { parts_->Finish({now, effects}); }

bool Node::MayEnd() const {
  if (!parts_->context.lazy_frames.empty()) return false;
  if (!cluster().serves()) return true;
  // A node that has left its ring must settle its pops, too. Otherwise their elements go back.
  if (!parts_->coordinator.keeper().HasToldAll() || !parts_->strict.MayEnd()) return false;
  if (!parts_->context.audience.MayEnd()) return false;
  return !cluster().ready() || (parts_->duty.HasLeft() && parts_->sites.MayEnd());
}

std::string Node::Opening(const Now& now) const {
  std::string frame;
  Encode(parts_->prober.MakePing(now), &frame);
  return frame;
}

void Node::Tell(DriverNews news) { std::visit(Listener{*parts_}, news); }

NodeServices Node::services() const {
  FullContext& context = parts_->context;
  return {.scripts = scripts_.get(),
          .siblings = &parts_->siblings,
          .pages = context.replica.page_cache(),
          .work_sum = &context.work_sum,
          .slicer = &context.slicer,
          .audience = &context.audience,
          .users = &context.users,
          .tools = &context.tools,
          .followers = &context.followers};
}

int64_t Node::NextDeadline() const {
  const int64_t always =
      Earliest(parts_->membership.NextDeadline(), parts_->context.slicer.NextDeadline(),
               parts_->survey.NextDeadline(), parts_->syncs.NextDeadline(),
               parts_->context.lazy_frames.NextDeadline());
  if (!cluster().serves()) return always;
  const int64_t serving =
      Earliest(always, parts_->coordinator.NextDeadline(), parts_->ranges.NextDeadline(),
               parts_->context.audience.NextDeadline(), parts_->context.users.NextDeadline(),
               parts_->backups.NextDeadline(), parts_->backup_source.NextDeadline(),
               parts_->steps.NextDeadline(), parts_->context.offers.NextDeadline(),
               parts_->context.pulls.NextDeadline(), parts_->strict.NextDeadline(),
               parts_->context.long_turns.NextDeadline(), parts_->pacer.NextDeadline(),
               parts_->search.NextDeadline(),
               parts_->sites.is_in_use() ? parts_->sites.NextDeadline() : INT64_MAX);
  if (!cluster().ready()) return serving;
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

NodeId Node::id() const { return parts_->context.self(); }
Now Node::Corrected(const Now& own) const { return parts_->context.ring_clock.Correct(own); }
uint32_t Node::LevelOfPeers() const {
  parts_->NoteData();
  return parts_->membership.LevelOfPeers();
}

}  // namespace cartwheel
