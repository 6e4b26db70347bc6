// ValueCutter: reads one value of an RDB file, checks it, and gives it as DUMP payloads of bounded
// size. RESTORE takes the first part, and DYN.RESTORE-PART adds each later one.
//
// It never cuts a string, and so no element, listpack or node either. A stream's entries come
// first, and then its groups. It holds a stream's groups in memory, because the file names the
// owner of a pending entry only after all of them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/status.h"
#include "values/rdb/compact_hash.h"
#include "values/rdb/dumped_stream.h"
#include "values/rdb/module_value.h"
#include "values/rdb/rdb_input.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {

struct RdbLimits {
  uint64_t part_bytes = 1 << 20;  // a part ends when its unpacked elements have about this size
  // Of a string, of a key's siblings, of a stream's groups, and of all templates of hashes.
  uint64_t most_bytes = 1 << 30;
  // A key of a type that Cartwheel lacks is no error, if the reader can find its end.
  bool passes_foreign = false;
};

struct ValuePart {
  DumpedType type = DumpedType::kString;
  std::string dump;  // empty if the part has no elements; only a last part can be so
  bool is_first = true;
  bool is_last = true;
  uint64_t position = 0;            // the earlier parts' entries, or elements without a deadline
  uint64_t end = 0;                 // the position of the next part
  bool may_have_deadlines = false;  // in any part of the hash
  bool has_deadlines = false;       // some fields of a hash
  int64_t over_at_ms = 0;           // if all its fields have deadlines: the last one
};

class ValueCutter {
 public:
  ValueCutter(const StoredForm& form, const RdbLimits& limits) : form_(form), limits_(limits) {}
  // For a value that the caller has read whole: a filter's first part must name all its layers.
  ValueCutter(ModuleValue value, const RdbLimits& limits);

  // Call it until a part is the last. The errors are those of RdbInput.
  Result<void> Next(RdbInput* input, const HashTemplates& templates, ValuePart* part);

 private:
  Result<void> CutString(RdbInput* input, ValuePart* part) const;
  void CutModule(ValuePart* part);
  Result<void> CutElements(RdbInput* input, ValuePart* part);
  Result<void> CutCompactHash(RdbInput* input, const HashTemplates& templates, ValuePart* part);
  Result<void> CutStream(RdbInput* input, ValuePart* part);
  Result<void> ReadEntries(RdbInput* input, DumpedStream* piece);
  void TakeGroups(const DumpedStream& tail, DumpedStream* piece);

  StoredForm form_;
  RdbLimits limits_;
  bool begun_ = false;
  ItemsHead head_;  // its count is that of the items still to come
  uint64_t position_ = 0;
  ModuleValue module_;
  std::optional<CompactHash> compact_hash_;

  // Of a stream.
  std::optional<StreamId> last_entry_;
  std::optional<DumpedStream> tail_;  // all but the entries
  size_t group_ = 0;                  // the next ones to give
  size_t consumer_ = 0;
  size_t pending_ = 0;
};

}  // namespace cartwheel
