#include "cluster/links/segment_sender.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/hash.h"
#include "cluster/links/link_gauge.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

constexpr size_t kNearSegmentBytes = 32 << 10;
// Above the usual answer of a pull, and the usual piece of a strict database.
constexpr size_t kLongNearBytes = 640 << 10;
// Such a call travels alone, which costs its pipeline a round trip.
constexpr size_t kLongFarCallBytes = 384 << 10;
constexpr size_t kMostLinedMessages = 16 << 10;

}  // namespace

SegmentSender::SegmentSender(NodeContext* context)
    : context_(context), last_request_(Random(context->options.seed).Next() >> 37) {}

bool SegmentSender::MaySegment(NodeId peer) const {
  return context_->whole().Find(peer) != nullptr &&
         context_->whole().Find(context_->self()) != nullptr;
}

bool SegmentSender::IsLong(NodeId peer, size_t bytes, Traffic traffic) const {
  const size_t far_bytes =
      traffic == Traffic::kCall ? kLongFarCallBytes : context_->options.parts_from_bytes / 2;
  const bool is_long =
      bytes >= kLongNearBytes || (bytes >= far_bytes && context_->links.IsFar(peer));
  return is_long && MaySegment(peer);
}

bool SegmentSender::NeedsSegments(const Send& send, Traffic traffic, int64_t now_us) const {
  if (send.bytes > UINT32_MAX) return false;
  if (IsLong(send.to, send.bytes, traffic)) return true;
  if (traffic == Traffic::kCall) return false;
  const auto line = lines_.find(send.to);
  const bool has_backlog = line != lines_.end() && !line->second.messages.empty() &&
                           line->second.messages.rbegin()->first >= line->second.next;
  const bool waits =
      traffic == Traffic::kOrdered ? has_backlog : context_->links.IsCongested(send.to, now_us);
  return waits && MaySegment(send.to);
}

uint64_t SegmentSender::Carry(const NodeStep& step, Traffic traffic) {
  const Send send = step.effects->outbox.sends.back();
  CHECK(!send.synced);
  if (!NeedsSegments(send, traffic, step.now.mono_us)) {
    if (traffic == Traffic::kBulk) context_->links.NoteBurst(send.to, send.bytes);
    return 0;
  }
  Message message = TakeLatest(step);
  Line& line = lines_[send.to];
  ++last_ticket_;
  if (line.messages.size() < kMostLinedMessages) line.messages[last_ticket_] = std::move(message);
  Pump(step, send.to, &line);
  return last_ticket_;
}

SegmentSender::Message SegmentSender::TakeLatest(const NodeStep& step) const {
  constexpr size_t kMostLeadBytes = 300;
  constexpr size_t kLeastSegmentBytes = 128;
  Outbox& outbox = step.effects->outbox;
  const Send send = outbox.sends.back();
  outbox.sends.pop_back();
  Message message;
  if (send.large) {
    message.frame = std::move(outbox.large_frames.back());
    outbox.large_frames.pop_back();
  } else if (send.bytes >= kLargeMessageBytes) {
    // The earlier frames are cheaper to copy than this one.
    const Bytes all = std::exchange(outbox.frames, outbox.frames.substr(0, send.begin));
    message.frame.Append(all.Keep(all.view().substr(send.begin)));
  } else {
    message.frame.tail()->assign(outbox.FrameOf(send));
    outbox.frames.resize(send.begin);
  }
  CHECK(message.frame.size() == send.bytes);

  // The frame begins with "*count\r\n$length\r\nhead\r\n".
  std::string lead(std::min(send.bytes, kMostLeadBytes), '\0');
  message.frame.CopyTo(0, lead.size(), lead.data());
  const size_t length_at = lead.find('$') + 1;
  const size_t head_at = lead.find('\n', length_at) + 1;
  size_t length = 0;
  std::from_chars(&lead[length_at], &lead[head_at], length);
  CHECK(length > 0 && head_at + length + 2 <= lead.size());
  message.head = lead.substr(head_at, length);
  message.size = send.bytes - (head_at + length + 2);
  message.segment_bytes = context_->links.IsFar(send.to)
                              ? std::max(context_->options.parts_from_bytes / 8, kLeastSegmentBytes)
                              : kNearSegmentBytes;
  message.name = Hash64(SegmentAt(message, 0), message.size);
  message.after = send.after;
  message.queued_us = step.now.mono_us;
  return message;
}

std::string SegmentSender::SegmentAt(const Message& message, size_t offset) {
  CHECK(offset <= message.size);
  std::string bytes(std::min(message.segment_bytes, message.size - offset), '\0');
  message.frame.CopyTo(message.frame.size() - message.size + offset, bytes.size(), bytes.data());
  return bytes;
}

bool SegmentSender::Carries(NodeId peer, uint64_t ticket) const {
  return ticket != 0 && lines_.contains(peer) && lines_.at(peer).messages.contains(ticket);
}

void SegmentSender::Cancel(NodeId peer, uint64_t ticket) {
  if (Carries(peer, ticket)) lines_.at(peer).messages.erase(ticket);
}

void SegmentSender::Pump(const NodeStep& step, NodeId to, Line* line) {
  CHECK(line->flights.empty() == (line->flight_bytes == 0));
  const size_t window = context_->links.Window(to, LinkGauge::Direction::kOut);
  for (auto at = line->messages.lower_bound(line->next); at != line->messages.end(); ++at) {
    const auto& [ticket, message] = *at;
    while (!message.is_sent) {
      if (message.awaits_leap || line->flight_bytes >= window) return;
      SendNext(step, to, ticket, line);
    }
    line->next = ticket + 1;
  }
}

void SegmentSender::SendNext(const NodeStep& step, NodeId to, uint64_t ticket, Line* line) {
  Message& message = line->messages.at(ticket);
  const std::string bytes = SegmentAt(message, message.offset);
  message.is_sent = message.offset + bytes.size() == message.size;
  step.Request(
      to,
      FrameSegment{++last_request_, context_->epoch(), context_->StampOf(step.now),
                   step.now.mono_us - message.queued_us, message.name,
                   static_cast<uint32_t>(message.size), static_cast<uint32_t>(message.offset),
                   message.hash, message.is_sent ? message.head : std::string_view(), bytes},
      message.after);
  message.offset += bytes.size();
  if (!bytes.empty()) message.hash = Hash64(bytes, message.hash);
  const size_t sent = step.effects->outbox.sends.back().bytes;
  line->flights[last_request_] = {ticket, sent, message.offset, message.hash, step.now.mono_us};
  line->flight_bytes += sent;
}

// The receiver has more from an earlier try, or has missed a segment.
void SegmentSender::Leap(const SegmentHeard& heard, Message* message) {
  CODE_PROBE(context_, "links/segments-go-on-elsewhere");
  message->offset = message->hash = 0;
  while (message->offset < std::min<size_t>(heard.offset, message->size)) {
    const std::string bytes = SegmentAt(*message, message->offset);
    message->hash = Hash64(bytes, message->hash);
    message->offset += bytes.size();
  }
  if (message->offset != heard.offset || message->hash != heard.hash) {
    // Another content has that name there.
    message->name = context_->random.Next();
    message->offset = message->hash = 0;
  }
  message->leap_request = last_request_ + 1;
  message->awaits_leap = true;
}

void SegmentSender::OnHeard(const NodeStep& step, NodeId from, const SegmentHeard& heard) {
  if (!lines_.contains(from) || !lines_.at(from).flights.contains(heard.request)) return;
  const int64_t now_us = step.now.mono_us;
  Line& line = lines_.at(from);
  const Flight flight = line.flights.extract(heard.request).mapped();
  // Clients' requests wait behind the segments, and must not time out.
  context_->links.FitWindow(from, LinkGauge::Direction::kOut,
                            {flight.bytes, line.flight_bytes, now_us - flight.sent_us,
                             context_->timeouts.ReplicaUs() / 4});
  line.flight_bytes -= flight.bytes;
  if (const auto found = line.messages.find(flight.ticket); found != line.messages.end()) {
    Message& message = found->second;
    context_->links.NoteProgress(from, message.queued_us, message.size, now_us);
    const bool fits =
        heard.offset == flight.end && heard.hash == flight.hash && flight.end < message.size;
    if (heard.is_delivered) {
      line.messages.erase(found);
    } else if (heard.request >= message.leap_request && fits) {
      message.awaits_leap = false;
    } else if (heard.request >= message.leap_request) {
      Leap(heard, &message);
      line.next = std::min(line.next, flight.ticket);
      SendNext(step, from, flight.ticket, &line);
    }
  }
  Pump(step, from, &line);
}

void SegmentSender::Expire(const NodeStep& step) {
  std::erase_if(
      lines_, [this](const auto& entry) { return context_->whole().Find(entry.first) == nullptr; });
  const uint64_t stored = context_->replica.disk().sequences().stored;
  for (auto& [peer, line] : lines_) {
    const int64_t lost_us = context_->links.EchoUs(peer) - 2 * context_->timeouts.ReplicaUs();
    for (auto at = line.flights.begin(); at != line.flights.end();) {
      auto& [request, flight] = *at;
      const auto message = line.messages.find(flight.ticket);
      const bool counts = message != line.messages.end() && request >= message->second.leap_request;
      if (counts && message->second.after > stored) flight.sent_us = step.now.mono_us;
      if (flight.sent_us >= lost_us) {
        ++at;
        continue;
      }
      CODE_PROBE_IF(context_, "links/segment-lost", counts);
      if (counts) line.messages.erase(message);
      line.flight_bytes -= flight.bytes;
      at = line.flights.erase(at);
    }
    Pump(step, peer, &line);
  }
}

}  // namespace cartwheel
