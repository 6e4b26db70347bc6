// FunctionCatalog: the libraries of functions that the ring has, as this node saw them last.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace cartwheel {

class ScriptEngine;

class FunctionCatalog {
 public:
  using Texts = std::map<std::string, std::string, std::less<>>;  // by the name of the library

  // This node sees another node's change after this time at the latest.
  static constexpr int64_t kFreshForMs = 1000;

  bool IsFresh(const Now& now) const { return now.mono_ms() < fresh_until_ms_; }
  // Also frees the libraries in the engine that the ring no longer has.
  void Take(Texts&& texts, const Now& now, ScriptEngine* engine);

  size_t library_count() const { return texts_.size(); }
  size_t function_count() const { return by_function_.size(); }
  // The text of the library with this function; nullptr if there is none.
  const std::string* LibraryOf(std::string_view function) const;
  // The error for a function that no library has. It names a stored library that does not load.
  std::string NotFoundError() const;

 private:
  int64_t fresh_until_ms_ = 0;
  uint32_t level_ = 0;  // at which the texts were loaded
  Texts texts_;
  std::map<std::string, const std::string*> by_function_;  // by lowercase name
  std::string load_failure_;                               // of one library, or empty
};

}  // namespace cartwheel
