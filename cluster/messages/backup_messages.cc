#include "cluster/messages/backup_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<BackupRequest> auto& m) {
  frame.Fixed(m.backup).Number(m.epoch).Number(m.number).Slot(m.partition).Number(m.offset);
  return frame.Flags(m.for_valkey, m.ends).End();
}

bool Layout(auto& frame, Is<BackupResponse> auto& m) {
  frame.Fixed(m.backup).Number(m.number).StatusAndFlags(m.status, m.has_deadlines);
  return frame.Number(m.keys).Number(m.work).End(m.bytes);
}

}  // namespace coding

template struct Codec<BackupRequest>;
template struct Codec<BackupResponse>;

}  // namespace cartwheel
