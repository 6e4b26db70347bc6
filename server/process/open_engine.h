// Opens the storage engine that the options name, and logs the findings of its recovery. The
// start and the end block.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/status.h"
#include "server/options/options.h"
#include "storage/engine.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {

class DataDirectory;

struct OpenedEngine {
  std::unique_ptr<StorageEngine> engine;
  MemoryEngine* memory = nullptr;  // the same engine, if it is a memory engine
  std::string may_have_lost;       // why acknowledged writes may be missing; empty: none are
};

// The engine's threads call `wake` when they have news for the loop. If the directory's control
// image is older than the store, it gets the store's bound of births. The error is one line for
// the user.
Result<OpenedEngine> OpenEngine(const Options& options, DataDirectory* directory,
                                std::function<void()> wake);

// Tells the lmdb engine of the control image that is on the disk. Between turns only.
Result<void> FollowControl(StorageEngine* engine, const DataDirectory& directory);

// Gives changed options to the lmdb engine. MemoryBound does that for the memory engine.
void ReconfigureEngine(StorageEngine* engine, const Options& options);
// Logs what `maxmemory` bounds, if that is not the whole process, and warns if it is too high.
void LogMaxMemory(const Options& options);

// Writes the data of a clean stop to the disk.
Result<void> CloseEngine(StorageEngine* engine);

}  // namespace cartwheel
