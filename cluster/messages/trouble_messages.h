// The messages of the console's pages Trouble and Top. The core knows no clients,
// so the driver handles them (server/process/trouble_requests.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/messages/frame.h"

namespace cartwheel {

// "This user has logged in at my console. Send the slow log and the clients, if it may see them."
struct TroubleRequest {
  static constexpr uint8_t kType = 230;
  uint64_t request = 0;
  std::string_view user;
  std::string_view browser;  // its address, for ACL LOG
  bool wants_load = false;   // for the page Top
};
struct TroubleResponse {
  static constexpr uint8_t kType = 231;
  uint64_t request = 0;
  // In RESP3: one error, or +OK and the replies to SLOWLOG GET and CLIENT LIST. With
  // `wants_load`, those to INFO, HOTKEYS GET and HOTKEYS START follow.
  std::string_view replies;
};

}  // namespace cartwheel
