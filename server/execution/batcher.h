// Batcher: gives the core one program for many commands on a hot key. It collects INCR, HSET, LPUSH
// and the like while they follow each other, also from different clients. Any other operation, and
// the end of the turn, submits them first. So the core sees all commands in their order. Each
// command gets its own answer. The loop's thread only.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <vector>

#include "commands/program_call.h"
#include "server/execution/command.h"

namespace cartwheel {

class Batcher {
 public:
  explicit Batcher(Server* server) : server_(server) {}

  // Starts the call's program. Returns false if the program cannot join a batch.
  bool Take(Call& call, Continuation then);
  void Submit();
  // Passes an answer of the core to its call, or to all calls of its batch.
  void Deliver(Answer&& answer);

 private:
  Server* server_;
  CallBatch batch_;
  uint8_t r_ = 0;
  uint8_t w_ = 0;
  std::vector<uint64_t> ids_;  // of the operations in `batch_`
  // The operation ids of each batch in flight, by the batch's first id.
  absl::flat_hash_map<uint64_t, std::vector<uint64_t>> submitted_;
};

}  // namespace cartwheel
