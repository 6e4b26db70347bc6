// TroubleRequests: asks other members over the bus for their slow logs, clients and load, and
// answers such requests. A request names a user whose password the asking node has checked. The
// answering node checks that user's rights. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>

#include "cluster/messages/trouble_messages.h"
#include "server/connections/bus.h"
#include "server/execution/server.h"
#include "server/http/http_exchange.h"

namespace cartwheel {

// The page Top starts a tracking of hot keys again and again. Each ends by itself, so a closed page
// leaves nothing on.
inline constexpr size_t kConsoleHotKeys = 64;
inline constexpr int64_t kConsoleTrackingS = 10;

class TroubleRequests {
 public:
  TroubleRequests(Server* server, Bus* bus) : server_(server), bus_(bus) {}

  // If the request or its response is lost, the HTTP exchange ends at its own deadline.
  HttpAnswer Ask(NodeId member, std::string_view user, std::string_view browser, bool wants_load);

  // Returns false if the frame is for the core.
  bool Take(const FrameReceived& frame) {
    if (frame.fields.empty() || frame.fields[0].empty()) return false;
    const auto type = static_cast<uint8_t>(frame.fields[0][0]);
    return (type == TroubleRequest::kType && OnRequest(frame)) ||
           (type == TroubleResponse::kType && OnResponse(frame));
  }

 private:
  struct Pending {
    NodeId member = 0;
    std::weak_ptr<HttpResponder> responder;
  };

  bool OnRequest(const FrameReceived& frame);
  bool OnResponse(const FrameReceived& frame);

  Server* const server_;
  Bus* const bus_;
  // By request. Ask drops those whose exchange has ended, so the bound on exchanges holds here.
  std::map<uint64_t, Pending> pending_;
  uint64_t last_request_ = 0;
};

}  // namespace cartwheel
