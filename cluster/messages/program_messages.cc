// The messages of programs: how they are written and read.
#include "cluster/messages/program_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace {

using namespace coding;  // NOLINT: how messages are written

// Flags of a ProgramResponse.
constexpr uint64_t kSloppy = 1;
constexpr uint64_t kChanged = 2;
// Flags of a ConfirmResponse.
constexpr uint64_t kFailed = 1;
constexpr uint64_t kRoundBehind = 2;
constexpr uint64_t kKnowsAll = 4;

// { db:varint key:bytes name:bytes class:varint }
std::string EncodeEvents(const std::vector<KeyspaceEvent>& events) {
  std::string bytes;
  for (const KeyspaceEvent& event : events) {
    PutVarint(&bytes, event.key.db);
    PutBytes(&bytes, event.key.bytes);
    PutBytes(&bytes, event.name);
    PutVarint(&bytes, event.event_class);
  }
  return bytes;
}

bool DecodeEvents(std::string_view bytes, std::vector<KeyspaceEvent>* events) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    KeyspaceEvent event;
    event.key.db = static_cast<uint32_t>(in.Varint());
    event.key.bytes = in.Bytes();
    event.name = in.Bytes();
    event.event_class = static_cast<uint32_t>(in.Varint());
    if (in.ok()) events->push_back(std::move(event));
  }
  return in.ok();
}

// { channel:bytes message:bytes }
std::string EncodePublished(const std::vector<std::pair<std::string, std::string>>& published) {
  std::string bytes;
  for (const auto& [channel, message] : published) {
    PutBytes(&bytes, channel);
    PutBytes(&bytes, message);
  }
  return bytes;
}

bool DecodePublished(std::string_view bytes,
                     std::vector<std::pair<std::string, std::string>>* published) {
  Reader in(bytes);
  while (in.ok() && !in.done()) {
    const std::string_view channel = in.Bytes();
    const std::string_view message = in.Bytes();
    if (in.ok()) published->emplace_back(channel, message);
  }
  return in.ok();
}

std::string EncodeNumbers(const std::vector<uint64_t>& numbers) {
  std::string bytes;
  for (const uint64_t number : numbers) PutVarint(&bytes, number);
  return bytes;
}

bool DecodeNumbers(std::string_view bytes, std::vector<uint64_t>* numbers) {
  Reader in(bytes);
  while (in.ok() && !in.done()) numbers->push_back(in.Varint());
  return in.ok();
}

}  // namespace

// outcome := changed:byte reply:bytes [events:bytes ends:bytes published:bytes]
void EncodeOutcome(const ProgramOutcome& outcome, std::string* out) {
  out->push_back(outcome.changed ? 1 : 0);
  PutBytes(out, outcome.reply);
  if (outcome.events.empty() && outcome.ends.empty() && outcome.published.empty()) return;
  PutBytes(out, EncodeEvents(outcome.events));
  PutBytes(out, EncodeNumbers(outcome.ends));
  PutBytes(out, EncodePublished(outcome.published));
}

bool DecodeOutcome(std::string_view bytes, ProgramOutcome* outcome) {
  Reader in(bytes);
  outcome->changed = in.Byte() != 0;
  outcome->reply = in.Bytes();
  return in.done() ||
         (DecodeEvents(in.Bytes(), &outcome->events) && DecodeNumbers(in.Bytes(), &outcome->ends) &&
          DecodePublished(in.Bytes(), &outcome->published) && in.done());
}

void Encode(const ProgramRequest& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.slot)
                  .Number(m.request)
                  .Number(m.epoch)
                  .Number(m.r)
                  .Number(m.w)
                  .Number(m.passed)
                  .Number(m.when_full ? 1 : 0)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us))
                  .Number(m.ticket.node)
                  .Number(m.ticket.number)
                  .Number(m.since)
                  .Number(m.name)
                  .Number(Unsigned(m.age_us))
                  .Number(m.placement),
              {m.call}, out);
}
void Encode(const ProgramResponse& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(static_cast<uint64_t>(m.status))
                  .Number(static_cast<uint64_t>(m.which))
                  .Number(m.needed)
                  .Number(m.answered)
                  .Number((m.sloppy ? kSloppy : 0) | (m.outcome.changed ? kChanged : 0))
                  .Number(m.placement)
                  .Number(m.bytes)
                  .Number(m.outcome.hits)
                  .Number(m.outcome.misses)
                  .Number(m.home)
                  .Number(m.since)
                  .Number(m.timeout_ms),
              {EncodeEvents(m.outcome.events), EncodeNumbers(m.outcome.ends),
               EncodePublished(m.outcome.published), m.outcome.reply},
              out);
}
void Encode(const ConfirmRequest& m, std::string* out) {
  AppendFrame(
      Head(m.kType).Number(m.request).Number(m.epoch).Number(m.fallback ? 1 : 0).Number(m.slot),
      {m.keys, m.names}, out);
}
void Encode(const ConfirmResponse& m, std::string* out) {
  const Head head = Head(m.kType)
                        .Number(m.request)
                        .Number((m.failed ? kFailed : 0) | (m.behind ? kRoundBehind : 0) |
                                (m.knows_all ? kKnowsAll : 0))
                        .Number(m.placement)
                        .Number(Unsigned(m.denied_for_us))
                        .Number(m.slot_sum);
  AppendFrame(head, {m.denied, m.floors, m.objects}, out);
}
void Encode(const WritesRequest& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.request)
                  .Number(m.epoch)
                  .Number(m.hint_for)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us)),
              {m.receipts, m.pops, m.writes}, out);
}
void Encode(const PopsSettled& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch), {m.names}, out);
}
void Encode(const SilenceRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.node), {}, out);
}
void Encode(const SilenceResponse& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.node).Number(m.silent_us), {}, out);
}
void Encode(const InquiryRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch), {m.names}, out);
}
void Encode(const InquiryResponse& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.placement).Number(Unsigned(m.noted_for_us)),
              {m.denied, m.receipts}, out);
}
void Encode(const DutyNotice& m, std::string* out) {
  AppendFrame(Head(m.kType)
                  .Number(m.epoch)
                  .Number(m.off_duty ? 1 : 0)
                  .Number(m.stamp.run)
                  .Number(Unsigned(m.stamp.sent_us)),
              {}, out);
}
void Encode(const DutyHeard& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.stamp.run).Number(Unsigned(m.stamp.sent_us)),
              {}, out);
}

void Encode(const TicketCall& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.ticket), {}, out);
}
void Encode(const TicketReturn& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.ticket), {}, out);
}
void Encode(const TicketsRequest& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.epoch).Number(m.listed ? 1 : 0).Number(m.sum), {m.tickets},
              out);
}
void Encode(const TicketsResponse& m, std::string* out) {
  AppendFrame(Head(m.kType).Number(m.same ? 1 : 0), {m.missing}, out);
}

bool Decode(Fields fields, ProgramRequest* m) {
  FrameReader in(fields);
  m->slot = in.Small<uint16_t>(kSlotCount - 1);
  m->request = in.Number();
  m->epoch = in.Number();
  m->r = in.Small<uint8_t>(UINT8_MAX);
  m->w = in.Small<uint8_t>(UINT8_MAX);
  m->passed = in.Small<uint8_t>(UINT8_MAX);
  m->when_full = in.Flag();
  m->stamp = in.ReadStamp();
  m->ticket.node = in.Number();
  m->ticket.number = in.Number();
  m->since = in.Number();
  m->name = in.Number();
  m->age_us = in.Small<int64_t>(kLongestRunUs);
  m->placement = in.Number();
  m->call = in.Field();
  return in.ok();
}
bool Decode(Fields fields, ProgramResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->status = in.Small<ProgramStatus>(static_cast<uint64_t>(ProgramStatus::kBusy));
  m->which = in.Small<char>(127);
  m->needed = in.Small<uint8_t>(UINT8_MAX);
  m->answered = in.Small<uint8_t>(UINT8_MAX);
  const uint64_t flags = in.Number();
  m->sloppy = (flags & kSloppy) != 0;
  m->outcome.changed = (flags & kChanged) != 0;
  m->placement = in.Number();
  m->bytes = in.Number();
  m->outcome.hits = in.Small<uint32_t>(UINT32_MAX);
  m->outcome.misses = in.Small<uint32_t>(UINT32_MAX);
  m->home = in.Number();
  m->since = in.Number();
  m->timeout_ms = in.Number();
  const bool sound = DecodeEvents(in.Field(), &m->outcome.events) &&
                     DecodeNumbers(in.Field(), &m->outcome.ends) &&
                     DecodePublished(in.Field(), &m->outcome.published);
  m->outcome.reply = in.Field();
  return sound && in.ok();
}
bool Decode(Fields fields, ConfirmRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->fallback = in.Flag();
  m->slot = in.Small<uint16_t>(kSlotCount - 1);
  m->keys = in.Field();
  m->names = in.Field();
  return in.ok();
}
bool Decode(Fields fields, ConfirmResponse* m) {
  FrameReader in(fields);
  m->request = in.Number();
  const uint64_t flags = in.Number();
  m->failed = (flags & kFailed) != 0;
  m->behind = (flags & kRoundBehind) != 0;
  m->knows_all = (flags & kKnowsAll) != 0;
  m->placement = in.Number();
  m->denied_for_us = in.Small<int64_t>(kLongestRunUs);
  m->slot_sum = in.Number();
  m->denied = in.Field();
  m->floors = in.Field();
  m->objects = in.Field();
  return in.ok();
}
bool Decode(Fields fields, WritesRequest* m) {
  FrameReader in(fields);
  m->request = in.Number();
  m->epoch = in.Number();
  m->hint_for = in.Number();
  m->stamp = in.ReadStamp();
  m->receipts = in.Field();
  m->pops = in.Field();
  m->writes = in.Field();
  return in.ok();
}
bool Decode(Fields fields, PopsSettled* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->names = in.Field();
  return in.ok();
}
bool Decode(Fields fields, SilenceRequest* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->node = in.Number();
  return in.ok();
}
bool Decode(Fields fields, SilenceResponse* m) {
  FrameReader in(fields);
  m->node = in.Number();
  m->silent_us = in.Number();
  return in.ok() && m->silent_us <= m->kNeverHeard;
}
bool Decode(Fields fields, InquiryRequest* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->names = in.Field();
  return in.ok();
}
bool Decode(Fields fields, InquiryResponse* m) {
  FrameReader in(fields);
  m->placement = in.Number();
  m->noted_for_us = in.Small<int64_t>(kLongestRunUs);
  m->denied = in.Field();
  m->receipts = in.Field();
  return in.ok();
}
bool Decode(Fields fields, DutyNotice* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->off_duty = in.Flag();
  m->stamp = in.ReadStamp();
  return in.ok();
}
bool Decode(Fields fields, DutyHeard* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->stamp = in.ReadStamp();
  return in.ok();
}

bool Decode(Fields fields, TicketCall* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->ticket = in.Number();
  return in.ok();
}
bool Decode(Fields fields, TicketReturn* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->ticket = in.Number();
  return in.ok();
}
bool Decode(Fields fields, TicketsRequest* m) {
  FrameReader in(fields);
  m->epoch = in.Number();
  m->listed = in.Flag();
  m->sum = in.Number();
  m->tickets = in.Field();
  return in.ok();
}
bool Decode(Fields fields, TicketsResponse* m) {
  FrameReader in(fields);
  m->same = in.Flag();
  m->missing = in.Field();
  return in.ok();
}

}  // namespace cartwheel
