#include "cluster/strict/copy/follower.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/links/link_gauge.h"
#include "cluster/links/long_turns.h"
#include "cluster/links/pulls.h"
#include "cluster/strict/copy/near_source.h"

namespace cartwheel::strict {

void Follower::CheckInvariants() const {
  CHECK(queued_.empty() == (queued_bytes_ == 0));
  if (!copying_) {
    CHECK(at_ == copy_->serial());
  } else if (copying_->in_steps) {
    CHECK(copy_->serial().empty() && copying_->held.empty());
    CHECK(copying_->near_source == 0 || copying_->from == copy_->records()->first());
  } else {
    CHECK(!copying_->is_outrun && copying_->near_source == 0);
  }
}

// Batches pile up while a large record travels. As the tails do, they then yield to the data.
bool Follower::MayQueue() const {
  const NodeContext& context = *group_->context();
  const size_t most_bytes =
      copying_ ? 2 * TailBudget::MostBytes(context) : context.options.budgets.QueuedBatches();
  if (queued_bytes_ >= most_bytes + 2 * outrun_bytes_) return false;
  return !copying_ || queued_bytes_ < kSlowBytes || context.replica.HasRoomFor(queued_bytes_);
}

bool Follower::IsUnderWay(const NodeStep& step) const {
  const NodeContext& context = *group_->context();
  return context.pulls.HasAnyFrom(Source(), group_->db()) ||
         (copying_->tries > 0 &&
          context.links.IsUnderWay(Source(), copying_->asked_us, step.now.mono_us));
}

bool Follower::MayWork(const NodeStep& step, const TurnWork& work) const {
  if (group_->context()->long_turns.Announce(step, work.AllowanceUs())) return true;
  group_->TickSoon(step);
  return false;
}

bool Follower::MayInstall(const NodeStep& step) const {
  const Piece& piece = *copying_->piece;
  if (!piece.records.empty() && group_->context()->replica.disk().TakesNothing()) return false;
  TurnWork work;
  piece.AddTo(&work);
  if (piece.is_last) {
    for (const Piece& held : copying_->held) held.AddTo(&work);
  }
  return MayWork(step, work);
}

void Follower::OnFeed(const NodeStep& step, const FeedRequest& request) {
  beat_ = std::max(beat_, request.beat);
  chosen_ = std::max(chosen_, request.chosen);
  copy_->NoteChosen(request.chosen, request.needless);
  if (request.kind == FeedRequest::Kind::kBatch) {
    owes_serial_ = true;
    const bool is_next =
        request.serial > request.previous && request.serial.number == request.previous.number + 1;
    const bool has_room = request.previous == at_ || MayQueue();
    if (!is_next || !has_room || at_.empty() || request.previous < at_) return;
    const auto [queued, is_new] = queued_.try_emplace(
        request.previous, Queued{request.serial, step.source.Keep(request.batch)});
    if (is_new) queued_bytes_ += sizeof(*queued) + request.batch.size();
    return;
  }
  owes_beat_ = true;
  if (request.kind == FeedRequest::Kind::kCopy && request.previous == Received() &&
      request.serial > at_) {
    at_ = request.serial;
    queued_.clear();
    queued_bytes_ = 0;
    if (!copying_ || !copying_->in_steps) return BeginCopy();
    copying_->is_outrun = copying_->near_source == 0;
  }
}

// A majority may need this copy's serial, unless it has chosen a later one. Until then the home
// stands still, so the pieces wait in memory and are stored together.
void Follower::BeginCopy() {
  const bool in_steps = copy_->serial().empty() || chosen_ > copy_->serial();
  if (in_steps) copy_->BecomePartial();
  CODE_PROBE_IF(group_, "strict/copy-held-in-memory", !in_steps);
  copying_ = {group_->context()->NewOperation(), copy_->records()->first(), in_steps};
  if (!in_steps || !group_->context()->links.IsFar(ballot_.node)) return;
  copying_->near_source = NextNearSource(*group_, 0);
  copying_->near_from = copying_->from;
}

// The copy must begin again. If it dropped a large record that is on its way, the next try would
// take as long, and be outrun, too. With that record stored, the next try fetches only its changes.
void Follower::EndOutrunCopy(const NodeStep& step) {
  if (copying_->piece ? !MayInstall(step) : IsUnderWay(step)) return;
  if (std::optional<Piece>& piece = copying_->piece) {
    CODE_PROBE(group_, "strict/outrun-piece-kept");
    TurnWork work;
    piece->AddTo(&work);
    outrun_bytes_ = std::max(outrun_bytes_, work.bytes);
    piece->holes.clear();
    if (pieces_->Subtract(&*piece)) pieces_->Install(*piece);
  }
  BeginCopy();
}

// A piece without a serial asks the other replica to wait.
void Follower::OnRequest(const NodeStep& step, NodeId from, const PieceRequest& request) {
  const NodeContext& context = *group_->context();
  if (!context.links.IsFar(ballot_.node) || !group_->Holds(from)) return;
  if (IsInStep()) return pieces_->Give(step, from, request);
  if (context.liveness.IsAlive(ballot_.node) && group_->HasRoom(group_->self())) {
    step.Respond(from, PieceResponse{group_->name(), request.request, {}, request.from});
  }
}

void Follower::OnPiece(const NodeStep& step, NodeId from, const PieceResponse& response) {
  if (!copying_ || copying_->request != response.request || copying_->piece) return;
  if (from != Source()) return;
  const bool is_near = copying_->near_source != 0;
  if (is_near && response.serial.empty()) {
    if (from > group_->self()) return TurnTo(NextNearSource(*group_, from));
    CODE_PROBE(group_, "strict/copy-awaits-near-source");
    copying_->tries = 0;
    copying_->ask_us = group_->now_us() + group_->TimeoutUs() / 8;
    return;
  }
  if (response.serial.ballot != ballot_) return;
  if (response.serial < at_ && !copying_->is_outrun && !is_near) return;
  copying_->piece = pieces_->Read(step, from, response);
}

void Follower::TurnTo(NodeId near_source) {
  copying_->near_source = near_source;
  copying_->request = group_->context()->NewOperation();
  copying_->ask_us = copying_->tries = 0;
}

void Follower::CopyFromNear(const NodeStep& step) {
  // The home has compared no record yet, so no batch has anything to change.
  at_ = Received();
  for (auto first = queued_.begin(); first != queued_.end() && first->first < at_;) {
    queued_bytes_ -= sizeof(*first) + first->second.bytes.size();
    first = queued_.erase(first);
  }
  if (copying_->piece) {
    if (!MayInstall(step)) return;
    CODE_PROBE(group_, "strict/piece-of-near-source");
    Piece piece = *std::exchange(copying_->piece, std::nullopt);
    piece.holes.clear();
    if (pieces_->Subtract(&piece)) pieces_->Install(piece);
    copying_->near_from = piece.next;
    TurnTo(piece.is_last ? 0 : copying_->near_source);
  }
  AskIfDue(step);
}

void Follower::AskIfDue(const NodeStep& step) {
  constexpr int kMostDoublings = 5;
  constexpr int kMostNearTries = 3;
  const NodeContext& context = *group_->context();
  if (copying_->near_source != 0 && !context.liveness.IsAlive(copying_->near_source)) {
    TurnTo(NextNearSource(*group_, copying_->near_source));
  }
  if (group_->now_us() < copying_->ask_us || (copying_->tries > 0 && IsUnderWay(step))) return;
  if (context.replica.disk().HoldsBulkWork()) return group_->TickSoon(step);
  // During a cut between the sites, no source is to blame for its silence.
  if (context.links.IsFar(ballot_.node) && !context.liveness.IsAlive(ballot_.node)) {
    copying_->tries = 0;
  }
  if (copying_->near_source != 0 && copying_->tries >= kMostNearTries) {
    TurnTo(NextNearSource(*group_, copying_->near_source));
  }
  copying_->ask_us =
      group_->now_us() + (group_->TimeoutUs() << std::min(copying_->tries++, kMostDoublings));
  copying_->asked_us = step.now.mono_us;
  pieces_->Ask(step, Source(), copying_->request,
               copying_->near_source != 0 ? copying_->near_from : copying_->from);
}

void Follower::GoOnCopying(const NodeStep& step) {
  if (!copying_->in_steps && chosen_ > copy_->serial()) BeginCopy();
  if (copying_->is_outrun) EndOutrunCopy(step);
  if (copying_->is_outrun) return;
  if (copying_->near_source != 0) return CopyFromNear(step);
  if (copying_->piece) {
    const SliceTimer timer(group_->context()->options.stopwatch);
    while (copying_->in_steps && at_ < copying_->piece->serial && ApplyNext(step)) {
      if (timer.IsOver()) return group_->TickSoon(step);
    }
    if (at_ != copying_->piece->serial || !MayInstall(step)) return;
    TakePiece(step, *std::exchange(copying_->piece, std::nullopt));
  }
  if (copying_) AskIfDue(step);
}

void Follower::TakePiece(const NodeStep& step, Piece piece) {
  if (!pieces_->Subtract(&piece)) return;
  copying_->from = piece.next;
  TurnTo(0);
  if (!piece.is_last) {
    return copying_->in_steps ? pieces_->Install(piece)
                              : copying_->held.push_back(std::move(piece));
  }
  // Their hashes may be those of versions that the home's copy does not have.
  for (auto& [position, hole] : copy_->holes()) hole = {};
  for (const Piece& held : copying_->held) pieces_->Install(held);
  pieces_->Install(piece);
  copy_->Become(at_, std::move(piece.ledger));
  copying_.reset();
  owes_serial_ = true;
  ++group_->context()->counters.strict_copies;
  group_->Log(step, LogLevel::kVerbose, "this node's copy equals the home's");
}

bool Follower::AreInMemory(const NodeStep& step) {
  const Replica& replica = group_->context()->replica;
  std::vector<Stretch> cold;
  for (size_t i = 0; i < places_.size() && !awaits_disk_ && replica.MayBeCold(); ++i) {
    if (replica.IsCold(places_[i], Reach::kOutline)) cold.push_back(Stretch::Of(places_[i]));
  }
  if (!awaits_disk_ && cold.empty()) return true;
  awaits_disk_ = !ticket_.IsReady(replica.disk_reads(), [&cold] { return std::move(cold); });
  if (awaits_disk_) group_->TickSoon(step);
  return !awaits_disk_;
}

// For the batch that is about to be applied. A small database is empty after one batch.
bool Follower::BeginsFlush() const {
  return copy_->ledger().progress.chore != Chore::kWipe &&
         (news_.progress.chore == Chore::kWipe ||
          std::ranges::any_of(writes_, &KeyWrite::lacks_name));
}

bool Follower::ApplyNext(const NodeStep& step) {
  constexpr size_t kLookedAhead = 16;
  constexpr size_t kReadingWeight = 8;
  const Replica& replica = group_->context()->replica;
  const auto next = queued_.find(at_);
  if (next == queued_.end() || replica.disk().TakesNothing()) return false;
  const auto& [serial, bytes] = next->second;
  // Even reading a large batch takes long, and only that tells the work of applying it.
  if (!MayWork(step, {.bytes = kReadingWeight * bytes.size()})) return false;
  Reader in(bytes);
  const bool is_sound = news_.Decode(&in) && ReadWrites(in.rest(), *copy_->records(), &writes_);
  if (is_sound) {
    // The home tells only the tracking clients of its own site that a flush begins.
    if (!group_->Votes(group_->self()) && BeginsFlush()) group_->common()->has_wiped = true;
    if (copying_) {
      std::erase_if(writes_,
                    [this](const KeyWrite& write) { return write.key.position >= copying_->from; });
    }
    places_.clear();
    for (const KeyWrite& write : writes_) places_.push_back(write.key.position);
    if (!MayWork(step, WorkOf(writes_, bytes.size())) || !AreInMemory(step)) return false;
    for (size_t i = 0; i < writes_.size(); ++i) {
      if (i % kLookedAhead == 0)
        replica.LookAhead(
            std::span(places_).subspan(i, std::min(kLookedAhead, places_.size() - i)));
      ApplyWrite(writes_[i], bytes, *group_, copy_);
    }
    CODE_PROBE_IF(group_, "strict/batch-applied-during-copy", copying_.has_value());
    at_ = serial;
    if (!copying_) copy_->Advance(serial, &news_, Rope(bytes));
    owes_serial_ = true;
  }
  group_->context()->counters.messages_bad += is_sound ? 0 : 1;
  queued_bytes_ -= sizeof(*next) + bytes.size();
  queued_.erase(next);
  return is_sound;
}

Serial Follower::Received() const {
  Serial last = at_;
  for (auto next = queued_.find(last); next != queued_.end() && next->first == last; ++next)
    last = next->second.serial;
  return last;
}

void Follower::Work(const NodeStep& step, bool is_sound) {
  CheckInvariants();
  if (copying_) GoOnCopying(step);
  for (const SliceTimer timer(group_->context()->options.stopwatch);
       !copying_ && ApplyNext(step);) {
    if (queued_.empty() || !timer.IsOver()) continue;
    group_->TickSoon(step);
    break;
  }
  if (!owes_serial_ && !owes_beat_) return;
  FeedResponse response{group_->name(), group_->context()->placement(), ballot_, beat_, Received()};
  response.counts = is_sound && IsInStep();
  response.lacks_memory =
      group_->context()->options.programs.in_memory && !group_->HasRoom(group_->self());
  // A slow disk must not look like silence.
  const bool waits = std::exchange(owes_serial_, false);
  if (response.counts && (waits || group_->IsStored(copy_->sequence())))
    response.stored = at_.number;
  step.Respond(ballot_.node, response, waits ? copy_->sequence() : 0);
  owes_beat_ = false;
}

}  // namespace cartwheel::strict
