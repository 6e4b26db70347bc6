// StoredForm: how a type byte lays out its value, in a DUMP payload and in an RDB file alike. A
// list, set, hash or sorted set is a head and some items. An item is one element, or a packed
// string with many. The grammar is in values/rdb/dumped_value.h. Pure functions.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "values/rdb/dump_reader.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel {

enum class DumpedType : uint8_t { kString, kList, kSet, kHash, kSortedSet, kStream, kJson, kBloom };

// The views last until the next element.
struct DumpedElement {
  std::string_view name;        // of a list: the element itself
  std::string_view value = {};  // of a hash
  double score = 0;             // of a sorted set
  int64_t expires_at_ms = 0;    // of a hash's field: absolute, 0 is none; it may have passed
};

struct StoredForm {
  // The functions below do not take kCompact: see values/rdb/compact_hash.h.
  enum class Item : uint8_t {
    kPlain,
    kTextScore,
    kZipmap,
    kIntset,
    kZiplist,
    kListpack,
    kNode,
    kCompact
  };
  // Where a field's deadline stands: before it, or behind its value.
  enum class Deadline : uint8_t { kNone, kBefore, kBehind };

  uint8_t stored;  // the type byte
  DumpedType type;
  uint16_t version;  // the first that has this form, and at least kDumpVersion
  Item item = Item::kPlain;
  bool is_counted = true;  // otherwise it has one item
  Deadline deadline = Deadline::kNone;
  bool has_earliest = false;  // its head has the earliest deadline
};

// Returns nothing for a type that we do not have, and for that of modules (module_value.h).
std::optional<StoredForm> FormOf(RdbFamily family, uint8_t stored);

struct ItemsHead {
  uint64_t items = 0;
  uint64_t earliest_ms = 0;
};
ItemsHead ReadItemsHead(const StoredForm& form, DumpReader* in);
void WriteItemsHead(const StoredForm& form, const ItemsHead& head, DumpWriter* out);

// Calls `visit` for the elements of one item. Returns false if the item is broken, or when `visit`
// does. If the bytes end too early, it has visited nothing.
using VisitElement = absl::FunctionRef<bool(const DumpedElement&)>;
bool WalkItem(const StoredForm& form, const ItemsHead& head, DumpReader* in, VisitElement visit);

// Finds a name that comes twice, without a copy of the names.
class SeenNames {
 public:
  // Returns false if the name is known.
  bool Add(std::string_view name);

 private:
  absl::flat_hash_set<std::pair<uint64_t, uint64_t>> hashes_;
};

}  // namespace cartwheel
