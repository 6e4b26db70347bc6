#include "commands/scripting/shebang.h"

#include <string>
#include <vector>

#include "commands/scripting/function_library.h"

namespace cartwheel {

Result<void> ReadShebang(std::string_view* text, Script* script) {
  if (!text->starts_with("#!")) return {};
  const size_t end = text->find('\n');
  if (end == std::string_view::npos) {
    return Error(ErrorCode::kInvalid, "ERR Invalid script shebang");
  }
  const size_t length = (*text)[end - 1] == '\r' ? end - 1 : end;
  const std::vector<std::string_view> parts = WordsIn(text->substr(0, length), ' ');
  text->remove_prefix(end);
  const auto refuse = [](std::string_view reason, std::string_view word) {
    return Error(ErrorCode::kInvalid, std::string(reason).append(word));
  };
  if (parts[0] != "#!lua") return refuse("ERR Unexpected engine in script shebang: ", parts[0]);
  for (size_t i = 1; i < parts.size(); ++i) {
    constexpr std::string_view kOption = "flags=";
    if (!parts[i].starts_with(kOption)) {
      return refuse("ERR Unknown lua shebang option: ", parts[i]);
    }
    for (const std::string_view flag : WordsIn(parts[i].substr(kOption.size()), ',')) {
      if (flag == "no-writes") {
        script->only_reads = true;
      } else if (flag == "allow-oom") {
        script->allows_oom = true;
      } else if (flag != "allow-stale" && flag != "no-cluster" && flag != "allow-cross-slot-keys") {
        return refuse("ERR Unexpected flag in script shebang: ", flag);
      }
    }
  }
  return {};
}

}  // namespace cartwheel
