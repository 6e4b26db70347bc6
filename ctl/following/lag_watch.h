// LagWatch: shows how far the ring is behind the source. It asks the source for its offset, because
// a link that stands still receives nothing, and would look level. It has a thread and connections
// of its own, so the lag grows on while the ring stalls.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "ctl/copying/source.h"
#include "ctl/following/attach.h"
#include "ctl/frame/console.h"

namespace cartwheel::ctl {

class LagWatch {
 public:
  // It watches until it is destroyed.
  LagWatch(const Source& source, const Links& links, Console* console);

 private:
  struct Look {
    uint64_t offset = 0;  // of the source
    int64_t at_ms = 0;
  };
  struct Shard {
    Endpoint endpoint;
    std::shared_ptr<Link> link;
    std::string id;
    std::unique_ptr<Connection> server = nullptr;
    std::string master = {};
    bool fails_over = false;
    std::deque<Look> looks = {};  // those that the ring has not reached
  };

  static std::vector<Shard> ShardsOf(const Source& source, const Links& links);
  void Watch(const std::stop_token& stop);
  Result<void> LookAt(Shard* shard);
  void MeetFailover(Shard* shard, uint64_t replicas);
  // Returns whether the ring has reached all looks.
  bool DropReached();
  void Show(const Result<void>& looked);

  Console* console_;
  std::vector<Shard> shards_;
  std::jthread thread_;
};

}  // namespace cartwheel::ctl
