#include "commands/scripting/function_library.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/inline_command.h"

namespace cartwheel {

bool FunctionLibrary::Function::only_reads() const {
  return std::ranges::find(flags, "no-writes") != flags.end();
}

bool FunctionLibrary::Function::allows_oom() const {
  return std::ranges::find(flags, "allow-oom") != flags.end();
}

const FunctionLibrary::Function* FunctionLibrary::Find(std::string_view function) const {
  const auto found = by_name.find(LowerCase(function));
  return found == by_name.end() ? nullptr : &functions[found->second];
}

CalledFunction::CalledFunction(std::string_view word) {
  const auto take = [&word] {
    const std::string_view part = word.substr(0, word.find(':'));
    word.remove_prefix(std::min(word.size(), part.size() + 1));
    return part;
  };
  sha = take();
  name = take();
  text = word;
}

std::string CalledFunction::Encode(const FunctionLibrary& library, std::string_view function,
                                   bool with_text) {
  std::string word = library.sha;
  word.append(":").append(function);
  if (with_text) word.append(":").append(library.text);
  return word;
}

std::vector<std::string_view> WordsIn(std::string_view text, char separator) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(separator));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (!word.empty()) words.push_back(word);
  }
  return words;
}

bool IsFunctionName(std::string_view name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
}

Result<std::string> ReadLibraryName(std::string_view* text) {
  const auto refuse = [](std::string_view reason, std::string_view word = {}) {
    return Error(ErrorCode::kInvalid, std::string(reason).append(word));
  };
  if (!text->starts_with("#!")) return refuse("ERR Missing library metadata");
  const size_t end = text->find('\n');
  if (end == std::string_view::npos) return refuse("ERR Invalid library metadata");
  std::string line(text->substr(0, end));
  std::vector<std::string_view> words;
  if (!SplitInlineCommand(line.data(), line.size(), &words)) words.clear();
  text->remove_prefix(end);
  if (words.empty()) return refuse("ERR Invalid library metadata");
  std::optional<std::string> name;
  for (size_t i = 1; i < words.size(); ++i) {
    constexpr std::string_view kName = "name=";
    if (!words[i].starts_with(kName)) return refuse("ERR Invalid metadata value given: ", words[i]);
    if (name) return refuse("ERR Invalid metadata value, name argument was given multiple times");
    name = words[i].substr(kName.size());
  }
  if (!name) return refuse("ERR Library name was not given");
  if (!IsFunctionName(*name)) return refuse(kBadFunctionName);
  if (!EqualsIgnoreCase(words[0], "#!lua")) {
    return refuse("ERR Engine '" + std::string(words[0].substr(2)) + "' not found");
  }
  return *std::move(name);
}

}  // namespace cartwheel
