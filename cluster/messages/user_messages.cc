#include "cluster/messages/user_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {

std::string EncodeUsers(const UserTable& table) {
  std::string bytes;
  for (const auto& [name, entry] : table) {
    PutBytes(&bytes, name);
    PutVarint(&bytes, entry.life);
    PutVarint(&bytes, entry.time);
    PutVarint(&bytes, entry.follows);
    PutBytes(&bytes, entry.rules);
  }
  return bytes;
}

bool DecodeUsers(std::string_view bytes, UserTable* table) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    UserEntry& entry = (*table)[std::string(in.Bytes())];
    entry = {in.Varint(), in.Varint(), in.Varint(), std::string(in.Bytes())};
    if (entry.life > INT64_MAX || entry.time > INT64_MAX) return false;
  }
  return in.ok();
}

namespace coding {

bool Layout(auto& frame, Is<UsersPush> auto& m) {
  frame.Number(m.epoch).Flags(m.knows);
  if (frame.GoesOn(m.pauses > 0)) frame.Number(m.pauses);
  return frame.End(Packed(m.table, EncodeUsers, DecodeUsers));
}

bool Layout(auto& frame, Is<UsersHeard> auto& m) {
  frame.Flags(m.knows).Fixed(m.hash);
  if (frame.GoesOn(m.pauses > 0)) frame.Number(m.pauses);
  return frame.End(Packed(m.table, EncodeUsers, DecodeUsers));
}

}  // namespace coding

template struct Codec<UsersPush>;
template struct Codec<UsersHeard>;

}  // namespace cartwheel
