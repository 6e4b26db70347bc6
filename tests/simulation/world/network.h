// Network: the connections of a simulated cluster, which behave like TCP. Each ordered pair of
// nodes has one connection. The sender dials it when it first needs it. Requests go out on it, and
// responses come back on it. Frames on one connection arrive in order, unless the weather reorders
// them. If a cut drops a frame, the connection delivers nothing after it. The nodes notice the lost
// connection later. A lost connection loses its frames in flight. The network moves frames and does
// not know their meaning. The world hands the network's events back to it.
//
// A node dials a member at the address that it knows, which may be outdated. A frame to an address
// then takes a second connection of that pair, as on the server's bus.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/faults/fault_kind.h"
#include "tests/simulation/world/event_queue.h"

namespace cartwheel::sim {

// The conditions that every message meets. Chances are in parts per million.
struct Weather {
  int64_t min_latency_us = 100;
  int64_t max_latency_us = 1500;
  uint32_t delay_ppm = 0;
  int64_t max_delay_us = 0;
  uint32_t loss_ppm = 0;
  uint32_t duplicate_ppm = 0;
  uint32_t reorder_ppm = 0;
};

struct Delivery {
  int from = 0;
  int to = 0;
  bool response = false;
  std::string frame;

  // The type of the message is the first byte of its first field.
  size_t TypeAt() const { return frame.find('\n', frame.find('$')) + 1; }
  bool Is(uint8_t type) const { return static_cast<uint8_t>(frame[TypeAt()]) == type; }
  // Nodes ignore a type that they do not know.
  void Lose() { frame[TypeAt()] = '\xff'; }
};

// Something that happened to the connection that `dialler` made to `peer`.
struct LinkEvent {
  int dialler = 0;
  int peer = 0;
  bool up = false;
  bool refused = false;  // no process listens at the peer's address
};

// A dialler finds one of these at a peer's known address.
enum class AtAddress : uint8_t {
  kPeer,
  kAnotherNode,
  kNoMachine,
  kUnknown,  // the dialler knows no address
};

// How the processes at both ends behave when a connection opens.
struct Processes {
  std::function<bool(int node)> stands_still;    // it answers no hello then
  std::function<std::string(int node)> opening;  // the dialler's first frame; empty: none
  std::function<AtAddress(int dialler, int peer)> finds = [](int, int) { return AtAddress::kPeer; };
};

class Network {
 public:
  Network(int nodes, uint64_t seed, EventQueue* events, FaultHits* hits, Processes processes);

  void Send(int64_t now_us, int from, int to, bool response, std::string frame);
  // Sends a request to the address that `to` has now.
  void SendToAddress(int64_t now_us, int from, int to, std::string frame);
  // The dialler closes its open connections to the peer.
  void HangUp(int64_t now_us, int dialler, int peer);

  // Handle the events kDial, kDeliver and kReset. An outdated event has no effect.
  std::optional<LinkEvent> Dialled(int64_t now_us, const Event& event);
  std::optional<Delivery> Delivered(const Event& event);
  std::optional<LinkEvent> Reset(const Event& event);

  // The node's process ended. Its connections are gone, and its peers notice after a round trip.
  void NodeDown(int64_t now_us, int node);
  void NodeUp(int node) { alive_[static_cast<size_t>(node)] = true; }
  // The node has a new address, so the dials that are under way fail.
  void NodeMoved(int node);

  // Nothing gets from `from` to `to` until Mend or Heal. With `dials_pass`, new connections can
  // still open in the other direction.
  void Cut(int from, int to, FaultKind why, bool dials_pass = false);
  void Mend(int from, int to);
  bool IsCut(int from, int to) const { return path(from, to).cut; }
  // Frames vanish, but the connection stays. Scripts use this to lose chosen messages.
  void Swallow(int from, int to, bool on) { path(from, to).swallows = on; }
  // Holds frames back until `until_us`. They then arrive in any order.
  void Clog(int from, int to, int64_t until_us);
  // Both ends keep the connection, but nothing passes. They notice after `noticed_us`.
  void HalfOpen(int64_t now_us, int dialler, int peer, int64_t noticed_us);
  // Nothing passes on the open connections, and no end notices. They stay until HangUp, or until
  // the dialler's process ends.
  void Silence(int dialler, int peer);
  // A firewall drops what the dialler sends to the peer's port, until OpenPort or Heal. The
  // connection that the peer has dialled goes on.
  void ClosePort(int dialler, int peer);
  void OpenPort(int dialler, int peer) { path(dialler, peer).has_closed_port = false; }
  // Resets all the node's connections and drops their frames in flight. They may open again.
  void Break(int64_t now_us, int node);
  // Forgets every cut and clog. Broken connections stay broken until they are noticed.
  void Heal();

  // Each frame between these two takes that much longer, in both directions.
  void SetDistance(int a, int b, int64_t us) {
    path(a, b).distance_us = path(b, a).distance_us = us;
  }
  // All frames between these two groups share one wire in each direction, and wait for their turn.
  void SetSpeed(const std::vector<int>& one, const std::vector<int>& other, int64_t bytes_a_second);
  // What all such wires have carried.
  uint64_t wire_bytes() const { return wire_bytes_; }
  // From now on, a clog keeps the order of its frames, and a duplicate follows its original.
  void KeepOrder() { keeps_order_ = true; }
  Weather& weather() { return weather_; }
  uint64_t sent() const { return sent_; }

 private:
  enum class ConnectionState : uint8_t { kDown, kDialling, kUp };
  struct Direction {
    int64_t last_arrival_us = 0;
    bool broken = false;
    FaultKind why = FaultKind::kCrash;  // why it broke
  };
  struct Connection {
    int dialler = 0;
    int acceptor = 0;
    uint64_t generation = 0;
    ConnectionState state = ConnectionState::kDown;
    int64_t dialled_us = 0;
    bool reset_due = false;
    bool is_second = false;  // it carries only frames to an address
    bool misses = false;     // it is dialled at an address where the acceptor is not
    bool is_silent = false;
    bool has_outlived = false;  // the acceptor's process
    Direction outward;
    Direction back;
    std::deque<std::string> waiting;  // sent while dialling
  };
  struct Path {
    bool cut = false;
    bool dials_pass = false;
    bool swallows = false;
    bool has_closed_port = false;
    FaultKind why = FaultKind::kTwoWayCut;
    int64_t clogged_until_us = 0;
    int64_t distance_us = 0;
    std::optional<size_t> wire = {};  // nothing: its speed has no limit
  };
  struct Wire {
    int64_t bytes_a_second = 0;
    int64_t free_us = 0;  // when its last frame has left
  };

  Connection& connection(int dialler, int acceptor, bool second = false);
  Path& path(int from, int to) { return paths_[static_cast<size_t>(from * nodes_ + to)]; }
  const Path& path(int from, int to) const {
    return paths_[static_cast<size_t>(from * nodes_ + to)];
  }
  void Request(int64_t now_us, Connection* c, AtAddress found, std::string frame);
  void Dial(int64_t now_us, Connection* c, AtAddress found);
  void AnswerLater(int64_t time_us, const Connection& c, bool silent);
  void Transmit(int64_t now_us, Connection* c, bool back, std::string frame);
  void Arrive(int64_t time_us, const Connection& c, bool back, std::string frame);
  void ResetLater(int64_t time_us, Connection* c);
  // Nothing more passes, and the dialler notices at `time_us`.
  void End(int64_t time_us, Connection* c);
  void Close(Connection* c);
  // Closes the connection. The core does not hear of the end of a second one.
  std::optional<LinkEvent> Lose(Connection* c, bool refused = false);
  bool Chance(uint32_t ppm) { return ppm != 0 && random_.Chance(ppm, 1'000'000); }
  int64_t Latency(const Connection& c);
  int64_t Between(int64_t low, int64_t high);

  const int nodes_;
  const Processes processes_;
  Random random_;
  EventQueue* events_;
  FaultHits* hits_;
  Weather weather_;
  bool keeps_order_ = false;
  std::vector<Connection> connections_;
  std::vector<Path> paths_;
  std::vector<Wire> wires_;
  uint64_t wire_bytes_ = 0;
  std::vector<bool> alive_;
  std::vector<std::string> frames_;  // in flight, by the index that their event carries
  std::vector<uint64_t> free_frames_;
  uint64_t sent_ = 0;
};

}  // namespace cartwheel::sim
