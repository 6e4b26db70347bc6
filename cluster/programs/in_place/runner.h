// Runner runs commands on this node's own copies. It takes the keys of a few commands, runs those
// in their order, and stores the keys. The code of each of these phases fits into the processor's
// cache, while that of all three does not. The caller has made sure that this node may decide on
// these keys now (docs/internals/runs.md).
//
// It stops before a command that it cannot finish at once: one that is long, or needs a key that is
// cold, large, damaged or not allowed. That command has left no trace. Its host may then run it on
// Copies. Either way, only this class gives programs their dots and stores their writes.
//
// If peers vote on the writes, it stores nothing. It then keeps all keys until the run ends, and
// leaves the writes to the host's Unstored.
#pragma once

#include <bitset>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/api/run.h"
#include "cluster/programs/in_place/copies.h"
#include "cluster/programs/in_place/unstored.h"
#include "cluster/replica/taken_key.h"
#include "cluster/shared/node_context.h"
#include "cluster/shared/node_step.h"
#include "commands/program_call.h"
#include "commands/workspace.h"
#include "storage/collection/edit.h"

namespace cartwheel {

// Which of the keys that programs leave without a value get a tombstone anyway. In a cache, another
// replica may still hold a version of them.
enum class Burial : uint8_t { kNone, kMissing, kDead };

// What differs between the writes of a round and those of a strict database.
class WriteHost {
 public:
  // Where the writes for the other replicas go (WritesRequest::writes).
  virtual Rope* writes() = 0;
  // nullptr unless peers vote on them.
  virtual Unstored* unstored() { return nullptr; }
  virtual Burial burial() const { return Burial::kNone; }
  // The key gets a write with that hybrid time. In place, only a cache is told so.
  virtual void OnWrite(const KeyRef& key, uint64_t time) = 0;
  // Returns the offer or the patch that the replicas get in the place of the delta, if any.
  virtual std::string StandIn(const KeyRef& key, Events* events, const Object& object) = 0;

 protected:
  ~WriteHost() = default;
};

// The caller of a Runner, for programs that run in place.
class RunHost {
 public:
  // Whether the running command may use the key.
  virtual bool MayUse(const KeyRef& key) = 0;
  // Whether it may run on this version of the key. Only a command's first key comes with the index
  // of that command.
  virtual bool Trusts(const KeyRef& /*key*/, std::optional<size_t> /*command*/,
                      const VersionHead& /*head*/) {
    return true;
  }
  // The nodes whose clients must hear that a key has expired before they get their replies. Empty
  // means this node.
  virtual NodeList Coordinators() const { return {}; }
  // Only for a strict runner: the deadlines of a key that it has taken.
  virtual void OnTaken(const DueTimes& /*due*/) {}
  // The next command has run, but is not stored yet. Returns whether another may run.
  virtual bool OnRan(ProgramOutcome* outcome) = 0;
  // nullptr if the node is alone.
  virtual WriteHost* write_host() { return nullptr; }

 protected:
  ~RunHost() = default;
};

class Runner {
 public:
  // `is_strict`: it runs at the home of a strict database, so no key keeps siblings.
  explicit Runner(NodeContext* context, bool is_strict = false);
  Runner(const Runner&) = delete;
  Runner& operator=(const Runner&) = delete;

  Ran RunAll(const NodeStep& step, const CommandRun& run, RunHost* host);
  // The same for one call, which may be an EXEC. Its keys lie in that slot, unless it runs across
  // slots.
  Ran RunOne(const NodeStep& step, const ProgramCall& call, uint16_t slot, RunHost* host);
  // Runs a reading command on an encoded object, and touches no record. Returns nullptr if the
  // command needs more. The outcome lasts until the next call.
  const ProgramOutcome* Read(const Now& now, const CommandRun& run,
                             const CommandRun::Command& command, std::string_view object);

  // Lets programs write in a workspace of copies. `load_late` adds the keys that they name late.
  static void Equip(NodeContext* context, std::shared_ptr<const Copies> copies,
                    Workspace::Loader load_late, Workspace* workspace);
  static void Unequip(Workspace* workspace);
  // Stores what they have changed. Returns the sequence of the last write.
  uint64_t StoreCopies(const NodeStep& step, const Copies& copies, Workspace* workspace,
                       WriteHost* host);

  // For a host: counts the siblings of the first key of the command that has just run.
  void CountSiblings(StatusCounters* counters);
  // Likewise: whether that command has changed several keys.
  bool WroteSeveralKeys() { return workspace_.WroteSeveralKeys(); }

 private:
  static constexpr size_t kMostGroupKeys = 16;
  static constexpr size_t kLowBits = 2048;
  static constexpr uint32_t kNoEntry = UINT32_MAX;  // the command reads cells where they lie
  // A larger reply needs a program, which counts its work.
  static constexpr size_t kMostCellReplyBytes = 256 << 10;
  struct Taken : TakenKey {
    Position position;
    uint32_t later_uses = 0;  // while it has no record that could count them
  };

  void Begin(const NodeStep& step, RunHost* host);
  void LookAhead(std::span<const CommandRun::Command> commands) const;
  void LookAtElements(const CommandRun& run, size_t first, size_t in_group) const;
  void TakeGroup(const CommandRun& run, size_t first);
  void TakeMore(const CommandRun& run, size_t first);
  bool MayBeTaken(const Position& position) const { return taken_lows_[position.low % kLowBits]; }
  bool RunGroup(const CommandRun& run, size_t* ran);
  bool RunOther(const CommandRun& run, size_t* ran);
  bool MayReadCells(const CommandRun::Command& command) const {
    return reads_cells_ && command.way == CommandRun::Way::kGet && command.flags == 0;
  }
  bool ReadCells(const CommandRun& run, const CommandRun::Command& command);
  ReplyWriter BeginReplyOfCells(const CommandRun::Command& command);
  // nullptr is a miss.
  void ReplyWithCell(const Cell* live, ReplyWriter reply);
  // Takes the command's first key, unless the workspace has it. Sets `first_key_`.
  bool TakeFirstKey(const CommandRun& run, size_t index);
  // ExpiredAt of the stored object.
  static int64_t ExpiredAtOf(Workspace::Entry* entry);
  bool MayUseAll(const ProgramCall& call);
  bool RunCall(const ProgramCall& call, uint64_t work, int64_t wall_ms);
  bool Take(const KeyRef& key, std::optional<size_t> command);
  void AnnounceIfExpired(Workspace::Entry* entry);
  bool TakeLate(const KeyName& name);
  void UseAgain(const KeyRef& key, size_t number);
  Events FirstEvents(const Workspace::Entry& entry);
  uint64_t Time();
  void StoreAll();
  void BeginWrites(const NodeStep& step, WriteHost* host);
  uint64_t StoreObject(const KeyRef& key, const VersionHead& head, uint64_t mark, uint64_t time,
                       Workspace::Entry* entry);
  void BuryIfAbsent(const VersionHead& head, Workspace::Entry* entry) const;
  void NoteVote(Versions* versions) const;
  std::optional<uint64_t> Store(const KeyRef& key, Workspace::Entry* entry, Taken* taken);
  uint64_t StoreJournal(const KeyRef& key, Workspace::Entry* entry, Taken* taken);
  void KeepJournal(const KeyRef& key, const Edit::Head& head, Object* object, Taken* taken);

  NodeContext* context_;
  const bool is_strict_;
  Workspace workspace_;
  std::deque<Taken> taken_;      // by the number of the entry, and some spare ones
  std::vector<uint32_t> group_;  // for each command of the present group: the number of its key
  ProgramCall call_;
  ProgramOutcome outcome_;
  Cell read_cell_;
  std::vector<Position> read_places_;
  // Of the present run:
  bool reads_cells_ = false;
  const NodeStep* step_ = nullptr;
  RunHost* host_ = nullptr;
  WriteHost* write_host_ = nullptr;
  Rope* writes_ = nullptr;
  Unstored* unstored_ = nullptr;
  std::bitset<kLowBits> taken_lows_;  // only with `unstored_`; it spares most searches by name
  size_t unstored_bytes_ = 0;         // that it has taken and written
  Burial burial_ = Burial::kNone;
  uint64_t after_ = 0;
  // Of the present command:
  std::optional<uint16_t> slot_;  // nothing: its keys may lie in any
  bool peeks_ = false;
  size_t first_key_ = 0;  // the number of its entry
  // Of the taken keys:
  std::optional<uint16_t> kept_slot_;  // they all lie there, and are kept for the next script
  uint64_t latest_ = 0;                // no version of theirs is later
  uint64_t time_ = 0;                  // of all their writes; 0: not known yet
};

}  // namespace cartwheel
