// Server is the process as command handlers see it. It has the node, the engine, the options, the
// time, the connected clients and the counters. It holds no sockets: server/process/driver.h runs
// it. A process has one Server, and passes it by reference. The loop's thread only.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "cluster/api/client_op.h"
#include "cluster/node/node.h"
#include "commands/workspace.h"
#include "io/time/timers.h"
#include "server/counters/command_stats.h"
#include "server/counters/rates.h"
#include "server/counters/recent_keyspace.h"
#include "server/counters/server_counters.h"
#include "server/counters/usage_log.h"
#include "server/execution/call_pool.h"
#include "server/execution/read_budget.h"
#include "server/execution/run_in_flight.h"
#include "server/hotkeys/hot_keys.h"
#include "server/memory/process_memory.h"
#include "server/options/equal_options.h"
#include "server/options/options.h"
#include "server/pubsub/pubsub.h"
#include "server/scripts/function_catalog.h"
#include "server/scripts/stored_scripts.h"
#include "server/session/sessions.h"
#include "server/tracking/tracking.h"
#include "server/users/acl_denials.h"
#include "server/users/password_guard.h"
#include "server/users/users.h"
#include "storage/engine.h"

namespace cartwheel {

struct Conversation;

// A connection on the bus, for CLUSTER LINKS.
struct LinkInfo {
  NodeId peer = 0;
  bool outgoing = true;
  int64_t created_wall_ms = 0;
  size_t send_buffer_bytes = 0;
};

// All of this node's connections on the bus together, for INFO.
struct LinkStats {
  uint64_t links = 0;
  uint64_t bytes_in = 0;
  uint64_t bytes_out = 0;
  uint64_t frames_in = 0;
  uint64_t frames_out = 0;
  uint64_t frames_dropped = 0;
  uint64_t links_lost = 0;  // links that were up and broke, except at this node's stop
};

// CLIENT PAUSE: the affected commands do not begin before it ends.
struct Pause {
  int64_t until_us = 0;  // mono; 0: there is none
  bool writes_only = false;
  Timers::Id timer = 0;  // ends the pause
  std::set<Outlet*> waiting;
};

// While a checkpoint is late, commands that write wait (WriteHold in storage/engine_views.h).
struct HeldWriters {
  bool are_held = false;
  bool are_refused = false;  // instead, because too many have left (server/connections/leavers.h)
  std::set<Outlet*> waiting;
};

// The state of saves (server/execution/saves.h).
struct SaveProgress {
  bool running = false;
  int64_t began_ms = 0;
  uint64_t began_changes = 0;  // ServerCounters::changes
  // The operations of the SAVEs that wait for this save, and for the next.
  std::vector<uint64_t> waiting;
  std::vector<uint64_t> waiting_for_next;

  int64_t took_ms = -1;  // the last save; -1: there was none
  std::string failure;   // of the last save
  int64_t last_ms = 0;   // when the last good save began
  uint64_t saved_changes = 0;
  uint32_t partitions_behind = 0;  // of the last good save

  // For the save points: the engine's writes and the clients' flushes, as the saves have seen them.
  uint64_t flushes = 0;
  uint64_t began_flushes = 0;
  uint64_t saved_flushes = 0;
  uint64_t began_writes = 0;
  uint64_t saved_writes = 0;

  std::function<void()> stop;  // set while a stop waits for its save
  bool forces_stop = false;
  bool began_stopping = false;  // the running save began after the writes were held
  std::vector<uint64_t> waiting_for_stop;
};

struct Server {
  Options options;
  std::string config_file;
  std::string_view supervisor = "no";
  Node* node = nullptr;             // SetNode sets it before the first client is served
  StorageEngine* engine = nullptr;  // set by then, too
  RunPool runs;
  ClientRun run;  // the one that a connection builds
  Now now;        // of this loop turn
  Now started;
  bool loads = false;  // server/process/first_load.h
  // It loads, or has `why_apart`. Only Driver::FollowHold sets these two.
  bool holds_clients = false;
  std::string why_apart;
  bool stops = false;
  bool bus_is_closed = false;
  bool lingers = false;           // it has left its ring, and only redirects clients until it stops
  uint64_t startup_bytes = 0;     // allocated before the first client came
  uint64_t lazyfree_pending = 0;  // server/memory/lazy_purge.h
  std::string run_id;             // 40 hex digits, new at every start
  ServerCounters counters;
  std::set<uint32_t> cross_slot_dbs;  // server/execution/cross_slot.h
  CommandStats stats;
  std::unique_ptr<HotKeys> hot_keys;  // from HOTKEYS START until RESET
  Rates rates;
  UsageLog usage;
  std::array<RecentKeyspace, 2> recent_keyspaces;  // by Session::lists_ring
  LinkStats bus;
  SaveProgress save;
  Random random{0};  // for random choices (RANDOMKEY)
  CallPool calls;
  ReadBudget reads{&options};
  size_t spooled_bytes = 0;  // of all clients (server/connections/input_spool.h)
  PasswordGuard passwords;
  Sessions sessions;
  Users users{&options, &now, &sessions};
  Denials denials{&options, &now, &counters};
  TlsContexts tls;
  std::map<NodeId, uint16_t> tls_ports;       // as the peers have announced them on the bus
  std::map<NodeId, uint16_t> sentinel_ports;  // likewise
  Timers timers;
  PubSub pubsub{&now, &timers};
  Tracking tracking{&options, &now, &timers, &sessions};
  std::set<Outlet*> monitors;
  StoredScripts stored_scripts;
  FunctionCatalog functions;
  Pause pause;
  HeldWriters writers;
  Workspace read_space;  // for one read of one key at a time; it keeps its memory

  void SetNode(Node* running) {
    node = running;
    users.set_node(running);
    tracking.set_node(running);
  }

  // As in Redis, removing the password admits everybody. A new password does not affect clients
  // that are authenticated already.
  bool NeedsAuth(const Session& session) const {
    return !session.authenticated && users.AskForPassword();
  }
  // A peer that has not spoken yet most likely has the same port as this node.
  uint16_t TlsPortOf(NodeId member) const {
    const auto found = tls_ports.find(member);
    return found != tls_ports.end() ? found->second : options.announce_tls_port;
  }
  // The port at which this client reaches the member.
  uint16_t PortFor(const Session& session, const Member& member) const {
    return session.tls ? TlsPortOf(member.id) : member.port;
  }

  void EndPause() {
    pause.until_us = 0;
    timers.Cancel(std::exchange(pause.timer, 0));
    for (Outlet* const waiting : std::exchange(pause.waiting, {})) waiting->Wake();
  }

  int64_t LastSaveMs() const { return save.last_ms != 0 ? save.last_ms : started.wall_ms; }

  static uint64_t EverAllocatedBytes() { return EverAllocatedByLoop(); }
  // The buffers of all clients, and of all links on the bus.
  uint64_t ClientBytes() const {
    uint64_t bytes = 0;
    for (const auto& [id, session] : sessions) bytes += session->BufferBytes();
    return bytes;
  }
  uint64_t LinkBytes() const {
    uint64_t bytes = 0;
    if (!list_links) return bytes;
    for (const LinkInfo& link : list_links()) bytes += link.send_buffer_bytes;
    return bytes;
  }

  // Hands an operation to the core. Its answer goes to CallPool::Deliver, at the earliest when
  // `deliver` is called.
  std::function<void(ClientOp&&)> submit;
  // Delivers the answers that the core has given so far.
  std::function<void()> deliver;
  // Node::RunHere, and the Step of a SentRun. Without them there are no runs.
  std::function<Ran(const CommandRun&, OnRan)> run_here;
  std::function<void(const SentRun&)> send_run;
  // Calls `done` in a later turn, when threads have read these records (KeyView::NoteIfCold).
  std::function<void(std::vector<Stretch>&&, std::function<void()> done)> read_cold;
  // Answers operation `id` with Done once every write applied so far is on this node's disk. This
  // holds for every fsync policy.
  std::function<void(uint64_t id)> await_sync;
  // Writes a backup into the file. In a later turn, `done` gets the outcome.
  std::function<void(std::string path, std::function<void(const Result<SavedBackup>&)> done)>
      write_backup;
  // Talks to another server. Answers operation `id` with Done once the outcome is known.
  std::function<void(uint64_t id, std::shared_ptr<Conversation>)> converse;
  // Begins a clean stop: the node accepts no new work, and finishes the work in flight.
  std::function<void()> shut_down;
  // For CONFIG SET: applies the changed options, all or none. On failure, the error gives the
  // reason and `name` gets the option's name.
  std::function<Result<void>(Options changed, std::string_view* name)> change_options;
  // Lists the connections on the bus. It is unset while there is no bus.
  std::function<std::vector<LinkInfo>()> list_links;
  std::function<std::vector<OptionDifference>()> list_option_differences;
};

}  // namespace cartwheel
