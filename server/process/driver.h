// Driver: the process around a Node. It owns the loop, the engine, the sockets and the data
// directory. It carries out the core's effects (cluster/api/effects.h). In each turn it reads all
// ready sockets, steps all inputs, and hands the engine one batch. Then it writes once to each
// peer's link and to each client.
#pragma once

#include <uv.h>

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/node/node.h"
#include "io/network/resolver.h"
#include "io/process/loop_waker.h"
#include "io/process/signals.h"
#include "io/process/wake_policy.h"
#include "io/time/deadline_timer.h"
#include "server/backup/saver.h"
#include "server/connections/bus.h"
#include "server/connections/clients.h"
#include "server/connections/conversations.h"
#include "server/connections/http_clients.h"
#include "server/connections/ports.h"
#include "server/execution/server.h"
#include "server/memory/cold_reads.h"
#include "server/memory/lazy_purge.h"
#include "server/memory/memory_bound.h"
#include "server/memory/value_preparer.h"
#include "server/options/options.h"
#include "server/process/certificate_watch.h"
#include "server/process/chores.h"
#include "server/process/data_directory.h"
#include "server/process/first_load.h"
#include "server/process/frame_sender.h"
#include "server/process/option_exchange.h"
#include "server/process/seed_watch.h"
#include "server/process/service.h"
#include "server/process/stop_request.h"
#include "server/process/trouble_requests.h"
#include "storage/engine.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {

class Driver {
 public:
  // Binds the ports, opens the directory and the engine, and starts the node. It creates nothing on
  // disk until the ports are bound. An error is one line for the user.
  static Result<std::unique_ptr<Driver>> Open(CommandLine command_line, Service* service);
  ~Driver();

  // Serves until a signal, SHUTDOWN or the core ends it. Returns the process's exit status.
  int Run();
  // After Run: the caller must discard the first load, and open the node again.
  bool begins_anew() const { return begins_anew_; }

 private:
  Driver(CommandLine command_line, Service* service);

  struct WaitingSync {
    uint64_t id;  // of the operation that is answered
    uint64_t sequence;
  };

  // --- start (driver_start.cc) ---
  Result<void> Bind(std::span<const std::string> notes);
  Result<void> ChooseHost();
  Result<void> StartNode();
  Result<void> CheckMode() const;
  void Listen();
  void StartHandles();
  void ConnectServer();
  void ConnectSaver();
  Hello MakeHello() const;
  std::optional<Address> OtherAddress() const;
  bool IsAlone() const;
  Result<void> CheckAlone(const Options& options) const;
  void CloseBus(const Options& options);
  Result<void> OpenOrCloseBus(const Options& changed);
  void OnUsersChanged(const std::set<const User*>& changed);
  Result<void> ChangeOptions(Options changed, std::string_view* name);

  // --- the turn ---
  void RefreshTime();
  template <typename Input>
  void Step(const Input& input) {
    node_->Step(server_.now, input, &effects_);
  }
  void Deliver();
  void TellSubscribers();
  bool HasAnswers() const {
    return !effects_.answers.empty() || !effects_.replies.empty() || !effects_.blocked.empty() ||
           server_.runs.HasDueWaves();
  }
  bool HasWork() const;
  void GoOnLoading();
  void FollowHold();
  void EndTurn();
  void CarryOut();
  // Returns false if the next turn must free more memory.
  bool HoldMemory();
  void HoldWriters(WriteHold hold);
  void FindMemory();
  void ReleaseSyncs(const Sequences& reached);
  void ArmTimer();
  void OnDeadline();

  // --- the end ---
  void OnDeparted();
  void BeginStop(int exit_status, std::string_view why, bool begins_anew = false);
  void GoOnStopping();
  void CloseConnections();
  void CloseLoop();
  void OnSignal(int number);
  void OnStopSignal(int number);
  [[noreturn]] void Fatal(const Status& status);

  Service& service_;
  Server server_;
  uv_loop_t loop_{};
  uv_prepare_t prepare_{};
  uv_check_t check_{};
  DeadlineTimer deadline_timer_;
  uv_timer_t chores_timer_{};
  uv_idle_t no_sleep_{};  // active while work remains for the next turn
  LoopWaker waker_;
  Signals signals_;

  CertificateWatch certificates_{&server_};
  Ports ports_;
  std::optional<DataDirectory> directory_;
  std::unique_ptr<StorageEngine> engine_;
  MemoryEngine* memory_engine_ = nullptr;    // engine_, if it is a memory engine
  std::optional<MemoryBound> memory_bound_;  // of that engine
  LazyPurge lazy_purge_{&loop_, &server_.lazyfree_pending, &server_.counters.lazyfreed_objects};
  std::unique_ptr<Node> node_;
  std::optional<Resolver> resolver_;
  std::optional<SeedWatch> seed_watch_;
  std::unique_ptr<Bus> bus_;
  std::unique_ptr<Clients> clients_;
  std::optional<HttpClients> http_clients_;
  std::optional<TroubleRequests> trouble_requests_;
  std::optional<OptionExchange> option_exchange_;
  Conversations conversations_{&loop_};
  std::optional<Saver> saver_;
  std::unique_ptr<FirstLoad> first_load_;

  int64_t turn_us_ = 0;  // when the last turn began
  Effects effects_;
  Replies replies_;
  std::vector<Answer> answers_;  // being delivered; their calls may cause more
  std::optional<FrameSender> frame_sender_;
  std::vector<WaitingSync> waiting_syncs_;
  std::optional<ValuePreparer> value_preparer_;
  std::optional<ColdReads> cold_reads_;
  std::optional<Chores> chores_;
  WakePolicy wake_policy_;
  StopRequest stop_request_{&server_};
  WriteHold hold_ = WriteHold::kNone;  // at the last Flush
  bool has_warned_of_bus_ = false;
  bool stopped_ = false;
  bool begins_anew_ = false;
  int64_t stop_deadline_us_ = 0;
  int exit_status_ = 0;
};

}  // namespace cartwheel
