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

Result<MembershipImage> DecodeMembershipImage(std::string_view bytes) {
  MembershipImage image;
  if (bytes.empty()) return image;
  Reader in(bytes);
  const uint64_t format = in.Varint();
  image.state = in.Bytes();
  bool good = DecodeAcceptor(&in, &image.acceptor);
  if (image.acceptor.accepted.counter != 0) {
    good = good && DecodeState(image.acceptor.value).has_value();
  }
  image.target = ReadJoinTarget(&in);
  image.departing = in.Varint() != 0;
  if (!good || !in.ok() || format != kDurableFormat) {
    return Error(ErrorCode::kCorrupt, "the stored cluster state is damaged");
  }
  if (image.state.empty()) return image;
  const Result<ClusterState> state = DecodeState(image.state);
  if (!state) return Error(ErrorCode::kCorrupt, state.error().message);
  return image;
}

}  // namespace cartwheel
