// DumpedElements: a collection in Redis's form (values/rdb/dumped_value.h), for DUMP and for a
// backup. The two differ in what stands between the type and the value.
#pragma once

#include <cstdint>

#include "commands/dump_work.h"
#include "commands/execution.h"
#include "storage/collection/collection.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

class DumpedElements {
 public:
  // All that the arguments refer to must outlive this object.
  DumpedElements(const ProgramSettings& settings, Collection* elements, RdbFamily family,
                 SpendWork spend)
      : settings_(settings), elements_(elements), family_(family), spend_(spend) {}

  uint8_t type() const;
  bool has_deadlines() const { return false; }
  void Write(DumpWriter* out) const;

 private:
  void WriteElement(Collection::Cursor& at, DumpWriter* out) const;

  const ProgramSettings& settings_;
  Collection* const elements_;
  const RdbFamily family_;
  const SpendWork spend_;
};

}  // namespace cartwheel
