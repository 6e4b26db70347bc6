#include "legacy/conversion/old_levels.h"

#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "cluster/membership/membership_image.h"
#include "cluster/node/control_image.h"
#include "cluster/ring/cluster_state.h"

namespace cartwheel::legacy {
namespace {

// Of an image and of a state.
constexpr uint8_t kFormatOfLevel0 = 4;
constexpr uint8_t kFormatWithLevel = 5;
constexpr uint8_t kFormatWithSites = 6;

uint32_t OldLevelOf(std::string_view state) {
  return Reader(state).Byte() == kFormatOfLevel0 ? 0 : LevelOfState(state);
}

// An image and a state begin alike.
std::string WithRaisedHead(std::string_view bytes, std::string_view added_to_level0) {
  Reader in(bytes);
  const uint8_t format = in.Byte();
  if (format < kFormatOfLevel0 || format > kFormatWithSites) return std::string(bytes);
  const uint64_t level = format == kFormatOfLevel0 ? 0 : in.Varint();
  std::string raised(1, static_cast<char>(std::max(format, kFormatWithLevel)));
  PutVarint(&raised, std::max<uint64_t>(level, kConvertedLevel));
  if (format == kFormatOfLevel0) raised += added_to_level0;
  return raised.append(in.rest());
}

}  // namespace

std::string RaiseState(std::string_view state) {
  constexpr std::string_view kKeyIsNotProvisional("\0", 1);
  return WithRaisedHead(state, kKeyIsNotProvisional);
}

Result<RaisedControl> RaiseControl(std::string_view image) {
  RaisedControl raised{std::string(image), std::nullopt};
  Result<ControlImage> control = DecodeControlImage(WithRaisedHead(image, ""), kThisRelease);
  if (image.empty() || !control) return raised;
  Result<MembershipImage> membership = ReadMembershipImage(control->membership);
  if (!membership) return std::unexpected(std::move(membership.error()));
  const std::string state = std::exchange(membership->state, RaiseState(membership->state));
  if (state != membership->state) raised.ring_level = OldLevelOf(state);
  membership->acceptor.value = RaiseState(membership->acceptor.value);
  if (!control->membership.empty()) control->membership = EncodeMembershipImage(*membership);
  raised.image = EncodeControlImage(*control);
  return raised;
}

}  // namespace cartwheel::legacy
