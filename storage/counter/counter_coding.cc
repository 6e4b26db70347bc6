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

// Dividing 128 bits is slow. Most sums are whole numbers, which a multiplication can divide.
int64_t WholeOf(Amount sum) {
  constexpr int kTwos = 17;                          // kAmountOfOne is 2^17 * 5^17
  constexpr uint64_t kInverse = 0xc75429d9e5c5200d;  // of 5^17, modulo 2^64
  static_assert(kInverse * static_cast<uint64_t>(kAmountOfOne >> kTwos) == 1);
  const auto whole = static_cast<int64_t>(static_cast<uint64_t>(sum >> kTwos) * kInverse);
  return AmountOf(whole) == sum ? whole : static_cast<int64_t>(sum / kAmountOfOne);
}

bool ReadActor(Reader* reader, Actors actors, Actor* actor) {
  const uint64_t index = reader->Varint();
  if (index < actors.size()) {
    *actor = actors[static_cast<size_t>(index)].actor;
    return true;
  }
  *actor = {reader->Fixed64(), reader->Fixed64()};
  return index == actors.size() && FindActor(actors, *actor) == actors.size();
}

bool ReadPart(Reader* reader, Actors actors, CounterPart* part) {
  if (!ReadActor(reader, actors, &part->first.actor)) return false;
  const uint64_t first = reader->Varint();
  const uint64_t more = reader->Varint();
  const int64_t whole = ReadSigned(reader);
  const int64_t fraction = ReadSigned(reader);
  part->first.counter = first;
  part->latest = more == 0 ? 0 : first + more - 1;
  part->sum = AmountOf(whole) + fraction;
  return reader->ok() && first != 0 && first <= CausalContext::kMaxCounter &&
         more <= CausalContext::kMaxCounter && fraction > -kAmountOfOne &&
         fraction < kAmountOfOne &&
         (whole == 0 || fraction == 0 || (whole < 0) == (fraction < 0)) && InRange(part->sum);
}

}  // namespace

[[gnu::noinline]] void WriteCounter(const Counter& counter, Actors actors, Writer* out) {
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
    const int64_t whole = WholeOf(part.sum);
    PutSigned(out, whole);
    PutSigned(out, static_cast<int64_t>(part.sum - AmountOf(whole)));
  }
}

[[gnu::flatten]] bool ReadCounter(Reader* reader, Actors actors, Boxed<Counter>* counter) {
  *counter = Counter{.base = reader->Fixed64()};
  const auto count = ReadCount(reader, kLeastPartBytes);
  if (!count) return false;
  CounterParts& parts = (*counter)->parts;
  for (size_t i = 0; i < *count; ++i) {
    if (!ReadPart(reader, actors, &parts.emplace_back())) return false;
    if (i > 0 && parts[i - 1].first >= parts[i].first) return false;
  }
  return true;
}

void SkipCounter(Reader* reader, size_t actors) {
  reader->Fixed64();
  for (uint64_t parts = reader->Varint(); parts > 0 && reader->ok(); --parts) {
    if (reader->Varint() == actors) reader->Raw(sizeof(Actor));
    for (int number = 0; number < 4; ++number) reader->Varint();
  }
}

}  // namespace cartwheel
