#include "migration/rdb_contents.h"

#include <fmt/format.h>

#include <utility>

#include "base/decimal.h"
#include "migration/backup_resolvers.h"
#include "migration/search_indexes.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

uint64_t RdbContents::CountKeys() const {
  uint64_t count = 0;
  for (const auto& [db, keys_of_db] : keys) count += keys_of_db;
  return count;
}

Result<RdbContents> CheckContents(RdbSource source, std::optional<uint32_t> only_db,
                                  const std::function<Result<void>(uint64_t)>& on_offset,
                                  const LoadOptions& load) {
  RdbContents contents;
  const auto note = [&](const RdbEntry& entry, uint64_t offset) -> Result<void> {
    if (entry.kind == RdbEntry::Kind::kAux && entry.name == "repl-stream-db") {
      contents.stream_db = static_cast<uint32_t>(ParseUnsigned(entry.text).value_or(0));
    } else if (entry.kind == RdbEntry::Kind::kAux && entry.name == kRdbWriterAux) {
      contents.is_backup = true;
    } else if (IsIndexOfBackup(entry) || IsResolverOfBackup(entry)) {
      const auto index =
          IsIndexOfBackup(entry) ? IndexCommand(entry) : ResolverCommand(entry, load);
      if (!index) return std::unexpected(index.error());
      // The ring must have its database, even if that has no key.
      if (only_db.value_or(index->db) == index->db) contents.keys.try_emplace(index->db);
    } else if (entry.kind == RdbEntry::Kind::kKey && only_db.value_or(entry.db) == entry.db) {
      if (const auto what = WhyUnknown(entry);
          what && !load.skips_unknown && IsChosen(entry, load)) {
        return Error(ErrorCode::kInvalid,
                     fmt::format("Cartwheel cannot load {}, which has {}; `cartwheelctl import "
                                 "--skip-unknown` leaves such keys out",
                                 DescribeKey(entry.db, entry.name), *what));
      }
      if (entry.part.is_first) ++contents.keys[entry.db];
      contents.deadlines =
          contents.deadlines.With({entry.expires_at_ms != 0, entry.part.has_deadlines});
    }
    return on_offset ? on_offset(offset) : Result<void>();
  };
  return CheckRdb(std::move(source), note, LimitsOf(load)).transform([&contents](uint64_t bytes) {
    contents.bytes = bytes;
    return contents;
  });
}

}  // namespace cartwheel
