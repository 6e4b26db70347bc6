// Fuzzes the JSON of clients. Compact JSON must be valid, and must stay as it is.
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "commands/json/text/compact.h"
#include "commands/json/text/pieces.h"
#include "commands/json/text/refusal.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const auto text = cartwheel::ParseJson(input, nullptr);
  if (cartwheel::CheckJsonInPieces(input, nullptr, size % 8)) {
    CHECK(cartwheel::CheckJsonInPieces(input, nullptr));
  } else {
    CHECK(!text);
  }
  // So the portable programs, which ask only WhyNoJson, accept the same texts.
  CHECK(cartwheel::WhyNoJson(input, nullptr).empty() == text.has_value());
  if (!text) return 0;
  const auto again = cartwheel::ParseJson(text->json, nullptr);
  CHECK(again && again->json == text->json && again->depth <= text->depth);
  return 0;
}
