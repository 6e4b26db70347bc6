// CompactHash: reads a hash of Redis 8.10 whose names stand apart from its values. In a file, many
// hashes share a *template* of names. A dump brings its own. Cartwheel makes an ordinary hash of
// either. One thread.
//
// Grammar (count, string as in values/rdb/dump_reader.h):
//   template := id:count count { name:string }           opcode 0xf2, before the first key
//   hash     := names packed:string                      type 29: a listpack of id { value }
//             | packed:string                            30: that id names a template
//             | names { value:string }                   31
//             | id:count { value:string }                32
//   names    := 0 packed:string | 1 count { name:string }
// A hash has one value for each name.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "values/rdb/dump_reader.h"
#include "values/rdb/rdb_input.h"
#include "values/rdb/stored_form.h"

namespace cartwheel {

using HashNames = std::shared_ptr<const std::vector<std::string>>;

// The templates of one file.
class HashTemplates {
 public:
  // Call it behind the opcode. The errors are those of RdbInput, and kTooMany if all templates
  // together would take more than `most_bytes`.
  Result<void> Read(RdbInput* input, uint64_t most_bytes);
  // Null if there is none.
  HashNames Find(uint64_t id) const;

 private:
  absl::flat_hash_map<uint64_t, HashNames> names_;
  uint64_t bytes_ = 0;
};

class CompactHash {
 public:
  // Its own names may take `most_bytes`.
  CompactHash(uint8_t type, uint64_t most_bytes) : type_(type), most_bytes_(most_bytes) {}

  // Reads the next item: the names, one value, or the listpack with all values. Otherwise it is
  // like WalkItem, so it may be called again with more bytes.
  bool WalkItem(const HashTemplates& templates, DumpReader* in, VisitElement visit);
  bool done() const { return names_ != nullptr && next_ == names_->size(); }
  // Why WalkItem has failed, unless the bytes are broken or too few: kTooMany or kCorrupt.
  const std::optional<Status>& failure() const { return failure_; }

 private:
  bool ReadOwnNames(DumpReader* in);
  bool UseTemplate(const HashTemplates& templates, uint64_t id);
  bool WalkListpack(const HashTemplates& templates, DumpReader* in, VisitElement visit);

  uint8_t type_;
  uint64_t most_bytes_;
  HashNames names_;
  size_t next_ = 0;  // the name of the next value
  std::optional<Status> failure_;
};

}  // namespace cartwheel
