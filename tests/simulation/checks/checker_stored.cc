// Checker: the rules for stored images. The checker learns of a version when its minter, or a
// voter, first stores it. Every later copy under that dot must be the same.
#include <utility>

#include "base/decimal.h"
#include "base/hash.h"
#include "cluster/replica/unreplaced.h"
#include "storage/collection/chunks.h"
#include "storage/record.h"
#include "tests/simulation/checks/checker.h"

namespace cartwheel::sim {
namespace {

// Whether the value had expired on the node that stored it. Its bytes are then gone, and it counts
// as deleted. A number may expire by the time of another sibling. An orphan loses its bytes, too.
bool IsDead(const Sibling& sibling) {
  return sibling.kind == Kind::kTombstone &&
         (sibling.expires_at_ms != 0 || sibling.origin || (sibling.counter && !sibling.has_cuts()));
}

}  // namespace

void Checker::OnPut(uint64_t node, const Position& position, std::string_view image,
                    const CausalContext* given, int64_t now_us) {
  if (failed()) return;
  const auto record = ParseRecord(image);
  // A hint has a different position than the key's own record.
  const Position of_key =
      record ? PositionOf(record->db, record->key, Partitioner::kSlot) : position;
  const auto it = key_by_position_.find(HashOf(of_key));
  if (it == key_by_position_.end() || !record) {
    Fail("a record that nobody wrote is stored");
    return;
  }
  auto object = DecodeObject(record->object);
  if (!object) {
    Fail("an object that does not decode is stored: " + object.error().message);
    return;
  }
  Unchunk(&*object);
  // The write that has made an orphan may be new, and have an earlier time.
  for (const bool orphans : {false, true}) {
    for (const Sibling& sibling : object->siblings) {
      if (sibling.is_orphan() == orphans)
        Meet(&keys_[it->second], node, *object, sibling, given, now_us);
    }
  }
}

bool Checker::KnownValue(const KeyState& state, std::string_view bytes) const {
  if (state.values.contains(Hash64(bytes))) return true;
  if (state.increments > 0) {
    const auto number = ParseInteger(bytes);
    return number && *number >= 1 && *number <= state.increments;
  }
  // A value that APPEND made holds only tokens that clients sent, each once.
  absl::flat_hash_set<uint64_t> met;
  while (!bytes.empty()) {
    const size_t length = bytes.find(';') + 1;  // 0: a token without an end
    const uint64_t hash = Hash64(bytes.substr(0, length));
    if (!state.appended.contains(hash) || !met.insert(hash).second) return false;
    bytes.remove_prefix(length);
  }
  return !met.empty();
}

void Checker::Meet(KeyState* state, uint64_t node, const Object& object, const Sibling& sibling,
                   const CausalContext* given, int64_t now_us) {
  const uint64_t hash = HashOf(sibling.dot);
  const auto [it, fresh] = state->by_dot.try_emplace(hash, state->versions.size());
  if (!fresh) {
    MeetAgain(*state, sibling, &state->versions[it->second]);
    return;
  }
  ++counts_.versions;
  Version version;
  version.sibling = sibling;
  version.sibling.bytes.clear();
  version.bytes_hash = Hash64(sibling.bytes);
  version.size = static_cast<int64_t>(sibling.bytes.size());
  version.number = ParseInteger(sibling.bytes).value_or(0);
  version.dead = IsDead(sibling);
  version.minted_us = now_us;
  version.cover = object.context;
  const auto value = state->values.find(version.bytes_hash);
  if (value != state->values.end()) {
    WrittenValue& written = value->second;
    if (written.operation == 0) {
      written.operation = sibling.operation;
      written.time = sibling.time;
    }
    const bool is_second = sibling.operation == SecondOperationOf(written.operation);
    version.rewritten = written.operation != sibling.operation && !is_second;
    if (!version.rewritten && written.given) version.cover = *written.given;
  }
  if (given != nullptr) version.cover = *given;
  CoverFirstVersion(*state, &version);
  const uint64_t minter = sibling.dot.actor.node;
  if (minter != node && !votes_.contains({node, minter, state->key.bytes})) {
    Fail("a dot of another node that it never minted: " + Describe(*state, version));
  }
  if (sibling.kind == Kind::kValue && !KnownValue(*state, sibling.bytes)) {
    Fail("a value that nobody wrote: " + Describe(*state, version) + " \"" +
         std::string(sibling.bytes) + "\"");
  }
  auto& twins = state->by_operation[sibling.operation];
  if (!twins.empty()) ++counts_.twins;
  twins.push_back(state->versions.size());
  state->uncovered.push_back(state->versions.size());
  state->versions.push_back(std::move(version));
}

// If this is the second version of a put, it also replaces the first.
void Checker::CoverFirstVersion(const KeyState& state, Version* version) {
  const auto first = state.by_operation.find(version->sibling.operation - kToSecondOperation);
  if (first == state.by_operation.end()) return;
  for (const size_t twin : first->second) version->cover.Add(state.versions[twin].sibling.dot);
}

// Some write must have seen the origin, or a twin of it, and have made no copy of it.
bool Checker::WasOriginReplaced(const KeyState& state, const Sibling& copy) {
  const Dot& origin = copy.origin->dot;
  return std::ranges::any_of(state.versions, [&](const Version& write) {
    const auto keeps_origin = [&](const Version& other) {
      return other.sibling.time == write.sibling.time &&
             other.sibling.dot.actor == write.sibling.dot.actor &&
             other.sibling.OwnOrigin().dot == origin;
    };
    return (write.cover.Contains(origin) || write.sibling.FindReplaced(copy.base()) != nullptr) &&
           std::ranges::none_of(state.versions, keeps_origin);
  });
}

void Checker::MeetAgain(const KeyState& state, const Sibling& sibling, Version* known) {
  if (sibling.is_orphan() && !known->sibling.is_orphan()) {
    if (!WasOriginReplaced(state, sibling))
      Fail("an orphan whose origin nobody has replaced: " + Describe(state, *known));
    known->sibling.origin = sibling.origin;
  }
  bool same =
      known->sibling.time == sibling.time && known->sibling.operation == sibling.operation &&
      known->sibling.expires_at_ms == sibling.expires_at_ms &&
      known->sibling.replaces == sibling.replaces && known->sibling.base() == sibling.base();
  if (same && !IsDead(sibling)) {
    const uint64_t hash = Hash64(sibling.bytes);
    if (known->dead) {
      // The minter found the value expired already, but a node with a slower clock does not.
      same = sibling.kind == Kind::kValue && KnownValue(state, sibling.bytes);
      known->sibling.kind = sibling.kind;
      known->bytes_hash = hash;
      known->dead = false;
    } else {
      same = known->sibling.kind == sibling.kind && known->bytes_hash == hash;
    }
  }
  if (!same) {
    Fail("one dot, two values: " + Describe(state, *known) + " (\"" + std::string(sibling.bytes) +
         "\")");
  }
}

}  // namespace cartwheel::sim
