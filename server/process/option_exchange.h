// OptionExchange: tells each live member, in all sites, the options that should be equal
// (server/options/equal_options.h), and keeps theirs. It repeats a request until the member has
// confirmed the present values. So it sends nothing unless a node starts or an option changes. The
// loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "cluster/messages/option_messages.h"
#include "server/connections/bus.h"
#include "server/execution/server.h"
#include "server/options/equal_options.h"

namespace cartwheel {

class OptionExchange {
 public:
  OptionExchange(const Server* server, Bus* bus);

  // Call it after each change of the server's options.
  void OnChange();
  // Sends the requests that are due.
  void Look();

  // Returns false if the frame is for the core.
  bool Take(const FrameReceived& frame) {
    return !frame.fields.empty() && !frame.fields[0].empty() &&
           static_cast<uint8_t>(frame.fields[0][0]) == OptionsTold::kType && OnTold(frame);
  }

  // Among the live members that have told their options. It is valid until the next other call.
  std::vector<OptionDifference> Differences() const;

 private:
  struct Peer {
    uint64_t run = 0;
    uint64_t serial = 0;  // 0: it has told nothing
    EqualOptions values;
    uint64_t confirmed_serial = 0;  // of this node's options
    int64_t next_request_us = 0;
  };

  bool OnTold(const FrameReceived& frame);
  // Without `request`, this is one.
  void Send(NodeId to, const OptionsTold* request);

  const Server* const server_;
  Bus* const bus_;
  const uint64_t run_;
  uint64_t serial_ = 1;
  EqualOptions own_;
  std::map<NodeId, Peer> peers_;  // only members
};

}  // namespace cartwheel
