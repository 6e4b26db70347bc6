// The part of Tree that reads the index of due times, applies its journal, and builds it anew
// (due_table.h).
#include <algorithm>
#include <chrono>
#include <span>
#include <utility>
#include <vector>

#include "storage/lmdb/tree/tree_compression.h"
#include "storage/lmdb/tree/tree_handles.h"

namespace cartwheel {
namespace {

// A checkpoint waits for one step at most.
constexpr std::chrono::milliseconds kIndexStep{50};
constexpr size_t kMostIndexed = 4096;  // in one transaction
constexpr size_t kMostApplied = 8192;

// Collects the due records from `first` on. Returns where the next step begins.
std::optional<Position> CollectDue(MDB_cursor* cursor, Position first,
                                   std::vector<DueTable::Change>* found, ExpiryChanges* counts) {
  const auto until = std::chrono::steady_clock::now() + kIndexStep;
  PositionKey encoded(first);
  MDB_val key = encoded.value();
  MDB_val value = {};
  std::string room;
  for (MDB_cursor_op move = MDB_SET_RANGE;; move = MDB_NEXT) {
    DueTimes times;
    RecordHead head;
    const int error = Guarded([&] {
      const int moved = mdb_cursor_get(cursor, &key, &value, move);
      if (moved != 0 || key.mv_size != kPositionBytes) return moved != 0 ? moved : kBadPage;
      first = DecodePosition(static_cast<const char*>(key.mv_data));
      times = DueOf(WithOutline(ViewOf(value), &room));
      head = HeadOf(ViewOf(value));
      return 0;
    });
    if (error == MDB_NOTFOUND) return std::nullopt;
    if (error != 0) break;
    const bool is_late = move == MDB_NEXT && std::chrono::steady_clock::now() >= until;
    if (is_late || found->size() >= kMostIndexed) return first;
    DueTable::NoteChanges(first, {}, times, found);
    if (!IsHint(first)) NoteInCounts(first, head, times, 1, counts);
  }
  // The scrub reports the damage. The rest of this slot is out of reach.
  if (first.slot + 1U >= kSlotCount) return std::nullopt;
  return Position{static_cast<uint16_t>(first.slot + 1), 0, 0};
}

}  // namespace

Result<void> Tree::ScanDue(DueKind kind, const Due& after,
                           const std::function<bool(const Due&)>& visit) {
  if (auto done = BeginRead(); !done) return done;
  MDB_cursor* cursor = nullptr;
  int error = mdb_cursor_open(handles_->read, handles_->due.table(), &cursor);
  const OwnedCursor closes(cursor);
  const std::string first = DueTable::KeyOf(kind, after);
  MDB_val key = ValueOf(first);
  MDB_val value = {};
  for (MDB_cursor_op move = MDB_SET_RANGE; error == 0; move = MDB_NEXT) {
    std::optional<Due> due;
    error = Guarded([&] {
      const int moved = mdb_cursor_get(cursor, &key, &value, move);
      if (moved == 0) due = DueTable::EntryOf(kind, ViewOf(key));
      return moved;
    });
    if (error == 0 && (!due || (*due > after && !visit(*due)))) return {};
  }
  if (error == MDB_NOTFOUND) return {};
  return handles_->Fail("cannot read", error);
}

uint64_t Tree::swept_flushes() const { return handles_->due_state.swept_flushes; }

bool Tree::IsIndexed() const { return !handles_->due_state.unindexed; }

Result<Tree::BatchOutcome> Tree::IndexSome() {
  Handles& tree = *handles_;
  DueTable::State state = tree.due_state;
  std::vector<DueTable::Change> found;
  ExpiryChanges counts;
  int error = tree.WithCursor(tree.data, [&](MDB_cursor* cursor) {
    if (state.unindexed) state.unindexed = CollectDue(cursor, *state.unindexed, &found, &counts);
  });
  if (error != 0) return tree.Fail("cannot read", error);
  if (found.empty() && state.unindexed) {
    tree.due_state = state;
    return BatchOutcome::kDone;
  }
  auto outcome = tree.WriteBeside(state, [&](MDB_txn* txn) {
    const int applied = tree.due.Apply(txn, found);
    return applied == 0 ? tree.due.AddToCounts(txn, counts) : applied;
  });
  if (outcome == BatchOutcome::kDone) tree.AddIndexedExpiries(counts, 1);
  return outcome;
}

void Tree::Handles::AddIndexedExpiries(const ExpiryChanges& changes, int sign) {
  const std::lock_guard<std::mutex> lock(expiries_mutex);
  for (const auto& [place, change] : changes) indexed_expiries[place] += sign * change;
}

ExpiryChanges Tree::TakeIndexedExpiries() {
  const std::lock_guard<std::mutex> lock(handles_->expiries_mutex);
  return std::exchange(handles_->indexed_expiries, {});
}

bool Tree::HasDueJournal() const { return handles_->due_state.has_journal; }

Result<Tree::BatchOutcome> Tree::ApplySomeDue(const std::function<void()>& before_commit,
                                              double* share) {
  Handles& tree = *handles_;
  if (tree.due_journal.empty()) {
    int error = 0;
    const int opened = tree.WithCursor(tree.due.table(), [&](MDB_cursor* cursor) {
      error =
          Guarded([&] { return tree.due.ReadJournal(mdb_cursor_txn(cursor), &tree.due_journal); });
    });
    if (opened != 0 || error != 0) return tree.Fail("cannot read", opened != 0 ? opened : error);
  }
  auto next = std::span(tree.due_journal).subspan(tree.due_applied);
  DueTable::State state = tree.due_state;
  state.has_journal = next.size() > kMostApplied;
  next = next.first(std::min(next.size(), kMostApplied));
  *share = static_cast<double>(next.size()) / static_cast<double>(tree.due_journal.size() + 1);
  auto outcome = tree.WriteBeside(state, [&](MDB_txn* txn) {
    int error = tree.due.Apply(txn, next);
    if (error == 0 && !state.has_journal) error = tree.due.DropJournal(txn);
    if (error == 0 && before_commit) before_commit();
    return error;
  });
  if (outcome == BatchOutcome::kDone) tree.due_applied += next.size();
  if (!HasDueJournal()) {
    tree.due_journal = std::vector<DueTable::Change>();
    tree.due_applied = 0;
  }
  return outcome;
}

Result<Tree::BatchOutcome> Tree::Handles::WriteBeside(const DueTable::State& state,
                                                      const std::function<int(MDB_txn*)>& write) {
  const auto transaction = [&] {
    MDB_txn* txn = nullptr;
    int error = mdb_txn_begin(env, nullptr, 0, &txn);
    if (error != 0) return error;
    error = write(txn);
    if (error == 0) error = due.Seal(txn, state);
    if (error == 0) return Commit(txn);
    mdb_txn_abort(txn);
    return error;
  };
  auto outcome = TryWriting([&] { return Guarded(transaction); });
  if (outcome == BatchOutcome::kDone) due_state = state;
  return outcome;
}

}  // namespace cartwheel
