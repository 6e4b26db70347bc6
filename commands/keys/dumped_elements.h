// DumpedElements: a collection in Redis's form (values/rdb/dumped_value.h), for DUMP and for a
// backup. The two differ in what stands between the type and the value.
#pragma once

#include <cstdint>
#include <optional>

#include "commands/dump_work.h"
#include "commands/execution.h"
#include "storage/collection/collection.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/expiring_hash.h"

namespace cartwheel {

class DumpedElements {
 public:
  // All that the arguments refer to must outlive this object.
  DumpedElements(const ProgramSettings& settings, Collection* elements, RdbFamily family,
                 SpendWork spend);

  uint8_t type() const;
  // The first version of dumps that has this type.
  uint16_t version() const { return expiring_ ? expiring_->version() : kDumpVersion; }
  bool has_deadlines() const { return expiring_.has_value(); }
  void Write(DumpWriter* out) const;

 private:
  void WriteElement(Collection::Cursor& at, DumpWriter* out) const;

  const ProgramSettings& settings_;
  Collection* const elements_;
  const SpendWork spend_;
  std::optional<ExpiringHashForm> expiring_;
};

}  // namespace cartwheel
