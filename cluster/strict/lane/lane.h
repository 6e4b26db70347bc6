// Lane: this node's calls on one strict database, on their way to the home. It numbers them, and
// repeats them until they have replies. It takes receipts in their order, and only from the last
// home that it has turned to. So no call takes effect twice, or otherwise than its reply says.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "cluster/api/run.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/strict/shared/calls.h"
#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

// What the caller keeps with a call.
struct OpenCall {
  enum class Kind : uint8_t {
    kCommand,
    kProgram,
    kPut,
    kDelete,
    kRead,
    kWatch,
    kScan,
    kCount,
    kDone,
    kTry,
    kCancel,
    kReset,
    kInsistent
  };
  Kind kind = Kind::kDone;
  uint64_t id = kNobody;  // of an operation, or a ticket
};

class Caller {
 public:
  // `open_call` is nullptr if the reply answers no call.
  virtual void OnReply(const NodeStep& step, const OpenCall* open_call, const LaneReply& reply,
                       uint64_t after) = 0;
  virtual void OnFailure(const NodeStep& step, const OpenCall& open_call, bool may_have_run) = 0;
  // The home has none of this lane's tickets. With `is_closed`, receipts may be lost, too.
  virtual void OnNewHome(const NodeStep& step, bool is_closed) = 0;

 protected:
  ~Caller() = default;
};

class Lane {
 public:
  using Send = absl::FunctionRef<void(const CallsRequest&, const Bytes& calls)>;
  // What this node's own copy proves.
  struct Proof {
    Serial serial;          // early receipts up to this one hold
    uint64_t sequence = 0;  // once this is stored
  };

  Lane(const Group* group, Caller* caller)
      : group_(group), caller_(caller), run_(group->context()->replica.births()->era()) {}

  // Returns the call's number. A call of the kind kInsistent comes again until it has run.
  uint64_t Add(const OpenCall& open_call, const LaneCall& call);
  void Add(const OpenCall& open_call, const CommandRun& run, const CommandRun::Command& command);
  // Within OnReply: the home must keep this receipt until its replies have left this node.
  void HoldReceipt() { holds_receipt_ = true; }

  bool IsIdle() const { return open_.empty() && held_.empty(); }
  uint64_t last_answered() const { return last_answered_; }
  // Whether the latest call is open, or has failed.
  bool LacksReply() const { return last_answered_ + 1 < floor_ + open_.size(); }
  int64_t progress_us() const { return progress_us_; }
  bool DoubtsWay() const { return is_probing_; }
  ScriptKind busy() const { return open_.empty() ? ScriptKind::kNone : busy_; }
  // The home's serial when it answered that call or a later one. Nothing before that.
  std::optional<Serial> SerialAfter(uint64_t call) const {
    return last_answered_ >= call ? std::optional(last_serial_) : std::nullopt;
  }

  // The answers wait for `after`.
  void OnResponse(const NodeStep& step, const CallsResponse& response, Bytes replies,
                  uint64_t after);
  void TakeReceipts(const NodeStep& step, const Proof& proof);
  // `way` is 0 if there is none. `has_tickets`: receipts may come without a call.
  void Work(const NodeStep& step, const HomeBallot& home, NodeId way, bool has_tickets, Send send);
  // The home is in a long turn, so the deadlines of the calls begin anew.
  void Excuse() { progress_us_ = group_->now_us(); }
  void FailAll(const NodeStep& step);

 private:
  struct Open {
    OpenCall open_call;
    size_t end = 0;           // in its parcel
    bool may_repeat = false;  // CommandRun::kMayRepeat
  };
  // Calls that share a message.
  struct Parcel {
    uint64_t first = 0;
    uint32_t count = 0;
    Bytes calls;
    int64_t added_us = 0;
    int64_t sent_us = 0;  // 0: never
    size_t offset = 0;    // of its first open call
    ScriptNames scripts = {};
  };
  struct Arrived {
    Serial serial;
    bool is_early = false;
    uint64_t after = 0;
    Bytes replies;
  };
  struct Held {
    uint64_t receipt = 0;
    int64_t until_us = 0;  // in mono_us
    uint64_t after = 0;
  };

  void Seal();
  void Note(const OpenCall& open_call);
  // Takes the first open call out. With `repeats`, it becomes a new call.
  OpenCall Pop(bool repeats);
  void RepeatReads();
  Bytes WithScriptTexts(const NodeStep& step, const Parcel& parcel);
  void FailFirst(const NodeStep& step);
  void TakeReply(const NodeStep& step, const LaneReply& reply, uint64_t after);
  void BeginRun(const NodeStep& step, uint64_t run);
  void Settle(const NodeStep& step);
  void CheckInvariants() const;

  const Group* const group_;
  Caller* const caller_;
  uint64_t run_;     // it only rises
  HomeBallot home_;  // the calls are addressed to this ballot, and only its receipts count
  NodeId way_ = 0;   // the home, or the replica that relays to it; 0: there is none

  // The open calls have consecutive numbers, and end in that order. Each is in exactly one place:
  // the older ones in `parcels_`, the rest in `gathered_`. The first parcel has the call `floor_`.
  std::deque<Open> open_;
  uint64_t floor_ = 1;  // the number of the first open call
  std::deque<Parcel> parcels_;
  size_t sent_ = 0;        // so many first parcels have gone to `home_` by `way_`, in this run
  size_t sent_bytes_ = 0;  // the sum of their sizes
  std::string gathered_;
  uint32_t gathered_count_ = 0;
  ScriptNames gathered_scripts_;
  SentScripts sent_scripts_;

  // The caller has got each receipt of this run below `next_receipt_`, once. `arrived_` has only
  // later ones, all of `home_`. `held_` has only those earlier ones that the home must still keep.
  uint64_t next_receipt_ = 1;
  std::map<uint64_t, Arrived> arrived_;
  std::deque<Held> held_;
  bool holds_receipt_ = false;  // only while the caller gets a receipt
  uint64_t last_put_back_ = 0;  // no receipt is settled while this call is open
  uint64_t last_answered_ = 0;  // the last call that has got a reply, so below `floor_`
  Serial last_serial_;          // the home's, at the last receipt

  int64_t progress_us_ = 0;  // the deadlines count from here at the earliest
  int64_t probe_us_ = 0;     // without a receipt until then, the lane asks the home how it stands
  int64_t told_us_ = 0;      // when the last request left
  bool is_probing_ = false;  // that question has no answer yet
  ScriptKind busy_ = ScriptKind::kNone;
};

}  // namespace cartwheel::strict
