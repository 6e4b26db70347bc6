#include "values/rdb/cbor.h"

#include <gtest/gtest.h>

#include <string>

namespace cartwheel {
namespace {

std::string JsonOfHex(const std::string& hex) {
  std::string cbor;
  for (size_t at = 0; at < hex.size(); at += 2) {
    cbor.push_back(static_cast<char>(std::stoi(hex.substr(at, 2), nullptr, 16)));
  }
  return JsonOfCbor(cbor, 1000, nullptr).value_or("refused");
}

TEST(CborTest, ScalarsAndContainersBecomeCompactJson) {
  EXPECT_EQ(JsonOfHex("a2616283f4f5f6610aa0"), R"({"b":[false,true,null],"\n":{}})");
  EXPECT_EQ(JsonOfHex("831bffffffffffffffff3b7fffffffffffffff190100"),
            "[18446744073709551615,-9223372036854775808,256]");
  EXPECT_EQ(JsonOfHex("85f9c200f90001f97c00fa3fc00000fb3fb999999999999a"),
            "[-3.0,5.960464477539063e-8,null,1.5,0.1]");
}

TEST(CborTest, PackedArraysAreLittleEndian) {
  EXPECT_EQ(JsonOfHex("84d84042ff01d84842ff01d845420001d84d42feff"), "[[255,1],[-1,1],[256],[-2]]");
  EXPECT_EQ(JsonOfHex("82d84644ffffffffd84f48fdffffffffffffff"), "[[4294967295],[-3]]");
  EXPECT_EQ(JsonOfHex("84d85442003ed855440000c03fd85648000000000000f83fda0001000042c03f"),
            "[[1.5],[1.5],[1.5],[1.5]]");
}

TEST(CborTest, PackedFloatsHaveTheDigitsOfTheirWidth) {
  EXPECT_EQ(JsonOfHex("d855509a99993ecdccccbd000000800000807f"), "[0.3,-0.1,-0.0,null]");
  EXPECT_EQ(JsonOfHex("d8544ecd34662e9ab94842ff7b01000030"),
            "[0.3,0.1,-0.7,3.14,65504.0,6e-8,0.125]");
  EXPECT_EQ(JsonOfHex("da00010000489a3ecd3d333f8047"), "[0.3,0.1,0.7,65536.0]");
  // Redis writes a lone double in fewer bytes if that loses nothing.
  EXPECT_EQ(JsonOfHex("f934cd"), "0.300048828125");
}

TEST(CborTest, DamageDepthAndSizeAreRefused) {
  for (const char* hex : {"", "0000", "9bffffffffffffffff", "7bffffffffffffffff", "9fff", "a10101",
                          "4100", "d84541ff", "d841420001", "3b8000000000000000", "f7"}) {
    EXPECT_EQ(JsonOfHex(hex), "refused") << hex;
  }
  EXPECT_TRUE(JsonOfCbor(std::string(128, '\x81') + '\1', 1000, nullptr));
  EXPECT_FALSE(JsonOfCbor(std::string(129, '\x81') + '\1', 1000, nullptr));
  EXPECT_EQ(JsonOfCbor("\x83\xf4\xf4\xf4", 10, nullptr).error().code, ErrorCode::kTooMany);
}

}  // namespace
}  // namespace cartwheel
