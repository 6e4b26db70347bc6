#include "commands/json/text/grammar.h"

#include <simdjson.h>

namespace cartwheel {

JsonFault CheckJsonGrammar(std::string_view text) {
  simdjson::dom::parser parser;
  simdjson::error_code error = parser.allocate(text.size(), kMostJsonDepth + 1);
  if (error == simdjson::SUCCESS) error = parser.parse(text.data(), text.size()).error();
  switch (error) {
    case simdjson::SUCCESS: return JsonFault::kNone;
    case simdjson::UTF8_ERROR: return JsonFault::kUtf8;
    case simdjson::STRING_ERROR:
    case simdjson::UNESCAPED_CHARS:
    case simdjson::UNCLOSED_STRING: return JsonFault::kString;
    case simdjson::NUMBER_ERROR: return JsonFault::kNumber;
    case simdjson::DEPTH_ERROR: return JsonFault::kDepth;
    case simdjson::MEMALLOC: return JsonFault::kMemory;
    default: return JsonFault::kSyntax;
  }
}

}  // namespace cartwheel
