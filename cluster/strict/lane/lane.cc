#include "cluster/strict/lane/lane.h"

#include <algorithm>
#include <utility>

#include "base/memory_budgets.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "cluster/strict/shared/far_lane.h"

namespace cartwheel::strict {

namespace {

constexpr size_t kMostParcelBytes = 256 << 10;
constexpr int64_t kSettleEveryUs = 4000;
constexpr uint64_t kMostRunLeap = uint64_t{1} << 32;

int64_t NextSettlingUs(int64_t mono_us) { return (mono_us / kSettleEveryUs + 1) * kSettleEveryUs; }

}  // namespace

void Lane::CheckInvariants() const {
  const uint64_t sealed = parcels_.empty() ? floor_ : parcels_.back().first + parcels_.back().count;
  CHECK(sealed + gathered_count_ == floor_ + open_.size());
  CHECK(parcels_.empty() || floor_ - parcels_.front().first < parcels_.front().count);
  CHECK(gathered_.empty() == (gathered_count_ == 0));
  CHECK(sent_ <= parcels_.size() && (sent_ == 0) == (sent_bytes_ == 0));
  CHECK(last_answered_ < floor_ && last_put_back_ < floor_ + open_.size());
  CHECK(arrived_.empty() || arrived_.begin()->first >= next_receipt_);
  CHECK(held_.empty() || held_.back().receipt < next_receipt_);
}

// --- calls ---

uint64_t Lane::Add(const OpenCall& open_call, const LaneCall& call) {
  call.AppendTo(&gathered_);
  if (call.kind == CallKind::kPutBack) last_put_back_ = floor_ + open_.size();
  Note(open_call);
  return floor_ + open_.size() - 1;
}

void Lane::Add(const OpenCall& open_call, const CommandRun& run,
               const CommandRun::Command& command) {
  AppendCommand(run, command, &gathered_);
  if (command.NamesScript()) AddScriptName(run.WordsOf(command)[1], &gathered_scripts_);
  Note(open_call);
  open_.back().may_repeat = command.Has(CommandRun::kMayRepeat);
}

void Lane::Note(const OpenCall& open_call) {
  open_.push_back({open_call, gathered_.size()});
  ++gathered_count_;
  if (gathered_.size() >= kMostParcelBytes) Seal();
}

void Lane::Seal() {
  if (gathered_.empty()) return;
  if (parcels_.empty()) probe_us_ = group_->now_us() + group_->TimeoutUs() / 2;
  const uint32_t count = std::exchange(gathered_count_, 0);
  Bytes calls =
      gathered_.size() >= kMostParcelBytes ? Bytes(std::exchange(gathered_, {})) : Bytes(gathered_);
  parcels_.push_back({floor_ + open_.size() - count, count, std::move(calls), group_->now_us()});
  if (!gathered_scripts_.empty()) parcels_.back().scripts.swap(gathered_scripts_);
  gathered_.clear();
}

OpenCall Lane::Pop(bool repeats) {
  const Open open = open_.front();
  Parcel& parcel = parcels_.front();
  if (repeats) {
    gathered_.append(parcel.calls.view().substr(parcel.offset, open.end - parcel.offset));
    CODE_PROBE_IF(group_, "strict/put-back-repeated", floor_ <= last_put_back_);
    if (floor_ <= last_put_back_) last_put_back_ = floor_ + open_.size();
    Note(open.open_call);
  }
  open_.pop_front();
  parcel.offset = open.end;
  if (++floor_ == parcel.first + parcel.count) {
    if (sent_ > 0) {
      --sent_;
      sent_bytes_ -= parcel.calls.size();
    }
    parcels_.pop_front();
  }
  return open.open_call;
}

// A new home lacks the reply of the first open call, which is a read. All such reads come again, so
// that none shows an older state than the one before it. Nobody takes the replies to the old calls.
void Lane::RepeatReads() {
  CODE_PROBE(group_, "strict/unlogged-reads-repeated");
  Seal();
  for (size_t i = 0, index = 0, count = parcels_.size(); i < count; ++i) {
    const Parcel& parcel = parcels_[i];
    for (size_t begin = parcel.offset; floor_ + index < parcel.first + parcel.count;) {
      Open& open = open_[index++];
      const size_t from = std::exchange(begin, open.end);
      if (!std::exchange(open.may_repeat, false)) continue;
      gathered_.append(parcel.calls.view().substr(from, open.end - from));
      for (const std::string& sha : parcel.scripts) AddScriptName(sha, &gathered_scripts_);
      Note(std::exchange(open.open_call, {}));
      open_.back().may_repeat = true;
    }
  }
}

// The home runs no parcel before the earlier ones have arrived. So a text counts once it is sent.
Bytes Lane::WithScriptTexts(const NodeStep& step, const Parcel& parcel) {
  ScriptNames names = parcel.scripts;
  if (parcel.sent_us != 0) sent_scripts_.Forget();
  std::string texts = sent_scripts_.TextsFor(
      home_.node, group_->context()->options.programs.scripts, step.now.mono_us, &names);
  sent_scripts_.NoteArrived(home_.node, names);
  return texts.empty() ? Bytes() : Bytes(std::move(texts.append(parcel.calls)));
}

void Lane::FailFirst(const NodeStep& step) {
  CHECK(!parcels_.empty());
  sent_scripts_.Forget();
  const bool may_have_run = parcels_.front().sent_us != 0;
  const bool insists = open_.front().open_call.kind == OpenCall::Kind::kInsistent;
  const OpenCall open_call = Pop(insists);
  if (!insists) caller_->OnFailure(step, open_call, may_have_run);
}

void Lane::FailAll(const NodeStep& step) {
  Seal();
  for (size_t count = open_.size(); count > 0; --count) FailFirst(step);
}

// --- receipts ---

// The home knows a higher run. Either it has closed the lane, or this node's directory is older
// than its last run. In the second case no call of this run has had an effect.
void Lane::BeginRun(const NodeStep& step, uint64_t run) {
  CHECK(run > run_);
  const bool is_closed = run == run_ + 1 || next_receipt_ > 1;
  while (is_closed && !parcels_.empty() && parcels_.front().sent_us != 0) FailFirst(step);
  CODE_PROBE_IF(group_, "strict/lane-closed-by-home", is_closed);
  CODE_PROBE_IF(group_, "strict/lane-of-older-directory", !is_closed);
  // An earlier start may have heard of the same run, so the next number could be taken.
  run_ = run + 1 + group_->context()->random.Below(kMostRunLeap);
  next_receipt_ = 1;
  arrived_.clear();
  held_.clear();
  sent_ = sent_bytes_ = 0;
  caller_->OnNewHome(step, is_closed);
}

void Lane::OnResponse(const NodeStep& step, const CallsResponse& response, Bytes replies,
                      uint64_t after) {
  if (response.serial.ballot != home_ || response.run < run_ ||
      response.run >= UINT64_MAX - kMostRunLeap)
    return;
  is_probing_ = false;
  if (response.run > run_) return BeginRun(step, response.run);
  busy_ = response.busy;
  if (response.receipt >= next_receipt_) {
    if (response.is_early && arrived_.contains(response.receipt)) return;
    arrived_[response.receipt] = {response.serial, response.is_early, after, std::move(replies)};
  }
  if (response.receipt != 0) return;
  if (response.is_under_way) progress_us_ = group_->now_us();
  size_t bytes = 0;
  for (size_t i = 0; i < sent_; bytes += parcels_[i++].calls.size()) {
    const Parcel& parcel = parcels_[i];
    if (parcel.first + parcel.count <= response.lacks) continue;
    if (IsCrossing(*group_, way_, parcel.calls.size(), parcel.sent_us)) {
      progress_us_ = group_->now_us();
      break;
    }
    if (group_->now_us() >=
        parcel.sent_us + group_->TimeoutUs() / 2 + TransferUs(parcel.calls.size())) {
      CODE_PROBE(group_, "strict/calls-sent-again");
      sent_ = i;
      sent_bytes_ = bytes;
    }
    break;
  }
}

void Lane::TakeReply(const NodeStep& step, const LaneReply& reply, uint64_t after) {
  if (!AnswersCall(reply.kind)) return caller_->OnReply(step, nullptr, reply, after);
  if (reply.number != floor_ || parcels_.empty()) return;  // it has failed before
  last_answered_ = reply.number;
  if (reply.kind == ReplyKind::kAgain && open_.front().may_repeat) RepeatReads();
  const OpenCall open_call = Pop(false);
  // Any other read must not come again: later writes of its client may have run.
  if (reply.kind == ReplyKind::kNotKept || reply.kind == ReplyKind::kAgain)
    return caller_->OnFailure(step, open_call, true);
  caller_->OnReply(step, &open_call, reply, after);
}

void Lane::TakeReceipts(const NodeStep& step, const Proof& proof) {
  for (; !arrived_.empty() && arrived_.begin()->first == next_receipt_; ++next_receipt_) {
    const Arrived& next = arrived_.begin()->second;
    if (next.is_early && (proof.serial.ballot != home_ || proof.serial < next.serial)) return;
    const uint64_t after = next.is_early ? proof.sequence : next.after;
    last_serial_ = next.serial;
    progress_us_ = group_->now_us();
    probe_us_ = progress_us_ + group_->TimeoutUs() / 2;
    for (Reader in(next.replies); in.ok() && !in.done();) {
      const LaneReply reply = LaneReply::Read(&in);
      if (in.ok()) TakeReply(step, reply, after);
    }
    // A held receipt is settled soon, so the home of an idle lane keeps no large reply.
    if (std::exchange(holds_receipt_, false) || next.replies.is_large()) {
      held_.push_back({next_receipt_, NextSettlingUs(step.now.mono_us), after});
    }
    arrived_.erase(arrived_.begin());
  }
}

// A held receipt waits for a turn after the one in which its answers have left.
void Lane::Settle(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  const size_t before = held_.size();
  // If this node dies before its put-back has run, only the receipt has the element.
  if (floor_ <= last_put_back_) return;
  const int64_t sent_us = group_->context()->SentBeforeUs(step.now);
  while (!held_.empty() && held_.front().until_us <= sent_us && held_.front().after == 0)
    held_.pop_front();
  if (held_.size() != before) Add({OpenCall::Kind::kInsistent}, {});
  for (Held& held : held_) {
    if (held.after == 0) continue;
    if (group_->IsStored(held.after)) held.after = 0;
    held.until_us = NextSettlingUs(now_us);
  }
  if (!held_.empty()) group_->TickAt(NextSettlingUs(now_us));
}

void Lane::Work(const NodeStep& step, const HomeBallot& home, NodeId way, bool has_tickets,
                Send send) {
  const int64_t now_us = group_->now_us();
  while (!parcels_.empty()) {
    const Parcel& first = parcels_.front();
    if (now_us < std::max(first.added_us, progress_us_) + group_->NodeTimeoutUs() +
                     TransferUs(first.calls.size()))
      break;
    FailFirst(step);
  }
  if (!held_.empty()) Settle(step);
  if (std::exchange(way_, way) != way || home != home_) sent_ = sent_bytes_ = 0;
  if (std::exchange(home_, home) != home) {
    arrived_.clear();
    sent_scripts_.Forget();
    busy_ = ScriptKind::kNone;
    caller_->OnNewHome(step, false);
  }
  Seal();
  CheckInvariants();
  if (parcels_.empty() && !has_tickets) is_probing_ = false;
  if (way == 0 || (parcels_.empty() && !has_tickets)) return;
  const uint64_t settled = held_.empty() ? next_receipt_ : held_.front().receipt;
  CallsRequest request{group_->name(),
                       group_->context()->epoch(),
                       group_->self(),
                       home,
                       {run_, floor_, next_receipt_, settled}};
  if (now_us >= probe_us_ ||
      (sent_ == parcels_.size() && now_us >= told_us_ + group_->TimeoutUs())) {
    probe_us_ = now_us + group_->TimeoutUs() / 2;
    told_us_ = now_us;
    is_probing_ = true;
    send(request, {});
  }
  for (; sent_ < parcels_.size() && sent_bytes_ < kMostLaneBytes; ++sent_) {
    Parcel& parcel = parcels_[sent_];
    const Bytes with_texts = parcel.scripts.empty() ? Bytes() : WithScriptTexts(step, parcel);
    told_us_ = parcel.sent_us = now_us;
    sent_bytes_ += parcel.calls.size();
    request.first = parcel.first;
    request.count = parcel.count;
    send(request, with_texts.empty() ? parcel.calls : with_texts);
  }
}

}  // namespace cartwheel::strict
