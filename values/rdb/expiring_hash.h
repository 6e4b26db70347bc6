// ExpiringHashForm: writes a hash whose fields have deadlines. Redis has type 24 for it, from
// version 12 on. Valkey has type 22, with version 80. Neither reads the other's form.
//
//   const ExpiringHashForm form(RdbFamily::kRedis, 1900000000000);
//   DumpWriter out(form.type());
//   form.Head(2, &out);
//   form.Field({.name = "a", .value = "1", .expires_at_ms = 1900000000000}, &out);
//   form.Field({.name = "b", .value = "2"}, &out);
//   return out.Finish(form.version());
//
// The grammar is in values/rdb/dumped_value.h.
#pragma once

#include <cstdint>

#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {

class ExpiringHashForm {
 public:
  // No field may have a deadline before `earliest_ms`.
  ExpiringHashForm(RdbFamily family, int64_t earliest_ms);

  uint8_t type() const { return is_redis_ ? kDumpedExpiringHash : kDumpedValkeyHash; }
  uint16_t version() const { return is_redis_ ? kExpiringHashVersion : kValkeyRdb; }
  void Head(uint64_t fields, DumpWriter* out) const;
  void Field(const DumpedElement& field, DumpWriter* out) const;

 private:
  bool is_redis_;
  int64_t earliest_ms_;
};

}  // namespace cartwheel
