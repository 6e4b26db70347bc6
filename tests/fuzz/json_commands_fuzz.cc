// Fuzzes the JSON commands on one key. Each line is a command without "json." and without its key.
// The line `forge NAME VALUE` stores any element, as a peer could. In its words, # stands for the
// root's id, and the letters A to E for the bytes 0 to 4.
#include <cstdint>
#include <string>
#include <string_view>

#include "base/coding.h"
#include "commands/json/document/stored.h"
#include "tests/unit/commands/json/json_side.h"

namespace cartwheel {
namespace {

void Forge(JsonSide* side, std::string_view name, std::string_view value) {
  Events events = side->NextEvents(side->object);
  Collection elements(ElementKind::kJson, {1, 0}, &side->object, &events);
  const uint64_t id = DecodeJsonValue(elements.Get(kRootName).value_or("")).id;
  const auto expand = [](std::string_view word, uint64_t hash_sign) {
    std::string bytes;
    for (const char byte : word) {
      if (byte == '#') PutFixed64(&bytes, hash_sign);
      if (byte != '#') bytes += byte >= 'A' && byte <= 'E' ? static_cast<char>(byte - 'A') : byte;
    }
    return bytes;
  };
  const std::string element = expand(name, __builtin_bswap64(id));
  if (IsNameOf(ElementKind::kJson, element)) elements.Put(element, expand(value, id));
}

void Play(std::string_view input) {
  JsonSide side;
  side.settings.max_key_bytes = 64 << 10;
  bool is_forged = false;
  for (const std::string_view line : SplitAt(input, "\n")) {
    const auto parts = SplitAt(line, " ");
    if (parts.empty() || parts[0] == "mget" || parts[0] == "mset" || parts[0] == "debug|memory")
      continue;  // they would name other keys
    if (parts[0] == "forge" && parts.size() == 3) {
      Forge(&side, parts[1], parts[2]);
      is_forged = true;
    }
    std::vector<std::string> words = {std::string("json.").append(parts[0]), "k"};
    words.insert(words.end(), parts.begin() + 1, parts.end());
    const CommandRow* const row = FindProgram(words[0]);
    if (row == nullptr || !ArityFits(*row, words.size())) continue;
    side.resp = line.size() % 2 == 0 ? Resp::k2 : Resp::k3;
    if (side.Run(words).starts_with('-')) CHECK(side.delta.context.empty());
    const std::string json = side.Get();
    if (!is_forged) CHECK(ParseJson(json, nullptr).value_or(CompactText()).json == json);
  }
}

}  // namespace
}  // namespace cartwheel

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  cartwheel::Play({reinterpret_cast<const char*>(data), size});
  return 0;
}
