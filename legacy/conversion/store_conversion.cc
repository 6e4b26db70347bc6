#include "legacy/conversion/store_conversion.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "cluster/ring/cluster_state.h"
#include "legacy/conversion/new_tree.h"
#include "legacy/conversion/tree_size.h"
#include "storage/lmdb/directory_lock.h"
#include "storage/lmdb/last_run.h"
#include "storage/lmdb/posix_file.h"
#include "storage/lmdb/store_formats.h"
#include "storage/record.h"

namespace cartwheel::legacy {
namespace {

constexpr char kLockSuffix[] = "-lock";  // of LMDB's lock file

std::unexpected<Status> FileError(std::string_view path, std::string_view action,
                                  const std::error_code& error) {
  return Error(ErrorCode::kIo, fmt::format("{}: {}: {}", path, action, error.message()));
}

Result<void> RemoveIfThere(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path, error) ? PosixFileSystem()->Remove(path) : Result<void>();
}

// Nothing can skip a damaged page, but the other replicas have its records.
std::unexpected<Status> WithWayOut(Status status, std::string_view directory) {
  if (status.code == ErrorCode::kCorrupt && status.message.find(kTreeName) != std::string::npos) {
    status.message += fmt::format(
        ": restore it from a copy, or move {} away, so that the node fetches its keys from the "
        "other replicas",
        directory);
  }
  return std::unexpected(std::move(status));
}

Image ImageOf(const FirstRecord& record, const Position& key) {
  if (!NeedsPieces(record.object)) {
    return Image(EncodeRecord(key, record.db, record.key, record.object, record.mark));
  }
  RecordDraft draft(VersionHash(key, record.object), record.db, record.key, record.object,
                    record.mark);
  return Image::Adopt(draft.Finish());
}

}  // namespace

Result<uint64_t> FreeDiskBytes(const std::string& directory) {
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(directory, error);
  if (error) return FileError(directory, "cannot tell the free room", error);
  return space.available;
}

StoreConversion::StoreConversion(StoreConversionOptions options, FirstStore store, bool lacks_tree)
    : options_(std::move(options)), store_(std::move(store)), lacks_tree_(lacks_tree) {}

Result<std::optional<StoreConversion>> StoreConversion::Plan(StoreConversionOptions options) {
  const std::string directory = options.directory;
  const auto formats = ReadStoreFormats(directory, options.recover);
  if (!formats) return WithWayOut(formats.error(), directory);
  if (IsTreeFormat(formats->tree)) return std::nullopt;
  const bool lacks_tree = formats->tree == 0;
  if (lacks_tree && !(formats->has_log && options.has_first_control)) return std::nullopt;
  if (!lacks_tree && formats->tree != kFirstTreeFormat) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{}/{}: has format {:#x}, which no release has written, and this "
                             "version of Cartwheel knows format {:#x}: start the node with the "
                             "version that wrote it",
                             directory, kTreeName, formats->tree, TreeFormat(kTreeLayout)));
  }
  auto store = FirstStore::Open(directory, options.recover);
  if (!store) return WithWayOut(store.error(), directory);
  StoreConversion conversion(std::move(options), std::move(*store), lacks_tree);
  if (auto done = conversion.Survey(); !done) return std::unexpected(done.error());
  if (auto done = conversion.CheckRoom(); !done) return std::unexpected(done.error());
  return conversion;
}

std::string StoreConversion::new_path() const {
  return fmt::format("{}/{}.new", options_.directory, kTreeName);
}

// In the first release FLUSHALL reached every database.
bool StoreConversion::IsLive(const FirstRecord& record) const {
  View view;
  for (const auto& [db, time] : options_.flushed_before) {
    if (db == record.db || db == kAllDbs) view.flushed_before = std::max(view.flushed_before, time);
  }
  return record.object.Newest(view) != nullptr;
}

Result<StoreConversion::Findings> StoreConversion::ConvertAll(std::string_view activity,
                                                              const Sink& sink) const {
  Findings found;
  auto reported = std::chrono::steady_clock::now();
  const auto convert = [&](const Position& place, const Position& key, const FirstRecord& record) {
    if (record.db >= kSelectableDatabases) {
      found.reserved += IsLive(record) ? 1 : 0;
      return Result<void>();
    }
    ++found.records;
    found.hints += IsHint(place) ? 1 : 0;
    if (const auto now = std::chrono::steady_clock::now();
        now - reported >= options_.progress_interval) {
      reported = now;
      options_.log(LogLevel::kNotice, fmt::format("conversion: {} record {} of at most {}",
                                                  activity, found.records, store_.rows()));
    }
    return sink(place, record.db, ImageOf(record, key));
  };
  const auto done = store_.ForEach({convert, [&found] { ++found.damaged; }});
  if (!done) return std::unexpected(done.error());
  return found;
}

Result<void> StoreConversion::Survey() {
  TreeSize size(static_cast<uint64_t>(::sysconf(_SC_PAGESIZE)));
  const auto found = ConvertAll("checking", [&](const Position& place, uint32_t db, Image image) {
    size.Add(place, db, image.view().size());
    return Result<void>();
  });
  if (!found) return WithWayOut(found.error(), options_.directory);
  findings_ = *found;
  needed_bytes_ = size.bytes();
  if (options_.recover) return {};
  if (findings_.damaged > 0) {
    return Error(ErrorCode::kCorrupt,
                 fmt::format("{}: {} of its records are damaged: start with --recover yes to "
                             "convert the rest, and the node fetches them from the other replicas",
                             options_.directory, findings_.damaged));
  }
  if (findings_.reserved > 0) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{}: has {} keys in the databases {} and {}, which now hold scripts: "
                             "MOVE them with the version that wrote them, or start with "
                             "--recover yes to drop them",
                             options_.directory, findings_.reserved, kScriptsDb, kLibrariesDb));
  }
  return {};
}

Result<void> StoreConversion::CheckRoom() const {
  const Result<uint64_t> on_disk = options_.free_bytes(options_.directory);
  if (!on_disk) return std::unexpected(on_disk.error());
  // A killed conversion has left a file, which Run removes first.
  std::error_code missing;
  const uint64_t left_over = std::filesystem::file_size(new_path(), missing);
  const uint64_t free = *on_disk + (missing ? 0 : left_over);
  if (free >= needed_bytes_) return {};
  return Error(ErrorCode::kFull,
               fmt::format("{}: {} bytes are missing on its disk to convert it ({} are needed, {} "
                           "are free): make room and start again, or go on with the version that "
                           "wrote it",
                           options_.directory, needed_bytes_ - free, needed_bytes_, free));
}

Result<void> StoreConversion::Run() {
  const auto lock = DirectoryLock::Take(options_.directory);
  if (!lock) return std::unexpected(lock.error());
  options_.log(LogLevel::kNotice,
               fmt::format("conversion: writing {} records and {} hints of the first release into "
                           "a new tree of at most {} bytes",
                           findings_.records - findings_.hints, findings_.hints, needed_bytes_));
  auto done = RemoveNewTree().and_then([this] { return WriteNewTree(); });
  if (done) done = NoteLosses();
  if (!done) {
    (void)RemoveNewTree();  // the next start tries again
    if (done.error().code != ErrorCode::kFull) return done;
    // Others have taken the room since the plan.
    return CheckRoom().and_then([this]() -> Result<void> {
      return Error(ErrorCode::kFull,
                   fmt::format("{}: its disk or quota ran full, and the conversion needs {} bytes: "
                               "make room and start again",
                               options_.directory, needed_bytes_));
    });
  }
  std::error_code error;
  std::filesystem::rename(new_path(), options_.directory + "/" + kTreeName, error);
  if (error) return FileError(new_path(), "cannot rename", error);
  return {};
}

Result<void> StoreConversion::WriteNewTree() const {
  auto tree = NewTree::Create(new_path(), needed_bytes_);
  if (!tree) return std::unexpected(tree.error());
  const auto found = ConvertAll("writing", [&](const Position& place, uint32_t, Image image) {
    return tree->Add(place, std::move(image));
  });
  if (!found) return std::unexpected(found.error());
  if (found->records != findings_.records) {
    return Error(ErrorCode::kCorrupt,
                 options_.directory + ": its records have changed during the conversion");
  }
  const ReplayReport& replay = store_.replay();
  if (auto done = tree->Finish({replay.last_sequence, replay.last_segment + 1}); !done) return done;
  return RemoveIfThere(new_path() + kLockSuffix);
}

Result<void> StoreConversion::RemoveNewTree() const {
  return RemoveIfThere(new_path()).and_then([this] {
    return RemoveIfThere(new_path() + kLockSuffix);
  });
}

// The rename removes the evidence of a loss. So the last run's note must tell the engine of it.
Result<void> StoreConversion::NoteLosses() const {
  std::vector<std::string> losses;
  if (lacks_tree_) losses.push_back(fmt::format("{} is gone", kTreeName));
  if (!store_.replay().cut.empty()) {
    losses.push_back("the log ends in an unsynced tail, cut off at " + store_.replay().cut);
  }
  for (const std::string& place : store_.replay().damaged) {
    losses.push_back("damaged log skipped, " + place);
  }
  if (findings_.damaged > 0) {
    losses.push_back(fmt::format("{} damaged records left out", findings_.damaged));
  }
  if (findings_.reserved > 0) {
    losses.push_back(fmt::format("{} keys of the databases {} and {} left out", findings_.reserved,
                                 kScriptsDb, kLibrariesDb));
  }
  if (losses.empty()) return {};
  for (const std::string& loss : losses) options_.log(LogLevel::kWarning, "conversion: " + loss);
  LastRun run;
  run.dropped = true;
  return WriteLastRun(PosixFileSystem(), options_.directory, run);
}

}  // namespace cartwheel::legacy
