#include "ctl/copying/fetch_backup.h"

#include <utility>
#include <vector>

#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// The elements of DYN.BACKUP's reply.
enum BackupField : uint8_t {
  kId,
  kBytes,
  kKeys,
  kPartitionsDone,
  kPartitions,
  kSignature,
  kBehind,
  kUnresolved
};

}  // namespace

Result<Fetched> FetchBackup(Connection* node, RdbFamily family, bool forces,
                            const OnBackupBytes& take, Progress* progress) {
  std::vector<std::string_view> begin = {"DYN.BACKUP", "BEGIN",
                                         family == RdbFamily::kValkey ? "VALKEY" : "REDIS"};
  if (forces) begin.emplace_back("FORCE");
  uint64_t keys = 0;
  uint64_t bytes = 0;
  for (Result<Reply> part = node->Call(begin);;) {
    if (!part) return std::unexpected(part.error());
    std::vector<Reply>& fields = part->elements;
    if (fields.size() <= kUnresolved) return Error(ErrorCode::kInvalid, "the node's reply is bad");
    const std::string id = std::to_string(fields[kId].integer);
    const std::string& signature = fields[kSignature].text;
    keys += static_cast<uint64_t>(fields[kKeys].integer);
    bytes += fields[kBytes].text.size();
    const Result<void> taken =
        StopRequested() ? Interrupted() : take(std::move(fields[kBytes].text), signature);
    if (!taken) {
      (void)node->Call({"DYN.BACKUP", "END", id});  // or else the node ends it after a minute
      return std::unexpected(taken.error());
    }
    if (!signature.empty()) {
      return Fetched{keys, static_cast<uint64_t>(fields[kBehind].integer),
                     fields[kUnresolved].integer != 0};
    }
    progress->Update(keys, bytes);
    part = node->Call({"DYN.BACKUP", "NEXT", id});
  }
}

}  // namespace cartwheel::ctl
