#include "storage/lmdb/tree/tree.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"
#include "base/coding.h"
#include "storage/later_release.h"
#include "storage/lmdb/posix_file.h"
#include "storage/lmdb/slow_syncs.h"
#include "storage/lmdb/tree/leaf_row.h"
#include "storage/lmdb/tree/page_guard.h"
#include "storage/lmdb/tree/tree_handles.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

// LMDB maps its lock file and writes to it. Without disk space for the file, a signal would end the
// process.
Result<void> ReserveLockFile(const std::string& path) {
  constexpr uint64_t kLockBytes = 16 << 10;  // more than its 126 readers need
  struct stat info;
  if (::stat(path.c_str(), &info) == 0 && info.st_size > 0) return {};
  const auto file = PosixFileSystem()->Open(path, OpenMode::kCreate);
  if (!file) return std::unexpected(file.error());
  return (*file)->Allocate(kLockBytes);
}

// Under a PageGuard. The map would read the pages one by one, so many are asked for at once.
void ReadPages(std::string_view bytes, size_t at_once_from = size_t{1} << 20) {
  if (bytes.size() >= at_once_from) PageGuard::ReadAhead(bytes);
  PageGuard::Touch(bytes);
}

// The same, without the pieces of a large record.
void ReadFirstPages(std::string_view image) { ReadPages(PartWithin(image, Reach::kOutline)); }

// Under a PageGuard.
size_t ReadPiece(std::string_view image, size_t index) {
  if (!HasOutline(image)) return 0;
  const auto record = ParseRecord(image);
  if (!record || index >= record->CountPieces()) return 0;
  ReadPages(record->Piece(index));
  return record->Piece(index).size();
}

// Returns false if the key and value are no row of leaves (storage/lmdb/tree/leaf_row.h).
bool LoadRow(std::string_view key, std::string_view value, LeafTable* leaves) {
  const auto number = [key](size_t at) {
    return static_cast<uint32_t>(static_cast<uint8_t>(key[at]) << 8 |
                                 static_cast<uint8_t>(key[at + 1]));
  };
  if ((key.size() != 2 && key.size() != 4) || number(0) >= kSlotCount) return false;
  const auto slot = static_cast<uint16_t>(number(0));
  if (key.size() == 4) {
    FineSums sums;
    const uint32_t first = number(2) * kFineGroup;
    if (first >= kFineLeavesPerSlot || !DecodeFineSums(value, &sums)) return false;
    for (uint32_t i = 0; i < kFineGroup; ++i) leaves->SetFineSum(slot, first + i, sums[i]);
    return true;
  }
  LeafRow row;
  if (!DecodeRow(value, &row)) return false;
  for (uint32_t bucket = 0; bucket < kBucketsPerSlot; ++bucket) {
    leaves->SetSum(slot * kBucketsPerSlot + bucket, row.sums[bucket]);
  }
  leaves->SetRecords(slot, row.records);
  for (const auto& [db, count] : row.counts) leaves->SetCount(db, slot, count);
  return true;
}

// Counts the pages from `first` on that LMDB lists as free. Each row of its table 0 has a count,
// and that many numbers of pages.
uint64_t CountFreePages(MDB_env* env, uint64_t first) {
  MDB_txn* txn = nullptr;
  if (mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn) != 0) return 0;
  MDB_cursor* cursor = nullptr;
  uint64_t count = 0;
  const int end = Guarded([&] {
    MDB_val key;
    MDB_val row;
    int error = mdb_cursor_open(txn, 0, &cursor);
    while (error == 0 && (error = mdb_cursor_get(cursor, &key, &row, MDB_NEXT)) == 0) {
      Reader in(ViewOf(row));
      for (uint64_t left = in.Fixed64(); left > 0 && in.ok(); --left)
        count += in.Fixed64() >= first ? 1 : 0;
    }
    return error;
  });
  mdb_cursor_close(cursor);
  mdb_txn_abort(txn);
  return end == MDB_NOTFOUND ? count : 0;
}

}  // namespace

int ComparePositions(const MDB_val* a, const MDB_val* b) {
  const auto* left = static_cast<const char*>(a->mv_data);
  const auto* right = static_cast<const char*>(b->mv_data);
  const auto part = [](const char* bytes, size_t at) {
    uint64_t word;
    std::memcpy(&word, bytes + at, sizeof(word));
    return __builtin_bswap64(word);
  };
  // The third word overlaps the second. The repeated bytes are already known to be equal.
  for (const size_t at : {size_t{0}, size_t{8}, kPositionBytes - sizeof(uint64_t)}) {
    const uint64_t x = part(left, at);
    const uint64_t y = part(right, at);
    if (x != y) return x < y ? -1 : 1;
  }
  return 0;
}

void TouchAll(std::string_view bytes) {
  // These pages are probably on the disk, so asking pays for a few already.
  constexpr size_t kFewPagesBytes = 8 << 10;
  ReadPages(bytes, kFewPagesBytes);
}

int OpenTreeEnvironment(const std::string& path, uint64_t map_bytes, MDB_env** env) {
  constexpr MDB_dbi kMostTables = 8;
  if (const int error = mdb_env_create(env); error != 0) return error;
  mdb_env_set_mapsize(*env, map_bytes);
  mdb_env_set_maxdbs(*env, kMostTables);
  GuardPages(*env);
  // NOTLS ties the read transaction to its handle. We set NORDAHEAD because reads come in hash
  // order.
  return mdb_env_open(*env, path.c_str(), MDB_NOSUBDIR | MDB_NOTLS | MDB_NORDAHEAD, 0600);
}

std::unexpected<Status> TreeError(const std::string& path, const char* action, int error) {
  ErrorCode code = ErrorCode::kIo;
  if (error == ENOSPC || error == EDQUOT) code = ErrorCode::kFull;
  if (error == MDB_INVALID || error == MDB_CORRUPTED || error == MDB_PAGE_NOTFOUND ||
      error == MDB_PANIC || error == MDB_VERSION_MISMATCH) {
    code = ErrorCode::kCorrupt;
  }
  return Error(code, path + ": " + action + ": " + mdb_strerror(error));
}

void GuardPages(MDB_env* env) {
  PageGuard::Install();
  mdb_env_set_assert(env, [](MDB_env*, const char*) { PageGuard::Fault(); });
}

Result<void> CheckLength(MDB_env* env, const std::string& path, uint64_t file_bytes) {
  MDB_envinfo env_info;
  MDB_stat env_stat;
  mdb_env_info(env, &env_info);
  mdb_env_stat(env, &env_stat);
  const uint64_t wanted = env_info.me_last_pgno + 1;
  const uint64_t pages = file_bytes / env_stat.ms_psize;
  // LMDB does not write a page that a transaction has taken and freed again, even the last one.
  if (wanted <= pages || CountFreePages(env, pages) == wanted - pages) return {};
  return Error(ErrorCode::kCorrupt,
               path + ": is cut short at offset " + std::to_string(file_bytes));
}

Result<void> CheckNotLater(const std::string& path, uint64_t format) {
  const uint64_t layout = LayoutOfFormat(format);
  const uint64_t records = format >> 8;
  if (layout > kTreeLayout) return LaterRelease(path, "layout", layout, kTreeLayout);
  if (records > kRecordVersion) return LaterRelease(path, "record format", records, kRecordVersion);
  return {};
}

std::unexpected<Status> Tree::Handles::Fail(const char* action, int error) const {
  return TreeError(path, action, error);
}

Result<void> Tree::Handles::OpenEnvironment(uint64_t map_bytes) {
  struct stat info;
  const bool exists = ::stat(path.c_str(), &info) == 0;
  // A symbolic link to a disk that is not mounted must stay.
  const bool is_missing = !exists && ::lstat(path.c_str(), &info) != 0 && errno == ENOENT;
  made_new = !exists || info.st_size == 0;
  if (auto done = ReserveLockFile(path + "-lock"); !done) return done;
  const uint64_t file_bytes = exists ? static_cast<uint64_t>(info.st_size) : 0;
  while (map_bytes < 2 * file_bytes) map_bytes *= 2;
  TreeCopy::RemoveBeside(path);
  if (const int error = OpenTreeEnvironment(path, map_bytes, &env); error != 0) {
    // A full disk cuts a new file short. The next start would take that for damage.
    if (is_missing) ::unlink(path.c_str());
    return Fail("cannot open", error);
  }
  page_bytes = SearchablePageBytes(env);
  return made_new ? Result<void>() : CheckLength(env, path, file_bytes);
}

Result<void> Tree::Handles::OpenDatabases() {
  MDB_txn* txn = nullptr;
  int error = mdb_txn_begin(env, nullptr, 0, &txn);
  if (error != 0) return Fail("cannot open", error);
  MDB_val key = ValueOf(kTreeFormatKey);
  MDB_val value;
  error = Guarded([&] {
    int opened = mdb_dbi_open(txn, "data", MDB_CREATE, &data);
    if (opened == 0) opened = mdb_set_compare(txn, data, ComparePositions);
    if (opened == 0) opened = mdb_dbi_open(txn, "hints", MDB_CREATE, &hints);
    if (opened == 0) opened = mdb_set_compare(txn, hints, ComparePositions);
    if (opened == 0) opened = mdb_dbi_open(txn, "leaves", MDB_CREATE, &leaves);
    if (opened == 0) opened = mdb_dbi_open(txn, "meta", MDB_CREATE, &meta);
    if (opened == 0) opened = mdb_get(txn, meta, &key, &value);
    return opened;
  });
  if (error == MDB_NOTFOUND) {
    std::string format;
    PutFixed64(&format, TreeFormat(layout));
    value = ValueOf(format);
    error = mdb_put(txn, meta, &key, &value, 0);
  } else if (error == 0) {
    const uint64_t format = value.mv_size == 8 ? GetFixed64(ViewOf(value).data()) : 0;
    if (!IsTreeFormat(format)) {
      mdb_txn_abort(txn);
      return Error(ErrorCode::kInvalid, path + ": was written by another version of Cartwheel");
    }
    layout = LayoutOfFormat(format);
  }
  if (error == 0)
    error = Guarded([&] { return due.Open(txn, data, &due_state, &indexed_expiries); });
  if (error == 0) error = Guarded([&] { return pages.Open(txn, meta, &next_page, &has_loose); });
  if (error != 0) {
    mdb_txn_abort(txn);
    return Fail("cannot open", error);
  }
  error = Commit(txn);
  if (error != 0) return Fail("cannot open", error);
  return {};
}

int Tree::Handles::WithCursor(MDB_dbi table, const std::function<void(MDB_cursor*)>& use) const {
  MDB_txn* txn = nullptr;
  MDB_cursor* cursor = nullptr;
  int error = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn);
  if (error != 0) return error;
  error = Guarded([&] { return mdb_cursor_open(txn, table, &cursor); });
  if (error == 0) use(OwnedCursor(cursor).get());
  mdb_txn_abort(txn);
  return error;
}

int Tree::Handles::Commit(MDB_txn* txn) const {
  const SyncNote note(path);
  return mdb_txn_commit(txn);
}

Tree::Tree(std::unique_ptr<Handles> handles) : handles_(std::move(handles)) {
  if (!handles_->made_new) cold_spell_.Begin();
}
Tree::~Tree() = default;

Result<std::unique_ptr<Tree>> Tree::Open(const std::string& path, uint64_t map_bytes) {
  auto handles = std::make_unique<Handles>();
  handles->path = path;
  if (auto done = handles->OpenEnvironment(map_bytes); !done) return std::unexpected(done.error());
  if (auto done = handles->OpenDatabases(); !done) return std::unexpected(done.error());
  return std::unique_ptr<Tree>(new Tree(std::move(handles)));
}

bool Tree::made_new() const { return handles_->made_new; }

uint64_t Tree::layout() const { return handles_->layout; }

void Tree::SetCompression(bool compresses) { handles_->wants_compression = compresses; }

Result<void> Tree::BeginRead() {
  if (handles_->reading) return {};
  const int error = handles_->read == nullptr
                        ? mdb_txn_begin(handles_->env, nullptr, MDB_RDONLY, &handles_->read)
                        : mdb_txn_renew(handles_->read);
  if (error != 0) return handles_->Fail("cannot begin to read", error);
  handles_->reading = true;
  return {};
}

void Tree::EndTurn() {
  if (!handles_->reading) return;
  mdb_txn_reset(handles_->read);
  handles_->reading = false;
}

Result<std::optional<std::string_view>> Tree::Get(const Position& position, size_t wanted) {
  if (auto done = BeginRead(); !done) return std::unexpected(done.error());
  PositionKey encoded(position);
  MDB_val key = encoded.value();
  MDB_val value;
  const int error = Guarded([&] {
    const int found = mdb_get(handles_->read, handles_->DatabaseOf(position), &key, &value);
    if (found != 0) return found;
    const std::string_view image = ViewOf(value);
    if (wanted < image.size() && HasOutline(image)) {
      ReadFirstPages(image);
    } else {
      ReadPages(image.substr(0, wanted));
    }
    return 0;
  });
  cold_spell_.NoteRead();
  if (error == MDB_NOTFOUND) return std::nullopt;
  if (error != 0) return handles_->Fail("cannot read", error);
  return ViewOf(value);
}

bool Tree::Fetch(std::string_view bytes) {
  return PageGuard::Run([bytes] { ReadPages(bytes); });
}

void Tree::ReadAhead(const Stretch& stretch) {
  const std::shared_lock<std::shared_mutex> lock(handles_->remapping);
  if (stretch.page != 0) {
    (void)handles_->WithCursor(handles_->pages.pages(), [&](MDB_cursor* pages) {
      (void)PageGuard::Run([&] { ReadPagesAhead(pages, stretch.first, stretch.page, 0); });
    });
    return;
  }
  const auto read = [&stretch](MDB_cursor* cursor, MDB_cursor* pages) {
    PositionKey first(stretch.first);
    MDB_val key = first.value();
    MDB_val value;
    uint64_t bytes = 0;
    const uint32_t most = stretch.first == stretch.last ? 0 : stretch.most_records;
    for (uint64_t i = 0, before = 0; i <= most && before < stretch.most_bytes; ++i) {
      before = bytes;
      if (mdb_cursor_get(cursor, &key, &value, i == 0 ? MDB_SET_RANGE : MDB_NEXT) != 0) return;
      if (key.mv_size != kPositionBytes) return;
      const Position position = DecodePosition(static_cast<const char*>(key.mv_data));
      if (position > stretch.last) return;
      const std::string_view part = PartWithin(ViewOf(value), stretch.reach);
      TouchAll(part);
      bytes += part.size();
      if (!stretch.piece) continue;
      const size_t piece = i == 0 ? *stretch.piece : 0;
      bytes += IsPaged(part) ? ReadPagesAhead(pages, position, piece, kCheckedPageBytes)
                             : ReadPiece(ViewOf(value), piece);
    }
  };
  // The loop meets every error again, and reports it.
  (void)handles_->WithCursor(handles_->DatabaseOf(stretch.first), [&](MDB_cursor* cursor) {
    MDB_cursor* pages = nullptr;
    const auto open = [&] {
      return mdb_cursor_open(mdb_cursor_txn(cursor), handles_->pages.pages(), &pages);
    };
    if (stretch.piece && Guarded(open) != 0) return;
    const OwnedCursor closes(pages);
    (void)PageGuard::Run([&] { read(cursor, pages); });
  });
}

Result<void> Tree::Remap() {
  CHECK(!handles_->reading);
  const std::lock_guard<std::shared_mutex> lock(handles_->remapping);
  if (TreeCopy* const copy = handles_->copy.get(); copy != nullptr && copy->has_replaced()) {
    if (handles_->read != nullptr) mdb_txn_abort(std::exchange(handles_->read, nullptr));
    copy->SwapEnvironment(&handles_->env);
    return {};
  }
  MDB_envinfo info;
  mdb_env_info(handles_->env, &info);
  const int error = mdb_env_set_mapsize(handles_->env, info.me_mapsize * 2);
  if (error != 0) return handles_->Fail("cannot grow the map", error);
  return {};
}

Result<LogMark> Tree::LoadMark() {
  if (auto done = BeginRead(); !done) return std::unexpected(done.error());
  MDB_val key = ValueOf(kMarkKey);
  MDB_val value;
  const int error = Guarded([&] { return mdb_get(handles_->read, handles_->meta, &key, &value); });
  if (error == MDB_NOTFOUND) return LogMark{};
  if (error != 0) return handles_->Fail("cannot read", error);
  if (value.mv_size != 16) return handles_->Fail("cannot read its mark", MDB_CORRUPTED);
  const char* bytes = ViewOf(value).data();
  return LogMark{GetFixed64(bytes), GetFixed64(bytes + 8)};
}

Result<void> Tree::LoadLeaves(LeafTable* leaves) {
  if (auto done = BeginRead(); !done) return done;
  MDB_cursor* cursor = nullptr;
  int error = mdb_cursor_open(handles_->read, handles_->leaves, &cursor);
  if (error != 0) return handles_->Fail("cannot read", error);
  MDB_val key;
  MDB_val value;
  const auto next = [&] {
    const int found = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    if (found == 0) PageGuard::Touch(ViewOf(value));
    return found;
  };
  while ((error = Guarded(next)) == 0) {
    if (LoadRow(ViewOf(key), ViewOf(value), leaves)) continue;
    error = MDB_CORRUPTED;
    break;
  }
  mdb_cursor_close(cursor);
  if (error != MDB_NOTFOUND) return handles_->Fail("cannot read the leaf sums", error);
  return {};
}

Result<uint64_t> Tree::CountRecords() {
  if (auto done = BeginRead(); !done) return std::unexpected(done.error());
  MDB_stat stat;
  const int error = mdb_stat(handles_->read, handles_->data, &stat);
  if (error != 0) return handles_->Fail("cannot read", error);
  return stat.ms_entries;
}

uint64_t Tree::disk_bytes() const {
  MDB_envinfo info;
  MDB_stat stat;
  mdb_env_info(handles_->env, &info);
  mdb_env_stat(handles_->env, &stat);
  return (info.me_last_pgno + 1) * stat.ms_psize;
}

uint64_t Tree::FreeBytes() const {
  constexpr MDB_dbi kFreePages = 0;  // LMDB's own: transaction -> count, pages
  MDB_txn* txn = nullptr;
  if (mdb_txn_begin(handles_->env, nullptr, MDB_RDONLY, &txn) != 0) return 0;
  MDB_cursor* cursor = nullptr;
  uint64_t pages = 0;
  MDB_val key;
  MDB_val value;
  int error = mdb_cursor_open(txn, kFreePages, &cursor);
  while (error == 0) {
    error = Guarded([&] {
      const int found = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
      if (found == 0) pages += GetFixed64(ViewOf(value).data());
      return found;
    });
  }
  if (cursor != nullptr) mdb_cursor_close(cursor);
  mdb_txn_abort(txn);
  MDB_stat stat;
  mdb_env_stat(handles_->env, &stat);
  return pages * stat.ms_psize;
}

Result<std::unique_ptr<Tree::Cursor>> Tree::Seek(const Position& first, const Position& last) {
  if (auto done = BeginRead(); !done) return std::unexpected(done.error());
  MDB_cursor* opened = nullptr;
  const int error = mdb_cursor_open(handles_->read, handles_->DatabaseOf(first), &opened);
  if (error != 0) return handles_->Fail("cannot read", error);
  std::unique_ptr<Cursor> cursor(new Cursor(this, opened));
  PositionKey key(first);
  cursor->last_ = last;
  if (auto done = cursor->Move(MDB_SET_RANGE, {key.bytes, kPositionBytes}); !done) {
    return std::unexpected(done.error());
  }
  return cursor;
}

Tree::Cursor::~Cursor() { mdb_cursor_close(static_cast<MDB_cursor*>(cursor_)); }

Result<void> Tree::Cursor::Next() { return Move(MDB_NEXT, {}); }

Result<void> Tree::Cursor::Move(int operation, std::string_view start) {
  MDB_val key = ValueOf(start);
  MDB_val value;
  const int error = Guarded([&] {
    const int found = mdb_cursor_get(static_cast<MDB_cursor*>(cursor_), &key, &value,
                                     static_cast<MDB_cursor_op>(operation));
    if (found != 0 || key.mv_size != kPositionBytes) return found;
    position_ = DecodePosition(static_cast<const char*>(key.mv_data));
    if (position_ > last_) return MDB_NOTFOUND;
    ReadFirstPages(ViewOf(value));
    return 0;
  });
  tree_->cold_spell_.NoteRead();
  valid_ = error == 0 && key.mv_size == kPositionBytes;
  if (valid_) {
    image_ = ViewOf(value);
    return {};
  }
  if (error == MDB_NOTFOUND) return {};
  return tree_->handles_->Fail("cannot read", error == 0 ? MDB_CORRUPTED : error);
}

}  // namespace cartwheel
