// Bus: this node's connections to its peers. Requests use links that this node dials on demand,
// with a backoff after failures. Responses use the newest link that the peer dialled. Large frames
// have their own link, so that they delay no others. Without a link, the bus drops frames. The
// core's timeouts handle that.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <uv.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "io/network/resolver.h"
#include "server/connections/bus_link.h"
#include "server/execution/server.h"

namespace cartwheel {

struct BusEvents {
  std::function<Hello()> hello;
  std::function<std::string()> opening;                      // cluster/node/node.h
  std::function<std::optional<Address>(NodeId)> address_of;  // a member's bus
  std::function<void(const FrameReceived&)> frame;
  std::function<void(std::span<const FrameFields>)> coming;  // announces a batch of frames
  std::function<void(NodeId)> link_up;                       // one that this node dialled
  std::function<void(NodeId)> link_lost;                     // likewise, or it could not be dialled
  std::function<void()> activity;                            // the time moves on
  std::function<void(const Address&, std::string_view reason)> dial_failed;
  // Another process has this node's id, and had it before this one was started.
  std::function<void(const Address&)> clone;
};

class Bus {
 public:
  Bus(uv_loop_t* loop, Server* server, Resolver* resolver, BusEvents events);
  ~Bus();

  void Accept(uv_stream_t* listener);
  // Call this if the ring knows this node by another address. If a directory was copied, a second
  // process may run there as this node. Then the later one stops.
  void LookForClone(const Address& address);
  // The same at the start. The bus sends nothing else until it knows. Otherwise peers would think
  // that the original has ended.
  void AskFirst(const Address& before);

  // A look-up of the resolver has ended.
  void OnFound(const NameLookUp& found);
  // Closes the links that this node has dialled to the peer. The next frame dials again.
  void HangUp(NodeId peer);

  // From this size on a frame goes by SendLarge.
  static constexpr size_t kLargeFrame = 4 << 20;

  void Send(NodeId to, bool response, std::string_view frame);
  void SendLarge(NodeId to, Rope frame);
  void SendTo(const Address& to, std::string_view frame);
  // Writes this turn's frames, with one write for each link.
  void Flush();
  // Leaves the peers' requests, or their responses, in the sockets. Call it in each turn of a
  // pause, because links come up meanwhile.
  void PauseReading(bool requests, bool responses);
  // Nothing waits to be written to a peer that is connected.
  bool Drained() const;
  // Ends handshakes that take too long, dials of a member's old address, and links to peers that
  // the ring's level or secret has left behind. Call it a few times a second.
  void Sweep();
  // Closes all links. Until Reopen, the bus dials nobody.
  void CloseAll();
  void Reopen() { closing_ = false; }
  bool empty() const { return links_.empty(); }
  std::vector<LinkInfo> Links() const;
  // " (from ADDRESS)", of the newest link that the peer dialled, or " (at ADDRESS)" of ours to it.
  std::string WhereIs(NodeId peer) const;

 private:
  // The route to a node, or to an address whose node is still unknown.
  struct Route {
    BusLink* link = nullptr;
    int64_t next_dial_us = 0;
    int64_t backoff_us = 0;
    uint64_t dropped = 0;              // frames dropped since the last link
    std::optional<Address> elsewhere;  // the node there announces this other address
    NodeId node_there = 0;
  };

  bool IsClone(BusLink* link);
  // `address_of` is asked only when the route has no link. False: the frame is dropped.
  template <typename AddressOf, typename Frame>
  bool SendOn(Route* route, AddressOf address_of, Frame frame);
  bool HasBusyPeer() const;
  bool CarriesLarge(const BusLink* link) const;
  BusLink* Add(HelloRole role);
  void Dial(BusLink* link, const Address& address);
  void CloseLinksToOtherRuns(const Hello& peer);
  void CloseLinksOfOldSecrets();
  void OnUp(BusLink* link);
  void OnDown(BusLink* link, std::string_view reason);
  void OnReleased(BusLink* link);
  void WantFlush(BusLink* link);
  void BackOff(Route* route);
  void CloseOldestStranger();
  void NoteDropped(NodeId to);
  bool IsRoutine(const BusLink& link, std::string_view reason) const;
  void LogRefusal(const BusLink& link, std::string_view reason);

  uv_loop_t* loop_;
  Server* server_;
  Resolver* resolver_;
  BusEvents events_;
  BusLinkEvents link_events_;
  std::vector<std::unique_ptr<BusLink>> links_;
  absl::flat_hash_map<NodeId, Route> by_node_;
  absl::flat_hash_map<NodeId, Route> large_by_node_;
  std::map<Address, Route> by_address_;
  absl::flat_hash_map<NodeId, BusLink*> accepted_;
  std::vector<BusLink*> flush_due_;
  BusLink* clone_search_ = nullptr;
  bool asks_first_ = false;
  std::map<std::string, int64_t> logged_at_us_;  // by peer and kind of reason
  int64_t secret_turn_ = 0;                      // the last in which this node closed links
  int64_t swept_at_us_ = 0;
  bool closing_ = false;
};

}  // namespace cartwheel
