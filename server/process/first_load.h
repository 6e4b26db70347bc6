// FirstLoad: a node that makes a new ring beside Redis's files loads them (docs/internals/rdb.md).
// A ring of one that keeps a snapshot (server/execution/saves.h) loads at each start: a reload.
// This class decides that, and runs the load on a thread. While it exists, the node answers
// -LOADING, and its ring admits no member. The loop's thread only.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>

#include "base/status.h"
#include "cluster/ring/cluster_state.h"
#include "server/loading/file_load.h"
#include "server/options/options.h"
#include "server/options/redis_files.h"

namespace cartwheel {

class FirstLoad {
 public:
  // Call it before the node stores a ring. Returns null if there is nothing to load. `had_ring`
  // says whether the directory is that of a member. `control` is its image.
  static Result<std::unique_ptr<FirstLoad>> Plan(const Options& options, bool had_ring,
                                                 std::string_view control);
  // Empties the directory of a node whose load has not ended. Redis's files stay. No engine may be
  // open there.
  static Result<void> Discard(const std::string& directory);

  FirstLoad(RedisFiles files, FileLoadJob job) : files_(std::move(files)), job_(std::move(job)) {}
  // Stops the thread, and waits for it.
  ~FirstLoad();
  FirstLoad(const FirstLoad&) = delete;
  FirstLoad& operator=(const FirstLoad&) = delete;

  // Call it in each turn once the node has a ring. `serve` takes a socket as the loader's client.
  // The thread calls `wake` at its end. Returns whether the node may serve. An error must stop it.
  Result<bool> GoOn(const ClusterState& ring, const std::function<void(int socket)>& serve,
                    const std::function<void()>& wake);
  bool is_reload() const { return job_.is_reload; }
  bool is_snapshot() const { return job_.is_snapshot; }
  bool has_begun() const { return thread_.joinable(); }

 private:
  RedisFiles files_;
  FileLoadJob job_;
  int socket_ = -1;
  std::atomic<bool> stops_ = false;
  std::atomic<bool> has_ended_ = false;
  Result<void> outcome_;  // the thread's, until it has ended
  std::thread thread_;
};

}  // namespace cartwheel
