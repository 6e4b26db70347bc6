// ControlImage: a node's durable state apart from its data. The driver stores its bytes.
//
//   image := 5:byte level:varint births:8 may_have_lost:byte membership:bytes [users:bytes
//            [strict:bytes [sites:bytes [voted_ms:varint forgotten_ms:varint
//            [kept_from_ms:varint]]]]]
//
// A binary opens an image only if it supports the image's level. So a format inside the image may
// change with a new level, and the image's own format stays.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "cluster/api/release.h"
#include "cluster/api/types.h"

namespace cartwheel {

struct ControlImage {
  uint32_t level = kOldestLevel;  // the ring's level, or a higher one that this node has pledged
  uint64_t births = 0;            // the bound of cluster/replica/births.h
  bool may_have_lost = false;
  std::string membership;   // cluster/membership/membership_image.h
  std::string users = {};   // cluster/users/ring_users.h
  std::string strict = {};  // cluster/strict/databases.h
  std::string sites = {};   // cluster/sites/progress_exchange.h
  int64_t voted_ms = 0;     // cluster/shared/forgetting.h
  int64_t forgotten_ms = 0;
  int64_t kept_from_ms = 0;  // cluster/shared/followers.h
};

std::string EncodeControlImage(const ControlImage& image);
// No bytes are the image of a first start. If `reader` is too old, the error names both versions.
Result<ControlImage> DecodeControlImage(std::string_view bytes, const Release& reader);
// Checks that this release can start from the image. Call it before anything writes to the disk.
Result<void> CheckControl(std::string_view bytes);
// The host of that member in the image. Empty if it has none.
std::string StoredHost(std::string_view bytes, NodeId id);

}  // namespace cartwheel
