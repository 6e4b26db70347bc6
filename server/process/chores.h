// Chores: the periodic work of the process, apart from the core's. It sweeps the links and the
// clients, samples the rates and the usage, begins the saves that are due, and logs new faults and
// a full engine. The loop's thread only.
#pragma once

#include <cstdint>

#include "server/connections/bus.h"
#include "server/connections/clients.h"
#include "server/execution/server.h"
#include "server/process/crowding_watch.h"
#include "server/process/frame_sender.h"
#include "server/sentinel/cut_off_watch.h"
#include "server/sentinel/sentinel_master.h"
#include "server/statistics/fault_log.h"

namespace cartwheel {

class Chores {
 public:
  static constexpr uint64_t kIntervalMs = 250;

  // All four outlive the last Run.
  Chores(Server* server, Bus* bus, Clients* clients, const FrameSender* frame_sender)
      : server_(server), bus_(bus), clients_(clients), frame_sender_(frame_sender) {}

  // Call every kIntervalMs, with the server's time refreshed.
  void Run();
  CutOffWatch* cut_off_watch() { return &cut_off_watch_; }

 private:
  void LogFullness();
  void LogFaults();
  void WarnOfUnsavedRing();
  void WarnOfUnusedStrict();
  void WarnOfUnusedTogether();

  Server* const server_;
  Bus* const bus_;
  Clients* const clients_;
  const FrameSender* const frame_sender_;
  int64_t swept_at_us_ = 0;  // when the clients were last swept
  bool full_ = false;        // whether the engine was full at the last look
  bool is_unsaved_ring_ = false;
  uint64_t compared_ring_ = 0;     // the last ring that was compared with the option `strict`
  uint64_t compared_layouts_ = 0;  // the last Layouts::epoch that was compared with `together`
  CrowdingWatch crowding_watch_;
  FaultLog fault_log_;
  MasterWatch master_watch_;
  CutOffWatch cut_off_watch_;
};

}  // namespace cartwheel
