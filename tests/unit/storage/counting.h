// A key on which tests count. The helpers mint SET and INCR at one node, as a key's home does.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "storage/object.h"
#include "storage/shown.h"

namespace cartwheel {

inline const Sibling* ShownIn(const Object& object, const View& view, Object* room) {
  *room = object;
  UniteSiblings(room, view);
  return room->Newest(view);
}

// The answer to a GET.
inline std::string Shown(const Object& object, const View& view) {
  Object room;
  const Sibling* number = ShownIn(object, view, &room);
  return number != nullptr ? std::string(number->bytes) : "nothing";
}

// A version that replaces all of the object.
inline Sibling Plain(const Object& object, const Dot& dot, std::string bytes, int64_t wall_ms = 0) {
  Sibling sibling;
  sibling.dot = dot;
  sibling.time = static_cast<uint64_t>(wall_ms);
  for (const Sibling& old : object.siblings) sibling.time = std::max(sibling.time, old.time + 1);
  sibling.operation = dot.actor.node << 48 | dot.actor.birth << 32 | dot.counter;
  sibling.bytes = std::move(bytes);
  sibling.replaces = ReplacedWith(object);
  return sibling;
}

inline Sibling Incremented(const Object& object, const Dot& dot, Amount amount, const View& view) {
  Object room;
  const Sibling* old = ShownIn(object, view, &room);
  const Amount value = old != nullptr ? ParseAmount(old->bytes).value() : 0;
  Sibling sibling = Plain(object, dot, FormatAmount(value + amount), view.wall_ms);
  if (old != nullptr) sibling.expires_at_ms = old->expires_at_ms;
  sibling.counter = old != nullptr ? CounterOf(*old) : NewCounter(room, view);
  sibling.counter->Add(dot, amount);
  return sibling;
}

// The result of some random schedules.
struct SeedFailures {
  int failed = 0;
  std::string example;
};

// `play` runs the schedule of a seed. It returns the failure, or nothing.
template <typename Play>
SeedFailures RunSeeds(uint64_t seeds, const Play& play) {
  SeedFailures outcome;
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const std::string failure = play(seed);
    if (failure.empty()) continue;
    if (outcome.failed++ == 0) outcome.example = failure + ", seed " + std::to_string(seed);
  }
  return outcome;
}

}  // namespace cartwheel
