// Publisher: sends the messages of a home's scripts to all nodes, once their batch is chosen.
//
// A leadership may end before its home knows that. So a round's messages enter its
// batch, as a receipt of the lane kMessageLane. The home settles that receipt when it has sent
// them. A new home sends those that are not settled, and each node drops the ids that it has seen.
//
//   replies := first_id:fixed64 { sharded:byte channel:bytes text:bytes }
#pragma once

#include <deque>
#include <vector>

#include "cluster/strict/copy/copy.h"
#include "commands/execution.h"

namespace cartwheel::strict {

// No node has this id.
inline constexpr NodeId kMessageLane = 0;

// The messages have the ids from `first_id` on. With 0 they have none.
std::string EncodeMessages(uint64_t first_id, const std::vector<ScriptMessage>& messages);

class Publisher {
 public:
  // Takes over the messages in the ledger. The copy's next batch is the first of `ballot`.
  Publisher(const Group* group, Copy* copy, const HomeBallot& ballot);

  // Adds the round's messages to `news`. If it returns true, `news` must become the next batch.
  bool EndRound(const std::vector<ScriptMessage>& messages, Ledger* news);
  // Sends the messages whose batches are chosen.
  void Send(const NodeStep& step);

 private:
  struct Unsent {
    Serial serial;         // the messages wait until this is chosen
    uint64_t receipt = 0;  // 0: no batch has them
    Bytes messages;
  };

  Serial NextSerial() const { return {ballot_, copy_->serial().number + 1}; }
  bool MustSettle() const;

  const Group* const group_;
  Copy* const copy_;
  const HomeBallot ballot_;
  // In the order of the scripts, so serials never fall. It has each receipt of the ledger's lane
  // from `settled_` on.
  std::deque<Unsent> unsent_;
  uint64_t settled_ = 0;  // all lower receipts are sent; 0: this home has sent none
  int64_t sent_us_ = 0;   // when `settled_` last rose
  uint64_t next_id_ = 0;  // 0 before this home's first receipt
};

}  // namespace cartwheel::strict
