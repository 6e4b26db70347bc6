#include "cluster/messages/backup_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {

bool Layout(auto& frame, Is<BackupRequest> auto& m) {
  frame.Fixed(m.backup).Number(m.epoch).Number(m.number).Slot(m.partition).Number(m.offset);
  frame.Flags(m.for_valkey, m.ends);
  const bool cuts = m.step != BackupStep::kDump;
  if (frame.GoesOn(m.terms != BackupTerms::kUnnamed || m.is_forced() || cuts)) {
    frame.Number(m.terms, BackupTerms::kEvenIfFull);
  }
  if (frame.GoesOn(m.is_forced() || cuts)) frame.Number(m.scope, BackupScope::kCopy).Number(m.db);
  if (frame.GoesOn(cuts)) frame.Number(m.step, BackupStep::kResume);
  return frame.End();
}

bool Layout(auto& frame, Is<BackupResponse> auto& m) {
  frame.Fixed(m.backup).Number(m.number).StatusAndFlags(m.status, m.has_deadlines);
  frame.Number(m.keys).Number(m.work);
  if (frame.GoesOn(m.is_behind || m.is_full || m.has_unresolved))
    frame.Flags(m.is_behind, m.is_full, m.has_unresolved);
  return frame.End(m.bytes);
}

}  // namespace coding

template struct Codec<BackupRequest>;
template struct Codec<BackupResponse>;

}  // namespace cartwheel
