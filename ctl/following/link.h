// Link: takes one master's stream of commands as fast as it comes, and spools it to the disk. A
// master drops a replica that reads slowly. The link has a thread of its own, which also sends the
// acknowledgements. It does not reconnect. One other thread reads the commands; any asks for the
// offsets.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "base/status.h"
#include "ctl/copying/databases.h"
#include "ctl/copying/psync.h"
#include "ctl/copying/scratch_file.h"
#include "migration/command_stream.h"

namespace cartwheel::ctl {

class Link {
 public:
  // The connection's next byte is the one at `start`.
  Link(std::unique_ptr<Connection> source, StreamPlace start, std::unique_ptr<ScratchFile> spool);
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;
  ~Link();

  // Call it before Read, if the stream has selected a database before the start.
  void set_db(uint32_t db) {
    place_.db = db;
    stream_ = CommandStream(start_, db);
    stored_ = place_;
  }
  // Returns the next commands, or none if none has arrived. It never splits a transaction.
  Result<std::vector<StreamCommand>> Read();
  // The place behind all that Read has returned.
  const StreamPlace& place() const { return place_; }
  // The ring has stored all before place(). The source may hear that.
  void Acknowledge();
  // FAILOVER picks any replica that has acknowledged every byte, so the link withholds the last
  // one. But a SHUTDOWN waits for that byte. Any thread may say whether the source shuts down.
  void set_shuts_down(bool shuts_down) { shuts_down_ = shuts_down; }
  // Shows the commands that end at `until` or before, as far as they are neither acknowledged nor
  // shown yet. It waits for those that are still on their way. An error of `look` ends it.
  Result<void> LookAhead(uint64_t until,
                         const std::function<Result<void>(const StreamCommand&)>& look);
  // Why the connection has ended, once Read has returned all that it can.
  std::optional<Status> End() const;

  // The ring has stored all before this offset.
  uint64_t acknowledged() const { return acknowledged_; }
  uint64_t received() const;

 private:
  void Receive();
  Result<void> ReceiveSome();
  Result<bool> Feed(CommandStream* stream) const;

  std::unique_ptr<Connection> source_;
  std::unique_ptr<ScratchFile> spool_;
  const uint64_t start_;

  // Of the link's thread.
  int64_t heard_ms_;
  int64_t told_ms_ = 0;
  uint64_t told_ = 0;

  // Of the reader.
  CommandStream stream_;
  uint64_t discarded_ = 0;
  StreamPlace place_;
  StreamPlace stored_;  // acknowledged
  std::optional<CommandStream> ahead_;
  bool is_dry_ = true;  // the stream has no whole command

  std::atomic<bool> is_closing_ = false;
  std::atomic<bool> shuts_down_ = false;
  std::atomic<uint64_t> acknowledged_;
  mutable std::mutex mutex_;
  uint64_t received_;
  std::optional<Status> failure_;
  std::thread thread_;
};

}  // namespace cartwheel::ctl
