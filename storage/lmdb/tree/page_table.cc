#include "storage/lmdb/tree/page_table.h"

#include <cstring>
#include <string>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNextPageKey = "next_page";

uint32_t ChecksumOfPage(uint64_t number, std::string_view bytes) {
  return static_cast<uint32_t>(Hash64(bytes, number));
}

}  // namespace

PageTable::Key PageTable::KeyOf(const Position& position, uint64_t number, uint32_t checksum) {
  Key key = {};
  EncodePosition(position, key.data());
  number = __builtin_bswap64(number);
  std::memcpy(&key[kPositionBytes], &number, sizeof(number));
  std::memcpy(&key[kNameBytes], &checksum, sizeof(checksum));
  return key;
}

int PageTable::Cursor::Seek(uint64_t number) {
  Key key = KeyOf(position_, number, 0);
  return Move(MDB_SET_RANGE, {key.size(), key.data()});
}

int PageTable::Cursor::Move(MDB_cursor_op move, MDB_val key) {
  MDB_val value = {};
  if (const int error = mdb_cursor_get(cursor_, &key, &value, move); error != 0) return error;
  if (key.mv_size != sizeof(Key)) return kBadPage;
  const char* const found = ViewOf(key).data();
  if (DecodePosition(found) != position_) return MDB_NOTFOUND;
  number_ = __builtin_bswap64(GetFixed64(found + kPositionBytes));
  key_ = ViewOf(key);
  bytes_ = ViewOf(value);
  return 0;
}

std::optional<std::string_view> PageTable::Cursor::Read(std::string* room) const {
  const uint32_t checksum = GetFixed32(&key_[kNameBytes]);
  if (ExpandPage(bytes_, room) && ChecksumOfPage(number_, *room) == checksum) return *room;
  return ChecksumOfPage(number_, bytes_) == checksum ? std::optional(bytes_) : std::nullopt;
}

int PageTable::Open(MDB_txn* txn, MDB_dbi meta, uint64_t* next_page, bool* has_loose) {
  meta_ = meta;
  MDB_stat stat = {};
  int error = mdb_dbi_open(txn, kName, MDB_CREATE, &pages_);
  if (error == 0) error = mdb_dbi_open(txn, kLooseName, MDB_CREATE, &loose_);
  if (error == 0) error = mdb_stat(txn, loose_, &stat);
  *has_loose = stat.ms_entries > 0;
  MDB_val key = ValueOf(kNextPageKey);
  MDB_val value = {};
  if (error == 0) error = mdb_get(txn, meta, &key, &value);
  if (error == 0 && value.mv_size != sizeof(uint64_t)) return kBadPage;
  *next_page = error == 0 ? GetFixed64(ViewOf(value).data()) : 1;
  return error == MDB_NOTFOUND ? 0 : error;
}

int PageTable::Put(MDB_txn* txn, const Position& position, const PageChanges::Page& page,
                   bool compresses) const {
  std::string made;
  if (page.additions != nullptr) {
    const int error = WithBase(txn, position, *page.additions, [&](const Cursor& base) {
      const auto bytes = base.Read(&made);
      made = bytes ? page.additions->AppliedTo(*bytes) : "";
    });
    if (error != 0) return error;
  }
  const std::string_view bytes = page.additions != nullptr ? made : page.bytes();
  // The damage of a base passes to the new page, where a read or the scrub finds it.
  const uint32_t checksum = ChecksumOfPage(page.number, bytes) + (bytes.empty() ? 1 : 0);
  const Key key = KeyOf(position, page.number, checksum);
  return PutRow(txn, pages_, {key.data(), key.size()}, compresses ? CompressPage(bytes) : bytes);
}

template <typename Use>
int PageTable::WithBase(MDB_txn* txn, const Position& position, const Additions& additions,
                        const Use& use) const {
  MDB_cursor* opened = nullptr;
  int error = mdb_cursor_open(txn, pages_, &opened);
  const OwnedCursor closes(opened);
  Cursor cursor(opened, position);
  if (error == 0) error = cursor.Seek(additions.base_page);
  if (error == 0 && cursor.number() == additions.base_page) use(cursor);
  return error == MDB_NOTFOUND ? 0 : error;
}

int PageTable::ReadAhead(MDB_txn* txn, const Position& position,
                         const PageChanges::Page& page) const {
  if (page.additions == nullptr) return 0;
  return WithBase(txn, position, *page.additions,
                  [](const Cursor& base) { PageGuard::AskFor(base.stored()); });
}

int PageTable::PutNextPage(MDB_txn* txn, uint64_t next_page) const {
  std::string value;
  PutFixed64(&value, next_page);
  return PutRow(txn, meta_, kNextPageKey, value);
}

int PageTable::SetLoose(MDB_txn* txn, const Position& position, bool is_loose) const {
  const PositionKey key(position);
  return is_loose ? PutRow(txn, loose_, key.view(), "") : EraseRow(txn, loose_, key.view());
}

int PageTable::Erase(MDB_txn* txn, const Position& position, uint64_t first, uint64_t end,
                     size_t* budget) const {
  MDB_cursor* opened = nullptr;
  int error = mdb_cursor_open(txn, pages_, &opened);
  const OwnedCursor closes(opened);
  Cursor cursor(opened, position);
  for (; error == 0 && first<end&& * budget> 0; --*budget) {
    error = cursor.Seek(first);
    if (error != 0 || cursor.number() >= end) break;
    first = cursor.number() + 1;
    error = EraseRowAt(opened, cursor.key());
  }
  return error == MDB_NOTFOUND ? 0 : error;
}

int PageTable::Replace(MDB_txn* txn, const Position& position, std::string_view old,
                       const PageChanges* changes) const {
  int error = SetLoose(txn, position, true);
  if (changes == nullptr) return error;
  size_t budget = SIZE_MAX;
  // The new record's file would include the pages that a crash has left.
  if (const auto head = PagedHeadOf(old); head && error == 0) {
    error = Erase(txn, position, head->end, changes->first_new, &budget);
  }
  for (const uint64_t page : changes->dead) {
    if (error == 0) error = Erase(txn, position, page, page + 1, &budget);
  }
  return error;
}

}  // namespace cartwheel
