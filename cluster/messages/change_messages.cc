#include "cluster/messages/change_messages.h"

#include "base/coding.h"
#include "cluster/messages/message_coding.h"

namespace cartwheel {

void Encode(const FollowRequest& m, std::string* out) {
  coding::AppendFrame(coding::Head(m.kType).Number(m.epoch), {}, out);
}

void Encode(const ChangeReport& m, std::string* out) {
  coding::AppendFrame(coding::Head(m.kType).Number(m.number).Number(m.known_epoch), {m.changes},
                      out);
}

bool Decode(Fields fields, FollowRequest* m) {
  coding::FrameReader in(fields);
  m->epoch = in.Number();
  return in.ok();
}

bool Decode(Fields fields, ChangeReport* m) {
  coding::FrameReader in(fields);
  m->number = in.Number();
  m->known_epoch = in.Number();
  m->changes = in.Field();
  return in.ok();
}

void AppendKeyChange(const KeyChange& change, std::string* changes) {
  PutFixed64(changes, change.version);
  PutVarint(changes, change.key.db);
  PutBytes(changes, change.key.bytes);
}

std::optional<std::vector<KeyChange>> DecodeKeyChanges(std::string_view changes) {
  std::vector<KeyChange> decoded;
  for (Reader in(changes); !in.done();) {
    const uint64_t version = in.Fixed64();
    const uint64_t db = in.Varint();
    const std::string_view key = in.Bytes();
    if (!in.ok() || db >= kSelectableDatabases || key.size() > kMaxKeyBytes) return std::nullopt;
    decoded.push_back({{static_cast<uint32_t>(db), std::string(key)}, version});
  }
  return decoded;
}

}  // namespace cartwheel
