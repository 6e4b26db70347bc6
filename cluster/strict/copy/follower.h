// Follower keeps this node's copy equal to the home's, for the time of one ballot. It applies the
// batches in their order. If the home lacks the next one, it copies the buckets that differ.
//
// Invariants:
//   - Unless the follower copies, `at_` is the copy's serial.
//   - A copy in steps has no serial, and holds no pieces. Unless it is outrun, its records before
//     `from` are those of `at_`. Only a copy in steps is ever outrun.
//   - Only a copy in steps has a near source. Its `from` is then the first position, so nothing
//     rests on that source's records until the home has compared them.
//   - `queued_bytes_` counts exactly the queued batches.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "cluster/replica/read_ticket.h"
#include "cluster/strict/copy/pieces.h"
#include "cluster/strict/copy/writes.h"

namespace cartwheel::strict {

class Follower {
 public:
  Follower(const Group* group, Copy* copy, Pieces* pieces, const HomeBallot& ballot)
      : group_(group), copy_(copy), pieces_(pieces), ballot_(ballot), at_(copy->serial()) {
    copy->NoteWanted(UINT64_MAX);
  }

  const HomeBallot& ballot() const { return ballot_; }
  bool copies() const { return copying_.has_value(); }
  // Whether the copy is this home's, after one of its own batches.
  bool IsInStep() const { return !copying_ && copy_->serial().ballot == ballot_; }

  void OnFeed(const NodeStep& step, const FeedRequest& request);
  void OnPiece(const NodeStep& step, NodeId from, const PieceResponse& response);
  // This node is the near source of another replica (cluster/strict/copy/near_source.h).
  void OnRequest(const NodeStep& step, NodeId from, const PieceRequest& request);
  // At the end of a turn. It acknowledges what has come. `is_sound`: the copy may count.
  void Work(const NodeStep& step, bool is_sound);

 private:
  struct Queued {
    Serial serial;
    Bytes bytes;
  };
  struct Copying {
    uint64_t request = 0;
    Position from;          // the records before it are done
    bool in_steps = false;  // the copy has given up its serial
    int64_t ask_us = 0;
    int tries = 0;
    std::optional<Piece> piece = {};  // it waits for the batches up to its serial
    std::vector<Piece> held = {};     // unless in steps
    // The home no longer has the batches behind the piece that is on its way.
    bool is_outrun = false;
    NodeId near_source = 0;  // 0: the home gives the pieces
    Position near_from = {};
    int64_t asked_us = 0;  // in mono_us
  };

  void CheckInvariants() const;
  bool MayQueue() const;
  NodeId Source() const {
    return copying_->near_source != 0 ? copying_->near_source : ballot_.node;
  }
  // Whether the piece that was asked for may still come.
  bool IsUnderWay(const NodeStep& step) const;
  // Returns false until the peers know that this node may be silent for the work.
  bool MayWork(const NodeStep& step, const TurnWork& work) const;
  bool MayInstall(const NodeStep& step) const;
  void BeginCopy();
  void EndOutrunCopy(const NodeStep& step);
  void GoOnCopying(const NodeStep& step);
  void CopyFromNear(const NodeStep& step);
  // The next question is a new one, and goes to that near source, or with 0 to the home.
  void TurnTo(NodeId near_source);
  void AskIfDue(const NodeStep& step);
  void TakePiece(const NodeStep& step, Piece piece);
  bool BeginsFlush() const;
  // Returns false if the next batch is missing, or must wait.
  bool ApplyNext(const NodeStep& step);
  bool AreInMemory(const NodeStep& step);
  Serial Received() const;

  const Group* const group_;
  Copy* const copy_;
  Pieces* const pieces_;
  const HomeBallot ballot_;
  Serial at_;                        // the next batch follows this
  Serial chosen_;                    // as this home has told
  std::map<Serial, Queued> queued_;  // by the serial before; a large batch takes another link
  size_t queued_bytes_ = 0;
  size_t outrun_bytes_ = 0;  // of the largest piece that has come too late
  std::optional<Copying> copying_;
  uint64_t beat_ = 0;
  bool owes_beat_ = false;
  bool owes_serial_ = false;
  ReadTicket ticket_;
  bool awaits_disk_ = false;
  Ledger news_;
  std::vector<KeyWrite> writes_;
  std::vector<Position> places_;
};

}  // namespace cartwheel::strict
