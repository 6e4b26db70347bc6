#include "cluster/programs/in_place/copies.h"

#include <utility>

#include "base/check.h"
#include "storage/shown.h"

namespace cartwheel {

void Copies::Fill(const Position& position, StoredVersion&& version, Workspace::Entry* entry) {
  CHECK(entry->number == sources.size());
  sources.push_back({position,
                     {version.hash, version.sequence, version.record_bytes},
                     version.mark,
                     entry->view.flushed_before});
  entry->object = std::move(version.object);
  entry->joined.clear();
  if (!IsUnited(entry->object) || entry->sibling_state) entry->Unite();
}

bool AwaitRecord(DiskReads* disk, const Position& position, uint64_t slice_work, WorkMeter* meter) {
  const uint64_t ticket = disk->ReadAhead({Stretch::Of(position, Reach::kAll)}, ReadFor::kRequest);
  while (ticket != 0 && !meter->stopped() && !disk->HasRead(ticket)) meter->Spend(slice_work);
  return !meter->stopped();
}

}  // namespace cartwheel
