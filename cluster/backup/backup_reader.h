// BackupReader: makes the RDB file of a backup for a client of this node. It asks the homes for one
// partition after another, and reads only while the client waits for bytes. So a slow client slows
// the backup down, and nothing piles up. See docs/internals/backup.md.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/client_op.h"
#include "cluster/backup/backup_source.h"
#include "cluster/backup/forced_plan.h"
#include "cluster/shared/node_context.h"
#include "values/rdb/rdb_framing.h"

namespace cartwheel {

// The AUX fields of an RDB file that name the resolvers.
std::string ResolverEntries(const Resolvers& resolvers);

class BackupReader {
 public:
  BackupReader(NodeContext* context, BackupSource* source) : context_(context), source_(source) {}

  void Start(const NodeStep& step, uint64_t client, const BackupOperation& operation);
  void OnResponse(const NodeStep& step, NodeId from, const BackupResponse& response);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  struct Backup {
    BackupOperation form;
    uint64_t layout_epoch = 0;       // at its start
    std::optional<uint64_t> client;  // that waits for bytes
    int64_t client_us = 0;           // when a client last asked

    BackupRequest request;     // the next one, or the one that is under way
    NodeId home = 0;           // of the request
    bool is_asking = false;    // the request is under way
    int64_t due_us = 0;        // when to send the request, or to send it again
    uint64_t work = 0;         // of the homes, since the last pause
    int64_t trouble_us = 0;    // spent on refusals and silence, since the last bytes
    std::vector<NodeId> full;  // they have refused this partition for lack of room
    uint32_t partitions_behind = 0;
    bool is_behind = false;          // the request's partition, so far
    std::optional<ForcedPlan> plan;  // exactly if the request is forced
    std::vector<NodeId> to_step;     // they have yet to take the request's step

    RdbFraming framing;
    bool has_deadlines = false;
    bool has_unresolved = false;
    BackupAnswer answer;  // as far as it is known
    uint64_t after = 0;   // the storage sequence that it waits for
    std::optional<Status> failure;
  };
  using Backups = std::map<uint64_t, Backup>;

  static constexpr size_t kMostBackups = 16;

  Result<Backups::iterator> Begin(const NodeStep& step, const BackupOperation& operation);
  // Asks and answers as far as the time allows. It may erase the backup.
  void GoOn(const NodeStep& step, Backups::iterator at);
  // Chooses the node that gives the partition, and the terms of the request. With FORCE, the node
  // is 0 if no replica is in reach.
  void ChooseSource(Backup* backup) const;
  void BeginStep(BackupStep step, Backup* backup) const;
  void TakeStep(const BackupResponse& response, Backup* backup) const;
  void Ask(const NodeStep& step, Backup* backup);
  void Take(const NodeStep& step, const BackupResponse& response, Backup* backup);
  // The file has all keys of the request that it will get.
  static void EndPart(bool is_behind, Backup* backup);
  void NoteTrouble(int64_t us, std::string_view reason, Backup* backup) const;
  void Fail(std::string_view reason, Backup* backup) const;
  bool IsComplete(const Backup& backup) const;
  void Forget(const NodeStep& step, Backups::iterator at);

  NodeContext* const context_;
  BackupSource* const source_;
  Backups backups_;
};

}  // namespace cartwheel
