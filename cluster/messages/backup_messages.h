// The messages of a backup (cluster/backup/).
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/frame.h"

namespace cartwheel {

// When a node gives a partition.
enum class BackupTerms : uint8_t {
  kUnnamed = 0,     // no request has these
  kWithRoom = 1,    // as its home, unless it is full
  kStandIn = 2,     // in place of a full home, unless it is full
  kEvenIfFull = 3,  // as its home: no live replica has room
};

// What a request asks for. All but kAll belong to a backup with FORCE.
enum class BackupScope : uint8_t {
  kAll = 0,
  kNotStrict = 1,  // the keys of the databases that are not strict in the request's epoch
  kRank = 2,       // no keys, but the rank of the copy of `db` (cluster/strict/snapshot_gate.h)
  kCopy = 3,       // the keys of the strict database `db`
};

// Before the first dump, all nodes take the other steps in their order (cluster/backup/cut.h).
enum class BackupStep : uint8_t { kDump = 0, kCatchUp = 1, kPause = 2, kCut = 3, kResume = 4 };

// Asks the home of a partition for the next bytes of its keys, as entries of an RDB file.
struct BackupRequest {
  static constexpr uint8_t kType = 140;
  uint64_t backup = 0;
  uint64_t epoch = 0;
  uint64_t number = 0;  // rises with each answer. A repeated request gets the same answer.
  uint32_t partition = 0;
  uint64_t offset = 0;  // the bytes of the partition that the asker has
  bool for_valkey = false;
  bool ends = false;  // the backup is given up; no answer follows
  BackupTerms terms = BackupTerms::kUnnamed;
  BackupScope scope = BackupScope::kAll;
  uint32_t db = 0;
  BackupStep step = BackupStep::kDump;

  bool is_forced() const { return scope != BackupScope::kAll; }
  bool is_of_one_database() const { return scope >= BackupScope::kRank; }
};

enum class BackupStatus : uint8_t {
  kGoesOn = 0,
  kDone = 1,     // these are the partition's last bytes
  kRefused = 2,  // the partition cannot begin here just now
  kFailed = 3,
};
struct BackupResponse {
  static constexpr uint8_t kType = 141;
  uint64_t backup = 0;
  uint64_t number = 0;
  BackupStatus status = BackupStatus::kGoesOn;
  bool has_deadlines = false;   // of hash fields, anywhere in the partition so far
  uint32_t keys = 0;            // that begin in these bytes
  uint32_t work = 0;            // that the answer took (base/work_meter.h)
  std::string_view bytes = {};  // or the reason of a refusal or a failure
  bool is_behind = false;       // with kDone: the partition may lack acknowledged writes
  bool is_full = false;         // with kRefused: the asker should try another replica
  bool has_unresolved = false;  // a resolver has failed in the partition
};

}  // namespace cartwheel
