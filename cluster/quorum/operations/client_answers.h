// The functions that answer the client of an operation. Each operation gets exactly one answer.
// They do not free the operation: a write may still await copies.
#pragma once

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>

#include "base/check.h"
#include "cluster/pubsub/expired_events.h"
#include "cluster/quorum/operations/operation.h"
#include "cluster/shared/node_context.h"
#include "storage/shown.h"

namespace cartwheel {

// The client of an operation or a program, and how its quorum came about.
struct Addressee {
  uint64_t client;
  uint16_t slot;
  bool sloppy;
  uint8_t leased;  // a cache holds a sloppy answer while this many replicas have leases
};

// `result` has one of the types of Answer::result. It leaves once the engine has stored `after`.
template <typename T>
void AddAnswer(NodeContext* context, const NodeStep& step, const Addressee& to, uint64_t after,
               T&& result) {
  if (to.client == kNobody) return;
  Answer& answer = to.sloppy && to.leased != 0 && context->SharesCache()
                       ? context->sloppy_answers.Add(to.slot, to.leased, step.now.mono_us)
                       : step.effects->answers.emplace_back();
  answer.id = to.client;
  answer.after = after;
  answer.sloppy = to.sloppy;
  answer.result.template emplace<std::decay_t<T>>(std::forward<T>(result));
}

template <typename T>
void AnswerClient(NodeContext* context, const NodeStep& step, Operation* op, uint64_t after,
                  T&& result, uint8_t leased) {
  CHECK(!op->answered);
  op->answered = true;
  context->load.Note(step.now.mono_us - op->started_us, step.now.mono_us);
  AddAnswer(context, step, {op->client, op->slot(), op->sloppy, leased}, after,
            std::forward<T>(result));
}

// The same with the operation's W, which is 0 for a read.
template <typename T>
void AnswerClient(NodeContext* context, const NodeStep& step, Operation* op, uint64_t after,
                  T&& result) {
  AnswerClient(context, step, op, after, std::forward<T>(result), op->w);
}

// Adds an empty answer for a read without an Operation. An object is slow to move, so the caller
// fills it in place.
inline ReadAnswer& AddReadAnswer(const NodeStep& step, uint64_t client, uint64_t after) {
  Answer& answer = step.effects->answers.emplace_back();
  answer.id = client;
  answer.after = after;
  return std::get<ReadAnswer>(answer.result);
}

// The answer to a read that has met a copy of that size, and has a lower bound.
inline ProgramAnswer RefusalOfRead(uint64_t bytes) {
  ProgramAnswer answer;
  answer.outcome.reply = RefusalOf(bytes);
  return answer;
}

// Unites the siblings that a client sees as one, and counts the read by their number.
inline void PrepareForClient(NodeContext* context, const NodeStep& step, const KeyName& key,
                             Object* object) {
  if (context->expired_events.AreWanted()) context->expired_events.OnRead(step, key, *object);
  if (!IsUnited(*object)) {
    UniteSiblings(object, context->ViewOf(key.db, step.now));
    UniteTwins(object);
  }
  const size_t shown = object->siblings.size();
  if (shown > 0) ++context->counters.reads_by_siblings[std::min<size_t>(shown, 4) - 1];
}

// `which` is the quorum that failed: 'R' or 'W'.
inline NoQuorum NoQuorumOf(const Ring& ring, const Operation& op, char which) {
  return which == 'R' ? NoQuorum{'R', op.r, op.read.answered()}
                      : NoQuorum{'W', std::min(op.w, ring.n()), op.write.counted()};
}

// Does nothing if the client has its answer already.
inline void AnswerNoQuorum(NodeContext* context, const NodeStep& step, Operation* op, char which) {
  if (op->answered) return;
  ++context->counters.no_quorum;
  AnswerClient(context, step, op, 0, NoQuorumOf(*context->ring, *op, which));
}

}  // namespace cartwheel
