#include "ctl/frame/info.h"

#include "base/decimal.h"
#include "base/text.h"

namespace cartwheel::ctl {

std::string_view InfoField(std::string_view info, std::string_view name) {
  for (const std::string_view line : SplitAt(info, "\r\n")) {
    if (line.starts_with(name) && line.substr(name.size()).starts_with(':')) {
      return line.substr(name.size() + 1);
    }
  }
  return {};
}

std::map<uint32_t, uint64_t> KeysByDatabase(std::string_view info) {
  std::map<uint32_t, uint64_t> counts;
  for (const std::string_view line : SplitAt(info, "\r\n")) {
    const auto words = SplitAt(line, ":=,");  // db0:keys=1,expires=0
    if (words.size() < 3 || !words[0].starts_with("db") || words[1] != "keys") continue;
    const auto db = ParseUnsigned(words[0].substr(2));
    const uint64_t keys = ParseUnsigned(words[2]).value_or(0);
    if (db && keys > 0) counts[static_cast<uint32_t>(*db)] = keys;
  }
  return counts;
}

const Reply* FieldOf(const Reply& map, std::string_view name) {
  for (size_t index = 0; index + 1 < map.elements.size(); index += 2) {
    if (map.elements[index].text == name) return &map.elements[index + 1];
  }
  return nullptr;
}

const Reply& ValueOf(const Reply& map, std::string_view name) {
  static const Reply kNothing;
  const Reply* const value = FieldOf(map, name);
  return value != nullptr ? *value : kNothing;
}

}  // namespace cartwheel::ctl
