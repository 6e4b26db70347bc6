// BackupSource: gives a backup the partitions of which this node is the home. It does one slice of
// work for each request, and nothing between them. See docs/internals/backup.md.
//
// The home has every transaction of its slots whole, because it ran them. It may lack other writes,
// and the transactions of an earlier home. So it first compares with its peers. A full node cannot
// store what it lacks, so the next replica stands in for it, as it does for programs.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/backup/cut.h"
#include "cluster/backup/partition_dump.h"
#include "cluster/messages/backup_messages.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/shared/node_context.h"
#include "cluster/strict/snapshot_gate.h"

namespace cartwheel {

// A backup that nobody has asked for this long is forgotten.
inline constexpr int64_t kBackupIdleUs = 60'000'000;

class BackupSource {
 public:
  BackupSource(NodeContext* context, AntiEntropy* anti_entropy, strict::Databases* strict)
      : context_(context), anti_entropy_(anti_entropy), strict_(strict) {}

  // Returns nothing for a request without an answer. The bytes last until the next call.
  std::optional<BackupResponse> Answer(const NodeStep& step, NodeId from,
                                       const BackupRequest& request);
  // Another node may have been the home of this node's slots. Earlier comparisons no longer count.
  void OnHomesInDoubt() { ++doubts_; }

  // The storage sequence that an answer waits for. A full disk may never reach the latest one.
  // Nor may one that hangs, which must not stop a backup with FORCE.
  uint64_t SequenceOfAnswer(const BackupRequest& request) const {
    const DiskState& disk = context_->replica.disk();
    return disk.Full() || request.is_forced() ? 0 : disk.sequences().applied;
  }

  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  // The comparisons with all live peers for one backup.
  struct CatchingUp {
    uint64_t repair = 0;
    int64_t since_us = 0;
    uint64_t doubts = 0;
    std::vector<bool> is_home;  // by partition, when they began
  };
  struct Asker {
    int64_t asked_us = 0;
    std::optional<CatchingUp> catching_up;
    // The partition, scope and database of `gate` and `dump`.
    std::tuple<uint32_t, BackupScope, uint32_t> part;
    uint64_t offset = 0;
    std::optional<strict::SnapshotGate> gate;  // until the first bytes of the dump
    std::unique_ptr<PartitionDump> dump;
    bool frozen_follows = false;  // `dump` has only the strict databases
    std::optional<Cut> cut;
    TransactionPause pause;
    bool is_behind = false;   // the dump may lack acknowledged writes
    BackupResponse response;  // the last one
    std::string bytes;        // of that response

    // The partitions of other nodes may take long.
    int64_t ends_us() const {
      return asked_us + ((cut || catching_up) && !dump ? 10 : 1) * kBackupIdleUs;
    }
  };

  static constexpr size_t kMostAskers = 64;

  void Serve(const NodeStep& step, const BackupRequest& request, Asker* asker);
  // These return false while the request must wait. An error refuses it.
  Result<bool> TakeStep(const NodeStep& step, const BackupRequest& request, Asker* asker);
  Result<bool> MakeCut(const BackupRequest& request, Asker* asker);
  Result<bool> BeginDump(const NodeStep& step, const BackupRequest& request, Asker* asker);
  Result<bool> PassGate(const NodeStep& step, const BackupRequest& request, Asker* asker);
  PartitionDump::IsWanted DatabasesOf(const BackupRequest& request) const;
  // Whether a dump that begins now may have a transaction that others lack.
  bool IsPastCut(const BackupRequest& request, const Asker& asker) const;
  void WatchCommits();
  // Returns whether the comparisons have ended.
  bool CatchUp(const NodeStep& step, Asker* asker);
  bool IsHomeOf(uint32_t partition) const;
  // Returns false while the comparisons run. The error says why the partition cannot begin.
  Result<bool> HasCaughtUp(const NodeStep& step, const BackupRequest& request, Asker* asker);
  Result<bool> MayLackWrites(uint16_t slot, int64_t since_us, BackupTerms terms) const;

  NodeContext* const context_;
  AntiEntropy* const anti_entropy_;
  strict::Databases* const strict_;
  uint64_t doubts_ = 0;
  std::map<std::pair<NodeId, uint64_t>, Asker> askers_;  // by node and backup
};

}  // namespace cartwheel
