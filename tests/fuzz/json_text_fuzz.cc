// Fuzzes the JSON of clients. Compact JSON must be valid, and must stay as it is.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "commands/json/text/compact.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const auto text = cartwheel::ParseJson({reinterpret_cast<const char*>(data), size}, nullptr);
  if (!text) return 0;
  const auto again = cartwheel::ParseJson(text->json, nullptr);
  CHECK(again && again->json == text->json && again->depth <= text->depth);
  return 0;
}
