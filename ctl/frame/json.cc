#include "ctl/frame/json.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>

#include "base/utf8.h"

namespace cartwheel::ctl {

std::string JsonString(std::string_view text) {
  std::string out = "\"";
  while (!text.empty()) {
    const size_t length = CharacterBytes(text);
    const auto first = static_cast<uint8_t>(text[0]);
    if (length == 0) {
      out += fmt::format("\\\\x{:02x}", first);
    } else if (IsControlCharacter(text.substr(0, length))) {
      out += fmt::format("\\u{:04x}", static_cast<uint8_t>(text[length - 1]));
    } else {
      if (first == '"' || first == '\\') out += '\\';
      out += text.substr(0, length);
    }
    text.remove_prefix(length == 0 ? 1 : length);
  }
  return out + '"';
}

std::string DistinctText(std::string_view bytes) {
  std::string text;
  for (; !bytes.empty(); bytes.remove_prefix(1)) {
    const bool looks_escaped =
        bytes.size() >= 4 && bytes.starts_with("\\x") &&
        bytes.substr(2, 2).find_first_not_of("0123456789abcdefABCDEF") == std::string_view::npos;
    text.append(looks_escaped ? "\\x5c" : bytes.substr(0, 1));
  }
  return text;
}

JsonObject& JsonObject::AddList(std::string_view name, std::span<const std::string> texts) {
  std::string list;
  for (const std::string& text : texts) list += (list.empty() ? "" : ", ") + JsonString(text);
  return AddEncoded(name, "[" + list + "]");
}

JsonObject& JsonObject::AddList(std::string_view name, std::span<const int64_t> numbers) {
  return AddEncoded(name, fmt::format("[{}]", fmt::join(numbers, ", ")));
}

JsonObject& JsonObject::AddList(std::string_view name, std::span<const JsonObject> objects) {
  std::string list;
  for (const JsonObject& object : objects) list += (list.empty() ? "" : ", ") + object.ToString();
  return AddEncoded(name, "[" + list + "]");
}

JsonObject& JsonObject::AddEncoded(std::string_view name, std::string_view value) {
  members_ += fmt::format("{}{}: {}", members_.empty() ? "" : ", ", JsonString(name), value);
  return *this;
}

}  // namespace cartwheel::ctl
