// Coordinator::Slices: the round of a long program, and the operations that wait for it
// (docs/architecture.md, "Long programs"). The program runs in slices on copies of its keys. Then
// the round confirms the keys again. If they are unchanged, the round stores the program's writes.
// Otherwise the program runs again. An object lasts for one call: the state is in Round::sliced.
#pragma once

#include <string_view>
#include <vector>

#include "cluster/requests/coordinator.h"

namespace cartwheel {

class Coordinator::Slices {
 public:
  Slices(Coordinator* coordinator, const Turn& turn, Operation* op)
      : coordinator_(coordinator), context_(coordinator->context_), turn_(turn), op_(op) {}

  // The round has loaded these versions. Returns true if the round now holds the results of a run
  // on them. Otherwise a run begins, or the round is refused.
  bool TakeResults(const std::vector<StoredVersion>& versions);
  // The minter of this write runs a long program in the write's slot.
  void HoldWrite();
  // The operation is in Stage::kSliced, and its time has come.
  void OnDue();
  // The operation's home or minter is at work: the deadlines count from now.
  void Prolong();

 private:
  void BeginRun(std::vector<Round::Sliced::Input> inputs);
  void LookAgainIn(int64_t us);
  bool RefuseIfKilled();
  bool MustMove() const;
  void KeepAlive(size_t bytes);
  void RefuseLaterRounds(ScriptKind busy);
  void ConfirmAgain();
  void Refuse(ProgramStatus status, std::string_view text = {});
  // Whether the round's coordinators have heard nothing for so long that they have given up.
  bool IsOverdue() const {
    return turn_.now.mono_us - op_->started_us > 2 * coordinator_->StepUs(*op_);
  }

  Coordinator* const coordinator_;
  NodeContext* const context_;
  const Turn& turn_;
  Operation* const op_;
};

}  // namespace cartwheel
