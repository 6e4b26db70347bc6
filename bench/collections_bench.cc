// Measures commands on one element of a packed collection. GET and SET of a string of the same size
// are the baseline. The names and values of `elements` have 16 bytes.
#include <benchmark/benchmark.h>

#include <string>

#include "storage/collection/collection.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr View kView{.wall_ms = 1000, .flushed_before = 0};

std::string NameOf(int64_t number) { return "name:" + std::to_string(10'000'000'000 + number); }

Events NewEvents(uint64_t first) {
  return {.next = {{0x9e3779b97f4a7c15ULL, 0x018c3f2a1b4d0000ULL}, first},
          .time = 0x018c3f2a1b4d0000ULL + first,
          .operation = first};
}

Object NewObject(ElementKind kind, int64_t elements) {
  Object object;
  Events events = NewEvents(1);
  Collection collection(kind, kView, &object, &events);
  for (int64_t i = 0; i < elements; ++i) {
    if (kind == ElementKind::kSortedSet) {
      collection.PutScore(NameOf(i), static_cast<double>(i * 7919 % elements));
    } else {
      collection.Put(NameOf(i), "value:1234567890");
    }
  }
  return object;
}

std::string BytesOf(const Object& object) {
  std::string bytes;
  EncodeObject(object, &bytes);
  return bytes;
}

Object StringAsLargeAs(const Object& object) {
  Object string;
  Sibling sibling;
  sibling.dot = NewEvents(1).next;
  sibling.bytes = std::string(BytesOf(object).size(), 'v');
  PutInto(&string, {}, sibling);
  return string;
}

void BM_GetString(benchmark::State& state) {
  const std::string bytes = BytesOf(StringAsLargeAs(NewObject(ElementKind::kHash, state.range(0))));
  for (auto _ : state) {
    Object object;
    benchmark::DoNotOptimize(DecodeIntactObject(bytes, &object));
    benchmark::DoNotOptimize(object.Newest(kView));
  }
}
BENCHMARK(BM_GetString)->ArgName("elements")->Arg(1)->Arg(10)->Arg(100)->Arg(1000);

// The decoder checks each element of an object that comes from another node.
void BM_DecodeForeign(benchmark::State& state) {
  const std::string bytes = BytesOf(NewObject(ElementKind::kHash, state.range(0)));
  for (auto _ : state) benchmark::DoNotOptimize(DecodeObject(bytes));
}
BENCHMARK(BM_DecodeForeign)->ArgName("elements")->Arg(1)->Arg(10)->Arg(100)->Arg(1000);

void BM_HashGet(benchmark::State& state) {
  const std::string bytes = BytesOf(NewObject(ElementKind::kHash, state.range(0)));
  const std::string name = NameOf(state.range(0) / 2);
  state.counters["bytes"] = static_cast<double>(bytes.size());
  for (auto _ : state) {
    Object object;
    benchmark::DoNotOptimize(DecodeIntactObject(bytes, &object));
    benchmark::DoNotOptimize(Collection(ElementKind::kHash, kView, &object).Get(name));
  }
}
BENCHMARK(BM_HashGet)->ArgName("elements")->Arg(1)->Arg(10)->Arg(100)->Arg(1000);

// A HSET at the home of the key: it reads the object, and writes it and the delta.
void BM_HashPut(benchmark::State& state) {
  const std::string bytes = BytesOf(NewObject(ElementKind::kHash, state.range(0)));
  const std::string name = NameOf(state.range(0) / 2);
  for (auto _ : state) {
    Object object;
    benchmark::DoNotOptimize(DecodeIntactObject(bytes, &object));
    Events events = NewEvents(10'000'000);
    Collection(ElementKind::kHash, kView, &object, &events).Put(name, "value:0987654321");
    benchmark::DoNotOptimize(VersionHash({1, 2, 3}, object));
    benchmark::DoNotOptimize(BytesOf(object));
    benchmark::DoNotOptimize(BytesOf(events.delta));
  }
}
BENCHMARK(BM_HashPut)->ArgName("elements")->Arg(1)->Arg(10)->Arg(100)->Arg(1000);

// The same HSET at another replica.
void BM_HashMerge(benchmark::State& state) {
  Object object = NewObject(ElementKind::kHash, state.range(0));
  const std::string bytes = BytesOf(object);
  Events events = NewEvents(static_cast<uint64_t>(state.range(0)) + 1);
  Collection(ElementKind::kHash, kView, &object, &events).Put(NameOf(0), "value:0987654321");
  const std::string delta = BytesOf(events.delta);
  state.counters["delta_bytes"] = static_cast<double>(delta.size());
  for (auto _ : state) {
    Object mine;
    Object theirs;
    benchmark::DoNotOptimize(DecodeIntactObject(bytes, &mine));
    benchmark::DoNotOptimize(DecodeObject(delta, &theirs));
    MergeInto(&mine, std::move(theirs));
    benchmark::DoNotOptimize(VersionHash({1, 2, 3}, mine));
    benchmark::DoNotOptimize(BytesOf(mine));
  }
}
BENCHMARK(BM_HashMerge)->ArgName("elements")->Arg(1)->Arg(10)->Arg(100)->Arg(1000);

// ZRANGE of ten by rank: the order by score is derived first.
void BM_RangeByScore(benchmark::State& state) {
  const std::string bytes = BytesOf(NewObject(ElementKind::kSortedSet, state.range(0)));
  for (auto _ : state) {
    Object object;
    benchmark::DoNotOptimize(DecodeIntactObject(bytes, &object));
    Collection set(ElementKind::kSortedSet, kView, &object);
    auto at = set.AtRank(static_cast<size_t>(state.range(0)) / 2, Collection::Order::kScore);
    for (int i = 0; i < 10 && !at.AtEnd(); ++i, at.Next()) benchmark::DoNotOptimize(at.score());
  }
}
BENCHMARK(BM_RangeByScore)->ArgName("elements")->Arg(10)->Arg(100)->Arg(1000);

}  // namespace
}  // namespace cartwheel

BENCHMARK_MAIN();
