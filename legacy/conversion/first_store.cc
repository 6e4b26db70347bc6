#include "legacy/conversion/first_store.h"

#include <optional>
#include <utility>

#include "base/coding.h"
#include "storage/lmdb/posix_file.h"

namespace cartwheel::legacy {
namespace {

constexpr const char* kRecordTables[] = {"data", "hints"};  // in the order of their positions

Result<LogMark> ReadFirstMark(TreeReader* tree, const std::string& path) {
  const auto stored = tree->Get("meta", "mark");
  if (!stored) return std::unexpected(stored.error());
  if (!stored->has_value()) return LogMark{};
  Reader in(**stored);
  const LogMark mark{in.Fixed64(), in.Fixed64()};
  if (!in.done()) return Error(ErrorCode::kCorrupt, path + ": its mark is damaged");
  return mark;
}

// Merges the tree's rows with the log's records, which replace them.
class Merger {
 public:
  Merger(const std::map<Position, std::string>& logged, const FirstStore::Visitor& visit)
      : logged_(logged), visit_(visit), next_(logged.begin()) {}

  Result<void> AddRow(std::string_view key, std::string_view image) {
    if (key.size() != kPositionBytes) return Damaged();
    const Position place = DecodePosition(key.data());
    if (logged_.contains(place)) return {};
    const auto record = ReadFirstRecord(image);
    const auto position = record ? KeyPositionOf(*record, place) : std::nullopt;
    if (!position || last_row_ >= place) return Damaged();
    last_row_ = place;
    if (auto done = AddLoggedBefore(place); !done) return done;
    return visit_.record(place, *position, *record);
  }

  Result<void> Finish() { return AddLoggedBefore({UINT16_MAX, UINT64_MAX, UINT64_MAX}); }

 private:
  Result<void> AddLoggedBefore(const Position& end) {
    Result<void> done;
    for (; done && next_ != logged_.end() && next_->first < end; ++next_) {
      const auto& [place, image] = *next_;
      if (image.empty()) continue;
      const auto record = ReadFirstRecord(image);
      const auto position = record ? KeyPositionOf(*record, place) : std::nullopt;
      done = position ? visit_.record(place, *position, *record) : Damaged();
    }
    return done;
  }

  Result<void> Damaged() {
    visit_.damaged();
    return {};
  }

  const std::map<Position, std::string>& logged_;
  const FirstStore::Visitor& visit_;
  std::map<Position, std::string>::const_iterator next_;
  std::optional<Position> last_row_;
};

}  // namespace

Result<FirstStore> FirstStore::Open(const std::string& directory, bool recover) {
  FirstStore store;
  const std::string path = directory + "/tree.mdb";
  auto tree = TreeReader::Open(path);
  if (!tree) return std::unexpected(tree.error());
  store.tree_ = std::move(*tree);
  const auto mark = ReadFirstMark(store.tree_.get(), path);
  if (!mark) return std::unexpected(mark.error());
  auto replay = ReadLog(PosixFileSystem(), directory, *mark, recover, [&](const LogRecord& record) {
    store.logged_[record.position] = std::string(record.image);
    return Result<void>();
  });
  if (!replay) return std::unexpected(replay.error());
  store.replay_ = std::move(*replay);
  store.rows_ = store.logged_.size();
  for (const char* const table : kRecordTables) {
    const auto count = store.tree_->Count(table);
    if (!count) return std::unexpected(count.error());
    store.rows_ += *count;
  }
  return store;
}

Result<void> FirstStore::ForEach(const Visitor& visit) const {
  Merger merger(logged_, visit);
  for (const char* const table : kRecordTables) {
    auto done = tree_->ForEach(table, std::bind_front(&Merger::AddRow, &merger));
    if (!done) return done;
  }
  return merger.Finish();
}

}  // namespace cartwheel::legacy
