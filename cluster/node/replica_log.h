// ReplicaLog: turns the replica's news into warnings for the operator. These are damaged records,
// and keys with too many siblings.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/replica/replica.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

class ReplicaLog {
 public:
  explicit ReplicaLog(Replica* replica) : replica_(*replica) {}

  // Returns true if the replica has lost a key. A lost hint does not count.
  bool LogSetAside(const NodeStep& step);
  void LogSalvaged(const NodeStep& step);
  void LogManySiblings(const NodeStep& step, const SiblingWatch::Many& many);
  void set_names_keys(bool names) { names_keys_ = names; }

 private:
  std::string KeyForLog(std::string_view whole) const;

  Replica& replica_;
  bool names_keys_ = true;
  int64_t many_siblings_us_ = 0;  // the earliest time for the next warning
};

}  // namespace cartwheel
