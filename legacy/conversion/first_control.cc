#include "legacy/conversion/first_control.h"

#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/ring/cluster_state.h"
#include "legacy/conversion/old_levels.h"

namespace cartwheel::legacy {
namespace {

constexpr uint8_t kFirstFormat = 2;  // of the image, of its membership, and of a state

// Reads a varint into a field of any width. A checksum has covered it, and DecodeState checks it.
template <typename... Fields>
void ReadNumbers(Reader* in, Fields*... fields) {
  ((*fields = static_cast<Fields>(in->Varint())), ...);
}

// Calls `read` for each element of a list.
template <typename Read>
void ReadList(Reader* in, const Read& read) {
  for (uint64_t left = in->Varint(); left > 0 && in->ok(); --left) read();
}

void ReadFirstMember(Reader* in, Member* member) {
  member->id = in->Fixed64();
  member->host = in->Bytes();
  ReadNumbers(in, &member->port, &member->bus_port);
  member->zone = in->Bytes();
  ReadNumbers(in, &member->weight_thousandths, &member->status);
}

void ReadFirstPlacement(Reader* in, Placement* placement) {
  ReadNumbers(in, &placement->n);
  ReadList(in, [&] {
    Seat& seat = placement->seats.emplace_back();
    seat.id = in->Fixed64();
    seat.zone = in->Bytes();
    ReadNumbers(in, &seat.weight_thousandths);
  });
  ReadList(in, [&] { ReadNumbers(in, &placement->owners.emplace_back()); });
}

std::optional<ClusterState> ReadFirstState(std::string_view bytes) {
  Reader in(bytes);
  if (in.Varint() != kFirstFormat) return std::nullopt;
  ClusterState state;
  state.ring_id = in.Fixed64();
  state.parent_ring_id = in.Fixed64();
  ClusterSettings& set = state.settings;
  ReadNumbers(&in, &state.epoch, &set.n, &set.r, &set.w, &set.partitions, &set.placement,
              &set.keys.partitioner, &set.tokens, &state.lowest_w);
  set.keys.together = TogetherSet();
  ReadList(&in, [&] { ReadFirstMember(&in, &state.members.emplace_back()); });
  ReadFirstPlacement(&in, &state.serving);
  ReadNumbers(&in, &state.phase);
  ReadFirstPlacement(&in, &state.target);
  ReadNumbers(&in, &state.placement_version);
  ReadList(&in, [&] { state.removed.push_back(in.Fixed64()); });
  ReadList(&in, [&] {
    const auto db = static_cast<uint32_t>(in.Varint());
    state.flushed_before[db] = in.Varint();
  });
  ReadList(&in, [&] {
    Change& change = state.history.emplace_back();
    ReadNumbers(&in, &change.epoch, &change.wall_ms);
    change.proposer = in.Fixed64();
    change.what = in.Bytes();
  });
  if (!in.done()) return std::nullopt;
  return state;
}

// A forced ring takes its parent's key. A member that missed the force must accept the new state.
ContextKey DeriveContextKey(const ClusterState& state, std::string_view secret) {
  std::string label = "cartwheel context key";
  PutFixed64(&label, state.parent_ring_id != 0 ? state.parent_ring_id : state.ring_id);
  ContextKey key{};
  HmacSha256(secret, label).copy(key.data(), key.size());
  return key;
}

Result<std::string> ConvertFirstState(std::string_view bytes, std::string_view secret) {
  std::string converted;
  if (bytes.empty()) return converted;
  auto state = ReadFirstState(bytes);
  if (!state) return Error(ErrorCode::kCorrupt, "the stored cluster state is damaged");
  state->level = kConvertedLevel;
  state->context_key = DeriveContextKey(*state, secret);
  state->key_is_provisional = true;
  EncodeState(*state, &converted);
  if (const auto sound = DecodeState(converted); !sound) {
    return Error(ErrorCode::kCorrupt,
                 "the stored cluster state cannot be converted: " + sound.error().message);
  }
  return converted;
}

Result<std::string> ConvertFirstMembership(std::string_view bytes, std::string_view secret) {
  Reader in(bytes);
  const uint64_t format = in.Varint();
  auto state = ConvertFirstState(in.Bytes(), secret);
  if (!state) return state;
  MembershipImage image;
  image.state = std::move(*state);
  image.acceptor.name = in.Fixed64();
  image.acceptor.epoch = in.Varint();
  image.acceptor.promised = {in.Varint(), in.Fixed64()};
  image.acceptor.accepted = {in.Varint(), in.Fixed64()};
  auto accepted = ConvertFirstState(in.Bytes(), secret);
  if (!accepted) return accepted;
  image.acceptor.value = std::move(*accepted);
  if (in.Varint() != 0) {
    JoinTarget& target = image.target.emplace();
    target.ring = in.Fixed64();
    target.peer.host = in.Bytes();
    ReadNumbers(&in, &target.peer.port, &target.had_ring);
  }
  ReadNumbers(&in, &image.departing);
  if (!in.done() || format != kFirstFormat) {
    return Error(ErrorCode::kCorrupt, "the stored membership is damaged");
  }
  return EncodeMembershipImage(image);
}

}  // namespace

bool IsFirstControl(std::string_view image) { return Reader(image).Byte() == kFirstFormat; }

Result<std::string> ConvertFirstControl(std::string_view image, std::string_view secret) {
  Reader in(image);
  const uint8_t format = in.Byte();
  ControlImage control;
  control.level = kConvertedLevel;
  control.births = in.Fixed64();
  control.may_have_lost = in.Byte() != 0;
  const std::string_view old_membership = in.Bytes();
  if (!in.done() || format != kFirstFormat) {
    return Error(ErrorCode::kCorrupt, "the node's control image is damaged");
  }
  auto membership = ConvertFirstMembership(old_membership, secret);
  if (!membership) return membership;
  control.membership = std::move(*membership);
  return EncodeControlImage(control);
}

}  // namespace cartwheel::legacy
