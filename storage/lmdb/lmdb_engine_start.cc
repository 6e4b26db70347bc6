// The start and the end of LmdbEngine. A start replays and judges the last run. The end checkpoints
// this one.
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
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

}  // namespace

Result<std::unique_ptr<LmdbEngine>> LmdbEngine::Open(LmdbOptions options) {
  std::unique_ptr<LmdbEngine> engine(new LmdbEngine(std::move(options)));
  if (auto done = engine->Start(); !done) {
    engine->closed_ = true;
    return tl::unexpected(done.error());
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
  if (!lock) return tl::unexpected(lock.error());
  lock_.emplace(std::move(*lock));
  auto tree = Tree::Open(options_.dir + "/tree.mdb", options_.map_bytes);
  if (!tree) return tl::unexpected(tree.error());
  tree_ = std::move(*tree);
  if (auto done = layers_.Load(tree_.get()); !done) return done;
  const auto mark = tree_->LoadMark();
  if (!mark) return tl::unexpected(mark.error());
  reserve_ = std::make_unique<DiskReserve>(options_.files, options_.dir, options_.reserve_bytes);
  if (auto done = reserve_->Restore(tree_->FreeBytes()); !done) return done;
  if (auto done = Replay(*mark); !done) return done;
  if (auto done = JudgeLastRun(); !done) return done;
  return StartThreads();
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
  const auto replace = [this](const Position& position, std::string_view image) {
    unchanged_.erase(position);
    Apply(position, image, 0);
  };
  auto log = Log::Open(std::move(log_options), mark, [&](const LogRecord& record) {
    if (record.position.slot == kChangeSlot) {
      if (const auto change = DecodeLoggedChange(record.image)) ReplayChange(*change);
    } else if (record.position.slot != kPartSlot) {
      replace(record.position, record.image);
    } else if (const auto whole = large.Add(record.image)) {
      replace(whole->position, whole->image);
    }
    return state_;
  });
  tree_->EndTurn();
  if (!log) return tl::unexpected(log.error());
  log_ = std::move(*log);
  base_ = written_ = log_->last_sequence();
  large_.emplace(base_, options_.part_bytes);
  checkpointed_ = mark.sequence;
  return {};
}

// A change applies only to the version that it was made from. A checkpoint that was cut short may
// have left a later version, which a later change then leads to. Damage may have left an older one.
void LmdbEngine::ReplayChange(const LoggedChange& logged) {
  const Position& position = logged.position;
  if (layers_.FindOpen(position) == nullptr) {
    layers_.EndTurn();  // bounds the open records
    const auto found = layers_.Find(position, false);
    if (!found && state_) state_ = tl::unexpected(found.error());
    if (found && found->has_value() && !(*found)->damaged) {
      if (auto record = DecodeOpenRecord((*found)->image)) KeepOpen(position, *std::move(record));
    }
  }
  unchanged_.insert(position);
  const OpenRecord* const open = layers_.FindOpen(position);
  if (open == nullptr) return;
  OpenRecord next = *open;
  const bool applies = ApplyChange(logged.change, &next);
  if (next.version_hash == VersionAfter(logged.change)) unchanged_.erase(position);
  if (applies) layers_.SetOpen(position, std::move(next));
}

Result<void> LmdbEngine::JudgeLastRun() {
  const auto last = ReadLastRun(options_.files, options_.dir);
  if (!last) return tl::unexpected(last.error());
  made_new_ = !last->has_value();
  if (!made_new_) {
    may_have_lost_ = WhatMayBeLost(**last, options_.boot);
    if (tree_->made_new()) may_have_lost_ = "tree.mdb is gone";
  }
  if (!std::exchange(unchanged_, {}).empty()) {
    may_have_lost_ = "the log has changes of a collection whose record is damaged or missing";
  }
  if (!replay().cut.empty()) may_have_lost_ = "the log was cut off at " + replay().cut;
  if (!replay().damaged.empty()) {
    may_have_lost_ = "damage in the log was skipped at " + replay().damaged.front();
  }
  return {};
}

Result<void> LmdbEngine::NoteRun(bool closed) {
  return WriteLastRun(
      options_.files, options_.dir,
      {closed, options_.fsync == FsyncPolicy::kAlways, dropped_damaged_, options_.boot});
}

// Checkpoints the replayed records at once. The next start then has little to do, and skipped
// damage is gone.
Result<void> LmdbEngine::StartThreads() {
  syncer_ = std::make_unique<LogSyncer>(options_.fsync, base_, options_.wake);
  CheckpointerOptions checkpointer;
  checkpointer.files = options_.files;
  checkpointer.directory = options_.dir;
  checkpointer.wake = options_.wake;
  checkpointer.before_commit = options_.before_commit;
  checkpointer.batch_records = options_.checkpoint_records;
  checkpointer_ = std::make_unique<Checkpointer>(std::move(checkpointer), tree_.get(),
                                                 syncer_.get(), reserve_.get());
  const bool must_wait =
      !replay().damaged.empty() || layers_.active().held() > options_.buffer_bytes;
  StartCheckpoint({base_, log_->segment()}, true);
  if (!must_wait) return {};
  // On a full disk the node still starts, and serves reads.
  const auto finished = FinishCheckpoint(kFullDiskPatience);
  return finished ? Result<void>() : tl::unexpected(finished.error());
}

Result<void> LmdbEngine::Close() {
  if (std::exchange(closed_, true)) return {};
  Result<void> done = Flush();
  while (done && !large_->empty() && !log_->full()) done = Flush();
  if (done) done = CheckpointAll();
  checkpointer_.reset();
  syncer_.reset();
  tree_.reset();
  if (done && (run_noted_ || may_have_lost_.empty())) done = NoteRun(true);
  lock_.reset();
  return done;
}

// On a full disk, writes that are not in the tree stay in the log, synced, for the next start.
Result<void> LmdbEngine::CheckpointAll() {
  auto finished = FinishCheckpoint(kFullDiskPatience);
  const bool all_written = written_ == log_->last_sequence() && large_->empty();
  if (finished.value_or(false) && all_written && (!layers_.AllFrozen() || !recounted_.empty())) {
    // The spare segment goes as well.
    StartCheckpoint({log_->last_sequence(), log_->segment() + 2}, false);
    finished = FinishCheckpoint(kFullDiskPatience);
  }
  if (!finished) return tl::unexpected(finished.error());
  return syncer_->WaitSynced(written_);
}

}  // namespace cartwheel
