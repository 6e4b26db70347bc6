#include "server/process/open_engine.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "cluster/node/control_image.h"
#include "io/log/log.h"
#include "io/process/machine_memory.h"
#include "server/memory/large_blocks.h"
#include "server/process/data_directory.h"
#include "server/process/memory_warning.h"
#include "storage/lmdb/lmdb_engine.h"

namespace cartwheel {
namespace {

OpenedEngine OpenInMemory(bool is_known) {
  auto engine =
      std::make_unique<MemoryEngine>(MemoryOptions{.evictable_dbs = kSelectableDatabases});
  MemoryEngine* const memory = engine.get();
  return {std::move(engine), memory, is_known ? "the memory engine keeps nothing" : ""};
}

void LogReplay(const ReplayReport& replay) {
  if (replay.replayed > 0) {
    LogEvent(LogLevel::kNotice, "replayed {} writes from the log", replay.replayed);
  }
  if (!replay.cut.empty()) {
    LogEvent(LogLevel::kNotice, "the log ends in an unsynced tail, cut off at {}", replay.cut);
  }
  for (const std::string& place : replay.damaged) {
    LogEvent(LogLevel::kWarning, "recover: damaged log skipped, {}", place);
  }
}

// Under an older bound, the marks of earlier runs would pass for this run's. The node would go on
// counting under them, and after a loss it would mint a dot twice.
Result<void> RaiseBirths(uint64_t bound, DataDirectory* directory) {
  Result<ControlImage> image = DecodeControlImage(directory->control(), kThisRelease);
  if (!image) return std::unexpected(std::move(image.error()));
  if (directory->control().empty() || image->births >= bound) return {};
  image->births = bound;
  return directory->WriteControl(EncodeControlImage(*image));
}

Result<OpenedEngine> OpenDurable(const Options& options, DataDirectory* directory,
                                 std::function<void()> wake) {
  SetUpHugeHeap();  // not for the memory engine, which must hold maxmemory
  const bool is_known = !directory->control().empty();
  LmdbOptions lmdb;
  lmdb.dir = options.dir + "/store";
  lmdb.fsync = options.fsync;
  lmdb.compression = options.compression;
  lmdb.recover = options.recover;
  lmdb.max_cache_bytes = options.budgets().Caches();
  lmdb.machine_bytes = UsableMemoryBytes();
  lmdb.control_version = directory->control_version();
  lmdb.wake = std::move(wake);
  const auto no_room = [&](std::string_view why) {
    return Error(ErrorCode::kFull,
                 fmt::format("option 'dir': bad value '{}': {}", options.dir, why));
  };
  Result<std::unique_ptr<LmdbEngine>> engine = LmdbEngine::Open(std::move(lmdb));
  if (!engine && engine.error().code == ErrorCode::kFull) return no_room(engine.error().message);
  if (!engine) return std::unexpected(std::move(engine.error()));
  if (!is_known && (*engine)->Full() && (*engine)->stats().records == 0) {
    return no_room("No space left on device: a new node needs 200 MB");
  }
  LogReplay((*engine)->replay());
  if (auto done = RaiseBirths((*engine)->noted_control().births, directory); !done) {
    return std::unexpected(std::move(done.error()));
  }
  std::string may_have_lost = (*engine)->may_have_lost();
  return OpenedEngine{std::move(*engine), nullptr, std::move(may_have_lost)};
}

}  // namespace

Result<OpenedEngine> OpenEngine(const Options& options, DataDirectory* directory,
                                std::function<void()> wake) {
  Result<OpenedEngine> opened = options.engine == EngineKind::kMemory
                                    ? OpenInMemory(!directory->control().empty())
                                    : OpenDurable(options, directory, std::move(wake));
  if (opened && !opened->may_have_lost.empty()) {
    LogEvent(opened->memory != nullptr ? LogLevel::kNotice : LogLevel::kWarning,
             "acknowledged writes may be missing here: {}", opened->may_have_lost);
  }
  if (opened) LogMaxMemory(options);
  return opened;
}

Result<void> FollowControl(StorageEngine* engine, const DataDirectory& directory) {
  auto* durable = dynamic_cast<LmdbEngine*>(engine);
  if (durable == nullptr) return {};
  const Result<ControlImage> image = DecodeControlImage(directory.control(), kThisRelease);
  if (!image) return std::unexpected(image.error());
  durable->NoteControl({directory.control_version(), image->births});
  return {};
}

void ReconfigureEngine(StorageEngine* engine, const Options& options) {
  auto* durable = dynamic_cast<LmdbEngine*>(engine);
  if (durable == nullptr) return;
  durable->BoundCaches(options.budgets().Caches());
  durable->SetCompression(options.compression);
}

void LogMaxMemory(const Options& options) {
  WarnOfMemoryLimit(options);
  const uint64_t bytes = options.maxmemory.bytes;
  if (bytes == 0) return;
  if (options.engine == EngineKind::kLmdb) {
    if (options.budgets().Caches() < bytes) return;  // the container's limit decides
    LogEvent(LogLevel::kNotice, "maxmemory bounds the caches of lmdb to {}{}; no key is evicted",
             HumanBytes(std::max(bytes, kLeastCacheBytes)),
             bytes < kLeastCacheBytes ? ", the least that they need" : "");
  } else if (bytes < kEmptyNodeBytes) {
    LogEvent(LogLevel::kWarning, "maxmemory counts only the records: an empty node needs 4mb");
  }
}

Result<void> CloseEngine(StorageEngine* engine) {
  auto* durable = dynamic_cast<LmdbEngine*>(engine);
  return durable != nullptr ? durable->Close() : Result<void>{};
}

}  // namespace cartwheel
