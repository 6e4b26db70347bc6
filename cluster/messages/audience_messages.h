// The messages about subscribers and expired keys.
// audience.h, relays.h and expired_events.h in cluster/shared/ have their rules.
#pragma once

#include <compare>
#include <concepts>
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

// A message among those that one run of an origin has sent to one recipient. They count from 1.
struct RelayPlace {
  uint64_t run = 0;
  uint64_t number = 0;
};

// The sender's counts that have changed since its update `follows`. With 0 they begin anew.
struct AudienceUpdate {
  static constexpr uint8_t kType = 120;
  uint64_t request = 0;
  uint64_t epoch = 0;
  uint64_t follows = 0;
  bool covers_ring = false;  // the sender wants the receiver's counts and events
  EventSetting setting = {};
  std::vector<SubscriberCount> counts = {};
  bool drains = false;  // a subscriber leaves, so the answer must follow the published messages
  bool wants_lease = false;
};
struct AudienceHeard {
  static constexpr uint8_t kType = 121;
  uint64_t request = 0;
  bool taken = false;            // else the receiver lacks the update before
  uint64_t last_large = 0;       // Publish::large of a message that may still be under way
  uint64_t leased_table = 0;     // the request that began the sender's counts; 0: it gives no lease
  RelayPlace last_relayed = {};  // a message that may still be under way
};

//   recipient = node:fixed64 number:varint (number - settled):varint
struct RelayRecipient {
  NodeId node = 0;
  uint64_t number = 0;
  uint64_t settled = 0;  // below `number`. The recipient need not wait for messages up to here.
};
// A published message for another site. The receiver passes it on to the other recipients.
struct RelayPublish {
  static constexpr uint8_t kType = 236;
  uint64_t epoch = 0;
  NodeId origin = 0;
  uint64_t run = 0;
  bool sharded = false;
  uint64_t id = 0;  // as Publish::id
  std::string_view channel;
  std::string_view message;
  std::vector<RelayRecipient> recipients = {};  // by their ids
};
// The origin has sent all unacknowledged messages up to `last` on this link, and repeats none.
struct RelaySettled {
  static constexpr uint8_t kType = 237;
  uint64_t epoch = 0;
  RelayPlace last;
};
// The recipient awaits no message up to `last`.
struct RelayHeard {
  static constexpr uint8_t kType = 238;
  RelayPlace last;
};
template <typename T>
concept RelayMessage =
    std::same_as<T, RelayPublish> || std::same_as<T, RelaySettled> || std::same_as<T, RelayHeard>;

// "Report that you have my earlier messages" (cluster/pubsub/deliveries.h).
struct DeliveryQuery {
  static constexpr uint8_t kType = 239;
  uint64_t request = 0;
  uint64_t epoch = 0;
  bool includes_sent = false;  // "... and that your own have arrived"
};
struct DeliveryReport {
  static constexpr uint8_t kType = 240;
  uint64_t request = 0;
};
template <typename T>
concept DeliveryMessage = std::same_as<T, DeliveryQuery> || std::same_as<T, DeliveryReport>;

struct ExpiredNotice {
  static constexpr uint8_t kType = 122;
  uint64_t epoch = 0;
  uint32_t db = 0;
  int64_t at_ms = 0;
  bool met = false;  // by a command of the receiver, whose answer follows
  std::string_view key;
};

}  // namespace cartwheel
