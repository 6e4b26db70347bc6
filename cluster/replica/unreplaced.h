// Unreplaced: the versions that a write should have replaced, but that its minter lacked. The other
// replicas find them as they merge the delta. The coordinator then lets a second version replace
// them (docs/internals/versions.md). It has no values, only what that version must know.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/boxed.h"
#include "cluster/replica/versions.h"
#include "storage/object.h"

namespace cartwheel {

struct Unreplaced {
  CausalContext context;
  std::vector<Replaced> replaces;  // the retried writes, whose other twins must go, too
  Boxed<Counter> cuts;             // the increments

  // All of the object. `cuts` is its Replica::CutsOver.
  static Unreplaced AllOf(const Object& object, Boxed<Counter> cuts);

  bool empty() const { return context.empty() && replaces.empty(); }
  void Join(const Unreplaced& other);
  // Makes the write replace these versions, too.
  void AddTo(NewVersion* version) const;
};

// Whether a plain SET since that time stands beside a write that it has not seen. Its second
// version may be on its way. Until then the merge may show what no order of the two writes gives.
bool AwaitsSecondVersion(const Object& object, int64_t since_ms);

// The operation id of a put's second version. With the first id it would be a retry, which a minter
// does not mint again.
inline constexpr uint64_t kToSecondOperation = uint64_t{1} << 62;
constexpr uint64_t SecondOperationOf(uint64_t first) {
  return std::max<uint64_t>(first + kToSecondOperation, 1);
}

// A coordinator's question to Replica::Merge, about the delta of a put.
struct PutCheck {
  bool is_plain = false;  // the put has no context, so it replaces all that came before it
  // The answers.
  Boxed<Unreplaced> unreplaced = {};
  bool is_damaged = false;  // nobody knows what the copy held
};

// Whether the copy has a write that the delta's minter had not seen. The minter's own later writes
// do not count: they have replaced the delta. Nor does a lone version that follows it.
bool HasUnseenWrite(const Object& copy, const Object& delta);
// The retried writes that the delta replaces in this copy without naming them.
std::vector<Replaced> UnnamedRetries(const Object& copy, const Object& delta);

// What a replica has found as it merged the puts of one request. The MergeResponse carries that.
//   report := { db:varint key:bytes context:bytes replaced:bytes }
// storage/object.h has the grammars of `context` and `replaced`.
struct PutFindings {
  std::string report;
  bool met_damage = false;

  void Add(const KeyRef& key, const PutCheck& check) {
    met_damage = met_damage || check.is_damaged;
    if (check.unreplaced) Report(key, *check.unreplaced);
  }
  void Report(const KeyRef& key, const Unreplaced& unreplaced);
};
// Adds what the report says about the key. Returns false if the report is malformed.
[[nodiscard]] bool ReadReport(std::string_view report, const KeyRef& key, Unreplaced* unreplaced);

}  // namespace cartwheel
