// FunctionLibrary: a library of functions, as FUNCTION LOAD brings it. Its text begins with
// "#!lua name=LIBRARY". It runs once, and registers its functions.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace cartwheel {

// What the libraries of a ring may have together. Each node reads them all once a second while it
// calls functions, and before each change.
inline constexpr size_t kMostLibraries = 10'000;

struct FunctionLibrary {
  struct Function {
    std::string name;
    std::optional<std::string> description;
    std::vector<std::string> flags;
    int place = 0;  // in the registry of the ScriptEngine

    bool only_reads() const;
    bool allows_oom() const;
    // Whether a full node refuses to begin the function.
    bool needs_room() const { return !only_reads() && !allows_oom(); }
  };

  std::string name;
  std::string sha;  // of `text`
  std::string text;
  std::vector<Function> functions;
  std::map<std::string, size_t, std::less<>> by_name;  // places in `functions`, by lowercase name
  mutable bool is_idle = false;                        // for ScriptEngine::DropIdleLibraries

  // Function names are case-insensitive.
  const Function* Find(std::string_view function) const;
};

// How FCALL names a function on its way to the keys' home: "sha:function". A home that does not
// know the library is asked again with "sha:function:text".
struct CalledFunction {
  explicit CalledFunction(std::string_view word);
  static std::string Encode(const FunctionLibrary& library, std::string_view function,
                            bool with_text);

  std::string_view sha;
  std::string_view name;
  std::string_view text;
};

// Splits the text at the separator, and omits empty parts.
std::vector<std::string_view> WordsIn(std::string_view text, char separator);

// Reads the first line. Leaves the rest in *text, with the end of that line. The error is a line
// for the client.
Result<std::string> ReadLibraryName(std::string_view* text);
// Whether a library or a function may have this name.
bool IsFunctionName(std::string_view name);
inline constexpr std::string_view kBadFunctionName =
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least "
    "one "
    "character long";

}  // namespace cartwheel
