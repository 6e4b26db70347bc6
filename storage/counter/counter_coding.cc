#include "storage/counter/counter_coding.h"

#include <algorithm>

namespace cartwheel {
namespace {

constexpr size_t kLeastPartBytes = 5;

void PutSigned(Writer* out, int64_t value) {
  const auto bits = static_cast<uint64_t>(value);
  out->Varint(bits << 1 ^ (value < 0 ? UINT64_MAX : 0));
}

int64_t ReadSigned(Reader* reader) {
  const uint64_t bits = reader->Varint();
  return static_cast<int64_t>(bits >> 1 ^ (0 - (bits & 1)));
}

std::optional<Actor> ReadActor(Reader* reader, const Actors& actors) {
  const uint64_t index = reader->Varint();
  if (index < actors.size()) return actors[static_cast<size_t>(index)].actor;
  const uint64_t node = reader->Fixed64();
  const Actor actor{node, reader->Fixed64()};
  if (index > actors.size() || FindActor(actors, actor) < actors.size()) return std::nullopt;
  return actor;
}

std::optional<CounterPart> ReadPart(Reader* reader, const Actors& actors) {
  const auto actor = ReadActor(reader, actors);
  const uint64_t first = reader->Varint();
  const uint64_t more = reader->Varint();
  const int64_t whole = ReadSigned(reader);
  const int64_t fraction = ReadSigned(reader);
  const bool sound = reader->ok() && actor && first != 0 && first <= CausalContext::kMaxCounter &&
                     more <= CausalContext::kMaxCounter && fraction > -kAmountOfOne &&
                     fraction < kAmountOfOne &&
                     (whole == 0 || fraction == 0 || (whole < 0) == (fraction < 0));
  if (!sound) return std::nullopt;
  const CounterPart part{
      {*actor, first}, more == 0 ? 0 : first + more - 1, AmountOf(whole) + fraction};
  return InRange(part.sum) ? std::optional(part) : std::nullopt;
}

}  // namespace

uint64_t FindActor(const Actors& actors, const Actor& actor) {
  const auto entry =
      std::lower_bound(actors.begin(), actors.end(), actor,
                       [](const CausalContext::Entry& a, const Actor& b) { return a.actor < b; });
  const bool found = entry != actors.end() && entry->actor == actor;
  return found ? static_cast<uint64_t>(entry - actors.begin()) : actors.size();
}

void WriteCounter(const Counter& counter, const Actors& actors, Writer* out) {
  out->Fixed64(counter.base);
  out->Varint(counter.parts.size());
  for (const CounterPart& part : counter.parts) {
    const uint64_t index = FindActor(actors, part.first.actor);
    out->Varint(index);
    if (index == actors.size()) {
      out->Fixed64(part.first.actor.node);
      out->Fixed64(part.first.actor.birth);
    }
    out->Varint(part.first.counter);
    out->Varint(part.latest == 0 ? 0 : part.latest - part.first.counter + 1);
    PutSigned(out, static_cast<int64_t>(part.sum / kAmountOfOne));
    PutSigned(out, static_cast<int64_t>(part.sum % kAmountOfOne));
  }
}

std::optional<Counter> ReadCounter(Reader* reader, const Actors& actors) {
  Counter counter{.base = reader->Fixed64()};
  const auto count = ReadCount(reader, kLeastPartBytes);
  if (!count) return std::nullopt;
  counter.parts.reserve(*count);
  for (size_t i = 0; i < *count; ++i) {
    const auto part = ReadPart(reader, actors);
    if (!part || (i > 0 && counter.parts.back().first >= part->first)) return std::nullopt;
    counter.parts.push_back(*part);
  }
  return counter;
}

}  // namespace cartwheel
