#include "cluster/strict/database.h"

#include <utility>

#include "cluster/links/long_turns.h"
#include "cluster/strict/shared/bundle.h"
#include "cluster/strict/shared/far_lane.h"

namespace cartwheel::strict {

Database::Database(NodeContext* context, Common* common, uint32_t db, Pledged* pledged)
    : group_(context, common, {db, pledged->life}), election_(&group_, &copy_, pledged) {
  // A start with `recover yes` may have skipped a part of any batch.
  if (copy_.Load() && context->replica.disk().stats().damaged_skipped == 0) return;
  copy_.Forget();
  if (pledged->promise.node != 0) pledged->recovery = Recovery::kAsks;
}

void Database::OnState() {
  NodeContext* const context = group_.context();
  if (group_.entry().mode == StrictMode::kDraining) {
    lane_client_.blocked()->Renew();
    // Only a call tells the home of this run. It then puts back the pops of the last one.
    lane_client_.lane()->Add({}, {CallKind::kSync});
  }
  const std::pair placement(context->state->ring_id, context->placement());
  if (std::exchange(placement_, placement) == placement) return;
  election_.OnPlacementChanged();
  follower_.reset();
  FollowPromise();
  fetched_.reset();
  to_drop_.reset();
  if (group_.Holds(group_.self())) return;
  copy_.Forget();
  copy_.holes().clear();
  to_drop_ = copy_.records()->first();
}

void Database::SetWanted(NodeId wanted) {
  if (wanted != election_.wanted()) home_return_.Postpone();
  election_.set_wanted(wanted);
}

void Database::End(const NodeStep& step) {
  home_move_.End(step);
  lane_client_.lane()->FailAll(step);
  lane_client_.blocked()->OnClosed(step, true);
  copy_.GiveUpSerial();
}

StrictStatus Database::Status() const {
  StrictStatus status{group_.db()};
  const auto voters = group_.voters();
  for (size_t i = 0; i < voters.size(); ++i) {
    ((election_.counting() >> i & 1) != 0 ? status.counting : status.behind).push_back(voters[i]);
  }
  if (!status.counting.empty()) status.home = election_.home().node;
  if (!group_.IsMajority([&status](NodeId node) { return Contains(status.counting, node); })) {
    status.state = StrictStatus::State::kNoMajority;
  }
  return status;
}

bool Database::HasFetched() {
  if (!group_.Holds(group_.self()) || group_.Votes(group_.self())) return true;
  // No home feeds a gainer now. Its site may do without it, while most replicas keep their copies.
  const auto has_copy = [this](NodeId node) {
    return !election_.SerialOf(node).value_or(Serial()).empty();
  };
  // If the site lowers its copies, the next replicas may all lack a write that the others have.
  const ClusterState& view = *group_.context()->state;
  const bool shrinks = view.in_motion() && view.target.n < view.serving.n;
  if (group_.IsAway() && !shrinks && group_.IsMostOfTarget(has_copy)) return true;
  if (!follower_ || !follower_->IsInStep() || !election_.is_sound()) return false;
  DiskState& disk = group_.context()->replica.disk();
  if (!fetched_) disk.SyncSoon(fetched_.emplace(copy_.sequence()));
  return disk.sequences().synced >= *fetched_;
}

std::optional<Proof> Database::BeginProof() {
  home_return_.Postpone();  // a proof ends with its leadership
  return leadership_ ? std::optional(Proof{election_.promise(), leadership_->feed()->Mark()})
                     : std::nullopt;
}

uint8_t Database::SitesWith(const Proof& proof) const {
  return leadership_ && election_.promise() == proof.ballot
             ? leadership_->feed()->SitesWith(proof.mark)
             : 0;
}

bool Database::MayEnd() const {
  const bool is_stuck = group_.now_us() > group_.common()->ends_us + 2 * group_.TimeoutUs();
  return is_stuck || (lane_client_.IsIdle() && !(leadership_ && leadership_->HandsOver()));
}

// --- messages ---

void Database::FollowPromise() {
  if (!election_.has_won()) {
    leadership_.reset();
    home_return_.Postpone();
  }
  if (follower_ && follower_->ballot() != election_.promise()) follower_.reset();
  CHECK(!leadership_ || (!follower_ && leadership_->feed()->ballot() == election_.promise()));
}

void Database::On(const NodeStep& step, NodeId from, const SerialRequest& request) {
  election_.OnRequest(step, from, request);
  FollowPromise();
}

void Database::On(const NodeStep& /*step*/, NodeId from, const SerialResponse& response) {
  election_.OnResponse(from, response);
  FollowPromise();
}

void Database::On(const NodeStep& step, NodeId from, const FeedRequest& request) {
  const bool is_bundle = request.kind == FeedRequest::Kind::kBundle;
  const bool is_direct = from == request.ballot.node;
  if (request.ballot.node == group_.self()) return;
  if (!is_direct && !(is_bundle && group_.IsBystander(group_.self()) && group_.Holds(from))) return;
  if (request.serial.ballot > request.ballot || !election_.OnFeed(step, request)) return;
  FollowPromise();
  if (!follower_) follower_.emplace(&group_, &copy_, &pieces_, request.ballot);
  if (!is_bundle) return follower_->OnFeed(step, request);
  if (is_direct) PassBundleOn(step, group_, request);
  const auto follow = [&](const FeedRequest& batch) { follower_->OnFeed(step, batch); };
  if (!ForEachBatchOf(request, &group_.common()->compressor, follow))
    ++group_.context()->counters.messages_bad;
}

void Database::On(const NodeStep& /*step*/, NodeId from, const FeedResponse& response) {
  if (response.placement != group_.context()->placement()) return;
  election_.NoteHigher(response.promise);
  FollowPromise();
  if (leadership_) leadership_->feed()->OnResponse(from, response);
}

void Database::On(const NodeStep& step, NodeId from, const CallsRequest& request) {
  const NodeId home = request.ballot.node;
  if (request.coordinator == group_.self()) return;
  if (group_.Votes(from)) group_.common()->called_us = group_.now_us();
  if (leadership_ && request.ballot == election_.promise()) {
    leadership_->OnCalls(from, request, step.source.Keep(request.calls));
  } else if (home != group_.self() && from == request.coordinator && group_.Votes(home)) {
    CODE_PROBE(&group_, "strict/calls-relayed");
    step.RequestWith(home, request, step.source.Keep(request.calls));
  }
}

void Database::On(const NodeStep& step, NodeId from, const CallsResponse& response) {
  Bytes replies = step.source.Keep(response.replies);
  if (response.coordinator == group_.self()) {
    lane_client_.lane()->OnResponse(step, response, std::move(replies), 0);
  } else if (from == response.serial.ballot.node) {
    step.RespondWith(response.coordinator, response, replies);
  }
}

void Database::On(const NodeStep& step, NodeId from, const PieceRequest& request) {
  if (leadership_ || request.depth == 0) return pieces_.Give(step, from, request);
  if (follower_) follower_->OnRequest(step, from, request);
}

void Database::On(const NodeStep& step, NodeId from, const PieceResponse& response) {
  if (response.request == 0) {
    // A copy compares sums, so no other write may come between.
    if (!follower_ || !follower_->copies()) pieces_.Mend(step, from, response);
  } else if (follower_) {
    follower_->OnPiece(step, from, response);
  }
}

void Database::OnPeerLost(NodeId peer) {
  election_.OnPeerLost(peer);
  if (group_.Votes(peer)) home_return_.Postpone();
  if (leadership_) leadership_->OnPeerLost(peer);
}

// --- the end of a turn ---

void Database::EndLeadership(const NodeStep& step) {
  if (leadership_->GivesWay()) {
    group_.common()->has_given_way = true;
    const Fitness& fitness = group_.context()->fitness;
    const bool stalls = !fitness.faster_disks.empty() || fitness.holds_peers;
    CODE_PROBE_IF(&group_, "strict/stalled-home-gives-way", stalls);
    CODE_PROBE_IF(&group_, "strict/unreached-home-gives-way", !stalls);
    group_.Log(step, LogLevel::kWarning,
               stalls ? "this node's disk stalls, so it is no longer the home"
                      : "most replicas cannot dial this node, so it is no longer the home");
  } else if (election_.Successor() != 0 && leadership_->feed()->HearsMajority()) {
    CODE_PROBE(&group_, "strict/home-hands-to-successor");
    group_.Log(step, LogLevel::kNotice,
               "an operator moves the home to node " + FormatNodeId(election_.Successor()));
  } else if (home_return_.is_under_way() && leadership_->feed()->HearsMajority()) {
    CODE_PROBE(&group_, "strict/home-returns");
    group_.Log(step, LogLevel::kNotice,
               "to spread the homes, this one moves to node " + FormatNodeId(election_.wanted()));
  } else if (!leadership_->HandsOver()) {
    group_.Log(step, LogLevel::kWarning,
               "this node reaches no majority, and is no longer the home");
  }
  CODE_PROBE_IF(&group_, "strict/home-loses-majority", !leadership_->feed()->HearsMajority());
  CODE_PROBE_IF(&group_, "strict/ending-home-hands-over", group_.common()->ends);
  leadership_->publisher()->Send(step);
  leadership_->feed()->SendLastBundles(step);
  election_.Resign();
  FollowPromise();
}

void Database::Elect(const NodeStep& step) {
  home_move_.Work(step);
  if (leadership_) {
    const NodeId wanted = home_return_.Work(step, leadership_.get());
    leadership_->set_successor(wanted != 0 ? wanted : election_.Successor());
    if (leadership_->IsOver() && !home_return_.Lingers()) EndLeadership(step);
  }
  election_.Work(step, lane_client_.lane()->DoubtsWay());
  FollowPromise();
  if (!election_.has_won() || leadership_) return;
  const bool is_news = !copy_.serial().empty() && copy_.serial().ballot.node != group_.self();
  group_.Log(step, is_news ? LogLevel::kNotice : LogLevel::kVerbose, "this node is the home");
  leadership_ = std::make_unique<Leadership>(&group_, &copy_, election_.promise());
}

bool Database::Coordinate(const NodeStep& step) {
  bool has_own_calls = false;
  Lane::Proof proof{{}, copy_.sequence()};
  if (follower_ && follower_->IsInStep() && election_.is_sound()) proof.serial = copy_.serial();
  lane_client_.lane()->TakeReceipts(step, proof);
  lane_client_.blocked()->Tick(step);
  const NodeId way = election_.way();
  lane_client_.lane()->Work(step, election_.home(), way, !lane_client_.blocked()->empty(),
                            [&](const CallsRequest& request, const Bytes& calls) {
                              if (way != group_.self()) {
                                step.RequestWith(way, request, calls);
                                return CarryIfFar(step, group_, way);
                              }
                              if (leadership_) leadership_->OnCalls(way, request, calls);
                              has_own_calls = true;
                            });
  return has_own_calls;
}

void Database::ExcuseLongTurns(const NodeStep& step) {
  const LongTurns& turns = group_.context()->long_turns;
  if (turns.HasAnnounced(election_.home().node, step.now)) election_.Excuse();
  for (const NodeId peer : turns.SilentPeers(step.now)) {
    CODE_PROBE(&group_, "strict/long-turn-excused");
    if (leadership_) leadership_->feed()->Excuse(peer);
    if (peer == election_.home().node || peer == election_.way()) lane_client_.lane()->Excuse();
  }
}

void Database::Work(const NodeStep& step) {
  if (leadership_) leadership_->feed()->FollowTimeout();
  ExcuseLongTurns(step);
  if (follower_) follower_->Work(step, election_.is_sound());
  Elect(step);
  Coordinate(step);
  if (leadership_) {
    bool has_answers = false;
    leadership_->Work(step, [&](const CallsResponse& response, const Bytes& replies) {
      const bool is_alone = group_.IsPair(group_.self(), group_.self());
      lane_client_.lane()->OnResponse(step, response, replies, is_alone ? copy_.sequence() : 0);
      has_answers = true;
    });
    election_.NoteCounting(leadership_->feed()->counting());
    // An answer may cause a call, which needs another round.
    if (has_answers && Coordinate(step)) group_.TickSoon(step);
  }
  if (!leadership_) copy_.records()->findings()->due.clear();
  if (to_drop_)
    DropSome(group_, &copy_, &*to_drop_, [](const Position&) {}) ? group_.TickSoon(step)
                                                                 : to_drop_.reset();
  copy_.StoreDamage();
  pieces_.AskForHoles(step);
}

}  // namespace cartwheel::strict
