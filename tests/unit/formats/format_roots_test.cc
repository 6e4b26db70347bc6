// The elements of JSON documents and Bloom filters, which level 3 adds, and the buffers of level 4.
#include <gtest/gtest.h>

#include <string>

#include "tests/unit/formats/frozen_values.h"
#include "tests/unit/formats/samples.h"

namespace cartwheel::frozen {
namespace {

TEST(FormatOfRootedKinds, StaysAsFrozen) {
  Samples samples(3, "rooted_kinds");
  const auto check = [&samples](const char* name, const Copy& copy, const CommandWords& read,
                                std::string_view reply) {
    std::string written;
    EncodeObject(copy.object, &written);
    samples.Check(name, written, [&](const std::string& bytes) {
      Copy decoded;
      return DecodeObject(bytes, &decoded.object) && decoded.Run(read) == reply;
    });
  };
  check("document",
        After({{"json.set", "k", "$", R"({"a":1,"b":1,"c":[1,2]})"},
               {"json.del", "k", "$.a"},
               {"json.numincrby", "k", "$.b", "2"},
               {"json.arrpop", "k", "$.c", "0"},
               {"json.arrappend", "k", "$.c", "{}"}}),
        {"json.get", "k"}, "$18\r\n{\"b\":3,\"c\":[2,{}]}\r\n");
  check("filter", After({{"bf.reserve", "k", "0.001", "1"}, {"bf.madd", "k", "a", "b"}}),
        {"bf.mexists", "k", "a", "b", "c"}, "*3\r\n:1\r\n:1\r\n:0\r\n");
  samples.Check("key_types", BytesOfNumbers({static_cast<uint64_t>(KeyType::kJson),
                                             static_cast<uint64_t>(KeyType::kBloom)}));
}

// Each filter has a top buffer, and one below it. Only the larger one has a height between.
TEST(FormatOfBloomBuffers, StaysAsFrozen) {
  Samples samples(4, "bloom_buffers");
  for (const auto& [name, capacity] : {std::pair("upper", "2200"), {"lowest", "1000"}}) {
    const Copy copy = After({{"bf.reserve", "k", "1e-6", capacity},
                             {"bf.madd", "k", "a", "b", "c", "d"},
                             {"bf.add", "k", "e"}});
    std::string written;
    EncodeObject(copy.object, &written);
    samples.Check(name, written, [](const std::string& bytes) {
      Copy decoded;
      return DecodeObject(bytes, &decoded.object) &&
             decoded.Run({"bf.mexists", "k", "a", "d", "e", "f"}) ==
                 "*4\r\n:1\r\n:1\r\n:1\r\n:0\r\n";
    });
  }
}

}  // namespace
}  // namespace cartwheel::frozen
