#include "cluster/messages/messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {
namespace {

// { key:bytes type:byte object:bytes }
std::string PackEntries(const ScanResponse& m) {
  std::string bytes;
  for (const ScanResponse::Entry& entry : m.entries) {
    PutBytes(&bytes, entry.key);
    bytes.push_back(static_cast<char>(entry.type));
    PutBytes(&bytes, entry.object);
  }
  return bytes;
}

// If the entries are cut short, the scan has failed.
bool UnpackEntries(std::string_view bytes, ScanResponse* m) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    const std::string_view key = in.Bytes();
    const uint8_t type = in.Byte();
    const std::string_view object = in.Bytes();
    if (type > static_cast<uint8_t>(kLastKeyType)) return false;
    if (in.ok()) m->entries.push_back({key, static_cast<KeyType>(type), object});
  }
  m->failed = m->failed || !in.ok();
  return true;
}

}  // namespace

bool Layout(auto& frame, Is<ReadRequest> auto& m) {
  frame.Slot(m.slot).Number(m.request).Number(m.epoch).Number(m.have).Db(m.db);
  bool has_bound = m.bound.bits != 0;
  frame.Flags(m.fallback, m.peeks, m.wants_hash, has_bound);
  if (has_bound) frame.Number(m.bound.bits, ReplyBound::kMostBits);
  return frame.End(m.key) && IsKey(m.key);
}

bool Layout(auto& frame, Is<ReadResponse> auto& m) {
  bool of_cache = m.floor != 0 || m.use.idle_s != 0 || m.use.frequency != 0;
  bool has_hash = m.hash != 0;
  frame.Slot(m.slot)
      .Number(m.request)
      .StatusAndFlags(m.status, m.behind, of_cache, has_hash)
      .Number(m.placement);
  if (of_cache) frame.Number(m.floor).Number(m.use.idle_s).Number(m.use.frequency);
  if (has_hash) frame.Fixed(m.hash);
  return m.status == ReadStatus::kObject ? frame.End(m.object) : frame.End();
}

bool Layout(auto& frame, Is<SameRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch);
  bool has_bound = m.bound.bits != 0;
  if (frame.GoesOn(m.has_sums || has_bound)) frame.Flags(m.has_sums, has_bound);
  if (has_bound) frame.Number(m.bound.bits, ReplyBound::kMostBits);
  return frame.End(m.keys);
}

bool Layout(auto& frame, Is<SameResponse> auto& m) {
  frame.Number(m.request).Number(m.placement);
  bool has_others = !m.others.empty();
  if (frame.GoesOn(has_others)) frame.Flags(has_others);
  return has_others ? frame.End(m.same, m.others) : frame.End(m.same);
}

bool Layout(auto& frame, Is<LargeAnswer> auto& m) {
  frame.Slot(m.slot).Number(m.request).Number(m.bytes);
  if (frame.GoesOn(m.is_refusal)) frame.Flags(m.is_refusal);
  return frame.End();
}

bool Layout(auto& frame, Is<CompareRequest> auto& m) {
  return frame.Slot(m.slot).Number(m.epoch).Number(m.have).Number(m.holder).Db(m.db).End(m.key) &&
         IsKey(m.key);
}

bool Layout(auto& frame, Is<MintRequest> auto& m) {
  return frame.Slot(m.slot)
             .Number(m.request)
             .Number(m.epoch)
             .Number(m.operation)
             .Flags(m.plain, m.may_pass, m.warm)
             .Number(m.attempt)
             .Number(m.kind, Kind::kTombstone)
             .Number(m.expires_at_ms)
             .Number(m.patience_us)
             .Db(m.db)
             .Sent(m.stamp)
             .Number(m.hint_for)
             .End(m.key, m.context, m.replaces, m.bytes) &&
         IsKey(m.key);
}

bool Layout(auto& frame, Is<MintResponse> auto& m) {
  bool has_holders = !m.holders.empty();
  frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.status, MintStatus::kPrepared)
      .Flags(m.fresh, m.may_be_stale, has_holders)
      .Number(m.placement);
  return has_holders ? frame.End(m.object, m.error, m.holders) : frame.End(m.object, m.error);
}

bool Layout(auto& frame, Is<MergeRequest> auto& m) {
  return frame.Slot(m.slot)
             .Number(m.request)
             .Number(m.epoch)
             .Flags(m.exchange, m.synced, m.compared, m.wants_report, m.is_plain)
             .Db(m.db)
             .Sent(m.stamp)
             .Number(m.hint_for)
             .End(m.key, m.object) &&
         IsKey(m.key);
}

bool Layout(auto& frame, Is<MergeResponse> auto& m) {
  bool has_report = !m.report.empty();
  bool has_holders = !m.holders.empty();
  frame.Slot(m.slot).Number(m.request);
  frame.Flags(m.stored, m.behind, has_report, has_holders).Number(m.placement);
  if (has_holders) return frame.End(m.report, m.holders);
  return has_report ? frame.End(m.report) : frame.End();
}

bool Layout(auto& frame, Is<ScanRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch).Db(m.db);
  frame.Number(m.cursor, kCursorEnd).Slot(m.last_slot).Number(m.count);
  if (frame.GoesOn(m.lean || m.conflicts)) frame.Flags(m.lean, m.conflicts);
  return frame.End();
}

bool Layout(auto& frame, Is<ScanResponse> auto& m) {
  return frame.Number(m.request)
      .Flags(m.failed)
      .Number(m.next, kCursorEnd)
      .Number(m.placement)
      .End(Packed(m, PackEntries, UnpackEntries));
}

bool Layout(auto& frame, Is<CountRequest> auto& m) {
  frame.Number(m.request).Number(m.epoch).Db(m.db);
  if (frame.GoesOn(m.expiring)) frame.Flags(m.expiring);
  return frame.End(m.partitions);
}

bool Layout(auto& frame, Is<CountResponse> auto& m) {
  frame.Number(m.request).Number(m.placement);
  if (frame.GoesOn(m.was_early)) frame.Flags(m.was_early);
  return frame.End(m.counts);
}

bool Layout(auto& frame, Is<Ping> auto& m) {
  frame.Number(m.request).Number(m.epoch).Sent(m.stamp).Flags(m.off_duty).Flags(m.full);
  if (!frame.Runs(m.release).GoesOn(m.backup_ms != 0 || !m.imports.empty() || m.ring != 0))
    return frame.End();
  if (frame.Number(m.backup_ms).GoesOn(m.ring != 0))
    frame.Fixed(m.ring).Number(m.forgotten_ms, INT64_MAX).Number(m.voted_ms, INT64_MAX);
  return frame.End(m.imports);
}

bool Layout(auto& frame, Is<Pong> auto& m) {
  frame.Number(m.request).Number(m.wall_ms).Sent(m.stamp).Flags(m.off_duty).Runs(m.release);
  auto& vitals = m.vitals;
  const bool has_master = vitals.notices.named_master != 0;
  const bool has_guards = m.forgotten_ms != 0 || m.repaired_w != 0 || has_master;
  const bool has_time = m.time.is_known || has_guards;
  if (!frame.GoesOn(vitals.is_known || has_time)) return frame.End();
  auto& usage = vitals.usage;
  frame.Flags(vitals.is_known, vitals.catches_up, vitals.hands_over, vitals.is_full,
              vitals.has_outage, vitals.disk_stalls);
  frame.Number(vitals.misses).Number(vitals.to_fetch);
  for (auto* const number :
       {&vitals.hints, &usage.commands_per_s, &usage.median_us, &usage.p99_us, &usage.clients,
        &usage.keys, &usage.memory_bytes, &usage.disk_bytes, &usage.disk_free_bytes}) {
    frame.Number(*number, Vitals::kMost);
  }
  auto& notices = vitals.notices;
  if (!frame.GoesOn(notices != Notices() || has_time)) return frame.End();
  frame.Number(notices.certificate_end_s, Vitals::kMost);
  frame.Number(notices.stop_asked_ms, Vitals::kMost);
  if (!frame.GoesOn(has_time)) return frame.End();
  frame.Flags(m.time.is_known, m.time.is_backed).Number(m.time.backed_size);
  frame.Number(m.time.correction_ms);
  auto& indexes = notices.indexes;
  const bool has_console = notices.console.port != 0 || has_guards;
  const bool has_crowding = notices.crowding_db != 0 || has_console;
  const bool has_conflicts = notices.conflicts != ConflictTotals() || has_crowding;
  const bool has_totals = indexes != IndexTotals() || has_conflicts;
  if (!frame.GoesOn(notices.cross_slot_db != 0 || has_totals)) return frame.End();
  frame.Number(notices.cross_slot_db, kSelectableDatabases);
  if (!frame.GoesOn(has_totals)) return frame.End();
  for (auto* const number :
       {&indexes.count, &indexes.building, &indexes.past_memory, &indexes.bytes})
    frame.Number(*number, Vitals::kMost);
  if (!frame.GoesOn(has_conflicts)) return frame.End();
  frame.Number(notices.conflicts.copies, Vitals::kMost);
  frame.Number(notices.conflicts.resolver_failed_ms, Vitals::kMost);
  if (!frame.GoesOn(has_crowding)) return frame.End();
  frame.Number(notices.crowding_db, kSelectableDatabases);
  if (!frame.GoesOn(has_console)) return frame.End();
  frame.Number(notices.console.port).Flags(notices.console.has_tls);
  if (!frame.GoesOn(has_guards)) return frame.End();
  frame.Number(m.forgotten_ms, INT64_MAX).Number(m.repaired_w);
  if (frame.GoesOn(has_master)) frame.Number(notices.named_master, Vitals::kMost);
  return frame.End();
}

bool Layout(auto& frame, Is<Publish> auto& m) {
  frame.Number(m.epoch).Flags(m.sharded);
  if (frame.GoesOn(m.large != 0 || m.id != 0)) frame.Number(m.large);
  if (frame.GoesOn(m.id != 0)) frame.Fixed(m.id);
  return frame.End(m.channel, m.message);
}

}  // namespace coding

template struct Codec<ReadRequest>;
template struct Codec<ReadResponse>;
template struct Codec<SameRequest>;
template struct Codec<SameResponse>;
template struct Codec<LargeAnswer>;
template struct Codec<CompareRequest>;
template struct Codec<MintRequest>;
template struct Codec<MintResponse>;
template struct Codec<MergeRequest>;
template struct Codec<MergeResponse>;
template struct Codec<ScanRequest>;
template struct Codec<ScanResponse>;
template struct Codec<CountRequest>;
template struct Codec<CountResponse>;
template struct Codec<Ping>;
template struct Codec<Pong>;
template struct Codec<Publish>;

void FillBody(const Rope& body, Rope* frame) {
  constexpr std::string_view kEmpty = "$0\r\n\r\n";
  std::string* const tail = frame->tail();
  CHECK(tail->ends_with(kEmpty));
  tail->resize(tail->size() - kEmpty.size());
  tail->append("$").append(std::to_string(body.size())).append("\r\n");
  frame->Append(body);
  tail->append("\r\n");
}

uint8_t FrameType(Fields fields) {
  if (fields.empty() || fields[0].empty()) return 0;
  return static_cast<uint8_t>(fields[0][0]);
}

uint64_t RequestOfResponse(Fields fields) {
  Reader head(fields[0].substr(1));
  head.Varint();  // the slot
  return head.Varint();
}

}  // namespace cartwheel
