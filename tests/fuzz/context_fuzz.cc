// Feeds arbitrary bytes to the decoders of contexts and of clients' tokens. Accepted bytes must
// equal the encoder's output.
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/check.h"
#include "storage/context_token.h"
#include "storage/object.h"

using namespace cartwheel;

namespace {

constexpr ContextKey kSecret{};

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  const Position key = PositionOf(0, "key", Partitioner::kSlot);

  const auto decoded = DecodeContext(input);
  if (decoded) {
    std::string bytes;
    EncodeContext(*decoded, &bytes);
    CHECK(bytes == input);
    for (const auto& entry : decoded->vector()) {
      CHECK(decoded->Contains({entry.actor, entry.counter}));
      CHECK(decoded->HighestCounter(entry.actor) >= entry.counter);
    }
    for (const DotRun& run : decoded->cloud()) {
      CHECK(decoded->ContainsRun(run) && !decoded->Contains({run.actor, run.first - 1}));
      CHECK(decoded->HighestCounter(run.actor) >= run.last);
    }
    CausalContext joined = *decoded;
    joined.Join(*decoded);
    CHECK(joined == *decoded && decoded->Covers(*decoded));
    const auto from_token = DecodeToken(kSecret, key, EncodeToken(kSecret, key, *decoded));
    CHECK(from_token.has_value() && *from_token == *decoded);
  }

  const auto token = DecodeToken(kSecret, key, input);
  CHECK(!token.has_value() || EncodeToken(kSecret, key, *token) == input);
  return 0;
}
