#include "server/scripts/function_catalog.h"

#include <fmt/format.h>

#include <utility>

#include "base/text.h"
#include "commands/scripting/script_engine.h"
#include "io/log/log.h"

namespace cartwheel {

void FunctionCatalog::Take(Texts&& texts, const Now& now, ScriptEngine* engine) {
  fresh_until_ms_ = now.mono_ms() + kFreshForMs;
  engine->DropLibraries([&](const FunctionLibrary& library) {
    const auto found = texts.find(library.name);
    return found == texts.end() || found->second != library.text;
  });
  // A peer may have stored a library before this node heard that the level has risen.
  if (std::exchange(level_, engine->level()) == engine->level() && texts == texts_) return;
  texts_ = std::move(texts);
  by_function_.clear();
  load_failure_.clear();
  for (const auto& [name, text] : texts_) {
    const auto library = engine->LoadLibrary(text);
    if (!library) {
      // Another release has stored it, with another Lua.
      load_failure_ =
          fmt::format("the stored library '{}' does not load: {}", name, library.error().message);
      LogText(LogLevel::kWarning, load_failure_ + "; mend it with FUNCTION LOAD REPLACE");
      continue;
    }
    // Two sides of a network partition may each define the same name. The first library wins.
    for (const auto& function : (*library)->functions) {
      by_function_.emplace(LowerCase(function.name), &text);
    }
  }
}

const std::string* FunctionCatalog::LibraryOf(std::string_view function) const {
  const auto found = by_function_.find(LowerCase(function));
  return found == by_function_.end() ? nullptr : found->second;
}

std::string FunctionCatalog::NotFoundError() const {
  return "ERR Function not found" + (load_failure_.empty() ? "" : "; " + load_failure_);
}

}  // namespace cartwheel
