#include "commands/json/text/grammar.h"

#include <simdjson.h>

namespace cartwheel {

bool HasJsonGrammar(std::string_view text) {
  simdjson::dom::parser parser;
  return parser.allocate(text.size(), kMostJsonDepth + 1) == simdjson::SUCCESS &&
         parser.parse(text.data(), text.size()).error() == simdjson::SUCCESS;
}

}  // namespace cartwheel
