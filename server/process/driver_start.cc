// Starts the parts of the process, in an order that leaves nothing behind when one fails.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text.h"
#include "cluster/api/release.h"
#include "cluster/node/control_image.h"
#include "commands/scripting/script_engine.h"
#include "io/log/log.h"
#include "io/process/random_bytes.h"
#include "io/time/clocks.h"
#include "server/execution/call_stats.h"
#include "server/execution/ring_scripts.h"
#include "server/memory/process_memory.h"
#include "server/options/acl_file.h"
#include "server/options/node_setup.h"
#include "server/process/config_check.h"
#include "server/process/driver.h"
#include "server/process/http_routes.h"
#include "server/process/lost_control.h"
#include "server/process/open_engine.h"
#include "server/process/own_host.h"
#include "server/process/server_host.h"
#include "server/statistics/readings.h"
#include "server/table/command_table.h"

namespace cartwheel {

Driver::Driver(CommandLine command_line, Service* service) : service_(*service) {
  server_.supervisor = service->supervisor();
  server_.options = std::move(command_line.options);
  FollowStatsSettings(&server_);
  server_.config_file = std::move(command_line.config_file);
  server_.run_id = Hex(RandomBytes(20));
  server_.random = Random(RandomNumber());
  CHECK(uv_loop_init(&loop_) == 0);
  waker_.Start(&loop_);
  RefreshTime();
  server_.started = server_.now;
}

Driver::~Driver() {
  first_load_.reset();
  value_preparer_.reset();
  server_.SetNode(nullptr);  // the clients end later
  server_.pubsub.set_audience(nullptr);
  node_.reset();
  engine_.reset();  // its threads end before the loop that they wake
  ports_.Unbind();
  if (clients_ != nullptr) clients_->StopThreads();
  CloseLoop();
}

Result<std::unique_ptr<Driver>> Driver::Open(CommandLine command_line, Service* service) {
  const std::vector<std::string> notes = std::move(command_line.notes);
  const std::vector<std::string> warnings = std::move(command_line.warnings);
  std::unique_ptr<Driver> driver(new Driver(std::move(command_line), service));
  const Result<void> started = driver->Bind(notes).and_then([&] {
    for (const std::string& warning : warnings) LogText(LogLevel::kWarning, warning);
    return driver->StartNode();
  });
  if (!started) return std::unexpected(started.error());
  driver->Listen();
  driver->StartHandles();
  return driver;
}

Result<void> Driver::Bind(std::span<const std::string> notes) {
  Options& options = server_.options;
  if (Result<void> read = certificates_.Read(); !read) return read;
  Result<UserRules> users = ReadUsers(options);
  if (!users) {
    return Error(users.error().code,
                 fmt::format("option '{}': {}", options.UsersOption(), users.error().message));
  }
  server_.users.Start(*std::move(users));
  if (Result<void> bound = ports_.Bind(options); !bound) return bound;
  Result<void> log = OpenLog(options.logfile, options.loglevel);
  if (!log) return log;
  for (const std::string& note : notes) LogText(LogLevel::kNotice, note);
  LowerOptionsToLimits(&options);
  return {};
}

// A guess could give the ring an address at which nobody reaches this node. So the start waits.
Result<void> Driver::ChooseHost() {
  Options& options = server_.options;
  const std::string stored = StoredHost(directory_->control(), directory_->id());
  for (int tries = 0;; ++tries) {
    auto host = ChooseOwnHost(options.announce_host, options.bind, options.seeds, stored);
    if (!host) return std::unexpected(std::move(host.error()));
    options.announce_host = *std::move(host);
    if (!options.announce_host.empty()) return {};
    if (tries % 10 == 0) {
      LogEvent(LogLevel::kNotice,
               "waiting to choose among this machine's addresses: the seed {} does not resolve, "
               "and there is no `announce-host`",
               ToString(options.seeds.front()));
    }
    uv_sleep(1000);
  }
}

Result<void> Driver::StartNode() {
  Result<DataDirectory> directory = DataDirectory::Prepare(server_.options);
  if (!directory) return std::unexpected(std::move(directory.error()));
  directory_.emplace(std::move(*directory));
  if (Result<void> chosen = ChooseHost(); !chosen) return chosen;

  Result<OpenedEngine> opened =
      OpenEngine(server_.options, &*directory_, [this] { waker_.Wake(); });
  if (!opened) return std::unexpected(std::move(opened.error()));
  engine_ = std::move(opened->engine);
  memory_engine_ = opened->memory;
  if (directory_->control().empty()) {
    Result<void> known =
        RecoverIdentity(server_.options, *engine_, server_.now.wall_ms, &*directory_);
    if (!known) return known;
  }
  if (Result<void> done = FollowControl(engine_.get(), *directory_); !done) return done;
  const bool had_ring = !StoredHost(directory_->control(), directory_->id()).empty();
  Result<std::unique_ptr<FirstLoad>> load =
      FirstLoad::Plan(server_.options, had_ring, directory_->control());
  if (!load) return std::unexpected(std::move(load.error()));
  first_load_ = std::move(*load);
  server_.loads = first_load_ != nullptr;

  RefreshTime();
  NodeOptions setup =
      MakeNodeOptions(server_.options, directory_->id(), !opened->may_have_lost.empty());
  // Such a ring has served clients, so it must not give way to the ring of a seed.
  const bool reloads = first_load_ != nullptr && first_load_->is_reload();
  setup.bootstrap = setup.bootstrap || reloads;
  if (!had_ring && server_.users.DistrustBus(server_.options)) {
    if (Result<void> alone = CheckSeedsAreOwn(server_.options); !alone) return alone;
    setup.seeds.clear();
  }
  Result<std::unique_ptr<Node>> node =
      Node::Start(std::move(setup), engine_.get(), directory_->control(), server_.now, &effects_);
  if (!node) return std::unexpected(std::move(node.error()));
  node_ = std::move(*node);
  node_->services().scripts->set_cpu_clock(ThreadCpuUs);
  node_->Tell(Loads{server_.loads});
  FollowHold();
  if (server_.options.KeepsBusClosed()) {
    if (Result<void> alone = CheckAlone(server_.options); !alone) return alone;
  }
  if (Result<void> fits = CheckMode(); !fits) return fits;
  server_.startup_bytes = MeasureMemory(memory_engine_ != nullptr).allocated;
  if (memory_engine_ != nullptr) {
    // The snapshot of a full node must load, although the load's buffers take room.
    memory_bound_.emplace(memory_engine_).Configure(server_.options, /*is_lifted=*/reloads);
  }
  const auto read_clock = [this] {
    RefreshTime();
    return server_.now;
  };
  cold_reads_.emplace(engine_->disk_reads());
  value_preparer_.emplace(&loop_, engine_.get(), &server_.timers, read_clock,
                          [this](uint64_t id) { Step(MemoryReady{id}); });
  return {};
}

Hello Driver::MakeHello() const {
  Hello hello;
  hello.node = directory_->id();
  hello.ring_id = node_->cluster().state().ring_id;
  hello.started_at_ms = server_.started.wall_ms;
  hello.up_ms = (server_.now.mono_us - server_.started.mono_us) / 1000;
  hello.level = node_->LevelOfPeers();
  hello.tls_port = server_.options.announce_tls_port;
  hello.sentinel_port = server_.options.announce_sentinel_port;
  hello.cluster_name = server_.options.cluster_name;
  hello.address = {server_.options.announce_host, server_.options.announce_bus_port};
  return hello;
}

// The address under which the ring knows this node, unless it is the node's own.
std::optional<Address> Driver::OtherAddress() const {
  const Member* const own = node_->cluster().state().Find(directory_->id());
  if (own == nullptr) return std::nullopt;
  const Address known{own->host, own->bus_port};
  return known != MakeHello().address ? std::optional(known) : std::nullopt;
}

void Driver::ConnectSaver() {
  saver_.emplace(
      &loop_, /*shares_disk=*/memory_engine_ == nullptr,
      [this](const BackupOperation& operation, auto then) {
        if (stopped_) return;
        RefreshTime();
        server_.submit({then ? server_.calls.Expect(std::move(then)) : kNobody, operation});
      });
  server_.write_backup = [this](std::string path, Saver::Saved saved) {
    saver_->Save(std::move(path), [this, saved = std::move(saved)](const Result<SavedBackup>& sum) {
      if (stopped_) return;
      RefreshTime();
      saved(sum);
    });
  };
}

void Driver::ConnectServer() {
  ConnectSaver();
  server_.SetNode(node_.get());
  server_.pubsub.set_audience(node_->services().audience);
  server_.pubsub.set_most_bytes(server_.options.MostSubscriptionBytes());
  HostScripts(&server_);
  BoundScripts(&server_);
  StartFreeingScripts(&server_);
  server_.engine = engine_.get();
  server_.submit = [this](ClientOp&& operation) {
    node_->Step(server_.now, std::move(operation), &effects_);
  };
  server_.deliver = [this] { Deliver(); };
  server_.run_here = [this](const CommandRun& run, OnRan on_ran) {
    return node_->RunHere(server_.now, run, on_ran, &effects_);
  };
  server_.send_run = [this](const SentRun& sent) { node_->Step(server_.now, sent, &effects_); };
  server_.read_cold = [this](std::vector<Stretch>&& stretches, std::function<void()> done) {
    cold_reads_->Begin(std::move(stretches), std::move(done));
  };
  server_.await_sync = [this](uint64_t id) {
    const uint64_t applied = engine_->sequences().applied;
    engine_->SyncSoon(applied);
    waiting_syncs_.push_back({id, applied});
  };
  server_.converse = [this](uint64_t id, std::shared_ptr<Conversation> conversation) {
    conversations_.Begin(std::move(conversation), server_.tls.servers, [this, id] {
      effects_.answers.push_back({id, 0, Done{}});
    });
  };
  server_.users.set_on_change([this](const auto& changed) { OnUsersChanged(changed); });
  server_.shut_down = [this] { BeginStop(0, "SHUTDOWN"); };
  server_.change_options = [this](Options changed, std::string_view* name) {
    return ChangeOptions(std::move(changed), name);
  };
}

void Driver::Listen() {
  ConnectServer();
  clients_ = std::make_unique<Clients>(&loop_, &server_);
  node_->Tell(UnsentSince{[this] { return clients_->UnsentSinceUs(); }});
  BusEvents events;
  events.hello = [this] { return MakeHello(); };
  events.opening = [this] { return node_->Opening(server_.now); };
  events.address_of = [this](NodeId id) { return node_->cluster().AddressOf(id); };
  events.frame = [this](const FrameReceived& frame) {
    if (!trouble_requests_->Take(frame) && !option_exchange_->Take(frame)) Step(frame);
  };
  events.coming = [this](std::span<const FrameFields> frames) { node_->LookAhead(frames); };
  events.link_up = [this](NodeId peer) {
    chores_->cut_off_watch()->NoteLinkUp(peer);
    Step(LinkUp{peer});
  };
  events.link_lost = [this](NodeId peer) {
    chores_->cut_off_watch()->NoteLinkLost(
        peer, node_->cluster().ready() && !node_->cluster().IsAlive(peer));
    Step(LinkLost{peer});
  };
  events.activity = [this] { RefreshTime(); };
  events.dial_failed = [this](const Address& address, std::string_view reason) {
    chores_->cut_off_watch()->NoteDial(address, reason == uv_strerror(UV_ECONNREFUSED),
                                       server_.now.mono_us);
    if (auto error = seed_watch_->OnFailure(address, reason)) effects_.stop = std::move(error);
  };
  events.clone = [this](const Address& address) {
    // An orderly stop would tell the peers that this node is off duty.
    Fatal({ErrorCode::kInvalid,
           fmt::format("another process, at {}, is node {} already: was its directory copied?",
                       ToString(address), FormatNodeId(directory_->id()))});
  };
  resolver_.emplace(&loop_, [this](const NameLookUp& found) {
    RefreshTime();
    seed_watch_->OnFound(found);
    bus_->OnFound(found);
  });
  bus_ = std::make_unique<Bus>(&loop_, &server_, &*resolver_, std::move(events));
  seed_watch_.emplace(&server_, &*resolver_).LookUpNames();
  if (server_.options.KeepsBusClosed()) CloseBus(server_.options);
  if (const auto before = OtherAddress()) bus_->AskFirst(*before);
  server_.list_links = [this] { return bus_->Links(); };
  server_.sessions.set_closer([this](uint64_t id) { clients_->CloseNow(id); });
  trouble_requests_.emplace(&server_, bus_.get());
  option_exchange_.emplace(&server_, bus_.get());
  server_.list_option_differences = [this] { return option_exchange_->Differences(); };
  frame_sender_.emplace(bus_.get(), engine_.get(), &server_.bus);
  chores_.emplace(&server_, bus_.get(), clients_.get(), &*frame_sender_);
  ports_.Listen(&loop_, clients_.get(), bus_.get());
  NoteUsage(&server_);
  http_clients_.emplace(&loop_, &server_, [this](const HttpRequest& request) {
    RefreshTime();
    return RouteHttp(request, &server_, clients_.get(), &stop_request_, &*trouble_requests_);
  });
  ports_.ListenToHttp(&loop_, &*http_clients_);
}

void Driver::StartHandles() {
  uv_prepare_init(&loop_, &prepare_);
  uv_check_init(&loop_, &check_);
  uv_idle_init(&loop_, &no_sleep_);
  deadline_timer_.Start(&loop_, [this] { OnDeadline(); });
  uv_timer_init(&loop_, &chores_timer_);
  prepare_.data = check_.data = chores_timer_.data = this;
  // Timers run before the poll. Their effects must not wait until the poll ends.
  uv_prepare_start(&prepare_, [](uv_prepare_t* handle) {
    auto* self = static_cast<Driver*>(handle->data);
    const bool fired = !self->deadline_timer_.armed();  // and must be armed again
    if (fired || self->HasWork()) self->EndTurn();
  });
  uv_check_start(&check_,
                 [](uv_check_t* handle) { static_cast<Driver*>(handle->data)->EndTurn(); });
  const auto run_chores = [](uv_timer_t* timer) {
    auto* self = static_cast<Driver*>(timer->data);
    self->RefreshTime();
    self->FollowHold();
    self->chores_->Run();
    (void)self->OpenOrCloseBus(self->server_.options);  // the ring may have shrunk to this node
    self->certificates_.Look();
    self->option_exchange_->Look();
    self->stop_request_.DropIfLapsed();
    self->http_clients_->Sweep();
    if (self->server_.loads) self->service_.NoteProgress("Loading Redis's data");
    self->seed_watch_->LookUpNames();
  };
  uv_timer_start(&chores_timer_, run_chores, Chores::kIntervalMs, Chores::kIntervalMs);
  signals_.Start(&loop_, [this](int number) { OnSignal(number); });
  const Options& options = server_.options;
  LogEvent(LogLevel::kNotice, "Cartwheel {}, node {}, port {}{}, bus {}, data in {}",
           VersionText(kThisRelease), FormatNodeId(directory_->id()), options.port,
           options.tls_port != 0 ? fmt::format(", TLS port {}", options.tls_port) : "",
           options.KeepsBusClosed() ? "closed" : std::to_string(options.bus_port), options.dir);
  if (options.http_port != 0) {
    LogEvent(LogLevel::kNotice, "the console, /metrics and the health paths are on port {}{}",
             options.http_port, options.http_tls ? ", with TLS" : "");
  }
  if (options.sentinel_port != 0) {
    LogEvent(LogLevel::kNotice, "the Sentinel is on port {}{}", options.sentinel_port,
             options.port == 0 ? ", with TLS" : "");
  }
  if (server_.tls.clients != nullptr &&
      !CertificateNames(server_.tls.clients.get(), options.announce_host)) {
    LogEvent(LogLevel::kWarning,
             "this node announces {}, which its certificate does not name: clients of Sentinel or "
             "Redis Cluster may refuse it. Set `announce-host` to a name of the certificate",
             options.announce_host);
  }
  if (geteuid() == 0) {
    LogEvent(LogLevel::kWarning,
             "this node runs as root: start it as a user that owns its directory and nothing else");
  }
}

// A joiner learns this from its seeds (cluster/membership/joining/admission.h).
Result<void> Driver::CheckMode() const {
  if (!node_->cluster().state().strict.empty() &&
      server_.options.maxmemory_policy.evicts != Evicts::kNothing) {
    return Error(ErrorCode::kInvalid, std::string(kStrictForbidsEviction));
  }
  if (node_->cluster().whole_state().has_several_sites() &&
      server_.options.maxmemory_policy.evicts != Evicts::kNothing) {
    return Error(ErrorCode::kInvalid, std::string(kSitesForbidEviction));
  }
  if (!server_.options.IsStandalone() || !node_->cluster().ready()) return {};
  if (!node_->cluster().state().settings.keys.together.Contains(0)) {
    return Error(ErrorCode::kInvalid, std::string(kStandaloneNeedsTogether));
  }
  return {};
}

bool Driver::IsAlone() const {
  return node_->cluster().ready() && node_->cluster().whole_state().members.size() == 1;
}

// Only a ring of one can do without its bus.
Result<void> Driver::CheckAlone(const Options& options) const {
  const size_t members = node_->cluster().whole_state().members.size();
  if (IsAlone()) return {};
  return std::unexpected(members > 1
                             ? RingNeedsBus(options, members)
                             : RingNeedsBus(options, "this node is joining or leaving a ring"));
}

void Driver::CloseBus(const Options& options) {
  server_.bus_is_closed = true;
  ports_.CloseBus();
  bus_->CloseAll();
  if (options.LacksBusPort()) {
    return LogText(LogLevel::kNotice,
                   "the bus is closed, because this node has no port: to let other nodes join, "
                   "start it with a bus-port");
  }
  LogEvent(LogLevel::kNotice,
           "the bus is closed, because this node has {} and no cluster-secret: to let "
           "other nodes join, start it with a cluster-secret",
           !options.requirepass.empty() ? "requirepass"
           : options.KeepsBusClosed()   ? "an address beyond loopback"
                                        : "clients that must log in,");
}

Result<void> Driver::OpenOrCloseBus(const Options& changed) {
  // A larger ring needs its bus. Bus::OnUp admits only the members there.
  const bool closes = changed.KeepsBusClosed() || (server_.users.DistrustBus(changed) && IsAlone());
  if (closes == server_.bus_is_closed) return {};
  if (closes) return CheckAlone(changed).transform([&] { CloseBus(changed); });
  if (server_.stops) return {};
  if (Result<void> bound = ports_.BindBus(changed); !bound) return bound;
  server_.bus_is_closed = false;
  bus_->Reopen();
  ports_.ListenToPeers(&loop_, bus_.get());
  LogEvent(LogLevel::kNotice, "the bus is open on port {}", changed.bus_port);
  return {};
}

void Driver::OnUsersChanged(const std::set<const User*>& changed) {
  for (const auto& [id, session] : server_.sessions) {
    if (!changed.contains(session->user.get())) continue;
    if (session->waits_for) server_.calls.CheckRightToWait(*session->waits_for);
    server_.tracking.OnRightsChanged(session);
  }
  if (const Result<void> done = OpenOrCloseBus(server_.options); !done) {
    LogEvent(LogLevel::kWarning, "the bus stays closed: {}", done.error().message);
  }
  const bool lacks_secret = server_.users.DistrustBus(server_.options) && !server_.bus_is_closed;
  if (lacks_secret && !std::exchange(has_warned_of_bus_, true)) {
    LogEvent(LogLevel::kWarning, "this ring takes no new node: its clients must log in, {}",
             kRingNeedsSecret);
  }
}

Result<void> Driver::ChangeOptions(Options changed, std::string_view* name) {
  const uint32_t served = RaiseFileLimitFor(changed);
  if (served < changed.maxclients) {
    *name = "maxclients";
    return Error(ErrorCode::kInvalid,
                 fmt::format("The operating system is not able to handle the specified number of "
                             "clients, try with {}",
                             served));
  }
  const Options& old = server_.options;
  const bool changes_protection = changed.ProtectsBus() != old.ProtectsBus();
  if (changes_protection && node_->cluster().whole_state().members.size() > 1) {
    *name = "cluster-secret";
    return Error(
        ErrorCode::kInvalid,
        "a ring gets its first secret, or drops its last, only while all nodes are stopped");
  }
  Result<TlsContexts> tls = server_.tls;
  if (changed.tls_changes != old.tls_changes) tls = MakeTlsContexts(changed);
  if (!tls) {
    return Error(tls.error().code, "Unable to update TLS configuration: " + tls.error().message);
  }
  if (tls->secrets == nullptr && !changed.cluster_secrets.empty())
    tls->secrets = ContextForSecrets();
  if (Result<void> done = OpenOrCloseBus(changed); !done) {
    *name = "requirepass";
    return done;
  }
  if (memory_bound_) memory_bound_->Configure(changed);
  ReconfigureEngine(engine_.get(), changed);
  if (changed.maxmemory.bytes != server_.options.maxmemory.bytes) LogMaxMemory(changed);
  server_.options = std::move(changed);
  FollowStatsSettings(&server_);
  server_.pubsub.set_most_bytes(server_.options.MostSubscriptionBytes());
  BoundScripts(&server_);
  certificates_.Use(*std::move(tls));
  node_->Reconfigure(server_.now, LiveOptionsOf(server_.options));
  SetLogLevel(server_.options.loglevel);
  option_exchange_->OnChange();
  return {};
}

}  // namespace cartwheel
