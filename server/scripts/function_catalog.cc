#include "server/scripts/function_catalog.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "commands/scripting/script_engine.h"
#include "io/log/log.h"

namespace cartwheel {

void FunctionCatalog::NoteRead(const Now& asked) {
  read_us_ = asked.mono_us > changed_us_ ? asked.mono_us : -kLeaseUs;
  is_renewing_ = false;
}

int64_t FunctionCatalog::KnownSinceUs(uint64_t version, int64_t now_us) {
  if (std::exchange(known_version_, version) != version) known_since_us_ = now_us;
  return known_since_us_;
}

void FunctionCatalog::Take(Texts&& texts, const Now& asked, ScriptEngine* engine) {
  NoteRead(asked);
  mark_.reset();
  const auto is_same = [](const auto& taken, const auto& own) {
    return taken.first == own.first && taken.second == own.second.text;
  };
  if (engine->library_count() <= libraries_.size() &&
      std::ranges::equal(texts, libraries_, is_same)) {
    return;
  }
  engine->DropLibraries([&](const FunctionLibrary& library) {
    const auto found = texts.find(library.name);
    return found == texts.end() || found->second != library.text;
  });
  Changes changes;
  for (const auto& [name, library] : libraries_) {
    if (!texts.contains(name)) changes.emplace(name, std::nullopt);
  }
  for (auto& [name, text] : texts) {
    const std::string* const own = TextOf(name);
    if (own == nullptr || *own != text) changes.emplace(name, std::move(text));
  }
  Apply(std::move(changes), engine);
}

const FunctionCatalog::Mark* FunctionCatalog::MarkFor(const ScriptEngine& engine) const {
  // Take frees the libraries that a refused change has left in the engine.
  const bool fits = engine.library_count() <= libraries_.size();
  return mark_ && fits ? &*mark_ : nullptr;
}

void FunctionCatalog::TakeMarked(Changes&& marked, const Now& asked, ScriptEngine* engine) {
  NoteRead(asked);
  std::erase_if(marked, [this](const auto& change) {
    const std::string* const own = TextOf(change.first);
    return own == nullptr ? !change.second : change.second == *own;
  });
  Apply(std::move(marked), engine);
}

void FunctionCatalog::Apply(Changes&& changes, ScriptEngine* engine) {
  if (changes.empty()) return;
  for (const auto& [name, text] : changes) {
    if (mark_ && !mark_->names.contains(name)) mark_.reset();
  }
  // The change may free the memory that another library has lacked.
  for (const auto& [name, failure] : load_failures_) changes.try_emplace(name, *TextOf(name));
  for (const auto& [name, text] : changes) {
    Remove(name);
    if (!text) engine->DropLibrary(name);
  }
  for (auto& [name, text] : changes) {
    if (text) Add(name, *std::move(text), engine);
  }
}

void FunctionCatalog::Add(const std::string& name, std::string text, ScriptEngine* engine) {
  text_bytes_ += text.size();
  Library& own = libraries_[name] = Library{std::move(text)};
  const auto library = engine->LoadLibrary(own.text);
  if (!library) {
    // Another release has stored it, with another Lua.
    const std::string& failure = load_failures_[name] =
        fmt::format("the stored library '{}' does not load: {}", name, library.error().message);
    return LogText(LogLevel::kWarning, failure + "; mend it with FUNCTION LOAD REPLACE");
  }
  own.sha = (*library)->sha;
  for (const auto& [function, place] : (*library)->by_name) {
    own.functions.push_back(function);
    by_function_[function].insert(name);
  }
}

void FunctionCatalog::Remove(const std::string& name) {
  const auto found = libraries_.find(name);
  if (found == libraries_.end()) return;
  for (const std::string& function : found->second.functions) {
    std::set<std::string>& names = by_function_[function];
    names.erase(name);
    if (names.empty()) by_function_.erase(function);
  }
  text_bytes_ -= found->second.text.size();
  load_failures_.erase(name);
  libraries_.erase(found);
}

const std::string* FunctionCatalog::TextOf(std::string_view library) const {
  const auto found = libraries_.find(library);
  return found == libraries_.end() ? nullptr : &found->second.text;
}

const FunctionCatalog::Library* FunctionCatalog::Find(std::string_view function) const {
  const auto found = by_function_.find(LowerCase(function));
  return found == by_function_.end() ? nullptr : &libraries_.at(*found->second.begin());
}

const std::string* FunctionCatalog::LibraryOf(std::string_view function) const {
  const Library* const own = Find(function);
  return own == nullptr ? nullptr : &own->text;
}

Result<const FunctionLibrary*> FunctionCatalog::Load(std::string_view function,
                                                     ScriptEngine* engine) const {
  const Library* const own = Find(function);
  if (own == nullptr) return nullptr;
  if (const FunctionLibrary* const known = engine->FindLibrary(own->sha)) return known;
  return engine->LoadLibrary(own->text);
}

bool FunctionCatalog::KeepsFunction(std::string_view function, const Changes& changes) const {
  const auto found = by_function_.find(LowerCase(function));
  return found != by_function_.end() &&
         std::ranges::any_of(found->second,
                             [&](const std::string& name) { return !changes.contains(name); });
}

std::string FunctionCatalog::NotFoundError() const {
  if (load_failures_.empty()) return "ERR Function not found";
  return "ERR Function not found; " + load_failures_.rbegin()->second;
}

}  // namespace cartwheel
