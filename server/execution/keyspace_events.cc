#include "server/execution/keyspace_events.h"

#include <algorithm>
#include <string>
#include <variant>

#include "cluster/pubsub/event_messages.h"
#include "cluster/pubsub/ring_subscriptions.h"
#include "commands/notification.h"
#include "server/execution/programs.h"
#include "server/execution/server.h"

namespace cartwheel {
namespace {

ExpectedEvent Generic(const Key& key, std::string_view name) {
  return {key, name, kNotifyGeneric, false};
}

void PublishEvent(Server* server, const Key& key, std::string_view name, uint32_t event_class) {
  const uint32_t wanted = server->options.notifications;
  if ((wanted & event_class) == 0) return;
  ForEachEventMessage(wanted, key, name, [server](std::string channel, std::string_view text) {
    server->pubsub.Publish(false, channel, text);
    std::vector<NodeId> listeners = server->node->services().audience->ListenersOf(channel);
    if (listeners.empty()) return;
    server->submit(
        {kNobody, EventOperation{std::move(listeners), std::move(channel), std::string(text)}});
  });
}

// Whether the write took effect. For a read, whether the key was missing.
bool CameTrue(const Server& server, const ExpectedEvent& event, const Answer& answer) {
  if (const auto* gone = std::get_if<DeleteAnswer>(&answer.result)) return gone->deleted;
  if (const auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    return !IsAlive(read->object, server.node->keys().ViewOf(event.key.db, server.now));
  }
  return std::holds_alternative<PutAnswer>(answer.result);
}

bool MadeKey(const ExpectedEvent& event, const Answer& answer) {
  const auto* put = std::get_if<PutAnswer>(&answer.result);
  return event.name != "del" && put != nullptr && put->fresh;
}

}  // namespace

bool KeyspaceEventsWanted(const Server& server) {
  constexpr uint32_t kChannels = kNotifyKeyspace | kNotifyKeyevent;
  const uint32_t wanted = server.options.notifications;
  return (wanted & kChannels) != 0 &&
         (wanted & ~(kChannels | kNotifyExpired | kNotifyEvicted | kNotifyConflict)) != 0;
}

ExpectedEvent EventOf(const Command& command, const AnyOperation& operation) {
  // Programs report their own events.
  if (command.handler == RunProgram) return {};
  if (const auto* read = std::get_if<ReadOperation>(&operation)) {
    // WATCH, EXEC and WAIT look at keys, they do not read them.
    const bool reads = (command.flags & kReadonly) != 0 && command.container == nullptr;
    return reads ? ExpectedEvent{read->key, "keymiss", kNotifyMiss, false} : ExpectedEvent{};
  }
  if (const auto* put = std::get_if<PutOperation>(&operation)) {
    if (put->kind == Kind::kTombstone) return Generic(put->key, "del");
    return {put->key, "set", kNotifyString, put->expires_at_ms != 0};
  }
  if (const auto* gone = std::get_if<DeleteOperation>(&operation)) return Generic(gone->key, "del");
  return {};
}

void PublishEvent(Server* server, const KeyspaceEvent& event) {
  PublishEvent(server, event.key, event.name, event.event_class);
}

void NoteAnswer(Server* server, const ExpectedEvent& event, const Answer& answer) {
  if (event.name.empty() || !CameTrue(*server, event, answer)) return;
  if (MadeKey(event, answer)) PublishEvent(server, event.key, "new", kNotifyNew);
  PublishEvent(server, event.key, event.name, event.event_class);
  if (event.expires) PublishEvent(server, event.key, "expire", kNotifyGeneric);
}

void NoteEvicted(Server* server, const Key& key) {
  ++server->counters.evicted_keys;
  if ((server->options.notifications & kNotifyEvicted) == 0) return;
  if (!server->node->keys().IsFirstLiveReplica(key)) return;
  PublishEvent(server, key, "evicted", kNotifyEvicted);
}

}  // namespace cartwheel
