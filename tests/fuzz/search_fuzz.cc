// Fuzzes FT.CREATE's and FT.SEARCH's words, one on each line. The input is also a document's text.
// An error is one line, and an index finds what the test of single documents finds.
#include <cstdint>
#include <string>

#include "search/definition.h"
#include "tests/unit/search/indexed_keys.h"
#include "tests/unit/search/reference.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using cartwheel::IndexedKeys;
  namespace reference = cartwheel::search_reference;
  const std::string input(reinterpret_cast<const char*>(data), size);
  const auto words = cartwheel::SplitAt(input, "\n");
  const auto is_line = [](const std::string& text) {
    return text.find_first_of("\r\n") == std::string::npos;
  };
  if (const auto decoded = cartwheel::DecodeIndexDefinition(input); !decoded)
    CHECK(is_line(decoded.error()));
  const auto own = cartwheel::ParseIndexDefinition(words);
  CHECK(own ? cartwheel::DecodeIndexDefinition((*own)->stored).value()->hash == (*own)->hash
            : is_line(own.error()));

  IndexedKeys keys(own ? words : IndexedKeys::Views(reference::Definition("i", "", size % 2 == 0)));
  cartwheel::Random random(size);
  for (const char* key : {"a", "b", "c"})
    keys.Run(reference::RandomDocument(&random).Command(key, keys.index.definition()->on_json));
  keys.Run({"hset", "d", "t", input, "g", input});
  CHECK(is_line(keys.Search(own ? IndexedKeys::Strings{"cats|-run"}
                                : IndexedKeys::Strings(words.begin(), words.end()))
                    .error));
  return 0;
}
