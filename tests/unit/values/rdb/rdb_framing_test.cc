#include "values/rdb/rdb_framing.h"

#include <gtest/gtest.h>

#include <string>

#include "base/coding.h"
#include "values/rdb/crc64.h"

namespace cartwheel {
namespace {

TEST(RdbFraming, TheChecksumHoldsForEachSignature) {
  for (const std::string_view signature :
       {kFirstSignature, SignatureForDeadlines(RdbFamily::kRedis),
        SignatureForDeadlines(RdbFamily::kValkey)}) {
    for (const size_t size : {0, 1, 255, 70'001}) {
      RdbFraming framing;
      std::string file = framing.Begin("0.2.0", 1'700'000'000'000);
      const std::string entries(size, 'e');
      framing.Add(entries);
      file += entries;
      file += framing.End(signature);
      file.replace(0, signature.size(), signature);
      const size_t summed = file.size() - sizeof(uint64_t);
      EXPECT_EQ(GetFixed64(file.data() + summed), Crc64(file.substr(0, summed))) << size;
    }
  }
}

}  // namespace
}  // namespace cartwheel
