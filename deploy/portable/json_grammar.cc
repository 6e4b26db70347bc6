// Replaces commands/json/text/grammar.cc in the portable programs: Debian has no static simdjson.
#include <rapidjson/memorystream.h>
#include <rapidjson/reader.h>

#include "commands/json/text/grammar.h"

namespace cartwheel {
namespace {

struct DepthGuard : rapidjson::BaseReaderHandler<rapidjson::UTF8<>, DepthGuard> {
  size_t depth = 0;

  bool StartObject() { return ++depth <= kMostJsonDepth; }
  bool StartArray() { return StartObject(); }
  bool EndObject(rapidjson::SizeType /*count*/) { return depth-- > 0; }
  bool EndArray(rapidjson::SizeType count) { return EndObject(count); }
};

}  // namespace

JsonFault CheckJsonGrammar(std::string_view text) {
  constexpr unsigned kFlags =
      rapidjson::kParseValidateEncodingFlag | rapidjson::kParseNumbersAsStringsFlag;
  rapidjson::MemoryStream stream(text.data(), text.size());
  DepthGuard guard;
  switch (rapidjson::Reader().Parse<kFlags>(stream, guard).Code()) {
    // RapidJSON takes a NUL for the end.
    case rapidjson::kParseErrorNone:
      return stream.Tell() == text.size() ? JsonFault::kNone : JsonFault::kSyntax;
    case rapidjson::kParseErrorStringInvalidEncoding: return JsonFault::kUtf8;
    case rapidjson::kParseErrorStringUnicodeEscapeInvalidHex:
    case rapidjson::kParseErrorStringUnicodeSurrogateInvalid:
    case rapidjson::kParseErrorStringEscapeInvalid:
    case rapidjson::kParseErrorStringMissQuotationMark: return JsonFault::kString;
    case rapidjson::kParseErrorNumberTooBig:
    case rapidjson::kParseErrorNumberMissFraction:
    case rapidjson::kParseErrorNumberMissExponent: return JsonFault::kNumber;
    case rapidjson::kParseErrorTermination: return JsonFault::kDepth;
    default: return JsonFault::kSyntax;
  }
}

}  // namespace cartwheel
