// Feeds arbitrary bytes to the decoder of copies, which peers send. Accepted bytes must equal the
// encoder's output.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/check.h"
#include "storage/sibling_copy.h"

using namespace cartwheel;

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  if (const auto copies = DecodeCopies(input)) CHECK(EncodeCopies(*copies).Flatten() == input);
  return 0;
}
