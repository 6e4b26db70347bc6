#include "cluster/node/control_image.h"

#include <fmt/format.h>

#include "base/coding.h"

namespace cartwheel {
namespace {

constexpr uint8_t kImageWithoutLevel = 4;
constexpr uint8_t kImageWithLevel = 5;

}  // namespace

std::string EncodeControlImage(const ControlImage& image) {
  const bool has_level = Has(image.level, Feature::kLevels);
  std::string bytes(1, static_cast<char>(has_level ? kImageWithLevel : kImageWithoutLevel));
  if (has_level) PutVarint(&bytes, image.level);
  PutFixed64(&bytes, image.births);
  bytes.push_back(image.may_have_lost ? 1 : 0);
  PutBytes(&bytes, image.membership);
  const bool has_sites = Has(image.level, Feature::kSiteProgress) && !image.sites.empty();
  const bool has_strict = has_sites || !image.strict.empty();
  if (has_strict || !image.users.empty()) PutBytes(&bytes, image.users);
  if (has_strict) PutBytes(&bytes, image.strict);
  if (has_sites) PutBytes(&bytes, image.sites);
  return bytes;
}

Result<ControlImage> DecodeControlImage(std::string_view bytes, const Release& reader) {
  ControlImage image;
  if (bytes.empty()) return image;
  Reader in(bytes);
  const uint8_t format = in.Byte();
  if (format != kImageWithoutLevel && format != kImageWithLevel) {
    return Error(ErrorCode::kCorrupt,
                 fmt::format("the node's control image has format {}, and Cartwheel {} reads "
                             "formats {} and {}: start the release that wrote it",
                             format, VersionText(reader), kImageWithoutLevel, kImageWithLevel));
  }
  const uint64_t level = format == kImageWithLevel ? in.Varint() : 0;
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
  if (Has(image.level, Feature::kUsers) && in.ok() && !in.done()) image.users = in.Bytes();
  if (Has(image.level, Feature::kStrict) && in.ok() && !in.done()) image.strict = in.Bytes();
  if (Has(image.level, Feature::kSiteProgress) && in.ok() && !in.done()) image.sites = in.Bytes();
  if (!in.ok()) return Error(ErrorCode::kCorrupt, "the node's control image is damaged");
  return image;
}

}  // namespace cartwheel
