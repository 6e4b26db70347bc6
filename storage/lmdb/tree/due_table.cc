#include "storage/lmdb/tree/due_table.h"

#include <algorithm>
#include <cstring>

#include "base/coding.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

// Raise this when the keys or DueOf change. The table then begins anew. Compressed records keep
// results of DueOf, too (tree_compression.h).
constexpr uint8_t kDueFormat = 3;
constexpr std::string_view kSealKey = "\xff";
constexpr std::string_view kJournalKey = "\xfe";
constexpr std::string_view kCountKey = "\xfd";
constexpr size_t kTimeBytes = 6;
constexpr size_t kChangesPerPart = 48;

std::string_view KeyIn(const DueTable::Change& change) {
  return {change.key.data(), change.key.size()};
}

void EncodeDueKey(DueKind kind, const Due& due, char* key) {
  key[0] = static_cast<char>(kind);
  auto ms = static_cast<uint64_t>(std::clamp<int64_t>(due.at_ms, 0, kLatestDueMs));
  for (size_t i = kTimeBytes; i > 0; --i, ms >>= 8) key[i] = static_cast<char>(ms);
  EncodePosition(due.position, &key[1 + kTimeBytes]);
}

void AppendBigEndian(std::string* out, uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8) out->push_back(static_cast<char>(number >> shift));
}

std::optional<DueTable::State> ReadSeal(std::string_view bytes, uint64_t last_transaction) {
  Reader in(bytes);
  if (in.Byte() != kDueFormat || in.Fixed64() != last_transaction) return std::nullopt;
  DueTable::State state;
  state.swept_flushes = in.Fixed64();
  if (in.rest().size() == kPositionBytes) {
    state.unindexed = DecodePosition(in.Raw(kPositionBytes).data());
  }
  return in.done() ? std::optional(state) : std::nullopt;
}

}  // namespace

int DueTable::Open(MDB_txn* txn, MDB_dbi records, State* state, ExpiryChanges* counts) {
  MDB_val key = ValueOf(kSealKey);
  MDB_val value = {};
  int error = mdb_dbi_open(txn, "due", MDB_CREATE, &table_);
  if (error == 0) error = mdb_get(txn, table_, &key, &value);
  if (error != 0 && error != MDB_NOTFOUND) return error;
  if (const auto sealed = ReadSeal(ViewOf(value), mdb_txn_id(txn) - 1)) {
    *state = *sealed;
    std::string first(kJournalKey);
    std::string_view part;
    error = FindRow(txn, &first, &part);
    state->has_journal = error == 0;
    return error == 0 || error == MDB_NOTFOUND ? ReadCounts(txn, counts) : error;
  }
  MDB_stat stat = {};
  error = mdb_stat(txn, records, &stat);
  if (stat.ms_entries > 0) state->unindexed = Position();
  if (error == 0) error = mdb_drop(txn, table_, 0);
  return error == 0 ? Seal(txn, *state) : error;
}

void DueTable::NoteChanges(const Position& position, const DueTimes& before, const DueTimes& after,
                           std::vector<Change>* changes) {
  for (const DueKind kind : kDueKinds) {
    for (const bool adds : {false, true}) {
      const int64_t at_ms = adds ? after[kind] : before[kind];
      if (at_ms == kNotDue || before[kind] == after[kind]) continue;
      Change& change = changes->emplace_back();
      EncodeDueKey(kind, {at_ms, position}, change.key.data());
      change.adds = static_cast<char>(adds);
    }
  }
}

void DueTable::Sort(std::vector<Change>* changes) { std::ranges::stable_sort(*changes, {}, KeyIn); }

int DueTable::Apply(MDB_txn* txn, std::span<const Change> changes) const {
  WrittenTable table(txn, table_);
  for (const Change& change : changes) {
    const std::string_view key = KeyIn(change);
    const int error = change.adds != 0 ? table.Put(key, "") : table.Erase(key);
    if (error != 0) return error;
  }
  return 0;
}

// Each part fits into a leaf. Larger ones would need runs of free pages, which a busy file lacks.
int DueTable::AddToJournal(MDB_txn* txn, std::span<const Change> changes) const {
  for (uint64_t part = 0; !changes.empty(); ++part) {
    const size_t count = std::min(changes.size(), kChangesPerPart);
    std::string bytes(kJournalKey);
    AppendBigEndian(&bytes, mdb_txn_id(txn));
    AppendBigEndian(&bytes, part);
    const std::string_view row(reinterpret_cast<const char*>(changes.data()),
                               count * sizeof(Change));
    if (const int error = PutRow(txn, table_, bytes, row); error != 0) return error;
    changes = changes.subspan(count);
  }
  return 0;
}

int DueTable::FindRow(MDB_txn* txn, std::string* key, std::string_view* row) const {
  MDB_cursor* cursor = nullptr;
  if (const int error = mdb_cursor_open(txn, table_, &cursor); error != 0) return error;
  MDB_val found = ValueOf(*key);
  MDB_val value = {};
  const int error = mdb_cursor_get(cursor, &found, &value, MDB_SET_RANGE);
  mdb_cursor_close(cursor);
  if (error != 0) return error;
  if (!ViewOf(found).starts_with(key->front())) return MDB_NOTFOUND;
  *key = ViewOf(found);
  *row = ViewOf(value);
  return 0;
}

int DueTable::ReadJournal(MDB_txn* txn, std::vector<Change>* changes) const {
  std::string_view part;
  int error = 0;
  for (std::string key(kJournalKey); (error = FindRow(txn, &key, &part)) == 0; key += '\0') {
    for (; part.size() >= sizeof(Change); part.remove_prefix(sizeof(Change))) {
      std::memcpy(&changes->emplace_back(), part.data(), sizeof(Change));
    }
  }
  Sort(changes);
  return error == MDB_NOTFOUND ? 0 : error;
}

int DueTable::DropJournal(MDB_txn* txn) const {
  std::string_view part;
  for (std::string bytes(kJournalKey);;) {
    int error = FindRow(txn, &bytes, &part);
    if (error == 0) error = EraseRow(txn, table_, bytes);
    if (error != 0) return error == MDB_NOTFOUND ? 0 : error;
  }
}

int DueTable::ReadCounts(MDB_txn* txn, ExpiryChanges* counts) const {
  std::string_view row;
  int error = 0;
  for (std::string key(kCountKey); (error = FindRow(txn, &key, &row)) == 0; key += '\0') {
    const uint64_t place = __builtin_bswap64(Reader(std::string_view(key).substr(1)).Fixed64());
    (*counts)[{place >> 16, place % kSlotCount}] = static_cast<int32_t>(Reader(row).Fixed32());
  }
  return error == MDB_NOTFOUND ? 0 : error;
}

int DueTable::AddToCounts(MDB_txn* txn, const ExpiryChanges& changes) const {
  WrittenTable table(txn, table_);
  for (const auto& [place, change] : changes) {
    if (change == 0) continue;
    std::string name(kCountKey);
    AppendBigEndian(&name, uint64_t{place.first} << 16 | place.second);
    MDB_val value = {};
    int error = table.Get(name, &value);
    if (error != 0 && error != MDB_NOTFOUND) return error;
    const auto count = static_cast<uint32_t>(Reader(ViewOf(value)).Fixed32() + change);
    std::string row;
    PutFixed32(&row, count);
    error = count == 0 ? table.Erase(name) : table.Put(name, row);
    if (error != 0) return error;
  }
  return 0;
}

int DueTable::Seal(MDB_txn* txn, const State& state) const {
  std::string bytes(1, kDueFormat);
  PutFixed64(&bytes, mdb_txn_id(txn));
  PutFixed64(&bytes, state.swept_flushes);
  if (state.unindexed) bytes.append(PositionKey(*state.unindexed).bytes, kPositionBytes);
  return PutRow(txn, table_, kSealKey, bytes);
}

std::string DueTable::KeyOf(DueKind kind, const Due& due) {
  std::string key(1 + kTimeBytes + kPositionBytes, '\0');
  EncodeDueKey(kind, due, key.data());
  return key;
}

std::optional<Due> DueTable::EntryOf(DueKind kind, std::string_view key) {
  if (key.size() != 1 + kTimeBytes + kPositionBytes || key[0] != static_cast<char>(kind)) {
    return std::nullopt;
  }
  Due due{0, DecodePosition(&key[1 + kTimeBytes])};
  for (const char byte : key.substr(1, kTimeBytes)) {
    due.at_ms = due.at_ms << 8 | static_cast<uint8_t>(byte);
  }
  return IsHint(due.position) ? std::nullopt : std::optional(due);
}

}  // namespace cartwheel
