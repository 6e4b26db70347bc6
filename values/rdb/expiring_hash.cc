#include "values/rdb/expiring_hash.h"

#include "base/check.h"
#include "values/rdb/dumped_value.h"

namespace cartwheel {

ExpiringHashWriter::ExpiringHashWriter(RdbFamily family, uint64_t fields, int64_t earliest_ms,
                                       WorkMeter* meter)
    : family_(family),
      earliest_ms_(earliest_ms),
      out_(family == RdbFamily::kRedis ? kDumpedExpiringHash : kDumpedValkeyHash, meter) {
  if (family == RdbFamily::kRedis) out_.Fixed64(static_cast<uint64_t>(earliest_ms));
  out_.Count(fields);
}

void ExpiringHashWriter::Field(std::string_view name, std::string_view value,
                               int64_t expires_at_ms) {
  const bool expires = expires_at_ms != 0;
  CHECK(!expires || expires_at_ms >= earliest_ms_);
  if (family_ == RdbFamily::kRedis) {
    out_.Count(expires ? static_cast<uint64_t>(expires_at_ms - earliest_ms_) + 1 : 0);
  }
  out_.String(name);
  out_.String(value);
  if (family_ == RdbFamily::kValkey) {
    out_.Fixed64(expires ? static_cast<uint64_t>(expires_at_ms) : UINT64_MAX);
  }
}

std::string ExpiringHashWriter::Finish() {
  return out_.Finish(family_ == RdbFamily::kRedis ? kExpiringHashVersion : kValkeyRdb);
}

Result<std::string> InValkeyForm(std::string dump) {
  const auto form = FormOf(RdbFamily::kRedis, dump.empty() ? 0 : static_cast<uint8_t>(dump[0]));
  if (!form || form->deadline == StoredForm::Deadline::kNone) return dump;
  const auto hash = DumpedValue::Read(dump, UINT64_MAX);
  if (!hash) return tl::unexpected(hash.error());
  ExpiringHashWriter out(RdbFamily::kValkey, hash->elements(), hash->earliest_ms());
  hash->ForEach([&out](const DumpedElement& field) {
    out.Field(field.name, field.value, field.expires_at_ms);
  });
  return out.Finish();
}

}  // namespace cartwheel
