#include "values/rdb/expiring_hash.h"

#include <algorithm>

#include "base/check.h"

namespace cartwheel {
namespace {

// Redis refuses a file with a later deadline. Valkey has no such bound.
constexpr int64_t kLatestOfRedisMs = (int64_t{1} << 48) - 1;

}  // namespace

ExpiringHashForm::ExpiringHashForm(RdbFamily family, int64_t earliest_ms)
    : is_redis_(family == RdbFamily::kRedis),
      earliest_ms_(std::min(earliest_ms, kLatestOfRedisMs)) {}

void ExpiringHashForm::Head(uint64_t fields, DumpWriter* out) const {
  if (is_redis_) out->Fixed64(static_cast<uint64_t>(earliest_ms_));
  out->Count(fields);
}

void ExpiringHashForm::Field(const DumpedElement& field, DumpWriter* out) const {
  const bool expires = field.expires_at_ms != 0;
  CHECK(!expires || field.expires_at_ms >= earliest_ms_);
  if (is_redis_) {
    const int64_t later_ms = std::min(field.expires_at_ms, kLatestOfRedisMs) - earliest_ms_;
    out->Count(expires ? static_cast<uint64_t>(later_ms) + 1 : 0);
  }
  out->String(field.name);
  out->String(field.value);
  if (!is_redis_) out->Fixed64(expires ? static_cast<uint64_t>(field.expires_at_ms) : UINT64_MAX);
}

}  // namespace cartwheel
