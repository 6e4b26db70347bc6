// StepDump: this node's part of one step, as entries of an RDB file. A changed key is an entry of
// its own. A deletion, and the edits of a large key, are commands in AUX fields. The loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <span>

#include "cluster/backup/record_dump.h"
#include "cluster/changes/unsent_keys.h"
#include "cluster/messages/step_messages.h"

namespace cartwheel {

class StepDump final : public RecordDump {
 public:
  // Make it in the step of the cut. It gives the due keys, and the versions of the `scanned`
  // partitions that the follower may lack.
  StepDump(NodeContext* context, UnsentKeys* changed, std::span<const uint32_t> scanned,
           const StepRequest& request, const Now& now);
  ~StepDump() { Interrupt(); }

 private:
  Result<Snapshot::Progress> Take(std::deque<Snapshot::Record>* records) override;
  Result<Snapshot::Progress> TakeDue(std::deque<Snapshot::Record>* records);
  bool WriteBefore(Snapshot::Record* record, bool may_pause, SpendWork spend) override;

  NodeContext* const context_;
  UnsentKeys* const changed_;
  const bool wants_whole_;
  bool has_due_ = true;
  ReadTicket ticket_;
  std::deque<Snapshot> scans_;
};

}  // namespace cartwheel
