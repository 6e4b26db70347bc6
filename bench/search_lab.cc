// Measures one search index without a server, in CPU time.
//
//   search_lab                     queries among 100,000 and 1,000,000 documents, writes, memory
//   search_lab COUNT DIMENSIONS    the ten nearest vectors: a bare loop, and then the index
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstring>
#include <ctime>
#include <string>
#include <vector>

#include "base/feature.h"
#include "base/random.h"
#include "base/text.h"
#include "search/index_search.h"
#include "storage/collection/collection.h"

namespace cartwheel {
namespace {

constexpr uint64_t kSliceWork = 1'000'000;

// The least of several runs, in microseconds.
double TimeUs(int runs, absl::FunctionRef<void()> work) {
  double least = INFINITY;
  for (int run = 0; run < runs; ++run) {
    const std::clock_t begin = std::clock();
    work();
    least = std::min(least, static_cast<double>(std::clock() - begin) * 1e6 / CLOCKS_PER_SEC);
  }
  return least;
}

struct LabHash {
  LabHash(uint64_t number, const std::vector<std::string>& pairs)
      : key(fmt::format("doc:{}", number)) {
    Events events{.next = {{1, 1}, 1}, .time = 1 << 20, .operation = 1};
    Collection hash(ElementKind::kHash, {}, &object, &events);
    for (size_t i = 0; i < pairs.size(); i += 2) hash.Put(pairs[i], pairs[i + 1]);
  }

  std::string key;
  Object object;
};

struct LabIndex {
  explicit LabIndex(std::string_view line)
      : index(ParseIndexDefinition(SplitAt(line, " ")).value()) {}

  void Put(const LabHash& hash) {
    ReadSearchDocument(*index.definition(), hash.object, {}, &document);
    CHECK(document.state == DocumentState::kIndexable);
    index.Put(PositionIn(0, 0, hash.key), hash.key, document);
  }
  // Returns the microseconds for each.
  double PutMany(uint64_t count, absl::FunctionRef<LabHash()> make) {
    constexpr uint64_t kBatch = 50;
    double sum_us = 0;
    for (uint64_t done = 0; done < count; done += kBatch) {
      std::vector<LabHash> batch;
      while (batch.size() < kBatch) batch.push_back(make());
      sum_us += Step([&] {
        for (const LabHash& hash : batch) Put(hash);
      });
    }
    return sum_us / static_cast<double>(count);
  }
  double Step(absl::FunctionRef<void()> work) {
    const double us = TimeUs(1, work);
    longest_us = std::max(longest_us, us);
    return us;
  }
  void FindTen(const std::vector<std::string_view>& words) {
    IndexSearch search(&index, ParseSearchRequest(index.definition(), words).value(), 10);
    while (!search.Step(kSliceWork, [](const IndexedKey&) { return true; })) {
    }
    CHECK(search.TakeHits().size() == 10);
  }

  SearchIndex index;
  SearchDocument document;
  double longest_us = 0;
};

// The ten documents of a group lie far apart in memory.
void MeasureQueries(uint64_t count) {
  LabIndex lab("i SCHEMA g TAG n NUMERIC t TEXT p GEO");
  const uint64_t groups = count / 10;
  const auto place = [](uint64_t group) {
    return fmt::format("{}e-1,{}e-1", group % 1000, group / 1000);
  };
  uint64_t made = 0;
  const double put_us = lab.PutMany(count, [&] {
    const uint64_t group = ++made % groups;
    const std::string name = std::to_string(group);
    return LabHash(made, {"g", name, "n", name, "t", "common w" + name + "x1", "p", place(group)});
  });
  fmt::print("{} documents: {:.2f} us and {} bytes each\n", count, put_us,
             lab.index.bytes() / count);
  fmt::print("  {:20} {:.0f} us\n", "the first prefix", TimeUs(1, [&] { lab.FindTen({"w7x*"}); }));
  Random random(1);
  for (const char* form :
       {"@g:{{{0}}}", "common @g:{{{0}}}", "@n:[{0} {0}]", "w{0}x*", "@p:[{1} 1 km]"}) {
    constexpr int kQueries = 2000;
    const double us = TimeUs(5, [&] {
      for (int i = 0; i < kQueries; ++i) {
        const uint64_t group = random.Below(groups);
        lab.FindTen({fmt::format(fmt::runtime(form), group, place(group))});
      }
    });
    fmt::print("  {:20} {:.1f} us\n", fmt::format(fmt::runtime(form), 7, "1,2"), us / kQueries);
  }
  fmt::print("  {:20} {:.0f} us\n", "*", TimeUs(2, [&] { lab.FindTen({"*"}); }));
  const double build_us = std::exchange(lab.longest_us, 0);
  for (bool done = false; !done;) lab.Step([&] { done = lab.index.Dismantle(kSliceWork); });
  fmt::print("  the longest step of building: {:.0f} us, of dropping: {:.0f} us\n", build_us,
             lab.longest_us);
}

void MeasureWrites() {
  constexpr uint64_t kKeys = 100'000;
  LabIndex lab("i SCHEMA g TAG n NUMERIC t TEXT");
  Random random(1);
  const auto text = [&](int words, uint64_t vocabulary) {
    std::string all;
    for (int i = 0; i < words; ++i) all += fmt::format("a{}word ", random.Below(vocabulary));
    return all;
  };
  const auto number = [&] { return fmt::format("{}", kKeys + random.Below(kKeys)); };
  for (const bool is_rare : {false, true}) {
    const auto make = [&] {
      return LabHash(random.Below(kKeys),
                     {"g", is_rare ? number() : text(1, 100), "n", number(), "t",
                      is_rare ? "steel wheel model" + number() : text(3, 1000)});
    };
    lab.PutMany(3 * kKeys, make);
    fmt::print("replacing a tag, a number and three words, with {} terms: {:.2f} us\n",
               is_rare ? "rare" : "common", lab.PutMany(kKeys, make));
  }
  const LabHash largest(0, {"t", text(10'000, UINT32_MAX)});
  fmt::print("a document of 10,000 new words: {:.0f} us\n", TimeUs(1, [&] { lab.Put(largest); }));
}

#if defined(__x86_64__)
[[gnu::target("avx2")]]  // so this measurement needs a processor with AVX2
#endif
float GreatestProduct(const std::vector<float>& all, size_t dimensions) {
  using Floats = float __attribute__((vector_size(32), aligned(4)));
  const auto* query = reinterpret_cast<const Floats*>(all.data());
  float greatest = 0;
  for (size_t at = 0; at < all.size(); at += dimensions) {
    const auto* row = reinterpret_cast<const Floats*>(&all[at]);
    Floats sums[4] = {};
    for (size_t i = 0; i < dimensions / 8; i += 4) {
#pragma GCC unroll 4
      for (size_t j = 0; j < 4; ++j) sums[j] += query[i + j] * row[i + j];
    }
    const Floats sum = sums[0] + sums[1] + sums[2] + sums[3];
    greatest =
        std::max(greatest, sum[0] + sum[1] + sum[2] + sum[3] + sum[4] + sum[5] + sum[6] + sum[7]);
  }
  return greatest;
}

void MeasureVectors(size_t count, size_t dimensions) {
  Random random(1);
  std::vector<float> all(count * dimensions);
  for (float& number : all) number = static_cast<float>(random.Below(2000)) - 999.5F;
  const auto bytes = [&](size_t i) {
    return std::string(reinterpret_cast<const char*>(&all[i * dimensions]),
                       dimensions * sizeof(float));
  };
  LabIndex lab(fmt::format("i SCHEMA v VECTOR FLAT 6 TYPE FLOAT32 DIM {} DISTANCE_METRIC COSINE",
                           dimensions));
  for (size_t i = 0; i < count; ++i) lab.Put(LabHash(i, {"v", bytes(i)}));
  const double bare_us = TimeUs(10, [&] { CHECK(GreatestProduct(all, dimensions) > 0); });
  const double index_us = TimeUs(10, [&] {
    lab.FindTen({"*=>[KNN 10 @v $v]", "PARAMS", "2", "v", bytes(0)});
  });
  fmt::print("{:.2f} ms for a bare loop, {:.2f} ms for the index; {} bytes for each document\n",
             bare_us / 1000, index_us / 1000, lab.index.bytes() / count);
}

}  // namespace
}  // namespace cartwheel

int main(int argc, char** argv) {
  if (argc == 1) {
    cartwheel::MeasureWrites();
    cartwheel::MeasureQueries(100'000);
    cartwheel::MeasureQueries(1'000'000);
    return 0;
  }
  const uint64_t count = cartwheel::ParseUnsigned(argv[1]).value_or(0);
  const uint64_t dimensions = argc == 3 ? cartwheel::ParseUnsigned(argv[2]).value_or(0) : 0;
  if (count < 10 || dimensions == 0 || dimensions > 32768 || dimensions % 32 != 0) {
    fmt::print(stderr,
               "usage: search_lab [COUNT DIMENSIONS], with 10 or more, and a multiple of 32\n");
    return 2;
  }
  cartwheel::MeasureVectors(count, dimensions);
}
