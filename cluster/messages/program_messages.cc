// The messages of programs: how they are written and read.
#include "cluster/messages/program_messages.h"

#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace {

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

// outcome := changed:byte reply:bytes [events:bytes ends:bytes retired:bytes]
void EncodeOutcome(const ProgramOutcome& outcome, std::string* out) {
  out->push_back(outcome.changed ? 1 : 0);
  PutBytes(out, outcome.reply);
  if (outcome.events.empty() && outcome.ends.empty()) return;
  PutBytes(out, EncodeEvents(outcome.events));
  PutBytes(out, EncodeNumbers(outcome.ends));
  PutBytes(out, "");
}

bool DecodeOutcome(std::string_view bytes, ProgramOutcome* outcome) {
  Reader in(bytes);
  outcome->changed = in.Byte() != 0;
  outcome->reply = in.Bytes();
  if (in.done()) return true;
  if (!DecodeEvents(in.Bytes(), &outcome->events) || !DecodeNumbers(in.Bytes(), &outcome->ends))
    return false;
  in.Bytes();
  return in.done();
}

namespace coding {

bool Layout(auto& frame, Is<ProgramRequest> auto& m) {
  return frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.epoch)
      .Number(m.r)
      .Number(m.w)
      .Number(m.passed)
      .Flags(m.when_full)
      .Sent(m.stamp)
      .Number(m.ticket.node)
      .Number(m.ticket.number)
      .Number(m.since)
      .Number(m.name)
      .Micros(m.age_us)
      .Number(m.placement)
      .End(m.call);
}

bool Layout(auto& frame, Is<ProgramResponse> auto& m) {
  std::string_view retired;  // release 0.5.0 needs this empty field
  return frame.Slot(m.slot)
      .Number(m.request)
      .Number(m.status, ProgramStatus::kBusy)
      .Number(m.which, 127)
      .Number(m.needed)
      .Number(m.answered)
      .Flags(m.sloppy, m.outcome.changed)
      .Number(m.placement)
      .Number(m.bytes)
      .Number(m.outcome.hits)
      .Number(m.outcome.misses)
      .Number(m.home)
      .Number(m.since)
      .Number(m.timeout_ms)
      .End(Packed(m.outcome.events, EncodeEvents, DecodeEvents),
           Packed(m.outcome.ends, EncodeNumbers, DecodeNumbers), retired, m.outcome.reply);
}

bool Layout(auto& frame, Is<ConfirmRequest> auto& m) {
  frame.Slot(m.slot).Number(m.request).Number(m.epoch).Flags(m.fallback);
  if (frame.GoesOn(m.peeks || m.has_sums || m.only_checks_names))
    frame.Flags(m.peeks, m.has_sums, m.wants_same_slots, m.only_checks_names);
  return frame.End(m.keys, m.names);
}

bool Layout(auto& frame, Is<ConfirmResponse> auto& m) {
  frame.Slot(m.slot)
      .Number(m.request)
      .Flags(m.failed, m.behind, m.knows_all)
      .Number(m.placement)
      .Micros(m.denied_for_us)
      .Number(m.slot_sum);
  if (frame.GoesOn(m.same_slots != 0)) frame.Number(m.same_slots);
  return frame.End(m.denied, m.floors, m.objects);
}

bool Layout(auto& frame, Is<WritesRequest> auto& m) {
  frame.Slot(m.slot).Number(m.request).Number(m.epoch).Number(m.hint_for).Sent(m.stamp);
  if (frame.GoesOn(m.is_plain || m.answer_to != 0)) frame.Flags(m.is_plain);
  if (frame.GoesOn(m.answer_to != 0)) frame.Fixed(m.answer_to);
  return frame.End(m.receipts, m.pops, m.writes);
}

bool Layout(auto& frame, Is<PopsSettled> auto& m) { return frame.Number(m.epoch).End(m.names); }

bool Layout(auto& frame, Is<SilenceRequest> auto& m) {
  return frame.Number(m.epoch).Number(m.node).End();
}

bool Layout(auto& frame, Is<SilenceResponse> auto& m) {
  return frame.Number(m.node).Number(m.silent_us, SilenceResponse::kNeverHeard).End();
}

bool Layout(auto& frame, Is<ReachRequest> auto& m) {
  return frame.Fixed(m.request).Number(m.epoch).Fixed(m.node).End();
}

bool Layout(auto& frame, Is<ReachResponse> auto& m) {
  return frame.Fixed(m.request).Fixed(m.node).Flags(m.hears).End();
}

bool Layout(auto& frame, Is<InquiryRequest> auto& m) { return frame.Number(m.epoch).End(m.names); }

bool Layout(auto& frame, Is<InquiryResponse> auto& m) {
  return frame.Number(m.placement).Micros(m.noted_for_us).End(m.denied, m.receipts);
}

bool Layout(auto& frame, Is<DutyNotice> auto& m) {
  return frame.Number(m.epoch).Flags(m.off_duty).Sent(m.stamp).End();
}

bool Layout(auto& frame, Is<DutyHeard> auto& m) {
  return frame.Number(m.epoch).Sent(m.stamp).End();
}

bool Layout(auto& frame, Is<TicketWake> auto& m) {
  return frame.Number(m.epoch).Number(m.ticket).End();
}

bool Layout(auto& frame, Is<TicketReturn> auto& m) {
  return frame.Number(m.epoch).Number(m.ticket).End();
}

bool Layout(auto& frame, Is<TicketsRequest> auto& m) {
  return frame.Number(m.epoch).Flags(m.listed).Number(m.sum).End(m.tickets);
}

bool Layout(auto& frame, Is<TicketsResponse> auto& m) { return frame.Flags(m.same).End(m.missing); }

}  // namespace coding

template struct Codec<ProgramRequest>;
template struct Codec<ProgramResponse>;
template struct Codec<ConfirmRequest>;
template struct Codec<ConfirmResponse>;
template struct Codec<WritesRequest>;
template struct Codec<PopsSettled>;
template struct Codec<SilenceRequest>;
template struct Codec<SilenceResponse>;
template struct Codec<ReachRequest>;
template struct Codec<ReachResponse>;
template struct Codec<InquiryRequest>;
template struct Codec<InquiryResponse>;
template struct Codec<DutyNotice>;
template struct Codec<DutyHeard>;
template struct Codec<TicketWake>;
template struct Codec<TicketReturn>;
template struct Codec<TicketsRequest>;
template struct Codec<TicketsResponse>;

}  // namespace cartwheel
