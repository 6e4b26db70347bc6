#include "storage/lmdb/tree/leaf_row.h"

#include "base/coding.h"

namespace cartwheel {

void LeafRow::Replace(const Position& position, const RecordHead& before, const RecordHead& after) {
  sums[position.high >> 60] += after.version_hash - before.version_hash;
  records += static_cast<uint64_t>(after.present) - static_cast<uint64_t>(before.present);
  // If the count is 0 already, the record is damaged.
  if (before.has_value && counts[before.db] != 0) --counts[before.db];
  if (after.has_value) ++counts[after.db];
}

std::string EncodeRow(const LeafRow& row) {
  std::string out(1, row.has_fine ? 1 : 0);
  for (const uint64_t sum : row.sums) PutFixed64(&out, sum);
  PutVarint(&out, row.records);
  for (const auto& [db, count] : row.counts) {
    if (count == 0) continue;
    PutVarint(&out, db);
    PutVarint(&out, count);
  }
  return out;
}

std::string EncodeFineSums(const FineSums& sums) {
  std::string out;
  for (const uint64_t sum : sums) PutFixed64(&out, sum);
  return out;
}

bool DecodeFineSums(std::string_view bytes, FineSums* sums) {
  Reader reader(bytes);
  for (uint64_t& sum : *sums) sum = reader.Fixed64();
  return reader.ok() && reader.done();
}

bool DecodeRow(std::string_view bytes, LeafRow* row) {
  Reader reader(bytes);
  row->has_fine = reader.Byte() != 0;
  for (uint64_t& sum : row->sums) sum = reader.Fixed64();
  row->records = reader.Varint();
  while (reader.ok() && !reader.rest().empty()) {
    const uint64_t db = reader.Varint();
    if (db > UINT32_MAX) return false;
    row->counts[static_cast<uint32_t>(db)] = reader.Varint();
  }
  return reader.ok();
}

}  // namespace cartwheel
