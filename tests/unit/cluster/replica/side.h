// Side: a replica that is the home of the key "k", as each side of a network partition has one. It
// runs the real programs, stores them as a home does, and merges the other sides' deltas.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/repair/reaper.h"
#include "cluster/replica/replica.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "storage/memory/memory_engine.h"
#include "storage/shown.h"

namespace cartwheel {

class Side {
 public:
  using Command = std::vector<std::string>;
  static constexpr int64_t kStartMs = 1'700'000'000'000;
  static constexpr std::string_view kNil = "nil";

  explicit Side(NodeId id) : id_(id) { Restart(); }

  // Its next write has a new actor.
  void Restart() {
    const uint64_t bound = replica_ ? replica_->births()->bound() : 0;
    replica_.emplace(id_, &engine_, &clock_, Births(bound, kStartMs), limits, &counters_);
    replica_->set_notes_removals(true);
  }

  // Runs the commands in one round, and returns the last reply.
  std::string Run(const std::vector<Command>& commands) {
    TakenKey taken;
    Workspace workspace;
    Workspace::Entry& entry = workspace.Add({0, key_.bytes}, view());
    CHECK(replica_->Take(key_, true, &taken, &entry.object));
    replica_->GiveBack(key_, &taken, &entry.object, true);  // the events have no journal
    if (taken.is_cell) entry.cell = &taken.cell;
    UniteSiblings(&entry.object, view());
    const uint64_t latest = taken.is_cell ? taken.cell.hybrid_time() : entry.object.LatestTime();
    const uint64_t time = replica_->TimeAbove(latest, wall_ms);
    workspace.set_chunks_from(chunks_from);
    workspace.set_minter([&](const Workspace::Entry& of) {
      const Dot first = replica_->FirstDot(of.object, taken.mark, wall_ms);
      taken.mark = first.actor.birth;
      return Events{.next = first,
                    .time = time,
                    .operation = NewOperation(),
                    .notes_removals = replica_->NotesRemovals(0)};
    });
    ProgramOutcome outcome;
    for (const Command& words : commands) {
      ProgramCall call;
      call.commands.push_back({0, FindProgram(words[0]), {}});
      call.commands[0].words.assign(words.begin(), words.end());
      outcome = {};
      CHECK(RunCall(call, {}, wall_ms, &workspace, &outcome));
    }
    Store(time, &entry, &taken);
    return TextOf(outcome.reply);
  }
  std::string operator()(const Command& words) { return Run(std::vector<Command>{words}); }
  std::string Get() { return (*this)({"get", "k"}); }

  // A SET that needs no home. A retried one names its operation and its attempt.
  void Set(std::string value, int64_t expires_at_ms = 0, Replaced retried = {}) {
    Mint({retried.operation,
          retried.attempt,
          {},
          {},
          true,
          Kind::kValue,
          expires_at_ms,
          std::move(value)});
  }
  // DYN.PUT
  void Put(std::string value, CausalContext context) {
    Mint({0, 0, std::move(context), {}, false, Kind::kValue, 0, std::move(value)});
  }
  // A DEL whose read has found that.
  void Delete(const Object& read) {
    Mint({0, 0, read.context, {}, true, Kind::kTombstone, 0, {}, replica_->CutsOver(read)});
  }

  // The object travels as bytes, and a cell takes the short way.
  void Merge(const Object& object) {
    std::string bytes;
    EncodeObject(object, &bytes);
    Cell cell;
    CHECK(cell.ReadChecked(bytes)
              ? replica_->Merge(key_, cell, view()).has_value()
              : replica_->Merge(key_, DecodeObject(bytes).value(), view()).has_value());
  }
  bool Prune() {
    Object object = Stored();
    if (!PruneContext(&object)) return false;
    replica_->Replace(key_, object);
    return true;
  }

  Object Stored() {
    StoredVersion version;
    CHECK(replica_->Load(key_, &version).has_value());
    CHECK(version.hash == 0 || version.hash == VersionHash(key_.position, version.object));
    return std::move(version.object);
  }
  // As DYN.GET lists them.
  std::vector<std::string> Values() {
    Object object = Stored();
    UniteSiblings(&object, view());
    std::vector<std::string> values;
    for (const SiblingCopy& copy : CopiesOf(object, view())) values.emplace_back(copy.bytes);
    return values;
  }
  size_t RecordBytes() { return replica_->Head(key_).value().record_bytes; }
  View view() const { return {wall_ms, 0}; }
  const KeyRef& key() const { return key_; }
  MemoryEngine* engine() { return &engine_; }
  Replica* replica() { return &*replica_; }

  int64_t wall_ms = kStartMs;
  uint64_t chunks_from = UINT64_MAX;
  ReplicaLimits limits;      // from the next restart on
  std::vector<Object> sent;  // its deltas

 private:
  static std::string TextOf(std::string_view reply) {
    if (reply.starts_with("$-1")) return std::string(kNil);
    reply.remove_prefix(reply.starts_with('$') ? reply.find('\n') + 1 : 1);
    return std::string(reply.substr(0, reply.size() - 2));
  }
  uint64_t NewOperation() { return id_ << 48 | ++operations_ << 16; }

  void Mint(NewVersion version) {
    if (version.operation == 0) version.operation = NewOperation();
    sent.push_back(replica_->Mint(key_, std::move(version), view()).value().delta);
  }

  void Store(uint64_t time, Workspace::Entry* entry, TakenKey* taken) {
    Versions& versions = entry->versions;
    if (entry->changed && taken->is_cell && !entry->events && versions.size() <= 1) {
      const CellWrite write{NewOperation(), time, versions.empty() ? nullptr : versions.data()};
      const StoredBytes stored = replica_->Overwrite(key_, taken, write, wall_ms);
      return sent.push_back(DecodeObject(stored.object).value());
    }
    if (!entry->changed && (!entry->events || entry->events->empty())) return;
    entry->Inflate();
    StoredVersion version{taken->head, std::move(entry->object), taken->mark};
    if (entry->changed) {
      Overwriting by{NewOperation(), time, std::move(versions)};
      return sent.push_back(
          replica_->Overwrite(key_, std::move(version), std::move(by), view()).delta);
    }
    sent.push_back(IsChunked(version.object) ? version.object : entry->events->delta);
    replica_->Rewrite(key_, std::move(version), view());
  }

  const NodeId id_;
  const KeyRef key_{PositionOf(0, "k", Partitioner::kSlot), 0, "k"};
  uint64_t operations_ = 0;
  MemoryEngine engine_;
  HybridClock clock_;
  StatusCounters counters_;
  std::optional<Replica> replica_;
};

// Each side gets the deltas that the other has written since they last met.
inline void Meet(Side* one, Side* other) {
  for (const Object& delta : std::exchange(one->sent, {})) other->Merge(delta);
  for (const Object& delta : std::exchange(other->sent, {})) one->Merge(delta);
}

}  // namespace cartwheel
