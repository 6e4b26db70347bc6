#include "cluster/messages/change_messages.h"

#include "base/coding.h"
#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<FollowRequest> auto& m) { return frame.Number(m.epoch).End(); }

bool Layout(auto& frame, Is<ChangeReport> auto& m) {
  return frame.Number(m.number).Number(m.known_epoch).End(m.changes);
}

}  // namespace coding

template struct Codec<FollowRequest>;
template struct Codec<ChangeReport>;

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
