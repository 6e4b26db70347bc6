// Frame: a message on the wire. It is a RESP array of bulk strings, so the clients' parser reads
// it.
//
//   frame := head field*
//   head  := type:byte number*     (varints, or 8 bytes each)
//
// In a message about one key or one round, the first number is the slot. A round names its first
// slot. So a reader can route the frame without parsing it. A response repeats the slot of its
// request, and no handler reads that copy. A handler computes a key's slot from the key itself.
//
// A node ignores unknown trailing fields and numbers. A release of a lower level does not send the
// later ones, so they must be optional. Each message has one layout, which serves to write it and
// to read it (cluster/messages/message_coding.h).
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace cartwheel {

// The strings of a frame. The first is its head.
using Fields = std::span<const std::string_view>;

// The file that has the message's layout instantiates this.
template <typename Message>
struct Codec {
  static void Write(const Message& message, std::string* out);
  static bool Read(Fields fields, Message* message);
};

// Appends the whole frame.
template <typename Message>
void Encode(const Message& message, std::string* out) {
  Codec<Message>::Write(message, out);
}

// The frame must have the message's type. Returns false if it is malformed. Views in the message
// point into `fields`.
template <typename Message>
bool Decode(Fields fields, Message* message) {
  return Codec<Message>::Read(fields, message);
}

}  // namespace cartwheel
