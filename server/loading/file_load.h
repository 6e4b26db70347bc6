// Loads Redis's files into this node's new ring, as a client would. It checks all files before it
// writes. A snapshot's load continues after a kill. Commands cannot run twice, so a load that has
// reached those empties the ring, and begins anew. It blocks, so it needs a thread of its own.
#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/log_level.h"
#include "base/status.h"
#include "migration/command_stream.h"
#include "server/loading/load_mark.h"
#include "storage/together_set.h"

namespace cartwheel {

struct FileLoadJob {
  std::vector<std::string> paths;
  bool is_snapshot = true;  // otherwise commands may follow an RDB, or stand alone
  std::string directory;
  LoadMark mark;  // as the last start has left it
  // The node loads its own snapshot into the memory engine. Each start does, so it needs no mark.
  bool is_reload = false;
  uint32_t databases = 0;
  TogetherSet together;
  bool is_durable = true;
  // Fails if the node cannot run the command.
  Result<std::vector<std::string>> (*keys_of)(const OwnedCommand&) = nullptr;
  void (*log)(LogLevel, std::string_view) = nullptr;
};

// `socket` leads to the node. When this succeeds, the data is on the disk and the mark is gone.
Result<void> LoadRedisFiles(const FileLoadJob& job, int socket, const std::atomic<bool>& stops);

}  // namespace cartwheel
