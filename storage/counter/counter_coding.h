// Counter coding: the bytes of a counter within an object or an element, and helpers that these
// codings share. The grammar is in object.h.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/boxed.h"
#include "base/coding.h"
#include "storage/causal_context.h"
#include "storage/counter/counter.h"

namespace cartwheel {

// All actors of a context, sorted. An actor that is only in the cloud has counter 0.
using Actors = std::span<const CausalContext::Entry>;

// Returns the actor's index in the list. If it is missing, returns the list's length.
inline uint64_t FindActor(Actors actors, const Actor& actor) {
  if (!actors.empty() && actors.front().actor == actor) return 0;  // most keys have one
  const auto entry = std::ranges::lower_bound(actors, actor, {}, &CausalContext::Entry::actor);
  const bool found = entry != actors.end() && entry->actor == actor;
  return found ? static_cast<uint64_t>(entry - actors.begin()) : actors.size();
}

// A list's length, or nothing if that many elements cannot follow.
[[gnu::always_inline]] inline std::optional<size_t> ReadCount(Reader* reader, size_t least_bytes) {
  const uint64_t count = reader->Varint();
  const size_t left = reader->rest().size();
  if (!reader->ok() || count > left || count * least_bytes > left) return std::nullopt;
  return static_cast<size_t>(count);
}

void WriteCounter(const Counter& counter, Actors actors, Writer* out);
// Returns false for bytes that WriteCounter would not have written. `counter` is empty.
[[gnu::noinline]] bool ReadCounter(Reader* reader, Actors actors, bool has_cuts, Counter* counter);
inline bool ReadCounter(Reader* reader, Actors actors, bool has_cuts, Boxed<Counter>* counter) {
  *counter = Counter();
  return ReadCounter(reader, actors, has_cuts, &**counter);
}
// Skips bytes that WriteCounter has written with this number of actors. It checks only the cuts.
void SkipCounter(Reader* reader, size_t actors, bool has_cuts);
// Whether ReadCounter takes exactly these bytes for a counter with cuts.
bool IsCounterWithCuts(std::string_view bytes, Actors actors);

}  // namespace cartwheel
