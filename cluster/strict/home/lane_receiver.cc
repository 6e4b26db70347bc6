#include "cluster/strict/home/lane_receiver.h"

#include <algorithm>
#include <utility>

#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/strict/shared/far_lane.h"

namespace cartwheel::strict {

LaneReceiver::LaneReceiver(const Group* group, NodeId node, const Ledger& ledger)
    : group_(group), node_(node), heard_us_(group->now_us()) {
  for (const auto& [of, marks] : ledger.progress.lanes) {
    if (of == node) marks_ = marks;
  }
  for (const Receipt& receipt : ledger.receipts) {
    if (receipt.node == node) kept_.push_back({receipt, Kept::Stage::kLost, true});
  }
  CODE_PROBE_IF(group_, "strict/new-home-inherits-pops", HasPops());
}

bool LaneReceiver::HasPops() const {
  return std::ranges::any_of(kept_,
                             [](const Kept& kept) { return !kept.receipt.put_backs.empty(); });
}

bool LaneReceiver::OwesLargeReply() const {
  if (seen_ == 0 || SilentUs() >= group_->NodeTimeoutUs()) return false;
  return std::ranges::any_of(kept_, [this](const Kept& kept) {
    return kept.receipt.number >= seen_ && kept.receipt.replies.is_large();
  });
}

void LaneReceiver::Take(NodeId from, const CallsRequest& request, Bytes calls) {
  CHECK(request.marks.run <= marks_.run);  // the leadership has closed the earlier run
  way_ = from;
  owes_status_ = owes_status_ || request.count == 0 || request.marks.run < marks_.run;
  if (request.marks.run < marks_.run) return;
  heard_us_ = group_->now_us();
  epoch_ = std::max(epoch_, request.epoch);
  seen_ = std::max(seen_, request.marks.receipt);
  marks_.call = std::max(marks_.call, request.marks.call);
  marks_.receipt = std::max(marks_.receipt, seen_);
  marks_.settled = std::max(marks_.settled, request.marks.settled);
  for (; !kept_.empty() && kept_.front().receipt.number < marks_.settled; kept_.pop_front()) {
    // The next home must not put these elements back.
    if (!kept_.front().receipt.put_backs.empty()) NoteWrite();
  }
  if (request.count != 0) {
    const size_t offset =
        calls.size() - TakeScriptTexts(calls, group_->context()->options.programs.scripts).size();
    parcels_.try_emplace(request.first, Parcel{request.first, request.first + request.count,
                                               std::move(calls), offset});
  }
  while (!parcels_.empty() && parcels_.begin()->second.end <= marks_.call)
    parcels_.erase(parcels_.begin());
  if (request.count != 0) return;
  for (Kept& kept : kept_) {
    const bool is_missed = kept.receipt.number >= seen_ && heard_us_ >= kept.lost_us &&
                           !IsCrossing(*group_, way_, kept.receipt.size(), kept.lost_us);
    CODE_PROBE_IF(group_, "strict/receipt-sent-again",
                  is_missed && kept.stage == Kept::Stage::kSent);
    if (is_missed && kept.stage == Kept::Stage::kSent) kept.stage = Kept::Stage::kLost;
  }
}

std::vector<Bytes> LaneReceiver::Close(uint64_t next_run) {
  std::vector<Bytes> calls;
  const auto add = [&calls](std::string_view put_backs) {
    for (Reader in(put_backs); in.ok() && !in.done();) calls.emplace_back(in.Bytes());
  };
  for (const Kept& kept : kept_) add(kept.receipt.put_backs);
  add(std::exchange(put_backs_, {}));
  std::ranges::reverse(calls);
  if (!calls.empty()) NoteWrite();
  marks_ = {next_run};
  seen_ = 0;
  parcels_.clear();
  kept_.clear();
  replies_.clear();
  return calls;
}

std::string_view LaneReceiver::Next() {
  // The coordinator may know of a flush.
  if (parcels_.empty() || epoch_ > group_->context()->epoch()) return {};
  for (; !parcels_.empty(); parcels_.erase(parcels_.begin())) {
    Parcel& parcel = parcels_.begin()->second;
    if (parcel.next > marks_.call) break;
    Reader in(parcel.calls.view().substr(parcel.offset));
    for (; parcel.next < std::min(marks_.call, parcel.end); ++parcel.next) {
      CommandRun skipped;
      LaneCall::IsCommand(in.rest()) ? void(ReadCommand(&in, &skipped)) : void(LaneCall::Read(&in));
    }
    parcel.offset = parcel.calls.size() - in.rest().size();
    if (parcel.next < parcel.end && !in.rest().empty()) return in.rest();
  }
  return {};
}

void LaneReceiver::Pass(uint64_t count, size_t bytes) {
  CHECK(!parcels_.empty());
  Parcel& parcel = parcels_.begin()->second;
  CHECK(parcel.next == marks_.call && parcel.offset + bytes <= parcel.calls.size());
  marks_.call = parcel.next += count;
  parcel.offset += bytes;
}

uint64_t LaneReceiver::FirstMissing() const {
  uint64_t call = marks_.call;
  for (const auto& [first, parcel] : parcels_) {
    if (first <= call) call = std::max(call, parcel.end);
  }
  return call;
}

bool LaneReceiver::EndRound(Ledger* news) {
  CHECK(put_backs_.empty() || (!replies_.empty() && has_written_));
  CHECK(kept_.empty() || kept_.front().is_stored || !kept_.back().is_stored);
  if (!replies_.empty()) {
    const bool is_large = replies_.size() >= kLargeObjectBytes;
    kept_.push_back({{node_, marks_.run, marks_.receipt++,
                      is_large ? Bytes(std::exchange(replies_, {})) : Bytes(replies_),
                      std::exchange(put_backs_, {})}});
    replies_.clear();
  }
  if (!std::exchange(has_written_, false)) return false;
  news->progress.LaneOf(node_) = marks_;
  for (Kept& kept : kept_) {
    if (std::exchange(kept.is_stored, true)) continue;
    const Receipt& own = kept.receipt;
    news->receipts.push_back(
        {own.node, own.run, own.number, StoredReplies(own.replies, has_reads_), own.put_backs});
  }
  has_reads_ = false;
  return true;
}

void LaneReceiver::MarkReceipts(Feed* feed) {
  const bool has_messages = seen_ != 0 && std::exchange(has_messages_, false);
  for (Kept& kept : kept_) {
    if (kept.stage > Kept::Stage::kLost || seen_ == 0) continue;
    const bool is_early =
        kept.stage == Kept::Stage::kNew && way_ == node_ && feed->IsPartner(node_) && !has_messages;
    kept.stage = is_early ? Kept::Stage::kEarly : Kept::Stage::kMarked;
    if (!is_early) kept.mark = feed->Mark();
  }
}

void LaneReceiver::Answer(Feed* feed, const CallsResponse& status,
                          absl::FunctionRef<void(const CallsResponse&, const Bytes&)> send) {
  CallsResponse response{status.name, node_, status.serial, marks_.run};
  bool is_on_its_way = false;
  for (Kept& kept : kept_) {
    is_on_its_way = is_on_its_way || group_->now_us() < kept.lost_us ||
                    IsCrossing(*group_, way_, kept.receipt.size(), kept.lost_us);
    response.is_early = kept.stage == Kept::Stage::kEarly;
    if (!response.is_early && !(kept.stage == Kept::Stage::kMarked && feed->HasReached(kept.mark)))
      continue;
    CHECK(kept.is_stored || kept.receipt.put_backs.empty());
    kept.stage = Kept::Stage::kSent;
    kept.lost_us = group_->now_us() + TransferUs(kept.receipt.size());
    response.receipt = kept.receipt.number;
    send(response, kept.receipt.replies);
  }
  if (!std::exchange(owes_status_, false)) return;
  send({status.name, node_, status.serial, marks_.run, 0, false, FirstMissing(),
        (status.is_under_way || is_on_its_way) && feed->HasQuorum(), status.busy},
       {});
}

}  // namespace cartwheel::strict
