// PeerPrograms receives the programs of peers that take this node for the home. It refuses a
// program, gives it to the Home, or passes it on to another home. It holds the program during a
// hand-over, and while it has no link to a home that may still be at work. It also holds a program
// that would overtake an earlier one of the same peer and slot, which is at another node or in a
// round here.
#pragma once

#include <absl/container/btree_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/messages/batch_messages.h"
#include "cluster/programs/forwarding/forwarder.h"
#include "cluster/programs/forwarding/program_table.h"
#include "cluster/programs/home/batch_home.h"
#include "cluster/programs/home/home.h"
#include "cluster/programs/home/indirect_probe.h"
#include "cluster/programs/rounds/round_answers.h"
#include "cluster/programs/shared/hand_over.h"
#include "cluster/programs/shared/round_lines.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class PeerPrograms {
 public:
  PeerPrograms(NodeContext* context, ProgramTable* programs, RoundLines* lines,
               const HandOver* hand_over, IndirectProbe* hearsay, RoundAnswers* answers,
               BatchHome* batch_home, Forwarder* forwarder)
      : context_(context),
        programs_(programs),
        lines_(lines),
        hand_over_(hand_over),
        hearsay_(hearsay),
        answers_(answers),
        batch_home_(batch_home),
        forwarder_(forwarder) {}

  void OnRequest(const NodeStep& step, NodeId from, const ProgramRequest& request);
  void OnRequest(const NodeStep& step, NodeId from, const BatchRequest& request);
  // Sends the held programs to the homes that their slots have now, if they can go there.
  void PassOnHeld(const NodeStep& step);
  // Whether a peer's program that this node has passed on still lacks its answer.
  bool ServesPeers() const;
  // Whether the home of such a program has been silent for a whole timeout at `at_us`.
  bool HasSilentHome(const ForwardedProgram& program, int64_t at_us) const;

 private:
  // The programs of a peer and slot that keep their order. A program that comes back has been
  // passed on more often, so it never waits for itself. Calls that only read need no place among
  // the writes, and must not fail with them.
  using Line = std::tuple<NodeId, uint16_t /*slot*/, uint8_t /*passed*/, bool /*only reads*/>;
  struct Held {
    uint64_t id = 0;
    int64_t arrived_us = 0;
    bool follows_rounds = false;  // it is a write in a line
  };

  void Take(const NodeStep& step, NodeId from, const ProgramRequest& request);
  bool IsPlainHome(const NodeStep& step, NodeId from, const ProgramRequest& first) const;
  bool AwaitsProgramsOf(NodeId peer);
  bool MustFollow(const ProgramHead& head, uint64_t earlier, bool follows_rounds, NodeId home);
  void Refuse(const NodeStep& step, const ProgramHead& head, ProgramStatus status);
  bool RememberProgram(NodeId from, uint64_t request);
  bool BelongsElsewhere(const ProgramRequest& request) const;
  ProgramHead HeadOf(NodeId from, const ProgramRequest& request, int64_t sent_us) const;
  std::optional<ProgramStatus> RefusalOf(const ProgramRequest& request, int64_t waited_us);
  void ProbeHome(const NodeStep& step, ForwardedProgram* program);

  NodeContext* context_;
  ProgramTable* programs_;
  RoundLines* lines_;
  const HandOver* hand_over_;
  IndirectProbe* hearsay_;
  RoundAnswers* answers_;
  BatchHome* batch_home_;
  Forwarder* forwarder_;
  std::vector<Held> held_;                     // programs that wait for PassOnHeld
  absl::btree_map<Line, uint64_t> last_kept_;  // passed on or held; it may have ended since
  // The last requests for programs that peers sent.
  absl::flat_hash_set<std::pair<NodeId, uint64_t>> recent_programs_;
  std::deque<std::pair<NodeId, uint64_t>> recent_programs_order_;
};

}  // namespace cartwheel
