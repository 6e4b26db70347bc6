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

bool HasJsonGrammar(std::string_view text) {
  constexpr unsigned kFlags =
      rapidjson::kParseValidateEncodingFlag | rapidjson::kParseNumbersAsStringsFlag;
  rapidjson::MemoryStream stream(text.data(), text.size());
  DepthGuard guard;
  // RapidJSON takes a NUL for the end.
  return !rapidjson::Reader().Parse<kFlags>(stream, guard).IsError() &&
         stream.Tell() == text.size();
}

}  // namespace cartwheel
