#include "cluster/quorum/writes/tombstone.h"

#include <utility>

#include "storage/collection/roots.h"

namespace cartwheel {

NewVersion TombstoneOver(const Replica& replica, const Object& deleted, bool is_of_cache) {
  auto sparing = is_of_cache ? std::nullopt : SparingContextOf(deleted);
  NewVersion version;
  version.plain = !sparing;
  version.kind = Kind::kTombstone;
  version.replaces = ReplacedWith(deleted);
  version.cuts = replica.CutsOver(deleted);
  if (sparing) {
    version.context = *std::move(sparing);
  } else {
    version.context = deleted.context;
    AddMissingCauses(deleted, &version.context);
  }
  return version;
}

std::optional<NewVersion> TombstoneOverCell(const Replica& replica, std::string_view cell) {
  Object deleted;
  if (!DecodeObject(cell, &deleted) || deleted.elements) return std::nullopt;
  return TombstoneOver(replica, deleted, replica.is_cache());
}

}  // namespace cartwheel
