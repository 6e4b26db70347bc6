// Fuzzes the library cmsgpack of scripts. The input is MessagePack.
#include <cstdint>
#include <string_view>

#include "tests/fuzz/fuzzed_engine.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static cartwheel::FuzzedEngine engine;
  engine.Run(
      "pcall(cmsgpack.unpack_one, ARGV[1], #ARGV[1] % 5); "
      "pcall(cmsgpack.unpack_limit, ARGV[1], #ARGV[1] % 3, #ARGV[1] % 7); "
      "return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))",
      {reinterpret_cast<const char*>(data), size});
  return 0;
}
