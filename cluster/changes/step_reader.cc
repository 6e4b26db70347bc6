#include "cluster/changes/step_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "base/hash.h"
#include "cluster/backup/backup_reader.h"
#include "commands/keys/entry_writer.h"

namespace cartwheel {
namespace {

constexpr size_t kMostSteps = 16;
constexpr int64_t kStepPauseUs = 200;        // before a node is asked again
constexpr int64_t kReadyPauseUs = 5000;      // the same while it catches up
constexpr int64_t kIdleStepUs = 20'000'000;  // nobody reads it
// The client gets an answer with this many bytes, or after this time.
constexpr size_t kStepAnswerBytes = 256 << 10;
constexpr int64_t kStepAnswerUs = 200'000;

StepRequest RequestBehind(const FollowerPlace& place, StepPhase phase) {
  return {.stream = place.stream,
          .phase = phase,
          .after = place.cut,
          .after_ms = place.time_ms,
          .settled_ms = place.settled_ms,
          .deletions_ms = place.deletions_ms()};
}

std::string_view SignatureOf(const StepRequest& request) {
  return SignatureForDeadlines(request.for_valkey ? RdbFamily::kValkey : RdbFamily::kRedis);
}

}  // namespace

void StepReader::Start(const NodeStep& step, uint64_t client, const StepOperation& operation) {
  using enum StepOperation::Kind;
  const auto answer = [&](AnyResult result) {
    if (client != kNobody) step.effects->answers.push_back({client, 0, std::move(result)});
  };
  auto at = steps_.find(operation.step);
  if (operation.kind == kMore) {
    if (at == steps_.end() || at->second.client)
      return answer(
          Status{ErrorCode::kBusy, "no such step: it has ended, or another client reads it"});
  } else {
    const Result<FollowerPlace> place = PlaceOf(operation);
    if (!place) return answer(place.error());
    if (operation.kind != kBegin) {
      StepRequest notice =
          RequestBehind(*place, operation.kind == kEnd ? StepPhase::kEnd : StepPhase::kStored);
      notice.name = operation.name;
      TellAll(step, notice);
      return answer(Done{});
    }
    const Result<Steps::iterator> begun = Begin(step, operation, *place);
    if (!begun) return answer(begun.error());
    at = *begun;
  }
  at->second.client = client;
  at->second.client_us = step.now.mono_us;
  GoOn(step, at);
}

Result<FollowerPlace> StepReader::PlaceOf(const StepOperation& operation) const {
  const ClusterState& state = *context_->state;
  if (!Has(state.level, Feature::kChanges))
    return Error(ErrorCode::kInvalid, "a follower needs level 5: send DYN.UPGRADE");
  if (operation.name.empty() || operation.name.size() > kMostFollowerNameBytes)
    return Error(ErrorCode::kInvalid,
                 fmt::format("a follower's name has 1 to {} bytes", kMostFollowerNameBytes));
  if (operation.place.empty() && operation.kind == StepOperation::Kind::kBegin) {
    return FollowerPlace{.ring = state.ring_id,
                         .stream = context_->random.Next(),
                         .layout_epoch = state.layouts.epoch};
  }
  std::optional<FollowerPlace> place = PlaceOfText(operation.place);
  if (!place) return Error(ErrorCode::kInvalid, "that is no place in a stream of changes");
  if (place->ring != state.ring_id && place->ring != state.parent_ring_id)
    return Error(ErrorCode::kInvalid, "the follower has the keys of another ring");
  return *std::move(place);
}

Result<StepReader::Steps::iterator> StepReader::Begin(const NodeStep& step,
                                                      const StepOperation& operation,
                                                      const FollowerPlace& place) {
  // The follower has given its earlier attempt up.
  const auto earlier = std::ranges::find(steps_, place.stream,
                                         [](const auto& each) { return each.second.place.stream; });
  if (earlier != steps_.end()) Forget(step, earlier);
  if (steps_.size() == kMostSteps)
    return Error(ErrorCode::kBusy, "too many followers use this node");
  Result<std::vector<Part>> parts = ChooseParts();
  if (!parts) return std::unexpected(std::move(parts.error()));
  const uint64_t cut = 1 + context_->random.Below(uint64_t{1} << 53);
  const auto at = steps_.try_emplace(cut).first;
  Step& one = at->second;
  one.name = operation.name;
  one.request = RequestBehind(place, StepPhase::kReady);
  one.request.name = one.name;
  one.request.cut = cut;
  one.request.epoch = context_->epoch();
  one.request.for_valkey = operation.for_valkey;
  one.request.is_sure = operation.is_sure;
  one.request.wants_whole = place.is_first();
  one.place = place;
  one.parts = *std::move(parts);
  one.asked_ms = step.now.wall_ms;
  one.ready_by_us = step.now.mono_us + 3000 * context_->options.node_timeout_ms;
  one.answer.bytes = one.framing.Begin(VersionText(context_->options.release), step.now.wall_ms);
  one.answer.bytes.replace(0, kFirstSignature.size(), SignatureOf(one.request));
  WriteState(&one);
  if (place.ring != context_->state->ring_id) one.answer.why_lost = "FORCE has made a new ring";
  if (place.layout_epoch != context_->state->layouts.epoch)
    one.answer.why_lost = "a database has changed its layout";
  return at;
}

// A partition comes from its home, which has each transaction whole. As in a backup, the next
// replica stands in for a full one.
Result<std::vector<StepReader::Part>> StepReader::ChooseParts() const {
  const Ring& ring = *context_->ring;
  const auto lives = [this](NodeId node) { return context_->liveness.IsAlive(node); };
  const auto has_room = [&](NodeId node) {
    const FullDisks& disks = context_->full_disks;
    return lives(node) && !(node == context_->self() ? disks.IsOwnFull() : disks.IsFull(node));
  };
  std::vector<Part> parts;
  for (const Member& member : context_->state->members) {
    if (lives(member.id))
      parts.push_back({member.id, std::string(ring.partition_count() / 8 + 1, 0)});
  }
  for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
    const auto replicas = ring.Replicas(ring.FirstSlot(partition));
    auto source = std::ranges::find(replicas, context_->homes.Of(ring.FirstSlot(partition)));
    if (source == replicas.end() || !has_room(*source))
      source = std::ranges::find_if(replicas, has_room);
    if (source == replicas.end()) source = std::ranges::find_if(replicas, lives);
    const auto part =
        source != replicas.end() ? std::ranges::find(parts, *source, &Part::node) : parts.end();
    if (part == parts.end())
      return Error(ErrorCode::kBusy, fmt::format("no replica of partition {} runs", partition));
    char& bits = part->partitions[partition / 8];
    bits = static_cast<char>(bits | 1 << partition % 8);
  }
  return parts;
}

void StepReader::WriteState(Step* one) const {
  const ClusterState& state = *context_->state;
  FollowerPlace& place = one->place;
  const bool gives = one->request.after != 0;
  EntryWriter out(&context_->options.programs, RdbFamily::kRedis);
  for (const auto& [db, time] : state.flushed_before) {
    uint64_t& known = place.flushed_before[db];
    if (std::exchange(known, time) == time || !gives) continue;
    // A later flush of all databases covers this one, and the other way round.
    const bool is_all = db == kAllDbs;
    if (!is_all && (db >= kSelectableDatabases || time < state.FlushedBefore(db))) continue;
    out.WriteCommand(is_all ? 0 : db, {is_all ? "FLUSHALL" : "FLUSHDB"});
    uint64_t& earliest = one->request.flushed;
    earliest = earliest == 0 ? time : std::min(earliest, time);
  }
  std::string bytes = out.TakeBytes();
  const std::string resolvers = ResolverEntries(state.resolvers);
  const auto hash = static_cast<uint32_t>(Hash64(resolvers, 0));
  if (std::exchange(place.resolvers, hash) != hash && gives) {
    out.WriteNote(kRdbRenewedAux, kRdbResolverAux);
    bytes += out.TakeBytes() + resolvers;
  }
  one->Add(bytes);
}

void StepReader::WriteWipes(std::string_view wipes, Step* one) const {
  EntryWriter out(&context_->options.programs, RdbFamily::kRedis);
  for (Reader in(wipes); in.ok() && !in.done();) {
    const auto db = static_cast<uint32_t>(in.Varint() % kSelectableDatabases);
    const uint64_t time = in.Varint();
    if (time == 0) continue;
    uint64_t& known = one->place.flushed_before[FollowerPlace::kOfStrict + db];
    if (std::exchange(known, time) != time && one->request.after != 0)
      out.WriteCommand(db, {"FLUSHDB"});
  }
  one->Add(out.TakeBytes());
}

// The nodes give their bytes in turn. A slow client must not prolong the pause of transactions.
bool StepReader::MayAsk(const Step& one, const Part& part) const {
  if (one.is_over() || part.is_done) return false;
  if (one.request.phase != StepPhase::kRead || part.is_asked) return true;
  return one.client && one.answer.bytes.size() < kStepAnswerBytes &&
         &part == &*std::ranges::find(one.parts, false, &Part::is_done);
}

void StepReader::GoOn(const NodeStep& step, Steps::iterator at) {
  Step& one = at->second;
  const int64_t now_us = step.now.mono_us;
  const auto is_due = [&](const Part& part) {
    return MayAsk(one, part) && (part.due_us <= now_us || !context_->liveness.IsAlive(part.node));
  };
  for (auto part = std::ranges::find_if(one.parts, is_due); part != one.parts.end();
       part = std::ranges::find_if(one.parts, is_due)) {
    Ask(step, &one, &*part);
  }
  if (one.failure && !one.parts.empty()) GiveUp(step, &one);
  if (!one.client) {
    if (one.client_us + kIdleStepUs <= now_us) Forget(step, at);
    return;
  }
  const bool is_over = one.is_over();
  if (!is_over && one.answer.bytes.size() < kStepAnswerBytes &&
      now_us < one.client_us + kStepAnswerUs)
    return;
  const uint64_t client = *std::exchange(one.client, std::nullopt);
  one.client_us = now_us;
  one.answer.step = at->first;
  const bool is_whole = !one.answer.place.empty();
  if (is_over) one.answer.bytes += one.framing.End(SignatureOf(one.request));
  if (one.failure) {
    step.effects->answers.push_back({client, 0, *one.failure});
  } else {
    step.effects->answers.push_back({client, one.after, std::exchange(one.answer, {})});
  }
  if (is_whole) {
    steps_.erase(at);
  } else if (is_over) {
    Forget(step, at);
  }
}

void StepReader::Ask(const NodeStep& step, Step* one, Part* part) {
  if (part->is_asked || !context_->liveness.IsAlive(part->node))
    return Fail(part->node, "it does not answer", one);
  const bool is_readying = one->request.phase == StepPhase::kReady;
  const bool awaits_sites = is_readying && one->request.is_sure && part->number == 0 &&
                            step.now.wall_ms - behind_ms_(step.now) < one->asked_ms;
  if (is_readying && step.now.mono_us >= one->ready_by_us) {
    return Fail(part->node,
                awaits_sites ? "another site may have writes that this one lacks"
                             : "it is still catching up",
                one);
  }
  if (awaits_sites) {
    part->due_us = step.now.mono_us + kReadyPauseUs;
    return;
  }
  StepRequest request = one->request;
  request.number = ++part->number;
  if (request.phase == StepPhase::kReady) request.partitions = part->partitions;
  part->is_asked = true;
  // Bytes wait for the node's disk, and hold up no client meanwhile.
  part->due_us = step.now.mono_us + (request.phase == StepPhase::kRead
                                         ? 1000 * context_->options.node_timeout_ms
                                         : context_->timeouts.ReplicaUs());
  if (part->node != context_->self()) return step.Request(part->node, request);
  if (const std::optional<StepResponse> response = source_->Answer(step, request)) {
    one->after = std::max(one->after, source_->SequenceOfAnswer(request));
    Take(step.now, *response, one, part);
  }
}

void StepReader::On(const NodeStep& step, NodeId from, const StepResponse& response) {
  const auto at = steps_.find(response.cut);
  if (at == steps_.end() || at->second.is_over()) return;
  Step& one = at->second;
  const auto part = std::ranges::find(one.parts, from, &Part::node);
  if (part == one.parts.end() || !part->is_asked || response.number != part->number) return;
  Take(step.now, response, &one, &*part);
  GoOn(step, at);
}

void StepReader::Take(const Now& now, const StepResponse& response, Step* one, Part* part) const {
  const StepPhase phase = one->request.phase;
  part->is_asked = false;
  if (response.status == StepStatus::kRefused) return Fail(part->node, response.bytes, one);
  if (phase == StepPhase::kRead) one->Add(response.bytes);
  // A round trip lets the peer's clients in, too.
  const bool needs_pause = response.bytes.empty() || part->node == context_->self();
  part->due_us = now.mono_us + (phase == StepPhase::kReady ? kReadyPauseUs
                                : needs_pause              ? kStepPauseUs
                                                           : 0);
  part->is_done = response.status == StepStatus::kDone;
  if (phase == StepPhase::kCut && part->is_done) {
    if (response.is_behind && one->request.is_sure)
      return Fail(part->node, "it may lack writes, because replicas are behind, down or full", one);
    WriteWipes(response.bytes, one);
    one->scans = one->scans || response.scans;
    one->keeps_deletions = one->keeps_deletions || response.keeps_deletions;
    one->lacks_deletions = one->lacks_deletions || response.lacks_deletions;
    one->settled_ms = std::min(one->settled_ms, response.settled_ms);
  }
  if (std::ranges::all_of(one->parts, &Part::is_done)) EndPhase(now, one);
}

void StepReader::EndPhase(const Now& now, Step* one) const {
  StepRequest& request = one->request;
  FollowerPlace& place = one->place;
  if (request.phase == StepPhase::kRead) {
    one->answer.place = TextOfPlace(place);
    one->answer.time_ms = place.time_ms;
    return;
  }
  if (request.phase == StepPhase::kCut) {
    place.cut = request.cut;
    place.time_ms = std::max(now.wall_ms, place.time_ms + 1);
    if (request.after == 0) place.begun_ms = place.time_ms;
    // A member that is down may have versions that no other node has.
    if (one->parts.size() == context_->state->members.size()) {
      const int64_t settled_ms = std::min(one->settled_ms, now.wall_ms) - behind_ms_(now);
      place.settled_ms = std::max(place.settled_ms, settled_ms);
    }
    if (one->lacks_deletions || (one->scans && !one->keeps_deletions)) {
      one->answer.why_lost = context_->replica.is_cache()
                                 ? "a node has come or gone, or too many keys have changed in one "
                                   "step, and a cache has no other record of them"
                                 : "the ring no longer knows all deletions since the last step";
    }
  }
  request.phase = static_cast<StepPhase>(std::to_underlying(request.phase) + 1);
  for (Part& part : one->parts) {
    part.is_done = false;
    part.due_us = now.mono_us;
  }
}

void StepReader::Fail(NodeId node, std::string_view reason, Step* one) const {
  const Member* const member = context_->whole().Find(node);
  const std::string name =
      member != nullptr ? fmt::format("{}:{}", member->host, member->port) : FormatNodeId(node);
  one->failure = Status{ErrorCode::kBusy, fmt::format("{} gives no step: {}", name, reason)};
}

void StepReader::TellAll(const NodeStep& step, const StepRequest& request) {
  source_->Answer(step, request);
  for (const Member& member : context_->state->members) {
    if (member.id != context_->self() && context_->liveness.IsAlive(member.id))
      step.Request(member.id, request);
  }
}

// Nobody has a place in a stream that has failed to begin.
void StepReader::GiveUp(const NodeStep& step, Step* one) {
  one->parts.clear();
  one->request.phase = one->request.after != 0 ? StepPhase::kGiveUp : StepPhase::kEnd;
  TellAll(step, one->request);
}

void StepReader::Forget(const NodeStep& step, Steps::iterator at) {
  Step& one = at->second;
  if (one.client) {
    step.effects->answers.push_back(
        {*one.client, 0, Status{ErrorCode::kBusy, "another client reads this stream"}});
  }
  if (!one.parts.empty()) GiveUp(step, &one);
  steps_.erase(at);
}

void StepReader::Tick(const NodeStep& step) {
  for (auto at = steps_.begin(); at != steps_.end();) GoOn(step, at++);
}

int64_t StepReader::NextDeadline() const {
  int64_t next_us = INT64_MAX;
  for (const Step& one : steps_ | std::views::values) {
    next_us = std::min(next_us, one.client_us + (one.client ? kStepAnswerUs : kIdleStepUs));
    for (const Part& part : one.parts) {
      if (MayAsk(one, part)) next_us = std::min(next_us, part.due_us);
    }
  }
  return next_us;
}

}  // namespace cartwheel
