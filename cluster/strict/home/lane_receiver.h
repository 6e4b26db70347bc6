// LaneReceiver: the home's end of one lane. It hands out each call once and in order, and collects
// the replies in receipts. A receipt enters a batch only when its lane writes. Until then a new
// home may run its calls again, because they have changed nothing.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "cluster/strict/copy/ledger.h"
#include "cluster/strict/home/feed.h"
#include "cluster/strict/shared/calls.h"

namespace cartwheel::strict {

class LaneReceiver {
 public:
  // Takes over the lane's part of the ledger.
  LaneReceiver(const Group* group, NodeId node, const Ledger& ledger);

  NodeId node() const { return node_; }
  NodeId way() const { return way_; }
  const LaneMarks& marks() const { return marks_; }
  int64_t SilentUs() const { return group_->now_us() - heard_us_; }
  bool HasPops() const;
  // Whether a live coordinator may still lack a reply that is too large for a batch.
  bool OwesLargeReply() const;

  // --- calls
  // The request must not be of a later run. `calls` are its calls.
  void Take(NodeId from, const CallsRequest& request, Bytes calls);
  // Ends the run. Returns the calls that undo its unsettled pops.
  std::vector<Bytes> Close(uint64_t next_run);
  // The calls from the next one on, as far as one message has them. Empty if it is missing.
  std::string_view Next();
  // Contains them.
  const Bytes& source() const { return parcels_.begin()->second.calls; }
  // So many of those calls, with so many bytes, have their replies.
  void Pass(uint64_t count, size_t bytes);
  void DropCalls() { parcels_.clear(); }

  // --- the present round
  std::string* replies() { return &replies_; }
  void AddPutBack(std::string_view call) { PutBytes(&put_backs_, call); }
  void NoteWrite() { has_written_ = true; }
  // An EXEC has published. Its reply must not leave before its messages.
  void NoteMessages() { has_messages_ = true; }
  // The kind of reply for a call that has run.
  ReplyKind KindOfDone(bool may_repeat, const ProgramOutcome& outcome) {
    if (!may_repeat || outcome.changed) return ReplyKind::kDone;
    has_reads_ = true;
    return ReplyKind::kRead;
  }
  // Makes a receipt of the replies. If the lane has written, adds it to `news` and returns true.
  bool EndRound(Ledger* news);

  // --- answers
  // Sends the responses that may leave now. `status` says why calls wait.
  void Answer(Feed* feed, const CallsResponse& status,
              absl::FunctionRef<void(const CallsResponse&, const Bytes&)> send);
  // After the round's batch, and before Feed::Send.
  void MarkReceipts(Feed* feed);

 private:
  struct Parcel {
    uint64_t next = 0;  // the call at `offset`
    uint64_t end = 0;
    Bytes calls;
    size_t offset = 0;
  };
  struct Kept {
    // A receipt goes from kNew or kLost to kSent, by one of the two between. Only kSent goes back.
    enum class Stage : uint8_t {
      kNew,     // of the present round
      kLost,    // of an earlier home, or the coordinator has asked for it again
      kEarly,   // it leaves at once, because the coordinator completes a majority
      kMarked,  // it leaves when the feed has reached `mark`
      kSent,
    };
    Receipt receipt;
    Stage stage = Stage::kNew;
    bool is_stored = false;  // a batch has it
    FeedMark mark = {};
    int64_t lost_us = 0;  // a large one is on its way until then
  };

  uint64_t FirstMissing() const;

  const Group* const group_;
  const NodeId node_;
  NodeId way_ = 0;  // 0 until the coordinator has turned to this home
  // Within one run no mark falls. Each call below `call` has run once, or will never run.
  LaneMarks marks_;
  uint64_t seen_ = 0;   // the coordinator has the receipts below
  uint64_t epoch_ = 0;  // the coordinator's; calls wait until this node knows it
  int64_t heard_us_;
  std::map<uint64_t, Parcel> parcels_;  // by their first calls
  // The receipts of this run that are not settled, in their order. The stored ones come first: a
  // write's batch has all earlier replies of its lane, so no new home runs those calls again.
  std::deque<Kept> kept_;
  // For the next receipt. A put-back comes only with its pop's reply, and with a write.
  std::string replies_;
  std::string put_backs_;
  bool has_written_ = false;  // the next batch must have the marks and the receipts
  bool has_messages_ = false;
  bool owes_status_ = false;  // the coordinator awaits a response without a receipt
  bool has_reads_ = false;    // a reply that is not stored yet may be a kRead
};

}  // namespace cartwheel::strict
