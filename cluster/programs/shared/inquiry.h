// Inquiry: finds out the outcome of the programs that this node sent to a silent home. It asks the
// other nodes of their slots, and counts the answers (docs/internals/programs.md). Inquiries
// acts on its verdicts.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "cluster/programs/shared/program_head.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

// Calls tell(InquiryResponse) with this node's answer.
template <typename Tell>
void Testify(NodeContext* context, std::string_view names, const Now& now, Tell tell) {
  Witness& witness = context->witness;
  const std::string denied = witness.Deny(names, now.mono_us);
  const std::string receipts = witness.ReceiptsOf(names);
  tell(InquiryResponse{context->placement(), witness.NotedForUs(now.mono_us), denied, receipts});
}

void AnswerInquiry(NodeContext* context, const NodeStep& step, NodeId from,
                   const InquiryRequest& request);
// Gives the other witnesses the voted rounds in which these programs have run.
void HandOnRounds(NodeContext* context, const NodeStep& step, NodeId inquirer,
                  std::string_view names);

// Sends the questions. `asker` hears this node's own answer at once.
using NamesByNode = std::map<NodeId, std::string>;
template <typename Asker>
void AskWitnesses(NodeContext* context, const NodeStep& step, const NamesByNode& questions,
                  Asker* asker) {
  for (const auto& [node, names] : questions) {
    if (node != context->self()) {
      step.Request(node, InquiryRequest{context->epoch(), names});
      continue;
    }
    Testify(context, names, step.now, [&](const InquiryResponse& response) {
      asker->Hear(context->self(), response, step.now);
    });
    HandOnRounds(context, step, node, names);
  }
}

class Inquiry {
 public:
  struct Program : ProgramHead {
    uint64_t id = 0;  // ForwardedProgram::id
    bool only_reads = false;
    bool is_voided = false;
    NodeList deniers = {};
    NodeList holders = {};        // nodes that have stored its writes
    ProgramOutcome outcome = {};  // from their receipts
  };
  enum class Verdict : uint8_t {
    kOpen,       // it may have run
    kNeverRuns,  // too few nodes are left that would note its name
    kStored,
    kHarmless,  // it only reads, so it runs again whatever became of it
  };

  // The programs are in the order in which they were sent.
  Inquiry(NodeContext* context, NodeId home, std::vector<Program> programs, bool is_early = false);

  NodeId home() const { return home_; }
  // Whether the home only stalls so far.
  bool is_early() const { return is_early_; }
  const std::vector<Program>& programs() const { return programs_; }
  Verdict VerdictOn(const Program& program) const;
  // Whether every program has its verdict, or the time is over.
  bool IsOver() const;
  // Whether another node has answered. If so, this node is not cut off.
  bool was_answered() const { return was_answered_; }

  int64_t NextDeadline() const { return due_us_; }
  void Tick(const NodeStep& step);
  void Hear(NodeId from, const InquiryResponse& response, const Now& now);

 private:
  // An inquiry asks several times, because the home's last batch may still be on its way.
  static constexpr int kMostAsked = 3;

  Verdict Testimony(const Program& program) const;
  Program* Find(NodeId witness, uint64_t name);

  NodeContext* context_;
  NodeId home_;
  std::vector<Program> programs_;
  bool is_early_;
  absl::flat_hash_map<uint64_t, size_t> by_name_;
  int asked_ = 0;
  int64_t due_us_ = 0;
  bool was_answered_ = false;
};

}  // namespace cartwheel
