#include "storage/lmdb/tree/plain_table.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/coding.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr std::string_view kPlainKey = "plain";

struct PlainRow {
  int64_t written_s = 0;
  uint64_t bytes = 0;
};

// A missing row gives zeros.
PlainRow PlainRowOf(const MDB_val& value) {
  Reader in(ViewOf(value));
  return {static_cast<int64_t>(in.Fixed64()), in.Fixed64()};
}

std::string PlainKeyOf(const Tree::RowName& name) {
  const PageTable::Key key = PageTable::KeyOf(name.position, name.page, 0);
  return std::string(kPlainKey).append(key.data(), PageTable::kNameBytes);
}

Tree::RowName NameInPlainKey(std::string_view key) {
  key.remove_prefix(kPlainKey.size());
  return {DecodePosition(key.data()), __builtin_bswap64(GetFixed64(&key[kPositionBytes]))};
}

int64_t WallSeconds() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::seconds(1);
}

// A time far ahead is that of a wrong clock.
bool HasRested(int64_t written_s, int64_t now_s, std::chrono::seconds rest_time) {
  return written_s <= now_s - rest_time.count() || written_s >= now_s + rest_time.count();
}

// Under a PageGuard. Looks at the next rows from `first` on. Returns where it has stopped, unless
// that is the end.
std::optional<Tree::RowName> FindRested(MDB_cursor* cursor, const Tree::RowName& first,
                                        std::chrono::seconds rest_time,
                                        std::vector<Tree::RowName>* rested) {
  constexpr size_t kMostLookedAt = 65'536;
  constexpr uint64_t kMostBytes = 1 << 20;
  const int64_t now_s = WallSeconds();
  const std::string name = PlainKeyOf(first);
  MDB_val key = ValueOf(name);
  MDB_val value = {};
  uint64_t bytes = 0;
  for (size_t i = 0; mdb_cursor_get(cursor, &key, &value, i == 0 ? MDB_SET_RANGE : MDB_NEXT) == 0;
       ++i) {
    if (key.mv_size != name.size() || !ViewOf(key).starts_with(kPlainKey)) break;
    if (i == kMostLookedAt || bytes >= kMostBytes) return NameInPlainKey(ViewOf(key));
    const PlainRow row = PlainRowOf(value);
    if (!HasRested(row.written_s, now_s, rest_time)) continue;
    rested->push_back(NameInPlainKey(ViewOf(key)));
    bytes += row.bytes;
  }
  return std::nullopt;
}

struct StoredRow {
  MDB_dbi table = 0;
  std::string key;
  std::string value;
};

// Under a PageGuard. `cursor` is of the row's table. Adds the row's compressed form to *rows, if
// the row exists and shrinks.
void CompressRow(MDB_cursor* cursor, const Tree::RowName& name, std::vector<StoredRow>* rows) {
  const PageTable::Key bytes = PageTable::KeyOf(name.position, name.page, 0);
  const std::string_view prefix(bytes.data(),
                                name.page == 0 ? kPositionBytes : PageTable::kNameBytes);
  MDB_val key = ValueOf(prefix);
  MDB_val value = {};
  if (mdb_cursor_get(cursor, &key, &value, MDB_SET_RANGE) != 0) return;
  if (!ViewOf(key).starts_with(prefix) || value.mv_size > kMostCompressedBytes) return;
  TouchAll(ViewOf(value));
  const std::string_view stored = (name.page == 0 ? CompressRecord : CompressPage)(ViewOf(value));
  if (stored.size() < value.mv_size)
    rows->push_back({mdb_cursor_dbi(cursor), std::string(ViewOf(key)), std::string(stored)});
}

}  // namespace

PlainTable::PlainTable(MDB_txn* txn, MDB_dbi meta, std::chrono::seconds rest_time)
    : txn_(txn), rows_(txn, meta), rest_time_(rest_time), now_s_(WallSeconds()) {}

// LMDB's file does not shrink when a record does. So only a small part of it may be plain.
int PlainTable::Begin() {
  constexpr uint64_t kLeastRoomBytes = 8 << 20;
  constexpr uint64_t kFilePerRoom = 32;
  MDB_envinfo info = {};
  MDB_stat stat = {};
  mdb_env_info(mdb_txn_env(txn_), &info);
  mdb_env_stat(mdb_txn_env(txn_), &stat);
  most_bytes_ = std::max(kLeastRoomBytes, info.me_last_pgno * stat.ms_psize / kFilePerRoom);
  MDB_val value = {};
  const int error = rows_.Get(kPlainKey, &value);
  stored_bytes_ = bytes_ = Reader(ViewOf(value)).Fixed64();
  return error == MDB_NOTFOUND ? 0 : error;
}

bool PlainTable::HasChangedLately(const ReplacedRecord& old) const {
  return !HasRested(old.written_s(), now_s_, rest_time_);
}

int PlainTable::TryToAdd(const Tree::RowName& name, size_t bytes, bool* stays_plain) {
  const std::string key = PlainKeyOf(name);
  MDB_val value = {};
  const int error = rows_.Get(key, &value);
  if (error != 0 && error != MDB_NOTFOUND) return error;
  const uint64_t sum = bytes_ - std::min(bytes_, PlainRowOf(value).bytes) + bytes;
  *stays_plain = sum <= most_bytes_;
  if (!*stays_plain) return 0;
  bytes_ = sum;
  std::string row;
  PutFixed64(&row, static_cast<uint64_t>(now_s_));
  PutFixed64(&row, bytes);
  return rows_.Put(key, row);
}

int PlainTable::Forget(const Tree::RowName& name) {
  const std::string key = PlainKeyOf(name);
  MDB_val value = {};
  if (rows_.Get(key, &value) == 0) bytes_ -= std::min(bytes_, PlainRowOf(value).bytes);
  return rows_.Erase(key);
}

int PlainTable::Finish() {
  if (bytes_ == stored_bytes_) return 0;
  std::string row;
  PutFixed64(&row, bytes_);
  return bytes_ == 0 ? rows_.Erase(kPlainKey) : rows_.Put(kPlainKey, row);
}

// It passes over rows that it cannot read. The scrub reports those.
Result<bool> Tree::CompressRested(std::chrono::seconds rest_time, RowName* from) {
  Handles& tree = *handles_;
  if (!tree.compresses()) return false;
  std::vector<RowName> rested;
  std::optional<RowName> next;
  (void)tree.WithCursor(tree.meta, [&](MDB_cursor* cursor) {
    (void)PageGuard::Run([&] { next = FindRested(cursor, *from, rest_time, &rested); });
  });
  *from = next.value_or(RowName());
  if (rested.empty()) return next.has_value();
  std::vector<StoredRow> rows;
  for (const RowName& name : rested) {
    (void)tree.WithCursor(name.page == 0 ? tree.data : tree.pages.pages(), [&](MDB_cursor* cursor) {
      (void)PageGuard::Run([&] { CompressRow(cursor, name, &rows); });
    });
  }
  const auto outcome = tree.WriteBeside(tree.due_state, [&](MDB_txn* txn) {
    PlainTable plain(txn, tree.meta, rest_time);
    int error = plain.Begin();
    for (const StoredRow& row : rows) {
      if (error == 0) error = PutRow(txn, row.table, row.key, row.value);
    }
    for (const RowName& name : rested) {
      if (error == 0) error = plain.Forget(name);
    }
    return error == 0 ? plain.Finish() : error;
  });
  return outcome.transform([&](BatchOutcome end) { return end == BatchOutcome::kDone && next; });
}

}  // namespace cartwheel
