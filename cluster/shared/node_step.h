// NodeStep: the time and the effects of one Node::Step, which handles one input. A turn has many
// steps. The parts of a node send their messages through it.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/rope.h"
#include "cluster/api/effects.h"
#include "cluster/messages/messages.h"

namespace cartwheel {

// What a parked message has waited for (cluster/shared/waits.h). Each includes those before it.
enum class Waited : uint8_t { kNot, kForVote, kForDisk, kForValue };

struct NodeStep {
  Now now;
  Effects* effects;
  Bytes source = {};   // contains the frame that this step receives, if that is large
  Fields fields = {};  // of that frame
  Waited waited = Waited::kNot;
  Stamp renewed = {};  // after a pull: PartsResponse::stamp

  // When the message's objects count as sent.
  const Stamp& SentAt(const Stamp& stamp) const { return renewed.run != 0 ? renewed : stamp; }

  // Sends a request once the engine has stored `after`.
  template <typename Message>
  void Request(NodeId to, const Message& message, uint64_t after = 0) const {
    Add({.to = to, .after = after}, message);
  }
  template <typename Message>
  void Respond(NodeId to, const Message& message, uint64_t after = 0) const {
    Add({.to = to, .after = after, .response = true}, message);
  }
  // Sends a response once the engine has synced `after`.
  template <typename Message>
  void RespondSynced(NodeId to, const Message& message, uint64_t after) const {
    Add({.to = to, .after = after, .response = true, .synced = true}, message);
  }
  // Says whether the last frame may wait for another one.
  void SetLazy(bool is_lazy) const { effects->outbox.sends.back().lazy = is_lazy; }

  // The same with the message's body, a Rope or Bytes. The frame shares its large parts.
  template <typename Message, typename Body>
  void RequestWith(NodeId to, Message message, const Body& body, uint64_t after = 0) const {
    AddWith({.to = to, .after = after}, &message, body);
  }
  template <typename Message, typename Body>
  void RespondWith(NodeId to, Message message, const Body& body, uint64_t after = 0) const {
    AddWith({.to = to, .after = after, .response = true}, &message, body);
  }

 private:
  template <typename Message>
  void Add(Send send, const Message& message) const {
    Outbox& outbox = effects->outbox;
    send.begin = outbox.frames.size();
    Encode(message, &outbox.frames);
    send.bytes = outbox.frames.size() - send.begin;
    outbox.sends.push_back(send);
  }
  template <typename Message>
  void AddWith(const Send& send, Message* message, const Bytes& body) const {
    if (body.is_large()) return AddWith(send, message, Rope(body));
    message->body() = body.view();
    Add(send, *message);
  }
  template <typename Message>
  void AddWith(Send send, Message* message, const Rope& body) const {
    if (body.is_flat()) {
      message->body() = body.tail_view();
      return Add(send, *message);
    }
    Outbox& outbox = effects->outbox;
    send.large = true;
    send.begin = outbox.large_frames.size();
    Rope& frame = outbox.large_frames.emplace_back();
    message->body() = {};
    Encode(*message, frame.tail());
    FillBody(body, &frame);
    send.bytes = frame.size();
    outbox.sends.push_back(send);
  }
};

}  // namespace cartwheel
