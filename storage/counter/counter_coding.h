// Counter coding: the bytes of a counter within those of an object, and what both codings share.
// The grammar is in object.h. Only object_coding.cc needs this.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/coding.h"
#include "storage/causal_context.h"
#include "storage/counter/counter.h"

namespace cartwheel {

// All actors of a context, sorted; counter 0 for those in the cloud only.
using Actors = absl::InlinedVector<CausalContext::Entry, 4>;

// The place of an actor in the list; the list's length if it is not there.
uint64_t FindActor(const Actors& actors, const Actor& actor);

// A list's length, or nothing if that many elements cannot follow.
[[gnu::always_inline]] inline std::optional<size_t> ReadCount(Reader* reader, size_t least_bytes) {
  const uint64_t count = reader->Varint();
  const size_t left = reader->rest().size();
  if (!reader->ok() || count > left || count * least_bytes > left) return std::nullopt;
  return static_cast<size_t>(count);
}

void WriteCounter(const Counter& counter, const Actors& actors, Writer* out);
// Nothing for what WriteCounter would not have written.
std::optional<Counter> ReadCounter(Reader* reader, const Actors& actors);

}  // namespace cartwheel
