// ProgramBatches is the coordinator's side of a batch (docs/internals/runs.md). It collects the
// commands of a turn whose slots have the same nodes, and sends them to their home in one message.
// A batch only puts off its ForwardedPrograms. If anything happens to it but a plain answer, it
// *unfolds*: each open command becomes the program that it would be by now, under the same name.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/api/run.h"
#include "cluster/messages/batch_messages.h"
#include "cluster/programs/forwarding/forwarder.h"
#include "cluster/programs/home/batch_home.h"
#include "cluster/programs/in_place/script_texts.h"
#include "cluster/shared/node_context.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

class ProgramBatches final : public OwnAnswers {
 public:
  ProgramBatches(NodeContext* context, Timetable* timetable, ProgramTable* programs,
                 const HandOver* hand_over, Forwarder* forwarder, BatchHome* home)
      : context_(context),
        timetable_(timetable),
        programs_(programs),
        hand_over_(hand_over),
        forwarder_(forwarder),
        home_(home) {}

  // Returns false if no batch may take the command.
  bool TryAdd(const NodeStep& step, uint64_t client, const CommandRun& run,
              const CommandRun::Command& command, uint8_t r);
  bool HasUnsent() const { return !unsent_.empty(); }
  // Call this before any other program begins. It must not overtake the batched ones of its slot.
  void SendAll(const NodeStep& step);

  void OnResponse(const NodeStep& step, NodeId from, const BatchResponse& response,
                  uint64_t after) override;
  // Gives any answer to the Forwarder. If it is for a command of a batch, that batch unfolds first.
  void OnResponse(const NodeStep& step, NodeId from, ProgramResponse&& response,
                  uint64_t after) override;

  // Call this before anything that must see all programs.
  void UnfoldAll(const NodeStep& step);
  void Tick(const NodeStep& step);
  // This node was paused for `us`. Every batch keeps the time that it had left.
  void Forgive(int64_t us);
  int64_t NextDeadline() const { return due_us_; }

 private:
  struct Item {
    uint64_t client = 0;
    uint64_t serial = 0;   // ForwardedProgram::serial
    uint64_t program = 0;  // its id, once the batch has unfolded
    uint32_t connection = 0;
    uint16_t slot = 0;
    bool keeps_order = false;  // it writes, or reads between two writes
    bool is_answered = false;
  };
  struct Batch {
    ProgramHead head;  // of its first command
    NodeId home = 0;
    int64_t started_us = 0;  // for deadlines, so pauses move it
    int64_t due_us = kNoDeadline;
    bool has_unfolded = false;
    size_t open = 0;  // commands without an answer, until it unfolds
    std::vector<Item> items;
    std::string commands;
    ScriptNames scripts;  // once it is sent: those whose texts it has carried
  };
  using Sent = std::map<uint64_t, Batch>;  // by request id

  Batch* BatchFor(const NodeStep& step, uint16_t slot, uint8_t r, uint8_t w);
  void Send(const NodeStep& step, uint64_t list);
  void RunHere(const NodeStep& step, Batch* batch);
  bool MayFailOver(const Batch& batch) const;
  bool WaitsOn(const NodeStep& step, Batch* batch);
  void Unfold(const NodeStep& step, Batch* batch);
  void AnswerUnfolded(const NodeStep& step, const Batch& batch, const BatchResponse& response,
                      uint64_t after);

  NodeContext* context_;
  Timetable* timetable_;
  ProgramTable* programs_;
  const HandOver* hand_over_;
  Forwarder* forwarder_;
  BatchHome* home_;
  std::map<uint64_t, Batch> unsent_;  // by GroupOfSlot; all have the same quorums
  Sent sent_;                         // an unfolded one stays until its programs have ended
  SentScripts sent_scripts_;
  int64_t due_us_ = kNoDeadline;  // no batch is due earlier
};

}  // namespace cartwheel
