#include "cluster/programs/in_place/script_texts.h"

#include <algorithm>

#include "base/coding.h"
#include "base/hash.h"
#include "commands/scripting/script_engine.h"

namespace cartwheel {
namespace {

constexpr char kScriptTextFollows = 127;
constexpr char kLibraryTextFollows = 126;

}  // namespace

void AddScriptName(std::string_view word, ScriptNames* names) {
  constexpr size_t kShaBytes = 40;
  const std::string_view sha = word.substr(0, kShaBytes);
  if (std::ranges::find(*names, sha) == names->end()) names->emplace_back(sha);
}

std::string SentScripts::TextsFor(NodeId home, const ScriptEngine* scripts, int64_t now_us,
                                  ScriptNames* names) {
  constexpr int64_t kKnownUs = 1'000'000;
  if (now_us - since_us_ >= kKnownUs) {
    since_us_ = now_us;
    Forget();
  }
  std::string texts;
  std::erase_if(*names, [&](const std::string& sha) {
    if (known_.contains(Hash64(sha, home))) return true;
    const Script* const script = scripts->Find(sha);
    const std::string_view library = scripts->TextOfLibrary(sha);
    if (script == nullptr && library.empty()) return true;
    texts.push_back(script != nullptr ? kScriptTextFollows : kLibraryTextFollows);
    if (script == nullptr) PutBytes(&texts, sha);
    PutBytes(&texts, script != nullptr ? script->text : library);
    return false;
  });
  return texts;
}

void SentScripts::NoteArrived(NodeId home, const ScriptNames& names) {
  for (const std::string& sha : names) known_.insert(Hash64(sha, home));
}

std::string_view TakeScriptTexts(std::string_view bytes, ScriptEngine* scripts) {
  Reader in(bytes);
  while (in.ok() && (in.rest().starts_with(kScriptTextFollows) ||
                     in.rest().starts_with(kLibraryTextFollows))) {
    const std::string_view sha = in.Byte() == kLibraryTextFollows ? in.Bytes() : "";
    const std::string_view text = in.Bytes();
    if (scripts == nullptr || !in.ok()) continue;
    if (!sha.empty()) {
      scripts->PinLibrary(sha, text);
      if (scripts->FindLibrary(sha) == nullptr) (void)scripts->LoadLibrary(text);
    } else if (const auto script = scripts->Load(text)) {
      scripts->Pin(**script);
    }
  }
  return in.ok() ? in.rest() : bytes;
}

}  // namespace cartwheel
