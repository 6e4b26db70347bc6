// Replaces commands/json/text/grammar.cc in the portable programs: Debian has no static simdjson.
#include "commands/json/text/grammar.h"
#include "commands/json/text/refusal.h"

namespace cartwheel {

// Like simdjson it spends no work, so a command pauses at the same places in both builds.
bool HasJsonGrammar(std::string_view text) { return WhyNoJson(text, nullptr).empty(); }

}  // namespace cartwheel
