// Finds the files that a Redis has left in this node's directory. The calls block. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/options/options.h"

namespace cartwheel {

struct RedisFiles {
  enum class Kind : uint8_t {
    kSnapshot,
    kAppendOnlyFile,  // of Redis 6 and before
    kManifest,        // it lists the append-only files in its folder
  };

  Kind kind = Kind::kSnapshot;
  std::string path;
};

// If `directory` has a snapshot and append-only files, `appendonly` chooses between them, as in
// Redis. Without that directive, the one that was written last does.
std::optional<RedisFiles> FindRedisFiles(const Options& options, const std::string& directory);

// The paths, in the order in which they must be loaded.
Result<std::vector<std::string>> PathsOf(const RedisFiles& files);

}  // namespace cartwheel
