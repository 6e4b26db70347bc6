// Fuzzes the sandbox. The input is a script, or a library of functions if it begins with its name.
#include <cstdint>
#include <string_view>

#include "tests/fuzz/fuzzed_engine.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  static cartwheel::FuzzedEngine engine;
  const std::string_view code(reinterpret_cast<const char*>(data), size);
  if (code.starts_with("#!lua name")) {
    engine.LoadLibrary(code);
  } else {
    engine.Run(code, "argument");
  }
  return 0;
}
