// RedisDirectives: the names in the files of Redis and Valkey that are no options of Cartwheel.
// Each is another name of an option, is ignored, or is refused. A directive that protects something
// is ignored only with the value that turns the protection off. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "server/options/options.h"

namespace cartwheel {

struct Treatment {
  enum class Kind : uint8_t {
    kTuning,   // ignored; one line of the log names all of these
    kIgnored,  // ignored, with a line of its own
    kRefused,
  };
  Kind kind = Kind::kTuning;
  std::string_view why = {};  // with the way out
};

// These take a name in lower case.
// The row of an option, by its own name or by that of Redis. nullptr: unknown.
const OptionRow* FindOptionOrAlias(std::string_view name);
// Nothing if the name is unknown.
std::optional<Treatment> TreatmentOf(std::string_view name, std::span<const std::string> words);
// The known name that the writer may have meant. Empty if none is near.
std::string_view NearestName(std::string_view name);

}  // namespace cartwheel
