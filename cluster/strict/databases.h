// Databases: the seam between a node and its strict databases (docs/internals/strict.md). It takes
// their operations and messages, and holds the operations back while a database switches.
//
//   durable := { db:varint life:fixed64 placement:varint counter:varint node:fixed64 recovery:byte
//   }
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/strict/database.h"
#include "cluster/strict/home_spread.h"
#include "cluster/strict/switch/switch_driver.h"
#include "cluster/strict/switch/switch_steps.h"

namespace cartwheel::strict {

class Databases {
 public:
  Databases(NodeContext* context, Membership* membership, const SwitchSteps::Uses& uses)
      : context_(context),
        coordinator_(uses.coordinator),
        steps_(context, &common_, uses),
        driver_(context, &common_, membership) {}

  bool is_in_use() const { return is_in_use_; }

  // --- the promises, for the control image
  bool Restore(std::string_view durable, bool may_have_lost);
  std::string Durable() const;
  bool TakeDirty() { return std::exchange(common_.is_control_dirty, false); }

  // --- operations
  // Returns false, and leaves the operation alone, if Dynamo's rules hold for it.
  bool Take(const NodeStep& step, ClientOp* op);
  // Its database has StrictMode::kOn.
  void Start(const NodeStep& step, const SentRun& sent);
  void Start(const NodeStep& step, uint64_t client, const StrictOperation& operation);
  void Start(const NodeStep& step, uint64_t client, const LayoutOperation& operation);
  // Operations that have waited for a switch. The node starts them again, in this order.
  std::vector<ClientOp> TakeReleased() { return std::exchange(released_, {}); }

  // --- other inputs
  template <typename Message>
  void On(const NodeStep& step, NodeId from, const Message& message) {
    Database* const database = Wake(step, message.name.db);
    if (database != nullptr && database->group().name().life == message.name.life)
      database->On(step, from, message);
  }
  void On(const NodeStep& step, NodeId from, const SwitchRequest& request);
  void On(const NodeStep& step, NodeId from, const SwitchResponse& response);
  void OnState(const NodeStep& step);
  void OnPeerLost(const NodeStep& step, NodeId peer);
  // The replica has set records aside.
  void OnDamage(const NodeStep& step) { WakeAll(step); }
  void OnEnding(const NodeStep& step);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const { return is_in_use_ ? common_.tick_us : INT64_MAX; }
  bool HasWork() const { return !due_.empty(); }
  void EndTurn(const NodeStep& step);
  // Whether a home here, or one in another site, has begun a flush since the last call. No replica
  // reports its single keys.
  bool TakeWiped() { return std::exchange(common_.has_wiped, false); }

  // --- questions
  std::vector<StrictStatus> Status() const;
  // The node that takes this node's calls for a strict database in the slot. 0 if there is none.
  NodeId WayTo(uint16_t slot) const;
  // Returns nullptr if the database is not strict.
  const Database* Find(uint32_t db) const {
    const auto found = databases_.find(db);
    return found != databases_.end() ? &found->second : nullptr;
  }
  // Whether this gainer has its copies, and whether the target placement may serve alone.
  bool HaveFetched();
  bool HaveSwitched() const;
  bool MayEnd() const;
  void EndAllWaits(const NodeStep& step);
  // Returns nullptr if the database is not strict. Otherwise it works at the end of this turn.
  Database* Wake(const NodeStep& step, uint32_t db);

 private:
  struct Held {
    uint32_t db = 0;
    int64_t since_us = 0;
    ClientOp op;
  };

  std::optional<uint32_t> DatabaseOf(const ClientOp& op) const;
  void EndWait(const NodeStep& step, const EndWaitOperation& operation);
  void Hold(uint32_t db, std::vector<ClientOp> operations);
  void NoteTime(const NodeStep& step);
  void WakeAll(const NodeStep& step);
  void WantHomes();
  void SpreadHomes();
  SwitchResponse Report(const NodeStep& step, const SwitchRequest& request);
  void DriveSwitch(const NodeStep& step);

  NodeContext* const context_;
  Coordinator* const coordinator_;
  Common common_;
  int64_t last_us_ = 0;
  bool is_in_use_ = false;  // the ring has a strict database, or is about to
  bool may_have_lost_ = false;
  std::map<uint32_t, Pledged> pledged_;
  std::map<uint32_t, Database> databases_;
  HomeCounts wanted_;
  std::vector<Database*> due_;
  std::deque<Held> held_;
  std::vector<ClientOp> released_;
  SwitchSteps steps_;
  SwitchDriver driver_;
};

}  // namespace cartwheel::strict
