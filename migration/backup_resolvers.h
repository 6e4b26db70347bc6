// The resolvers in a backup. Each is an AUX field in the form of cluster/ring/resolvers.h.
#pragma once

#include "base/status.h"
#include "migration/load_commands.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

inline bool IsResolverOfBackup(const RdbEntry& entry) {
  return entry.kind == RdbEntry::Kind::kAux && entry.name == kRdbResolverAux;
}
Result<LoadCommand> ResolverCommand(const RdbEntry& entry, const LoadOptions& options);

}  // namespace cartwheel
