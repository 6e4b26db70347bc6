#include "cluster/node/control_image.h"

#include <fmt/format.h>

#include "base/coding.h"
#include "cluster/membership/membership_image.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel {
namespace {

constexpr uint8_t kImageFormat = 5;

}  // namespace

std::string EncodeControlImage(const ControlImage& image) {
  std::string bytes(1, static_cast<char>(kImageFormat));
  PutVarint(&bytes, image.level);
  PutFixed64(&bytes, image.births);
  bytes.push_back(image.may_have_lost ? 1 : 0);
  PutBytes(&bytes, image.membership);
  const bool has_times = image.voted_ms != 0 || image.kept_from_ms != 0;
  const bool has_sites = has_times || !image.sites.empty();
  const bool has_strict = has_sites || !image.strict.empty();
  if (has_strict || !image.users.empty()) PutBytes(&bytes, image.users);
  if (has_strict) PutBytes(&bytes, image.strict);
  if (has_sites) PutBytes(&bytes, image.sites);
  if (!has_times) return bytes;
  PutVarint(&bytes, static_cast<uint64_t>(image.voted_ms));
  PutVarint(&bytes, static_cast<uint64_t>(image.forgotten_ms));
  if (image.kept_from_ms != 0) PutVarint(&bytes, static_cast<uint64_t>(image.kept_from_ms));
  return bytes;
}

Result<ControlImage> DecodeControlImage(std::string_view bytes, const Release& reader) {
  ControlImage image;
  if (bytes.empty()) return image;
  Reader in(bytes);
  const uint8_t format = in.Byte();
  if (format != kImageFormat) {
    return Error(ErrorCode::kCorrupt,
                 fmt::format("the node's control image has format {}, and Cartwheel {} reads "
                             "format {}: start the release that wrote it",
                             format, VersionText(reader), kImageFormat));
  }
  const uint64_t level = in.Varint();
  if (level > reader.highest_level) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the node's data is at level {}, and Cartwheel {} supports levels up "
                             "to {}: start the release that wrote it, or a later one",
                             level, VersionText(reader), reader.highest_level));
  }
  image.level = static_cast<uint32_t>(level);
  image.births = in.Fixed64();
  image.may_have_lost = in.Byte() != 0;
  image.membership = in.Bytes();
  if (in.ok() && !in.done()) image.users = in.Bytes();
  if (in.ok() && !in.done()) image.strict = in.Bytes();
  if (in.ok() && !in.done()) image.sites = in.Bytes();
  if (in.ok() && !in.done()) {
    image.voted_ms = static_cast<int64_t>(in.Varint());
    image.forgotten_ms = static_cast<int64_t>(in.Varint());
  }
  if (in.ok() && !in.done()) image.kept_from_ms = static_cast<int64_t>(in.Varint());
  if (!in.ok() || level < kOldestLevel)
    return Error(ErrorCode::kCorrupt, "the node's control image is damaged");
  return image;
}

Result<void> CheckControl(std::string_view bytes) {
  const Result<ControlImage> image = DecodeControlImage(bytes, kThisRelease);
  if (!image) return std::unexpected(image.error());
  return DecodeMembershipImage(image->membership).transform([](const MembershipImage&) {});
}

std::string StoredHost(std::string_view bytes, NodeId id) {
  const Result<ClusterState> state =
      DecodeControlImage(bytes, kThisRelease)
          .and_then(
              [](const ControlImage& image) { return DecodeMembershipImage(image.membership); })
          .and_then([](const MembershipImage& image) { return DecodeState(image.state); });
  const Member* const member = state ? state->Find(id) : nullptr;
  return member != nullptr ? member->host : "";
}

}  // namespace cartwheel
