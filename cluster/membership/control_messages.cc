#include "cluster/membership/control_messages.h"

#include <utility>

#include "base/coding.h"
#include "cluster/messages/message_coding.h"

namespace cartwheel {
namespace coding {
namespace {

constexpr size_t kMostLineBytes = 1000;

// Whether the text is safe to print in a log or an error.
bool IsLine(std::string_view text) { return text.size() <= kMostLineBytes && IsPrintable(text); }

auto& BallotPart(auto& frame, Is<Ballot> auto& ballot) {
  return frame.Number(ballot.counter).Fixed(ballot.node);
}

// Only a site with a name of its own is part of the frame.
bool EndWithSite(auto& frame, auto& site, auto&&... fields) {
  bool is_named = site != kDefaultSite;
  if (frame.GoesOn(is_named)) frame.Flags(is_named);
  return is_named ? frame.End(fields..., site) && IsSiteName(site) : frame.End(fields...);
}

// Every message of the register begins like this.
auto& BallotHead(auto& frame, auto& m) {
  return BallotPart(frame.Fixed(m.name).Number(m.epoch), m.ballot);
}

std::string PackTogether(const TogetherSet& together) { return together.ToString(); }

bool UnpackTogether(std::string_view bytes, TogetherSet* together) {
  const auto parsed = TogetherSet::Parse(bytes);
  if (parsed) *together = *parsed;
  return parsed.has_value();
}

std::string PackMember(const Member& member) {
  std::string bytes;
  EncodeMember(member, &bytes);
  return bytes;
}

bool UnpackMember(std::string_view bytes, Member* member) {
  Reader in(bytes);
  Result<Member> decoded = DecodeMember(&in);
  if (!decoded) return false;
  *member = *std::move(decoded);
  return true;
}

}  // namespace

bool Layout(auto& frame, Is<Digest> auto& m) {
  return frame.Fixed(m.ring).Number(m.epoch).Fixed(m.hash).Flags(m.response).Fixed(m.parent).End();
}

bool Layout(auto& frame, Is<StatePush> auto& m) {
  return frame.Flags(m.response).Flags(m.acknowledge).Fixed(m.nonce).End(m.state);
}

bool Layout(auto& frame, Is<StateAsk> auto& m) {
  return frame.Flags(m.response).Fixed(m.nonce).End();
}

bool Layout(auto& frame, Is<Prepare> auto& m) { return BallotHead(frame, m).End(); }

bool Layout(auto& frame, Is<Promise> auto& m) {
  BallotHead(frame, m).Flags(m.granted);
  BallotPart(frame, m.promised);
  return BallotPart(frame, m.accepted).Number(m.clock).End(m.value);
}

bool Layout(auto& frame, Is<Accept> auto& m) { return BallotHead(frame, m).End(m.value); }

bool Layout(auto& frame, Is<Accepted> auto& m) {
  BallotHead(frame, m).Flags(m.granted);
  return BallotPart(frame, m.promised).End();
}

bool Layout(auto& frame, Is<SeedProbe> auto& m) {
  frame.Fixed(m.node).Number(m.bus_port).Fixed(m.ring).Number(m.members);
  frame.Flags(m.has_data).Flags(m.joining).Fixed(m.replaces).Runs(m.release);
  return EndWithSite(frame, m.site, m.asked, m.host) && IsLine(m.asked) && IsLine(m.host);
}

bool Layout(auto& frame, Is<SeedAnswer> auto& m) {
  frame.Fixed(m.ring).Number(m.epoch).Number(m.members);
  frame.Flags(m.has_data).Flags(m.joining).Flags(m.candidate);
  auto& settings = m.settings;
  frame.Number(settings.n).Number(settings.r).Number(settings.w).Number(settings.partitions);
  frame.Number(settings.placement, UINT8_MAX).Number(settings.keys.partitioner, UINT8_MAX);
  frame.Number(settings.tokens).Flags(m.refused_for_good);
  const bool has_numbers = m.required_weight != 0 || m.level != 0;
  const bool has_flags =
      m.has_strict || m.has_sites || m.knows_site || m.has_new_layout || has_numbers;
  if (frame.GoesOn(m.occupant != 0 || has_flags)) frame.Fixed(m.occupant);
  if (frame.GoesOn(has_flags))
    frame.Flags(m.has_strict, m.has_sites, m.knows_site, m.has_new_layout);
  if (frame.GoesOn(has_numbers)) frame.Number(m.required_weight);
  if (frame.GoesOn(m.level != 0)) frame.Number(m.level);
  return frame.End(m.asked, m.refusal,
                   Packed(settings.keys.together, PackTogether, UnpackTogether)) &&
         IsLine(m.asked) && IsLine(m.refusal);
}

bool Layout(auto& frame, Is<JoinRequest> auto& m) {
  frame.Fixed(m.ring).Fixed(m.replaces).Runs(m.release);
  return EndWithSite(frame, m.site, Packed(m.member, PackMember, UnpackMember));
}

bool Layout(auto& frame, Is<JoinAnswer> auto& m) {
  return frame.Number(m.status, JoinStatus::kOtherRing).End(m.text, m.state) && IsLine(m.text);
}

bool Layout(auto& frame, Is<HearAsk> auto& m) {
  return frame.Fixed(m.request).End(m.nodes) && m.nodes.size() <= kMaxMembers * sizeof(NodeId);
}

bool Layout(auto& frame, Is<HearAnswer> auto& m) {
  return frame.Fixed(m.request).Fixed(m.heard).End();
}

bool Layout(auto& frame, Is<LevelAsk> auto& m) {
  return frame.Fixed(m.request).Fixed(m.ring).Number(m.epoch).Number(m.pledge).End();
}

bool Layout(auto& frame, Is<LevelAnswer> auto& m) {
  frame.Fixed(m.request).Flags(m.waits_for_command, m.waits_for_delay);
  return frame.Runs(m.release).End();
}

bool Layout(auto& frame, Is<Unsupported> auto& m) { return frame.End(m.head) && !m.head.empty(); }

}  // namespace coding

namespace {

// Decodes the frame as the message of its type.
template <size_t kIndex = 0>
Result<ControlMessage> DecodeAs(Fields fields) {
  if constexpr (kIndex == std::variant_size_v<ControlMessage>) {
    return Error(ErrorCode::kInvalid, "unknown control message");
  } else {
    using Message = std::variant_alternative_t<kIndex, ControlMessage>;
    if (static_cast<uint8_t>(fields[0][0]) != Message::kType) return DecodeAs<kIndex + 1>(fields);
    Message message;
    if (!Decode(fields, &message)) return Error(ErrorCode::kInvalid, "malformed control message");
    return ControlMessage(std::move(message));
  }
}

}  // namespace

std::string EncodeControl(const ControlMessage& message) {
  std::string frame;
  std::visit([&frame](const auto& m) { Encode(m, &frame); }, message);
  return frame;
}

Result<ControlMessage> DecodeControl(std::span<const std::string_view> fields) {
  if (fields.empty() || fields[0].empty()) return Error(ErrorCode::kInvalid, "empty frame");
  return DecodeAs(fields);
}

}  // namespace cartwheel
