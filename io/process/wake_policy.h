// WakePolicy: decides whether a loop's thread takes a processor from another process when input
// arrives. A quiet node does, and answers at once. A busy node would interrupt its clients and
// peers on the same machine after each message that they write. So it waits until the processor is
// free, and then serves many messages together (docs/internals/server.md).
// Each thread has its own.
#pragma once

#include <cstdint>

namespace cartwheel {

class WakePolicy {
 public:
  // If the operator has chosen a scheduling policy for this process, that policy stays.
  WakePolicy();

  // While threads read cold records, the loop keeps preempting: it must not wait for them.
  void NoteTurn(int64_t now_us, bool reads_cold);

 private:
  void Set(bool waits);

  bool may_change_;
  bool waits_ = false;
  int64_t turn_us_ = 0;  // when the last turn began
  int turns_ = 0;        // since the last pause
};

}  // namespace cartwheel
