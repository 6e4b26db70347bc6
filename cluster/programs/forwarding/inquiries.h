// Inquiries deals with programs whose home is silent (docs/internals/programs.md). It begins
// an Inquiry, and acts on its verdicts. A program then gets its answer from receipts, goes out
// again if it never ran, or has an unknown outcome. Inquiries also drives the search for lost pops.
#pragma once

#include <cstdint>
#include <vector>

#include "cluster/programs/forwarding/forwarder.h"
#include "cluster/programs/forwarding/program_batches.h"
#include "cluster/programs/forwarding/program_table.h"
#include "cluster/programs/shared/inquiry.h"
#include "cluster/programs/waiting/lost_pops.h"
#include "cluster/programs/waiting/waiting_clients.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Inquiries {
 public:
  Inquiries(NodeContext* context, ProgramTable* programs, WaitingClients* clients,
            LostPops* lost_pops, Forwarder* forwarder, ProgramBatches* batches)
      : context_(context),
        programs_(programs),
        clients_(clients),
        lost_pops_(lost_pops),
        forwarder_(forwarder),
        batches_(batches) {}

  // After kLinkLost, the home's own answers will not come.
  enum class Cause : uint8_t { kStalls, kTimeout, kLinkLost };
  // Asks the witnesses about all programs that are at that node.
  void Inquire(const NodeStep& step, NodeId home, Cause cause);
  // The home has not answered in time.
  void Suspect(const NodeStep& step, NodeId home);
  void OnResponse(const NodeStep& step, NodeId from, const InquiryResponse& response);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;  // in mono_us

 private:
  bool GivesUp(const Inquiry& inquiry, const ForwardedProgram& program) const;
  bool Repeats(const Inquiry& inquiry, const Inquiry::Program& asked) const;
  void Settle(const NodeStep& step, const Inquiry& inquiry, const Inquiry::Program& asked,
              ForwardedProgram* program, bool overtaken);
  void Conclude(const NodeStep& step, const Inquiry& inquiry);

  NodeContext* context_;
  ProgramTable* programs_;
  WaitingClients* clients_;
  LostPops* lost_pops_;
  Forwarder* forwarder_;
  ProgramBatches* batches_;
  std::vector<Inquiry> inquiries_;
};

}  // namespace cartwheel
