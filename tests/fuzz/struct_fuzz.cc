// Fuzzes the library struct of scripts. The input is a format, a zero, and data.
#include <cstdint>
#include <string_view>

#include "tests/fuzz/fuzzed_engine.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static cartwheel::FuzzedEngine engine;
  engine.Run(
      "local format, text = ARGV[1]:match('^(%Z*)%z(.*)$'); "
      "pcall(struct.size, format); "
      "pcall(struct.unpack, format, text, #format - 2); "
      "return struct.pack(format, struct.unpack(format, text))",
      {reinterpret_cast<const char*>(data), size});
  return 0;
}
