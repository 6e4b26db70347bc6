// ForwardedProgram is a program on the way to its home, until the answer is back. It belongs to a
// client of this node, or to a peer that took this node for the home. It is plain data, which
// ProgramTable owns.
#pragma once

#include <cstdint>

#include "base/prefetch.h"
#include "cluster/api/types.h"
#include "cluster/programs/shared/program_head.h"
#include "cluster/quorum/operations/stages.h"
#include "cluster/quorum/operations/timetable.h"

namespace cartwheel {

struct ForwardedProgram {
  uint64_t id = 0;      // also the request id on the bus
  uint64_t serial = 0;  // grows with each new program
  ProgramStage stage = ProgramStage::kFree;
  bool is_own = false;  // this node is its coordinator
  ProgramHead head;
  Bytes call;
  NodeId home = 0;           // the node that has it, while it is under way
  bool is_lost = false;      // the link to that node is gone, so its answer will not come
  bool is_followed = false;  // a later program of its peer may wait for it
  uint64_t earlier = 0;      // the id of the peer's program that it must not overtake, or 0

  // Deadlines, in mono_us. A change of stage clears all but the final one.
  int64_t resume_us = kNoDeadline;   // parked or held: the pause of its lane is over
  int64_t doubt_us = kNoDeadline;    // sent: check whether the home is silent
  int64_t inquire_us = kNoDeadline;  // sent: ask the witnesses
  int64_t final_us = kNoDeadline;    // give it up
  int64_t transfer_us = 0;           // extra time for a large value
  bool widened = false;              // a late tick has moved inquire_us

  // Only a program of this node has these.
  bool sloppy = false;           // fallbacks made up its quorums
  bool cleared = false;          // the old home has refused it, so this node must run it
  bool tried_here = false;       // this node has been its home before
  bool is_repeated = false;      // it goes again, although it may have run
  bool is_deletion = false;      // it stands for a DeleteOperation
  bool has_failed_over = false;  // it has left a home that stalls
  bool takes_long = false;       // its present home has said so; it stays there during a stall
  bool is_aside = false;         // Forwarder::StepAside
  uint32_t connection = 0;       // ProgramOperation::connection
  uint64_t client = 0;
  uint64_t puts_back = 0;  // the name of a lost pop
  Key key;
  NodeList full;  // the nodes that have refused it for lack of room

  bool IsUnderWay() const { return stage == ProgramStage::kSent || stage == ProgramStage::kHere; }
  void Prefetch() const { PrefetchRange(this, &full); }
};

}  // namespace cartwheel
