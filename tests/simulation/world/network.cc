#include "tests/simulation/world/network.h"

#include <algorithm>
#include <utility>

#include "tests/times.h"

namespace cartwheel::sim {
namespace {

// How long a dialler waits for the answer to a SYN.
constexpr int64_t kDialTimeoutUs = 1000 * kMs;
// Once the connection is open, the process at the other end has this long to identify itself.
constexpr int64_t kHandshakeTimeoutUs = 2000 * kMs;
constexpr int64_t kHandshakeStepUs = 5 * kMs;
// How long it takes until unacknowledged data ends a connection.
constexpr int64_t kMinNoticeUs = 200 * kMs;
constexpr int64_t kMaxNoticeUs = 8000 * kMs;
// The same on a silent connection to a node that is no member. The core does not watch those.
constexpr int64_t kUnacknowledgedUs = 6000 * kMs;
constexpr size_t kMaxWaiting = 10000;

}  // namespace

Network::Network(int nodes, uint64_t seed, EventQueue* events, FaultHits* hits, Processes processes)
    : nodes_(nodes), processes_(std::move(processes)), random_(seed), events_(events), hits_(hits) {
  const size_t pairs = static_cast<size_t>(nodes * nodes);
  connections_.resize(2 * pairs);
  paths_.resize(pairs);
  alive_.resize(static_cast<size_t>(nodes), false);
  for (int dialler = 0; dialler < nodes; ++dialler) {
    for (int acceptor = 0; acceptor < nodes; ++acceptor) {
      for (const bool second : {false, true}) {
        Connection& c = connection(dialler, acceptor, second);
        c.dialler = dialler;
        c.acceptor = acceptor;
        c.is_second = second;
      }
    }
  }
}

Network::Connection& Network::connection(int dialler, int acceptor, bool second) {
  return connections_[static_cast<size_t>((dialler * nodes_ + acceptor) * 2 + (second ? 1 : 0))];
}

int64_t Network::Between(int64_t low, int64_t high) {
  return low + static_cast<int64_t>(random_.Below(static_cast<uint64_t>(high - low) + 1));
}

int64_t Network::Latency(const Connection& c) {
  return Between(weather_.min_latency_us, weather_.max_latency_us) +
         path(c.dialler, c.acceptor).distance_us;
}

void Network::Send(int64_t now_us, int from, int to, bool response, std::string frame) {
  CHECK(from != to && to >= 0 && to < nodes_);
  ++sent_;
  if (response) {
    Connection* c = &connection(to, from);
    if (c->state != ConnectionState::kUp || c->back.broken) {
      Connection* const second = &connection(to, from, true);
      if (second->state == ConnectionState::kUp) c = second;
    }
    // Otherwise the connection that the request came from is gone.
    if (c->state == ConnectionState::kUp) Transmit(now_us, c, true, std::move(frame));
    return;
  }
  Connection& c = connection(from, to);
  const bool is_down = c.state == ConnectionState::kDown;
  const AtAddress found = is_down ? processes_.finds(from, to) : AtAddress::kPeer;
  if (found != AtAddress::kUnknown) Request(now_us, &c, found, std::move(frame));
}

void Network::SendToAddress(int64_t now_us, int from, int to, std::string frame) {
  ++sent_;
  const AtAddress found = processes_.finds(from, to);
  const bool is_outdated = found == AtAddress::kAnotherNode || found == AtAddress::kNoMachine;
  Connection& c = connection(from, to, is_outdated || connection(from, to).misses);
  if (c.is_silent && found != AtAddress::kPeer) End(now_us + kUnacknowledgedUs, &c);
  Request(now_us, &c, AtAddress::kPeer, std::move(frame));
}

void Network::Request(int64_t now_us, Connection* c, AtAddress found, std::string frame) {
  if (c->state == ConnectionState::kUp) return Transmit(now_us, c, false, std::move(frame));
  if (c->state == ConnectionState::kDown) Dial(now_us, c, found);
  if (c->waiting.size() < kMaxWaiting) c->waiting.push_back(std::move(frame));
}

void Network::Dial(int64_t now_us, Connection* c, AtAddress found) {
  ++c->generation;
  c->state = ConnectionState::kDialling;
  c->misses = found != AtAddress::kPeer;
  const Path& out = path(c->dialler, c->acceptor);
  const Path& in = path(c->acceptor, c->dialler);
  const bool silent = out.cut || out.has_closed_port || (in.cut && !in.dials_pass) ||
                      found == AtAddress::kNoMachine;
  const int64_t takes_us = silent ? kDialTimeoutUs : 2 * Latency(*c);
  c->dialled_us = now_us;
  AnswerLater(now_us + takes_us, *c, silent);
}

void Network::AnswerLater(int64_t time_us, const Connection& c, bool silent) {
  const uint32_t index = static_cast<uint32_t>(&c - connections_.data());
  events_->Push({.time_us = time_us,
                 .kind = EventKind::kDial,
                 .flag = silent,
                 .a = index,
                 .b = c.generation});
}

std::optional<LinkEvent> Network::Dialled(int64_t now_us, const Event& event) {
  Connection& c = connections_[event.a];
  if (c.generation != event.b || c.state != ConnectionState::kDialling) return std::nullopt;
  if (event.flag || c.misses) return Lose(&c);
  if (!alive_[static_cast<size_t>(c.acceptor)]) return Lose(&c, /*refused=*/true);
  if (processes_.stands_still(c.dialler) || processes_.stands_still(c.acceptor)) {
    const bool over = now_us - c.dialled_us >= kHandshakeTimeoutUs;
    AnswerLater(now_us + kHandshakeStepUs, c, over);
    return std::nullopt;
  }
  c.state = ConnectionState::kUp;
  c.outward = c.back = Direction();
  c.reset_due = false;
  std::deque<std::string> waiting = std::move(c.waiting);
  c.waiting.clear();
  std::string opening = processes_.opening(c.dialler);
  if (!opening.empty()) Transmit(now_us, &c, false, std::move(opening));
  for (std::string& frame : waiting) Transmit(now_us, &c, false, std::move(frame));
  return LinkEvent{c.dialler, c.acceptor, true};
}

void Network::Transmit(int64_t now_us, Connection* c, bool back, std::string frame) {
  const Path& way = back ? path(c->acceptor, c->dialler) : path(c->dialler, c->acceptor);
  Direction& direction = back ? c->back : c->outward;
  if (way.cut && !direction.broken) {
    direction.broken = true;
    direction.why = way.why;
    ResetLater(now_us + Between(kMinNoticeUs, kMaxNoticeUs), c);
  }
  if (direction.broken) {
    if (direction.why != FaultKind::kCrash) hits_->Count(direction.why);
    return;
  }
  if (way.swallows) return;
  if (Chance(weather_.loss_ppm)) {
    hits_->Count(FaultKind::kLoss);
    return;
  }
  int64_t arrival_us = now_us + Latency(*c);
  if (way.wire) {
    Wire& wire = wires_[*way.wire];
    wire.free_us =
        std::max(wire.free_us, now_us) + std::ssize(frame) * kSecond / wire.bytes_a_second;
    arrival_us += wire.free_us - now_us;
    wire_bytes_ += frame.size();
  }
  if (Chance(weather_.delay_ppm)) {
    hits_->Count(FaultKind::kDelay);
    arrival_us += Between(0, weather_.max_delay_us);
  }
  if (keeps_order_)
    arrival_us = std::max({arrival_us, direction.last_arrival_us, way.clogged_until_us});
  if (Chance(weather_.duplicate_ppm)) {
    hits_->Count(FaultKind::kDuplicate);
    Arrive(arrival_us + Between(0, 200 * kMs), *c, back, frame);
  }
  if (way.clogged_until_us > now_us) {
    hits_->Count(FaultKind::kClog);
    if (!keeps_order_)
      return Arrive(way.clogged_until_us + Between(0, 50 * kMs), *c, back, std::move(frame));
  }
  if (Chance(weather_.reorder_ppm)) {
    hits_->Count(FaultKind::kReorder);
    Arrive(arrival_us + Between(0, 20 * kMs), *c, back, std::move(frame));
    return;
  }
  arrival_us = std::max(arrival_us, direction.last_arrival_us);
  direction.last_arrival_us = arrival_us;
  Arrive(arrival_us, *c, back, std::move(frame));
}

void Network::Arrive(int64_t time_us, const Connection& c, bool back, std::string frame) {
  uint64_t slot = frames_.size();
  if (free_frames_.empty()) {
    frames_.push_back(std::move(frame));
  } else {
    slot = free_frames_.back();
    free_frames_.pop_back();
    frames_[slot] = std::move(frame);
  }
  events_->Push({.time_us = time_us,
                 .kind = EventKind::kDeliver,
                 .flag = back,
                 .a = static_cast<uint32_t>(&c - connections_.data()),
                 .b = c.generation,
                 .c = slot});
}

std::optional<Delivery> Network::Delivered(const Event& event) {
  std::string frame = std::move(frames_[event.c]);
  free_frames_.push_back(event.c);
  const Connection& c = connections_[event.a];
  if (c.generation != event.b || c.state != ConnectionState::kUp) return std::nullopt;
  if (c.has_outlived && !event.flag) return std::nullopt;
  Delivery delivery{c.dialler, c.acceptor, event.flag, std::move(frame)};
  if (event.flag) std::swap(delivery.from, delivery.to);
  return delivery;
}

void Network::ResetLater(int64_t time_us, Connection* c) {
  if (c->reset_due) return;
  c->reset_due = true;
  events_->Push({.time_us = time_us,
                 .kind = EventKind::kReset,
                 .a = static_cast<uint32_t>(c - connections_.data()),
                 .b = c->generation});
}

std::optional<LinkEvent> Network::Reset(const Event& event) {
  Connection& c = connections_[event.a];
  if (c.generation != event.b || c.state != ConnectionState::kUp) return std::nullopt;
  return c.is_silent ? std::nullopt : Lose(&c);
}

void Network::End(int64_t time_us, Connection* c) {
  if (c->state != ConnectionState::kUp) return;
  c->outward.broken = c->back.broken = true;
  c->reset_due = c->is_silent = false;
  ResetLater(time_us, c);
}

std::optional<LinkEvent> Network::Lose(Connection* c, bool refused) {
  Close(c);
  if (c->is_second) return std::nullopt;
  return LinkEvent{c->dialler, c->acceptor, false, refused};
}

void Network::HangUp(int64_t now_us, int dialler, int peer) {
  for (const bool second : {false, true}) End(now_us, &connection(dialler, peer, second));
}

void Network::Close(Connection* c) {
  ++c->generation;
  c->state = ConnectionState::kDown;
  c->misses = c->is_silent = c->has_outlived = false;
  c->waiting.clear();
}

void Network::NodeDown(int64_t now_us, int node) {
  alive_[static_cast<size_t>(node)] = false;
  for (Connection& c : connections_) {
    if (c.dialler == node) Close(&c);
    // The node's last frames may still arrive. The peer's frames reach nobody.
    if (c.acceptor != node || c.state != ConnectionState::kUp) continue;
    c.has_outlived = true;
    if (!c.is_silent) End(now_us + Latency(c), &c);
  }
}

void Network::NodeMoved(int node) {
  for (Connection& c : connections_) {
    if (c.acceptor == node && c.state == ConnectionState::kDialling) c.misses = true;
  }
}

void Network::Cut(int from, int to, FaultKind why, bool dials_pass) {
  path(from, to).cut = true;
  path(from, to).why = why;
  path(from, to).dials_pass = dials_pass;
}

void Network::SetSpeed(const std::vector<int>& one, const std::vector<int>& other,
                       int64_t bytes_a_second) {
  for (const int a : one) {
    for (const int b : other) {
      path(a, b).wire = wires_.size();
      path(b, a).wire = wires_.size() + 1;
    }
  }
  wires_.resize(wires_.size() + 2, {bytes_a_second});
}

void Network::Mend(int from, int to) { path(from, to).cut = false; }

void Network::Clog(int from, int to, int64_t until_us) {
  path(from, to).clogged_until_us = std::max(path(from, to).clogged_until_us, until_us);
}

void Network::HalfOpen(int64_t now_us, int dialler, int peer, int64_t noticed_us) {
  Connection& c = connection(dialler, peer);
  if (c.state != ConnectionState::kUp) return;
  c.outward.broken = c.back.broken = true;
  c.outward.why = c.back.why = FaultKind::kHalfOpen;
  ResetLater(now_us + noticed_us, &c);
}

void Network::Silence(int dialler, int peer) {
  for (const bool second : {false, true}) {
    Connection& c = connection(dialler, peer, second);
    if (c.state != ConnectionState::kUp) continue;
    c.is_silent = c.outward.broken = c.back.broken = true;
    c.outward.why = c.back.why = FaultKind::kSilentLink;
  }
}

void Network::ClosePort(int dialler, int peer) {
  path(dialler, peer).has_closed_port = true;
  Silence(dialler, peer);
}

void Network::Break(int64_t now_us, int node) {
  for (Connection& c : connections_) {
    if (c.state != ConnectionState::kUp || (c.dialler != node && c.acceptor != node)) continue;
    c.outward.broken = c.back.broken = true;
    ResetLater(now_us, &c);
  }
}

void Network::Heal() {
  for (Path& p : paths_) p = Path{.distance_us = p.distance_us, .wire = p.wire};
  const int64_t min_us = weather_.min_latency_us;
  const int64_t max_us = weather_.max_latency_us;
  weather_ = Weather();
  weather_.min_latency_us = min_us;
  weather_.max_latency_us = max_us;
}

}  // namespace cartwheel::sim
