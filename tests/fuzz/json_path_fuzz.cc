// Fuzzes JSON paths. A read gives an error or valid JSON.
#include <cstdint>
#include <string>

#include "commands/json/text/compact.h"
#include "tests/unit/commands/json/json_side.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cartwheel::JsonSide side;
  side.Run({"json.set", "k", "$", R"({"a":[1,2.5,{"a":"x\n","b":null}],"b":{"a":[true,"("]}})"});
  side.Run({"json.arrinsert", "k", "a", "1", "[]"});
  const std::string json = side.Get({reinterpret_cast<const char*>(data), size});
  CHECK(json.starts_with("-ERR") || cartwheel::ParseJson(json, nullptr));
  return 0;
}
