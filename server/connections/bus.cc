#include "server/connections/bus.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/sort.h"
#include "io/log/log.h"
#include "io/network/hosts.h"

namespace cartwheel {
namespace {

constexpr int64_t kFirstBackoffUs = 50'000;
constexpr int64_t kLastBackoffUs = 1'000'000;
constexpr int64_t kSecretTurnMs = 1000;
constexpr int64_t kMinOpeningUs = 100'000;
constexpr int64_t kSweepGapUs = 350'000;  // after a longer gap, this node has stood still
constexpr size_t kMaxStrangers = 64;      // accepted links whose handshake is not done

// Wall clocks may be wrong. They decide only if two uptimes are so close that a slow handshake
// could reverse their order.
bool StartedEarlier(const Hello& other, const Hello& own) {
  constexpr int64_t kCloseMs = 1000;
  const bool is_close = other.up_ms > own.up_ms - kCloseMs && other.up_ms < own.up_ms + kCloseMs;
  return is_close ? other.started_at_ms < own.started_at_ms : other.up_ms > own.up_ms;
}

}  // namespace

Bus::Bus(uv_loop_t* loop, Server* server, Resolver* resolver, BusEvents events)
    : loop_(loop), server_(server), resolver_(resolver), events_(std::move(events)) {
  link_events_.hello = events_.hello;
  link_events_.secrets = &server->options.cluster_secrets;
  link_events_.tls = &server->tls;
  link_events_.now_us = [this] { return server_->now.mono_us; };
  // The core finds silent links to members. This is for all others.
  link_events_.unacknowledged_ms = static_cast<unsigned>(2 * server->options.node_timeout_ms);
  link_events_.ip_failed = [this](BusLink* link) {
    events_.activity();
    resolver_->Demote(link->address().host, link->ip());
  };
  link_events_.opening = events_.opening;
  link_events_.up = [this](BusLink* link) { OnUp(link); };
  link_events_.frame = [this](BusLink* link, std::span<const std::string_view> fields,
                              const Bytes& source) {
    ++server_->bus.frames_in;
    if (link->is_clone) return;
    const int64_t due_us = std::exchange(link->opening_due_us, INT64_MAX);
    const int64_t late_us = std::max<int64_t>(server_->now.mono_us - due_us, 0);
    events_.frame({link->peer(), fields, source, late_us});
  };
  link_events_.coming = events_.coming;
  link_events_.activity = [this](BusLink* link) {
    events_.activity();
    WantFlush(link);
  };
  link_events_.down = [this](BusLink* link, std::string_view reason) { OnDown(link, reason); };
  link_events_.released = [this](BusLink* link) { OnReleased(link); };
}

Bus::~Bus() = default;

BusLink* Bus::Add(HelloRole role) {
  const Options& options = server_->options;
  const uint64_t max_value = std::max(options.object_max_bytes, options.proto_max_bulk_bytes);
  links_.push_back(
      std::make_unique<BusLink>(loop_, &link_events_, role, max_value, server_->now.mono_us));
  server_->bus.links = links_.size();
  return links_.back().get();
}

void Bus::Dial(BusLink* link, const Address& address) {
  link->Dial(address);
  std::vector<std::string> ips = IsNumericHost(address.host)
                                     ? LookUpHost(address.host).value_or(std::vector{address.host})
                                     : resolver_->Find(address.host, server_->now.mono_us);
  if (!ips.empty()) link->Connect(std::move(ips));
}

void Bus::OnFound(const NameLookUp& found) {
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (link->up() || link->closed() || link->address().host != found.name) continue;
    if (link->awaits_ips()) {
      found.hosts.empty() ? link->Close(found.failure) : link->Connect(found.hosts);
    } else if (!found.hosts.empty() && std::ranges::count(found.hosts, link->ip()) == 0) {
      link->GiveUpIp("the name no longer has this address");
    }
  }
}

void Bus::HangUp(NodeId peer) {
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (link->up() && link->role() == HelloRole::kDialler && link->peer() == peer) {
      link->Close("it has been silent for node-timeout");
    }
  }
}

void Bus::Accept(uv_stream_t* listener) {
  BusLink* const link = Add(HelloRole::kAcceptor);
  const int error = link->Accept(listener);
  if (error != 0) return link->Close(uv_strerror(error));
  CloseOldestStranger();
}

// A real peer finishes its handshake in one round trip. So close the oldest stranger first.
void Bus::CloseOldestStranger() {
  const auto is_stranger = [](const auto& link) {
    return link->role() == HelloRole::kAcceptor && !link->up() && !link->closed();
  };
  const auto strangers = std::count_if(links_.begin(), links_.end(), is_stranger);
  if (static_cast<size_t>(strangers) <= kMaxStrangers) return;
  (*std::find_if(links_.begin(), links_.end(), is_stranger))->Close("too many strangers at once");
}

void Bus::AskFirst(const Address& before) {
  LookForClone(before);
  asks_first_ = clone_search_ != nullptr;
}

void Bus::LookForClone(const Address& address) {
  if (clone_search_ != nullptr || closing_) return;
  clone_search_ = Add(HelloRole::kDialler);
  Dial(clone_search_, address);
}

void Bus::Send(NodeId to, bool response, std::string_view frame) {
  if (!response) {
    const auto address_of = [&] { return events_.address_of(to); };
    if (!SendOn(&by_node_[to], address_of, frame)) NoteDropped(to);
    return;
  }
  const auto found = accepted_.find(to);
  if (found == accepted_.end()) {
    ++server_->bus.frames_dropped;
    return;
  }
  ++server_->bus.frames_out;
  WantFlush(found->second);
  found->second->Send(frame);
}

void Bus::SendLarge(NodeId to, Rope frame) {
  SendOn(
      &large_by_node_[to], [&] { return events_.address_of(to); }, std::move(frame));
  // A busy peer reads nothing for a while, and the core would not hear of a lost frame.
  BusLink* const link = large_by_node_[to].link;
  if (link != nullptr && link->up() && HasBusyPeer()) link->LiftKernelTimeout();
}

bool Bus::HasBusyPeer() const { return server_->node->cluster().HasBusyPeer(server_->now); }

void Bus::SendTo(const Address& to, std::string_view frame) {
  Route& route = by_address_[to];
  const auto address_of = [&] { return std::optional(route.elsewhere.value_or(to)); };
  SendOn(&route, address_of, frame);
}

template <typename AddressOf, typename Frame>
bool Bus::SendOn(Route* route, AddressOf address_of, Frame frame) {
  if (route->link == nullptr) {
    const std::optional<Address> address = address_of();
    const bool waits = asks_first_ || server_->now.mono_us < route->next_dial_us;
    if (closing_ || !address || waits) {
      ++server_->bus.frames_dropped;
      return false;
    }
    route->link = Add(HelloRole::kDialler);
    // Queued first: a dial that fails at once takes the frame with it.
    route->link->Send(std::move(frame));
    ++server_->bus.frames_out;
    Dial(route->link, *address);
    return true;
  }
  ++server_->bus.frames_out;
  WantFlush(route->link);
  route->link->Send(std::move(frame));
  return true;
}

bool Bus::CarriesLarge(const BusLink* link) const {
  return std::any_of(large_by_node_.begin(), large_by_node_.end(),
                     [link](const auto& entry) { return entry.second.link == link; });
}

void Bus::WantFlush(BusLink* link) {
  if (link->flush_due || link->closed()) return;
  link->flush_due = true;
  flush_due_.push_back(link);
}

void Bus::PauseReading(bool requests, bool responses) {
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (link->up() && link->opening_due_us == INT64_MAX)
      link->PauseReading(link->role() == HelloRole::kAcceptor ? requests : responses);
  }
}

void Bus::Flush() {
  // A link that fails meanwhile stays in links_ until the loop lets go of it.
  for (size_t i = 0; i < flush_due_.size(); ++i) {
    flush_due_[i]->flush_due = false;
    flush_due_[i]->Flush();
  }
  flush_due_.clear();
}

bool Bus::Drained() const {
  return std::all_of(links_.begin(), links_.end(), [](const auto& link) {
    return !link->up() || link->closed() || link->queued_bytes() == 0;
  });
}

// Here a clone is another process with this node's id. A link to ourselves, through a seed's
// address, is not one. The later process stops. The earlier one lets it finish the handshake, so
// that it finds out.
bool Bus::IsClone(BusLink* link) {
  const Hello own = events_.hello();
  const Hello& other = link->peer_hello();
  if (other.node != own.node || other.started_at_ms == own.started_at_ms) return false;
  link->is_clone = true;
  if (StartedEarlier(other, own)) {
    events_.clone(link->address());
  } else if (link->role() == HelloRole::kDialler) {
    link->Close("it has this node's id");
  }
  return true;
}

// A machine that vanishes closes no links. Its node's next process shows that they are dead.
void Bus::CloseLinksToOtherRuns(const Hello& peer) {
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (link->up() && link->role() == HelloRole::kDialler && link->peer() == peer.node &&
        link->peer_hello().started_at_ms != peer.started_at_ms) {
      link->Close("that node has started again");
    }
  }
}

void Bus::OnUp(BusLink* link) {
  const NodeId peer = link->peer();
  LogEvent(LogLevel::kVerbose, "bus link {} {} ({}) is up",
           link->role() == HelloRole::kDialler ? "to" : "from", FormatNodeId(peer),
           link->address().host);
  // Behind NAT, a seed's own address may lead to this node. The seed would then count as this one.
  for (const auto& [address, route] : by_address_) {
    if (route.link != link || !route.elsewhere || route.node_there == peer) continue;
    return link->Close(fmt::format(
        "{} announces this address, but from here it leads to another node: see `announce-host`",
        ToString(address)));
  }
  if (server_->users.DistrustBus(server_->options) &&
      server_->node->cluster().whole_state().Find(peer) == nullptr) {
    return link->Close("it is no member, and a ring with passwords needs a cluster-secret to grow");
  }
  link->was_up = true;
  if (IsClone(link)) return;
  if (link == clone_search_) return link->Close("another node is there now");
  CloseLinksToOtherRuns(link->peer_hello());
  server_->tls_ports[peer] = link->peer_hello().tls_port;
  server_->sentinel_ports[peer] = link->peer_hello().sentinel_port;
  WantFlush(link);
  if (link->role() == HelloRole::kAcceptor) {
    accepted_[peer] = link;  // a newer one takes over
    // The peer is there, so the next frame need not wait for the pause after a failure.
    for (auto* const routes : {&by_node_, &large_by_node_}) {
      if (const auto route = routes->find(peer); route != routes->end())
        route->second.next_dial_us = 0;
    }
    // With a correct baseline, replica_service.cc refuses a write that has waited this long.
    const int64_t timeout_us = server_->options.replica_timeout_ms * 1000 / 2;
    link->opening_due_us = server_->now.mono_us + std::max(timeout_us, kMinOpeningUs);
    return;
  }
  if (CarriesLarge(link)) {
    Route& large = large_by_node_[peer];
    if (large.link != link) {
      return link->Close(fmt::format("node {} is there now", FormatNodeId(peer)));
    }
    large.backoff_us = large.next_dial_us = 0;
    if (HasBusyPeer()) link->LiftKernelTimeout();
    return;
  }
  for (auto& [address, route] : by_address_) {
    if (route.link == link) route.backoff_us = 0;
  }
  Route& own = by_node_[peer];
  if (own.link == nullptr) own.link = link;  // it was dialled by address
  if (own.link == link) own.backoff_us = own.next_dial_us = 0;
  if (const uint64_t dropped = std::exchange(own.dropped, 0); dropped > 0) {
    LogEvent(LogLevel::kNotice, "there is a link to {} again: {} messages were dropped",
             ToString(link->address()), dropped);
  }
  for (auto& [node, route] : by_node_) {
    if (route.link != link || node == peer) continue;
    return link->Close(fmt::format("node {} is there now", FormatNodeId(peer)));
  }
  // The core watches this link, and knows whether the peer is in a long turn.
  if (own.link == link) link->LiftKernelTimeout();
  events_.link_up(peer);
}

void Bus::BackOff(Route* route) {
  route->link = nullptr;
  route->backoff_us = std::clamp(route->backoff_us * 2, kFirstBackoffUs, kLastBackoffUs);
  route->next_dial_us = server_->now.mono_us + route->backoff_us;
}

void Bus::OnDown(BusLink* link, std::string_view reason) {
  events_.activity();
  server_->bus.bytes_in += link->bytes_in();
  server_->bus.bytes_out += link->bytes_out();
  if (!closing_) {
    if (link->was_up) ++server_->bus.links_lost;
    LogRefusal(*link, reason);
  }
  if (link->role() == HelloRole::kAcceptor) {
    const auto found = accepted_.find(link->peer());
    if (found == accepted_.end() || found->second != link) return;
    // The peer may still use an older link: it can have one by node id and one by a seed's address.
    const auto older = std::find_if(links_.rbegin(), links_.rend(), [&](const auto& other) {
      return other->role() == HelloRole::kAcceptor && other->up() && other->peer() == found->first;
    });
    if (older == links_.rend()) {
      accepted_.erase(found);
    } else {
      found->second = older->get();
    }
    return;
  }
  if (!link->was_up && !closing_) events_.dial_failed(link->address(), reason);
  if (link == clone_search_) {
    clone_search_ = nullptr;
    asks_first_ = false;
  }
  for (auto& [address, route] : by_address_) {
    if (route.link != link) continue;
    route.elsewhere = link->elsewhere();
    route.node_there = link->peer();
    // On this machine, such an address would lead to another node, or to this one.
    const auto is_vague = [](const Address& to) {
      return IsLoopback(to.host) || IsWildcard(to.host);
    };
    if (route.elsewhere && !link->is_local() && is_vague(*route.elsewhere)) route.elsewhere.reset();
    BackOff(&route);
  }
  for (auto& [node, route] : large_by_node_) {
    if (route.link == link) BackOff(&route);
  }
  std::vector<NodeId> lost;
  for (auto& [node, route] : by_node_) {
    if (route.link != link) continue;
    BackOff(&route);
    lost.push_back(node);
  }
  Sort(&lost);
  if (closing_) return;
  for (const NodeId node : lost) events_.link_lost(node);
}

void Bus::OnReleased(BusLink* link) {
  std::erase(flush_due_, link);
  const auto found = std::find_if(links_.begin(), links_.end(),
                                  [&](const auto& owned) { return owned.get() == link; });
  links_.erase(found);
  server_->bus.links = links_.size();
}

// A node closes the links that use a retired secret, because a thief may hold one of them. Each
// member drops one peer in its turn. So the ring lacks the links of one pair at a time.
void Bus::CloseLinksOfOldSecrets() {
  const auto& secrets = server_->options.cluster_secrets;
  const ClusterState& state = server_->node->cluster().whole_state();
  const int64_t turn = server_->now.wall_ms / kSecretTurnMs;
  const bool has_turn =
      turn != secret_turn_ && !state.members.empty() &&
      state.members[static_cast<size_t>(turn) % state.members.size()].id == server_->node->id();
  NodeId chosen = 0;
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (!link->up() || link->secret().empty() || std::ranges::count(secrets, link->secret()) > 0) {
      continue;
    }
    const bool is_member = state.Find(link->peer()) != nullptr;
    if (is_member && has_turn && chosen == 0) {
      chosen = link->peer();
      secret_turn_ = turn;
    }
    if (!is_member || link->peer() == chosen) link->Close("its cluster-secret is no longer valid");
  }
}

void Bus::Sweep() {
  CloseLinksOfOldSecrets();
  std::vector<BusLink*> outdated;
  for (const auto& [node, route] : by_node_) {
    if (route.link == nullptr || route.link->up()) continue;
    if (events_.address_of(node) != route.link->address()) outdated.push_back(route.link);
  }
  for (BusLink* const link : outdated) link->Close("the ring no longer has this address");
  const Hello own = events_.hello();
  // After a pause, the peers' answers may be waiting unread.
  const int64_t gap_us = server_->now.mono_us - std::exchange(swept_at_us_, server_->now.mono_us);
  for (size_t i = 0; i < links_.size(); ++i) {
    BusLink* const link = links_[i].get();
    if (gap_us > kSweepGapUs) link->Forgive(gap_us - kSweepGapUs);
    const bool may_be_large = link->role() == HelloRole::kAcceptor || CarriesLarge(link);
    if (!link->up() && may_be_large && HasBusyPeer()) link->Forgive(gap_us);
    const int64_t age = server_->now.mono_us - link->started_at_us();
    if (link->closed() || link->awaits_ips()) continue;
    if (link->up()) {
      const Result<void> fits = CheckLevels(own, link->peer_hello());
      if (!fits) link->Close(fits.error().message);
    } else if (age > link->patience_us()) {
      link->GiveUpIp("no answer");
    } else if (age > BusLink::kKnockAfterUs) {
      link->Knock();
    }
  }
}

std::vector<LinkInfo> Bus::Links() const {
  std::vector<LinkInfo> links;
  for (const auto& link : links_) {
    if (!link->up()) continue;
    const int64_t age_us = server_->now.mono_us - link->started_at_us();
    links.push_back({link->peer(), link->role() == HelloRole::kDialler,
                     server_->now.wall_ms - age_us / 1000, link->queued_bytes()});
  }
  return links;
}

std::string Bus::WhereIs(NodeId peer) const {
  if (const auto found = accepted_.find(peer); found != accepted_.end()) {
    return fmt::format(" (from {})", ToString(found->second->address()));
  }
  const auto found = by_node_.find(peer);
  if (found == by_node_.end() || found->second.link == nullptr) return "";
  return fmt::format(" (at {})", ToString(found->second.link->address()));
}

void Bus::CloseAll() {
  closing_ = true;
  for (size_t i = 0; i < links_.size(); ++i) links_[i]->Close("this node stops");
}

}  // namespace cartwheel
