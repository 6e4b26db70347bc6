// Keyspace events: changes made through this node. Its subscribers get them on
// __keyspace@<db>__:<key> and __keyevent@<db>__:<event>, as notify-keyspace-events asks
// (https://redis.io/docs/latest/develop/pubsub/keyspace-notifications/). So do the subscribers of
// its peers, except in `cluster` mode. The core announces "expired"
// (cluster/pubsub/expired_events.h).
#pragma once

#include <cstdint>
#include <string_view>

#include "cluster/api/client_op.h"
#include "server/table/command_table.h"

namespace cartwheel {

struct Server;

// The event to publish if an operation of a direct path changes something.
struct ExpectedEvent {
  Key key;
  std::string_view name;     // empty: nothing
  uint32_t event_class = 0;  // a Notification
  bool expires = false;      // an "expire" follows
};

// The event to expect from an operation that the command starts now.
ExpectedEvent EventOf(const Command& command, const AnyOperation& operation);
// Publishes the event if the answer shows that it happened.
void NoteAnswer(Server* server, const ExpectedEvent& event, const Answer& answer);
// Publishes an event that a program has noted.
void PublishEvent(Server* server, const KeyspaceEvent& event);
// This node has evicted its copy of the key.
void NoteEvicted(Server* server, const Key& key);

// Whether notify-keyspace-events asks for events that commands cause.
bool KeyspaceEventsWanted(const Server& server);

}  // namespace cartwheel
