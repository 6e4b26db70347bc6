// The part of Tree that reads, writes and sweeps the pages of large collections (page_table.h).
#include <vector>

#include "storage/collection/paged_record.h"
#include "storage/lmdb/tree/paced_writes.h"
#include "storage/lmdb/tree/plain_table.h"
#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

constexpr size_t kMostSwept = 2048;  // pages in one transaction

// A loose position, and the pages that stay.
struct LooseFile {
  Position position;
  PagedHead head;
};

// Under a PageGuard. Leaves out the positions whose loose pages somebody may still read.
template <typename DatabaseOf>
int FindSweepable(MDB_cursor* loose, const DatabaseOf& database_of, const FilesInUse& in_use,
                  std::vector<LooseFile>* found, bool* has_more) {
  MDB_val key = {};
  MDB_val value = {};
  int error = 0;
  while ((error = mdb_cursor_get(loose, &key, &value, MDB_NEXT)) == 0) {
    if (key.mv_size != kPositionBytes) return kBadPage;
    LooseFile file{DecodePosition(ViewOf(key).data()), {}};
    error = mdb_get(mdb_cursor_txn(loose), database_of(file.position), &key, &value);
    if (error != 0 && error != MDB_NOTFOUND) return error;
    if (error == 0) file.head = PagedHeadOf(ViewOf(value)).value_or(PagedHead());
    const bool must_wait =
        found->size() == kMostSwept || in_use.HasOther(file.position, file.head.first);
    *has_more = *has_more || must_wait;
    if (!must_wait) found->push_back(file);
  }
  return error == MDB_NOTFOUND ? 0 : error;
}

bool KeepsChanging(MDB_txn* txn, MDB_dbi records, const PlainTable& plain,
                   const Position& position) {
  PositionKey name(position);
  MDB_val key = name.value();
  MDB_val stored = {};
  std::string room;
  return mdb_get(txn, records, &key, &stored) == 0 &&
         plain.HasChangedLately({ViewOf(stored), &room});
}

}  // namespace

size_t ReadPagesAhead(MDB_cursor* opened, const Position& position, uint64_t first,
                      size_t most_bytes) {
  PageTable::Cursor cursor(opened, position);
  size_t bytes = 0;
  for (int error = cursor.Seek(first); error == 0; error = cursor.Next()) {
    TouchAll(cursor.stored());
    bytes += cursor.stored().size();
    if (bytes >= most_bytes) break;
  }
  return bytes;
}

template <typename Use>
bool Tree::WithPages(const Position& position, const Use& use) {
  MDB_cursor* opened = nullptr;
  if (!BeginRead() || mdb_cursor_open(handles_->read, handles_->pages.pages(), &opened) != 0) {
    return false;
  }
  const OwnedCursor closes(opened);
  PageTable::Cursor cursor(opened, position);
  bool is_done = false;
  const bool is_whole = PageGuard::Run([&] { is_done = use(cursor); });
  cold_spell_.NoteRead();
  return is_whole && is_done;
}

std::optional<std::string_view> Tree::ReadPage(const Position& position, uint64_t page) {
  std::optional<std::string_view> bytes;
  const bool is_whole = WithPages(position, [&](PageTable::Cursor& cursor) {
    if (cursor.Seek(page) != 0 || cursor.number() != page) return false;
    TouchAll(cursor.stored());
    bytes = cursor.Read(&handles_->page_room);
    return true;
  });
  return is_whole ? bytes : std::nullopt;
}

bool Tree::CheckPages(const Position& position, uint64_t* page, uint64_t end) {
  return WithPages(position, [&](PageTable::Cursor& cursor) {
    int error = cursor.Seek(*page);
    for (size_t bytes = 0; error == 0 && cursor.number() < end; error = cursor.Next()) {
      const auto plain = cursor.Read(&handles_->page_room);
      if (!plain) return false;
      *page = cursor.number() + 1;
      bytes += plain->size();
      if (bytes >= kCheckedPageBytes) return true;
    }
    *page = end;
    return error == 0 || error == MDB_NOTFOUND;
  });
}

uint64_t Tree::next_page() const { return handles_->next_page; }

Result<Tree::BatchOutcome> Tree::WritePages(std::span<const NewPage> pages, uint64_t next_page,
                                            std::chrono::seconds rest_time,
                                            const std::function<void()>& before_commit) {
  Handles& tree = *handles_;
  const PacedWrites paced;
  tree.has_loose = true;
  return tree.WriteBeside(tree.due_state, [&](MDB_txn* txn) {
    int error = tree.pages.PutNextPage(txn, next_page);
    for (const auto& [position, page] : pages) {
      if (error == 0) error = tree.pages.ReadAhead(txn, position, *page);
    }
    PlainTable plain(txn, tree.meta, rest_time);
    if (error == 0) error = plain.Begin();
    bool keeps_changing = false;
    for (size_t i = 0; i < pages.size() && error == 0; ++i) {
      const Position& position = pages[i].position;
      if (i == 0 || pages[i - 1].position != position) {
        error = tree.pages.SetLoose(txn, position, true);
        keeps_changing = tree.compresses() && KeepsChanging(txn, tree.data, plain, position);
      }
      const PageChanges::Page& page = *pages[i].page;
      bool stays_plain = !tree.compresses();
      if (error == 0 && keeps_changing)
        error = plain.TryToAdd({position, page.number}, page.AboutBytes(), &stays_plain);
      if (error == 0) error = tree.pages.Put(txn, position, page, !stays_plain);
    }
    if (error == 0) error = plain.Finish();
    if (error == 0 && before_commit) before_commit();
    return error;
  });
}

bool Tree::HasLoosePages() const { return handles_->has_loose; }

Result<size_t> Tree::SweepPages(const FilesInUse& in_use) {
  Handles& tree = *handles_;
  std::vector<LooseFile> files;
  bool has_more = false;
  int error = 0;
  const auto database_of = [&tree](const Position& position) { return tree.DatabaseOf(position); };
  const int opened = tree.WithCursor(tree.pages.loose(), [&](MDB_cursor* cursor) {
    error = Guarded([&] { return FindSweepable(cursor, database_of, in_use, &files, &has_more); });
  });
  if (opened != 0 || error != 0) return tree.Fail("cannot read", opened != 0 ? opened : error);
  size_t budget = kMostSwept;
  if (!files.empty()) {
    const auto outcome = tree.WriteBeside(tree.due_state, [&](MDB_txn* txn) {
      int failed = 0;
      budget = kMostSwept;
      for (const auto& [position, head] : files) {
        if (failed == 0) failed = tree.pages.Erase(txn, position, 0, head.first, &budget);
        if (failed == 0) failed = tree.pages.Erase(txn, position, head.end, UINT64_MAX, &budget);
        if (failed == 0 && budget > 0) failed = tree.pages.SetLoose(txn, position, false);
      }
      return failed;
    });
    if (!outcome) return std::unexpected(outcome.error());
    if (*outcome != BatchOutcome::kDone) return 0;
  }
  tree.has_loose = has_more || budget == 0;
  return kMostSwept - budget;
}

}  // namespace cartwheel
