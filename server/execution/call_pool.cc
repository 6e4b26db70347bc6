#include "server/execution/call_pool.h"

#include <utility>

#include "base/check.h"
#include "base/prefetch.h"
#include "server/execution/command.h"

namespace cartwheel {

bool ChangedSomething(const Answer& answer) {
  if (const auto* del = std::get_if<DeleteAnswer>(&answer.result)) return del->deleted;
  return std::holds_alternative<PutAnswer>(answer.result);
}

CallPool::CallPool() = default;
CallPool::~CallPool() = default;

Call* CallPool::Take() {
  if (free_.empty()) {
    CHECK(calls_.size() < UINT32_MAX);
    calls_.push_back(std::make_unique<Call>(static_cast<uint32_t>(calls_.size())));
    return calls_.back().get();
  }
  Call* call = free_.back();
  free_.pop_back();
  if (!free_.empty()) PrefetchRange(free_.back(), free_.back() + 1);
  return call;
}

void CallPool::Return(Call* call) {
  call->Reset();
  free_.push_back(call);
}

void CallPool::NoteBlocked(uint64_t id) {
  // After a switch of its database, a client begins to wait a second time.
  if (calls_[id >> 32]->blocked()) return;
  --operations_;
  calls_[id >> 32]->NoteBlocked(id);
}

void CallPool::CheckRightToWait(uint64_t id) { calls_[id >> 32]->CheckRightToWait(); }

void CallPool::LookAhead(const Answer& answer) const {
  if (answer.id >> 32 < calls_.size()) PrefetchWhole(calls_[answer.id >> 32].get());
}

uint64_t CallPool::Expect(std::function<void(Answer&)> then) {
  expected_.emplace(++last_expected_, std::move(then));
  return last_expected_;
}

void CallPool::Deliver(Answer&& answer) {
  const uint64_t index = answer.id >> 32;
  if (index >= calls_.size()) [[unlikely]] {
    const auto expected = expected_.extract(answer.id);
    CHECK(!expected.empty());
    return expected.mapped()(answer);
  }
  Call& call = *calls_[index];
  if (!call.blocked()) --operations_;
  call.Deliver(std::move(answer));
}

}  // namespace cartwheel
