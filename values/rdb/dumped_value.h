// DumpedValue: a value in Redis's own format, for DUMP and RESTORE. We read all forms of Redis up
// to 8.10 and of Valkey 9, and write the plainest form of each type.
//
// Grammar (count, string, score as in values/rdb/dump_reader.h):
//   dump  := type:byte value version:fixed16 checksum:fixed64    CRC64 of the bytes before it
//   value := string                                                             type 0
//          | count { element:string }                                           1: a list
//          | count { member:string }                                            2: a set
//          | count { field:string value:string }                                4: a hash
//          | count { member:string score }                                      5: a sorted set
//          | count { member:string text-score }                                 3: older
//          | packed:string            9 a zipmap, 11 an intset, 10, 12 and 13 ziplists, 16, 17 and
//                                     20 listpacks: see values/rdb/packed_readers.h
//          | count { packed:string }                                14: a list in ziplists
//          | count { kind:count string }     18: a list in single elements and listpacks
//          | stream                        15, 19, 21, 26 and 27: see values/rdb/dumped_stream.h
//          | compact                       29 and 31: a hash, see values/rdb/compact_hash.h
//          | module                        7: see values/rdb/module_value.h
// Hashes with deadlines, in ms. In Redis's forms 0 means none, and in Valkey's a negative number:
//          | earliest:fixed64 count { ttl:count field value }    24: it ends at earliest + ttl - 1
//          | earliest:fixed64 packed:string          25: a listpack of { field value deadline }
//          | count { deadline:count field value }    22 of Redis 7.4's release candidates
//          | packed:string                           23 of those: as 25
//          | count { field value deadline:fixed64 }  22 of Valkey, whose version is 80
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/work_meter.h"
#include "values/rdb/dumped_stream.h"
#include "values/rdb/module_value.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {

class DumpedValue {
 public:
  using Type = DumpedType;
  using Element = DumpedElement;

  // Checks every byte, so later calls cannot fail. The dump must stay where it is. Errors:
  //   kCorrupt: the dump is damaged, or has an unknown type of a later version.
  //   kInvalid: it holds no valid value of a type that we have.
  //   kTooMany: the value would take more than `most_bytes`.
  static Result<DumpedValue> Read(std::string_view dump, uint64_t most_bytes,
                                  WorkMeter* meter = nullptr);

  Type type() const { return form_.type; }
  // The size of a list, set, hash or sorted set.
  uint64_t elements() const { return elements_; }
  // The earliest deadline of a hash's fields, or 0 if none has one.
  int64_t earliest_ms() const { return earliest_ms_; }
  // Only for a string.
  std::string& text() { return text_; }
  const DumpedStream& stream() const { return stream_; }
  // Only if IsOfModule(type()). It may be foreign.
  ModuleValue& module_value() { return module_; }
  // For all other types. There is at least one element. Only a list may have a name twice.
  void ForEach(const std::function<void(const Element&)>& visit) const;

 private:
  StoredForm form_ = {};
  std::string text_;
  DumpedStream stream_;
  ModuleValue module_;
  std::string_view bytes_;  // from the type to the version
  uint64_t most_bytes_ = 0;
  uint64_t elements_ = 0;
  int64_t earliest_ms_ = 0;
};

}  // namespace cartwheel
