// CallPool: the calls in flight. A call keeps its index in the pool until its last operation is
// answered. This holds even if its client is gone. The pool reuses calls and their buffers.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "cluster/api/client_op.h"

namespace cartwheel {

class Call;

// Whether a put or a delete has made a version.
bool ChangedSomething(const Answer& answer);

class CallPool {
 public:
  CallPool();
  ~CallPool();
  CallPool(const CallPool&) = delete;
  CallPool& operator=(const CallPool&) = delete;

  Call* Take();
  void Return(Call* call);

  // For an operation that belongs to no call. Returns the id under which `then` gets its answer.
  uint64_t Expect(std::function<void(Answer&)> then);
  // Runs the continuation of the operation that `answer` is for.
  void Deliver(Answer&& answer);
  // Prefetches the call of an answer that will be delivered soon.
  void LookAhead(const Answer& answer) const;

  // The operation waits for keys. Until it is answered, its client counts as blocked, and the
  // operation does not count towards kMaxOperations.
  void NoteBlocked(uint64_t id);
  // The user of that waiting operation has new rules.
  void CheckRightToWait(uint64_t id);

  // The limit on unanswered operations. At the limit no command on data begins. Clients then wait,
  // and their input stays in their sockets.
  static constexpr size_t kMaxOperations = 4096;
  void NoteStarted(size_t count = 1) { operations_ += count; }
  // For the commands of a run. Deliver counts all other answers.
  void NoteAnswered() { --operations_; }
  size_t operations() const { return operations_; }
  bool Full() const { return operations_ >= kMaxOperations; }
  size_t Room() const { return Full() ? 0 : kMaxOperations - operations_; }

  size_t in_flight() const { return calls_.size() - free_.size(); }

 private:
  std::vector<std::unique_ptr<Call>> calls_;  // by index
  std::vector<Call*> free_;
  size_t operations_ = 0;
  std::map<uint64_t, std::function<void(Answer&)>> expected_;
  static constexpr uint64_t kFirstExpected = uint64_t{1} << 62;  // above those of calls and runs
  static_assert(kFirstExpected < kFirstOwnOperation);
  uint64_t last_expected_ = kFirstExpected;
};

}  // namespace cartwheel
