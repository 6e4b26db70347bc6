// Heartbeat: tells the ring that the follower lives, also while the main thread copies or waits for
// the source. It has a thread and a connection of its own. It reports no failure: the main thread
// meets the same ones.
#pragma once

#include <mutex>
#include <thread>
#include <vector>

#include "ctl/copying/databases.h"

namespace cartwheel::ctl {

class Heartbeat {
 public:
  // Sends `beat` to the first of the nodes that takes it, until it is destroyed.
  Heartbeat(Command beat, std::vector<Endpoint> nodes);

  void set_nodes(std::vector<Endpoint> nodes);

 private:
  void Beat(const std::stop_token& stop);
  Endpoint NodeAfter(size_t failures);

  const Command beat_;
  std::mutex mutex_;
  std::vector<Endpoint> nodes_;
  std::jthread thread_;
};

}  // namespace cartwheel::ctl
