#include "cluster/membership/membership_image.h"

#include "base/coding.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {
namespace {

constexpr uint64_t kDurableFormat = 2;

void PutJoinTarget(std::string* out, const std::optional<JoinTarget>& target) {
  PutVarint(out, target ? 1 : 0);
  if (!target) return;
  PutFixed64(out, target->ring);
  PutBytes(out, target->peer.host);
  PutVarint(out, target->peer.port);
  PutVarint(out, target->had_ring ? 1 : 0);
}

std::optional<JoinTarget> ReadJoinTarget(Reader* in) {
  if (in->Varint() == 0) return std::nullopt;
  JoinTarget target;
  target.ring = in->Fixed64();
  target.peer.host = in->Bytes();
  target.peer.port = static_cast<uint16_t>(in->Varint());
  target.had_ring = in->Varint() != 0;
  return target;
}

std::unexpected<Status> DamagedMembership() {
  return Error(ErrorCode::kCorrupt, "the stored cluster state is damaged");
}

}  // namespace

std::string EncodeMembershipImage(const MembershipImage& image) {
  std::string bytes;
  PutVarint(&bytes, kDurableFormat);
  PutBytes(&bytes, image.state);
  EncodeAcceptor(image.acceptor, &bytes);
  PutJoinTarget(&bytes, image.target);
  PutVarint(&bytes, image.departing ? 1 : 0);
  return bytes;
}

Result<MembershipImage> ReadMembershipImage(std::string_view bytes) {
  MembershipImage image;
  if (bytes.empty()) return image;
  Reader in(bytes);
  const uint64_t format = in.Varint();
  image.state = in.Bytes();
  const bool has_acceptor = DecodeAcceptor(&in, &image.acceptor);
  image.target = ReadJoinTarget(&in);
  image.departing = in.Varint() != 0;
  if (!has_acceptor || !in.ok() || format != kDurableFormat) return DamagedMembership();
  return image;
}

Result<MembershipImage> DecodeMembershipImage(std::string_view bytes) {
  Result<MembershipImage> image = ReadMembershipImage(bytes);
  if (!image) return image;
  if (image->acceptor.accepted.counter != 0 && !DecodeState(image->acceptor.value)) {
    return DamagedMembership();
  }
  if (image->state.empty()) return image;
  const Result<ClusterState> state = DecodeState(image->state);
  if (!state) return Error(ErrorCode::kCorrupt, state.error().message);
  return image;
}

bool MayHavePeers(const MembershipImage& image, NodeId id) {
  const auto has_peers = [id](std::string_view state) {
    return !state.empty() &&
           DecodeState(state).value_or(ClusterState()).MemberIds() != std::vector{id};
  };
  return image.target || image.departing || has_peers(image.state) ||
         has_peers(image.acceptor.value);
}

}  // namespace cartwheel
