// The start and the end of LmdbEngine. A start replays and judges the last run. The end checkpoints
// this one.
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "storage/lmdb/change_replay.h"
#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

// How long a start and a clean stop wait on a full disk.
constexpr std::chrono::milliseconds kFullDiskPatience{500};

// No client can guess when a directory was made, to the nanosecond.
uint64_t NewSalt() {
  std::string now;
  PutFixed64(&now,
             static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch().count()));
  return Hash64(now);
}

Result<void> MakeDirectory(const std::string& path) {
  if (::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST) return {};
  return Error(ErrorCode::kIo, path + ": cannot make the directory: " + std::strerror(errno));
}

// Empty if the replay lost nothing.
std::string WhatReplayLost(const ReplayReport& report, const ChangeReplay& changes) {
  if (!report.damaged.empty()) return "damage in the log was skipped at " + report.damaged.front();
  if (!report.cut.empty()) return "the log was cut off at " + report.cut;
  if (!changes.LeftAnyBehind()) return {};
  return "the log has changes of a key whose record is damaged or missing";
}

// A segment is made with its header and with spare room. So one that ends in a record was cut.
Result<bool> IsSegmentWhole(FileSystem* files, const std::string& directory, uint64_t number) {
  const auto names = files->List(directory);
  if (!names) return std::unexpected(names.error());
  if (std::ranges::count(*names, SegmentName(number)) == 0) return false;
  const auto file = files->Open(directory + "/" + SegmentName(number), OpenMode::kExisting);
  if (!file) return std::unexpected(file.error());
  const auto bytes = (*file)->Map();
  if (!bytes) return std::unexpected(bytes.error());
  return DecodeSegmentHeader(*bytes) && bytes->view().ends_with(std::string(kLogHeadBytes, '\0'));
}

}  // namespace

Result<std::unique_ptr<LmdbEngine>> LmdbEngine::Open(LmdbOptions options) {
  std::unique_ptr<LmdbEngine> engine(new LmdbEngine(std::move(options)));
  if (auto done = engine->Start(); !done) {
    engine->closed_ = true;
    return std::unexpected(done.error());
  }
  return engine;
}

LmdbEngine::~LmdbEngine() {
  // A caller that needs the result calls Close. Acknowledged writes are in the log in any case.
  (void)Close();
}

Result<void> LmdbEngine::Start() {
  if (auto done = MakeDirectory(options_.dir); !done) return done;
  auto lock = DirectoryLock::Take(options_.dir);
  if (!lock) return std::unexpected(lock.error());
  lock_.emplace(std::move(*lock));
  auto tree = Tree::Open(options_.dir + "/" + kTreeName, options_.map_bytes);
  if (!tree) return std::unexpected(tree.error());
  tree_ = std::move(*tree);
  tree_->SetCompression(options_.compression);
  swept_flushes_ = tree_->swept_flushes();
  if (auto done = layers_.Load(tree_.get()); !done) return done;
  rewritten_bytes_ = tree_->RewrittenBytes();
  RenewBounds();
  const auto mark = tree_->LoadMark();
  if (!mark) return std::unexpected(mark.error());
  reserve_ = std::make_unique<DiskReserve>(options_.files, options_.dir, options_.reserve_bytes);
  if (auto done = reserve_->Restore(tree_->FreeBytes()); !done) return done;
  if (auto done = RaiseLayout(); !done) return done;
  if (auto done = JudgeFiles(*mark); !done) return done;
  if (auto done = Replay(*mark); !done) return done;
  if (auto done = high_water_.Begin(base_); !done) return done;
  return StartThreads();
}

// Release 0.1.0 replays the log before it reads the control image, and would drop the changes that
// it does not understand. Only the layout stops it sooner.
Result<void> LmdbEngine::RaiseLayout() {
  tree_->EndTurn();
  while (tree_->layout() != kTreeLayout) {
    const auto outcome = tree_->RaiseLayout();
    if (!outcome) return std::unexpected(outcome.error());
    if (*outcome == Tree::BatchOutcome::kMapFull) {
      if (auto grown = tree_->Remap(); !grown) return grown;
    } else if (*outcome == Tree::BatchOutcome::kDiskFull) {
      if (!reserve_->made()) {
        return Error(
            ErrorCode::kFull,
            "no room to convert its store: free 1 MB on its disk, and start the node again");
      }
      reserve_->GiveUp();
    }
  }
  return {};
}

Result<void> LmdbEngine::JudgeFiles(const LogMark& mark) {
  const bool has_run = options_.control_version != 0;
  if (auto done = run_notes_.Judge(has_run, tree_->made_new()); !done) return done;
  if (auto done = high_water_.Read(); !done) return done;
  if (!may_have_lost().empty()) return {};
  if (high_water_.is_damaged()) return run_notes_.NoteLoss("store/high-water is damaged");
  if (has_run && options_.control_version < noted_control().version) {
    return run_notes_.NoteLoss("node.0 or node.1 is an older copy");
  }
  const uint64_t segment = high_water_.NeededSegment();
  if (segment == 0 || segment < mark.segment) return {};
  const auto is_whole = IsSegmentWhole(options_.files, options_.dir, segment);
  if (!is_whole) return std::unexpected(is_whole.error());
  if (*is_whole) return {};
  return run_notes_.NoteLoss("store/" + SegmentName(segment) + " is gone or cut short");
}

Result<void> LmdbEngine::Replay(const LogMark& mark) {
  LogOptions log_options;
  log_options.files = options_.files;
  log_options.directory = options_.dir;
  log_options.segment_bytes = options_.segment_bytes;
  log_options.salt = NewSalt();
  log_options.recover = options_.recover;
  log_options.make_room = [this] { reserve_->GiveUp(); };
  LargeImageReader large;
  ChangeReplay changes(&layers_, this);
  const auto replace = [&](const Position& position, std::string_view image) {
    changes.NoteReplaced(position);
    Apply(position, image, DueOf(image), 0);
  };
  auto log = Log::Open(std::move(log_options), mark, [&](const LogRecord& record) {
    if (auto done = SaveReplayed(mark); !done) return done;
    if (record.position == kRenewalPosition) return changes.Renew(record.image);
    if (record.position.slot == kChangeSlot) return changes.Apply(record.image);
    if (record.position.slot != kPartSlot) {
      replace(record.position, record.image);
    } else if (const auto whole = large.Add(record.image)) {
      replace(whole->position, whole->image);
    }
    return state_;
  });
  tree_->EndTurn();
  if (!log) return std::unexpected(log.error());
  log_ = std::move(*log);
  base_ = written_ = log_->last_sequence();
  large_.emplace(base_, options_.part_bytes);
  checkpointed_ = mark.sequence;
  if (std::string lost = WhatReplayLost(replay(), changes); !lost.empty()) {
    return run_notes_.NoteLoss(std::move(lost));
  }
  if (base_ >= high_water_.LeastSequence() || !may_have_lost().empty()) return {};
  return run_notes_.NoteLoss("the store ends at record " + std::to_string(base_) + " of " +
                             std::to_string(high_water_.LeastSequence()) +
                             ": a log segment or tree.mdb is gone, cut short or an older copy");
}

// A run with more memory may have left more in the log than two buffers hold now. The replay then
// writes its records into the tree as it goes. The mark stays, as in a checkpoint that is cut
// short.
Result<void> LmdbEngine::SaveReplayed(const LogMark& mark) {
  if (UnsavedBytes() + layers_.active().large_bytes() < 2 * limits_.buffer_bytes ||
      checkpoints_now() || reserve_->full())
    return {};
  if (checkpointer_ == nullptr) {
    // The tree must never be ahead of the log.
    if (auto done = SyncLog(options_.files, options_.dir); !done) return done;
    MakeCheckpointer();
  }
  layers_.EndTurn();
  frozen_last_ = mark.sequence;
  checkpointer_->Start(Freeze(mark));
  return FinishCheckpoint(kFullDiskPatience).transform([](bool) {});
}

void LmdbEngine::MakeCheckpointer() {
  CheckpointerOptions checkpointer{options_.files,
                                   options_.dir,
                                   options_.wake,
                                   options_.before_commit,
                                   options_.checkpoint_records,
                                   &files_in_use_,
                                   options_.least_shrink_bytes,
                                   options_.rest_time};
  checkpointer_ =
      std::make_unique<Checkpointer>(std::move(checkpointer), tree_.get(), reserve_.get());
}

// Checkpoints the replayed records at once. The next start then has little to do, and skipped
// damage is gone.
Result<void> LmdbEngine::StartThreads() {
  syncer_ = std::make_unique<LogSyncer>(options_.fsync, base_, options_.wake);
  if (checkpointer_ == nullptr) MakeCheckpointer();
  readers_ = std::make_unique<Readers>(tree_.get(), options_.wake);
  const LogMark mark{base_, log_->segment()};
  if (checkpoints_now()) {  // the replay has filled the disk
    rolled_ = mark;
    return {};
  }
  const bool must_wait =
      !replay().damaged.empty() || layers_.active().held() > 2 * limits_.buffer_bytes;
  StartCheckpoint(mark, true);
  if (!must_wait) return {};
  // On a full disk the node still starts, and serves reads.
  const auto finished = FinishCheckpoint(kFullDiskPatience);
  return finished ? Result<void>() : std::unexpected(finished.error());
}

Result<void> LmdbEngine::Close() {
  if (std::exchange(closed_, true)) return {};
  Result<void> done = Flush();
  while (done && !large_->empty() && !log_->full()) done = Flush();
  if (done) done = CheckpointAll();
  readers_.reset();
  checkpointer_.reset();
  layers_.page_cache()->Close();
  syncer_.reset();
  tree_.reset();
  if (done) done = high_water_.End(log_->LastWhole(written_));
  if (done) done = run_notes_.NoteClosed();
  lock_.reset();
  return done;
}

// On a full disk, writes that are not in the tree stay in the log, synced, for the next start.
Result<void> LmdbEngine::CheckpointAll() {
  // A supervisor may kill the process during a long checkpoint, and then stop the machine.
  if (auto done = syncer_->WaitSynced(written_); !done) return done;
  auto finished = FinishCheckpoint(kFullDiskPatience);
  const bool all_written = written_ == log_->last_sequence() && large_->empty();
  if (finished.value_or(false) && all_written && (HasNews() || !recounted_.empty())) {
    // The spare segment goes as well.
    StartCheckpoint({log_->last_sequence(), log_->segment() + 2}, false);
    finished = FinishCheckpoint(kFullDiskPatience);
  }
  return finished.transform([](bool) {});
}

}  // namespace cartwheel
