// Session: the state of a client's connection between commands. CLIENT INFO shows it. The
// connection itself is server/connections/client.h. Plain data, for the loop's thread only.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "cluster/api/types.h"
#include "protocol/reply_writer.h"
#include "server/session/outlet.h"
#include "server/session/tracking_state.h"
#include "server/session/transaction.h"
#include "server/session/unsynced_writes.h"

namespace cartwheel {

class User;

struct Session {
  uint64_t id = 0;  // CLIENT ID, never reused
  uint32_t db = 0;
  Resp resp = Resp::k2;
  bool authenticated = true;   // false until AUTH when a password is set
  bool readonly = false;       // after READONLY; matters only with the option `moved`
  bool asked_for_map = false;  // CLUSTER SLOTS, SHARDS or NODES: it can follow MOVED
  bool lists_ring = false;     // DYN.SCOPE RING
  bool no_evict = false;
  bool no_touch = false;
  bool takes_redirects = false;  // CLIENT CAPA
  // The node's own client, which loads Redis's files. No guard and no limit of clients applies.
  bool is_loader = false;
  // It came through the HTTP port. It is not shown the names of keys that its user may not read.
  bool is_console = false;
  bool local = false;  // of a loopback address or a Unix socket
  // The connection closes once all replies so far are written (QUIT).
  bool close_after_reply = false;
  // CLIENT REPLY OFF and CLIENT REPLY SKIP.
  bool reply_off = false;
  bool skip_next_reply = false;
  bool has_published = false;  // from this node, and its message may be under way
  bool monitor = false;
  bool wants_only_rdb = false;  // REPLCONF rdb-only
  bool unix_socket = false;
  bool tls = false;
  bool sentinel = false;  // it came through `sentinel-port`
  // The client's command waits, in WAIT or for keys. `waits_for` is the waiting operation.
  bool blocked = false;
  std::optional<uint64_t> waits_for;
  // How CLIENT UNBLOCK ended a WAIT.
  enum class Unblocked : uint8_t { kNo, kTimeout, kError } unblocked = Unblocked::kNo;
  // Quorum sizes of DYN.QUORUM; 0: the cluster's default.
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t sites = 0;

  std::shared_ptr<const User> user;  // follows the changes of that user
  // Set if it came in before the node knew the ring's users: the hash of its password, if any.
  std::optional<std::string> unconfirmed_password;
  // Likewise the names in its certificate, until it sends AUTH or RESET.
  std::string unconfirmed_names;
  Transaction transaction;
  // The database in which the next command would run.
  uint32_t NextDb() const { return transaction.selected.value_or(db); }
  TrackingState tracking;
  Outlet* outlet = nullptr;  // owns this session
  // By Subscription: channels, patterns, sharded channels (kept by server/pubsub/pubsub.h).
  std::set<std::string, std::less<>> subscriptions[3];
  size_t Subscriptions() const {
    return subscriptions[0].size() + subscriptions[1].size() + subscriptions[2].size();
  }
  size_t subscription_bytes = 0;  // the memory of these sets
  // A write is noted once, in `written`. WAIT and WAITAOF move those notes to the other two.
  UnsyncedWrites written;
  UnsyncedWrites awaiting_replicas;  // of WAIT
  UnsyncedWrites awaiting_disks;     // of WAITAOF

  std::string import;  // DYN.IMPORT AS: the import whose writes it sends

  std::string name;
  std::string library_name;  // CLIENT SETINFO
  std::string library_version;

  // For CLIENT INFO and LIST.
  std::string address;        // of the client, "127.0.0.1:50000"; a path for a Unix socket
  std::string local_address;  // the one it connected to
  int fd = -1;
  int64_t connected_at_us = 0;       // mono
  int64_t last_command_at_us = 0;    // mono
  std::string_view last_command;     // a name of the command table
  size_t input_bytes = 0;            // read and not yet consumed
  size_t input_allocated_bytes = 0;  // the memory of the input buffer
  size_t output_bytes = 0;           // not yet written
  size_t kept_bytes = 0;             // also handed to the socket, but not yet taken by it
  // Since it has connected.
  uint64_t commands = 0;
  uint64_t received_bytes = 0;
  uint64_t sent_bytes = 0;

  size_t BufferBytes() const {
    return input_allocated_bytes + output_bytes + kept_bytes + transaction.MemoryBytes() +
           subscription_bytes;
  }
};

}  // namespace cartwheel
