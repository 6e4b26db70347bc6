#include "cluster/ring/strict_table.h"

#include "cluster/api/strict.h"

namespace cartwheel {

void EncodeStrictTable(const StrictTable& table, std::string* out) {
  PutVarint(out, table.size());
  for (const auto& [db, entry] : table) {
    PutVarint(out, db);
    PutVarint(out, static_cast<uint64_t>(entry.mode));
    PutFixed64(out, entry.life);
    PutVarint(out, entry.flushed);
    PutVarint(out, static_cast<uint64_t>(entry.forced_ms));
  }
}

bool DecodeStrictTable(Reader* in, StrictTable* table) {
  const uint64_t count = in->Varint();
  if (count > kMostStrictDatabases) return false;
  for (uint64_t i = 0; i < count; ++i) {
    const uint64_t db = in->Varint();
    const uint64_t mode = in->Varint();
    const bool in_order = table->empty() || table->rbegin()->first < db;
    const bool is_known = mode != 0 && mode <= static_cast<uint64_t>(StrictMode::kDraining);
    if (!in_order || !is_known || db >= kSelectableDatabases) return false;
    const StrictEntry entry{static_cast<StrictMode>(mode), in->Fixed64(), in->Varint(),
                            static_cast<int64_t>(in->Varint())};
    if (entry.forced_ms < 0) return false;
    table->emplace(static_cast<uint32_t>(db), entry);
  }
  return in->ok();
}

}  // namespace cartwheel
