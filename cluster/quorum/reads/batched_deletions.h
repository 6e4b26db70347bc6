// A DEL reads its key in a read batch, too. BatchedDeletions continues it from there.
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/quorum/operations/operation.h"
#include "cluster/quorum/reads/read_quorum.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class BatchedDeletions {
 public:
  struct Confirmed {
    uint64_t client = 0;
    KeyRef key;
    uint8_t w = 0;
    int64_t began_us = 0;
    std::string_view object;  // encoded; empty: no replica of the quorum has a record
    uint64_t sequence = 0;    // of this node's copy
  };

  // R replicas have the same version. Returns false if the DEL needs an Operation.
  virtual bool TryDelete(const NodeStep& step, const Confirmed& read) = 0;
  // Continues a DEL that has one, unless its read still waits.
  virtual void AfterRead(const NodeStep& step, Operation* op, ReadProgress progress) = 0;

 protected:
  ~BatchedDeletions() = default;
};

}  // namespace cartwheel
