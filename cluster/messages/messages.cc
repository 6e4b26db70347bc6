#include "cluster/messages/messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace {

using namespace coding;

// Beside a ReadResponse's status.
constexpr uint64_t kBehind = 4;
constexpr uint64_t kOfCache = 8;  // the floor and the use follow
// Flags of a ReadRequest.
constexpr uint64_t kReadsKept = 1;
constexpr uint64_t kOnlyPeeks = 2;
// Flags of a MintRequest.
constexpr uint64_t kPlain = 1;
constexpr uint64_t kMayPass = 2;
constexpr uint64_t kWarm = 4;
// Flags of a MergeRequest.
constexpr uint64_t kExchange = 1;
constexpr uint64_t kSynced = 2;
constexpr uint64_t kCompared = 4;
}  // namespace

void Encode(const ReadRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.epoch).Number(m.have).Number(m.db).Number(
                  (m.fallback ? kReadsKept : 0) | (m.peeks ? kOnlyPeeks : 0)),
              {m.key}, out);
}
void Encode(const ReadResponse& m, std::string* out) {
  const bool of_cache = m.floor != 0 || m.use.idle_s != 0 || m.use.frequency != 0;
  const auto status = static_cast<uint64_t>(m.status) | (of_cache ? kOfCache : 0);
  Head head =
      Head(m.kType).Number(m.request).Number(status | (m.behind ? kBehind : 0)).Number(m.placement);
  if (of_cache) head.Number(m.floor).Number(m.use.idle_s).Number(m.use.frequency);
  if (m.status == ReadStatus::kObject) {
    AppendFrame(head, {m.object}, out);
  } else {
    AppendFrame(head, {}, out);
  }
}
void Encode(const LargeAnswer& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.bytes), {}, out);
}
void Encode(const CompareRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.have).Number(m.holder).Number(m.db), {m.key},
              out);
}
void Encode(const MintRequest& m, std::string* out) {
  AppendFrame(
      Head(m.kType)
          .Number(m.request)
          .Number(m.epoch)
          .Number(m.operation)
          .Number((m.plain ? kPlain : 0) | (m.may_pass ? kMayPass : 0) | (m.warm ? kWarm : 0))
          .Number(m.attempt)
          .Number(static_cast<uint64_t>(m.kind))
          .Number(Unsigned(m.expires_at_ms))
          .Number(Unsigned(m.patience_us))
          .Number(m.db)
          .Number(m.stamp.run)
          .Number(Unsigned(m.stamp.sent_us))
          .Number(m.hint_for),
      {m.key, m.context, m.replaces, m.bytes}, out);
}
void Encode(const MintResponse& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(static_cast<uint64_t>(m.status))
                  .Number(m.fresh ? 1 : 0)
                  .Number(m.placement),
              {m.object, m.error}, out);
}
void Encode(const MergeRequest& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.epoch)
                  .Number((m.exchange ? kExchange : 0) | (m.synced ? kSynced : 0) |
                          (m.compared ? kCompared : 0))
                  .Number(m.db)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us))
                  .Number(m.hint_for),
              {m.key, m.object}, out);
}
void Encode(const MergeResponse& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.stored ? 1 : 0).Number(m.placement), {},
              out);
}
void Encode(const ScanRequest& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.epoch)
                  .Number(m.db)
                  .Number(m.cursor)
                  .Number(m.last_slot)
                  .Number(m.count),
              {}, out);
}
void Encode(const ScanResponse& m, std::string* out) {
  std::string entries;
  for (const ScanResponse::Entry& entry : m.entries) {
    PutBytes(&entries, entry.key);
    entries.push_back(static_cast<char>(entry.type));
    PutBytes(&entries, entry.object);
  }
  AppendFrame(
      Head(m.kType).Number(m.request).Number(m.failed ? 1 : 0).Number(m.next).Number(m.placement),
      {entries}, out);
}
void Encode(const CountRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.epoch).Number(m.db), {m.partitions}, out);
}
void Encode(const CountResponse& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.request).Number(m.placement), {m.counts}, out);
}
void Encode(const Ping& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.epoch)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us))
                  .Number(m.off_duty ? 1 : 0)
                  .Number(m.full ? 1 : 0),
              {}, out);
}
void Encode(const Pong& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.wall_ms)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us))
                  .Number(m.off_duty ? 1 : 0),
              {}, out);
}
void Encode(const Publish& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.sharded ? 1 : 0), {m.channel, m.message}, out);
}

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

bool Decode(Fields fields, ReadRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->have = in.Number();
  m->db = in.Small<uint32_t>(kMaxDb);
  const uint64_t flags = in.Number();
  m->fallback = (flags & kReadsKept) != 0;
  m->peeks = (flags & kOnlyPeeks) != 0;
  m->key = in.Key();
  return in.ok();
}
bool Decode(Fields fields, ReadResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  const uint64_t status = in.Number();
  m->behind = (status & kBehind) != 0;
  m->status = static_cast<ReadStatus>(status & ~(kBehind | kOfCache));
  m->placement = in.Number();
  if ((status & kOfCache) != 0) {
    m->floor = in.Number();
    m->use = {in.Small<uint32_t>(UINT32_MAX), in.Small<uint8_t>(UINT8_MAX)};
  }
  if (m->status > ReadStatus::kFailed) return false;
  if (m->status == ReadStatus::kObject) m->object = in.Field();
  return in.ok();
}
bool Decode(Fields fields, LargeAnswer* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->bytes = in.Small<uint32_t>(UINT32_MAX);
  return in.ok();
}
bool Decode(Fields fields, CompareRequest* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->have = in.Number();
  m->holder = in.Number();
  m->db = in.Small<uint32_t>(kMaxDb);
  m->key = in.Key();
  return in.ok();
}
bool Decode(Fields fields, MintRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->operation = in.Number();
  const uint64_t flags = in.Number();
  m->plain = (flags & kPlain) != 0;
  m->may_pass = (flags & kMayPass) != 0;
  m->warm = (flags & kWarm) != 0;
  m->attempt = in.Small<uint8_t>(UINT8_MAX);
  m->kind = in.Small<Kind>(static_cast<uint64_t>(Kind::kTombstone));
  m->expires_at_ms = in.Signed();
  m->patience_us = in.Signed();
  m->db = in.Small<uint32_t>(kMaxDb);
  m->stamp = in.ReadStamp();
  m->hint_for = in.Number();
  m->key = in.Key();
  m->context = in.Field();
  m->replaces = in.Field();
  m->bytes = in.Field();
  return in.ok();
}
bool Decode(Fields fields, MintResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->status = in.Small<MintStatus>(static_cast<uint64_t>(MintStatus::kPrepared));
  m->fresh = in.Flag();
  m->placement = in.Number();
  m->object = in.Field();
  m->error = in.Field();
  return in.ok();
}
bool Decode(Fields fields, MergeRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  const uint64_t flags = in.Number();
  m->exchange = (flags & kExchange) != 0;
  m->synced = (flags & kSynced) != 0;
  m->compared = (flags & kCompared) != 0;
  m->db = in.Small<uint32_t>(kMaxDb);
  m->stamp = in.ReadStamp();
  m->hint_for = in.Number();
  m->key = in.Key();
  m->object = in.Field();
  return in.ok();
}
bool Decode(Fields fields, MergeResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->stored = in.Flag();
  m->placement = in.Number();
  return in.ok();
}
bool Decode(Fields fields, ScanRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->db = in.Small<uint32_t>(kMaxDb);
  m->cursor = in.Small<uint64_t>(kCursorEnd);
  m->last_slot = in.Small<uint16_t>(kSlotCount - 1);
  m->count = in.Small<uint32_t>(UINT32_MAX);
  return in.ok();
}
bool Decode(Fields fields, ScanResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->failed = in.Flag();
  m->next = in.Small<uint64_t>(kCursorEnd);
  m->placement = in.Number();
  Reader entries(in.Field());
  while (entries.ok() && !entries.done()) {
    const std::string_view key = entries.Bytes();
    const uint8_t type = entries.Byte();
    const std::string_view object = entries.Bytes();
    if (type > static_cast<uint8_t>(KeyType::kString)) return false;
    if (entries.ok()) m->entries.push_back({key, static_cast<KeyType>(type), object});
  }
  m->failed = m->failed || !entries.ok();
  return in.ok();
}
bool Decode(Fields fields, CountRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->db = in.Small<uint32_t>(kMaxDb);
  m->partitions = in.Field();
  return in.ok();
}
bool Decode(Fields fields, CountResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->placement = in.Number();
  m->counts = in.Field();
  return in.ok();
}
bool Decode(Fields fields, Ping* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->stamp = in.ReadStamp();
  m->off_duty = in.Flag();
  m->full = in.Flag();
  return in.ok();
}
bool Decode(Fields fields, Pong* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->wall_ms = in.Number();
  m->stamp = in.ReadStamp();
  m->off_duty = in.Flag();
  return in.ok();
}
bool Decode(Fields fields, Publish* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->sharded = in.Flag();
  m->channel = in.Field();
  m->message = in.Field();
  return in.ok();
}

}  // namespace cartwheel
