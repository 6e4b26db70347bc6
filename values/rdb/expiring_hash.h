// ExpiringHashWriter: makes the DUMP of a hash whose fields have deadlines. Redis has type 24 for
// it, from version 12 on. Valkey has type 22, with version 80. Neither reads the other's form.
//
//   ExpiringHashWriter out(RdbFamily::kRedis, 2, 1900000000000);
//   out.Field("a", "1", 1900000000000);
//   out.Field("b", "2", 0);
//   return out.Finish();
//
// The grammar is in values/rdb/dumped_value.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/work_meter.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

class ExpiringHashWriter {
 public:
  // `earliest_ms` is the earliest deadline of the `fields` that will follow.
  ExpiringHashWriter(RdbFamily family, uint64_t fields, int64_t earliest_ms,
                     WorkMeter* meter = nullptr);

  // The deadline is absolute. 0 is none.
  void Field(std::string_view name, std::string_view value, int64_t expires_at_ms);
  std::string Finish();

 private:
  RdbFamily family_;
  int64_t earliest_ms_;
  DumpWriter out_;
};

// Rewrites the DUMP of a hash with deadlines in Valkey's form. Returns any other DUMP as it is.
// The errors are those of DumpedValue::Read.
Result<std::string> InValkeyForm(std::string dump);

}  // namespace cartwheel
