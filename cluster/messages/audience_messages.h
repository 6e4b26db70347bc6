// The messages about subscribers and expired keys. They need level 1.
// cluster/context/audience.h and cluster/context/expired_events.h have their rules.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/api/types.h"
#include "cluster/messages/frame.h"

namespace cartwheel {

// How many clients of one node have a subscription.
//   count = kind:byte name:bytes clients:varint
struct SubscriberCount {
  Subscription kind = Subscription::kChannel;
  std::string name;
  uint64_t clients = 0;
};

// A value of notify-keyspace-events for the whole ring. The greater one holds.
struct EventSetting {
  uint64_t time = 0;  // hybrid; 0: there is none
  uint32_t flags = 0;

  auto operator<=>(const EventSetting&) const = default;
};

// The sender's counts that have changed since its update `follows`. With 0 they begin anew.
struct AudienceUpdate {
  static constexpr uint8_t kType = 120;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t follows = 0;
  bool standalone = false;  // the sender wants the receiver's counts and events
  EventSetting setting = {};
  std::vector<SubscriberCount> counts = {};
  bool drains = false;  // a subscriber leaves, so the answer must follow the published messages
};
struct AudienceHeard {
  static constexpr uint8_t kType = 121;
  uint64_t request = 0;
  bool taken = false;       // else the receiver lacks the update before
  uint64_t last_large = 0;  // Publish::large of a message that may still be under way
};

struct ExpiredNotice {
  static constexpr uint8_t kType = 122;
  uint64_t epoch = 0;
  uint32_t db = 0;
  int64_t at_ms = 0;
  bool met = false;  // by a command of the receiver, whose answer follows
  std::string_view key;
};

}  // namespace cartwheel
