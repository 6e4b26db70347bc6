// PartitionDump: one partition of this node as entries of an RDB file, as it was when the dump
// began. The loop's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "cluster/backup/record_dump.h"

namespace cartwheel {

class PartitionDump final : public RecordDump {
 public:
  using IsWanted = std::function<bool(uint32_t db)>;

  PartitionDump(NodeContext* context, uint32_t partition, IsWanted is_wanted, RdbFamily family,
                const Now& now)
      : RecordDump(context, family, now),
        is_wanted_(std::move(is_wanted)),
        snapshot_(&context->replica, context->ring->FirstSlot(partition),
                  context->ring->LastSlot(partition)) {}

 private:
  Result<Snapshot::Progress> Take(std::deque<Snapshot::Record>* records) override {
    Result<Snapshot::Progress> progress = snapshot_.Take(records);
    std::erase_if(*records, [this](const auto& record) { return !is_wanted_(record.key.db); });
    return progress;
  }

  const IsWanted is_wanted_;
  Snapshot snapshot_;
};

}  // namespace cartwheel
