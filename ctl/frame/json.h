// JsonObject: builds one JSON object as one line. It only writes, and parses nothing.
#pragma once

#include <concepts>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace cartwheel::ctl {

// A JSON string. A byte that belongs to no UTF-8 character becomes the four characters \xNN.
std::string JsonString(std::string_view text);
// Prepares a key or a value for JsonString, so that no two look alike. If its own text has \xNN,
// that backslash becomes \x5c. So every \xNN in the result stands for one byte.
std::string DistinctText(std::string_view bytes);

class JsonObject {
 public:
  JsonObject& Add(std::string_view name, std::string_view text) {
    return AddEncoded(name, JsonString(text));
  }
  template <std::integral Number>
  JsonObject& Add(std::string_view name, Number number) {
    if constexpr (std::same_as<Number, bool>) {
      return AddEncoded(name, number ? "true" : "false");
    } else {
      return AddEncoded(name, std::to_string(number));
    }
  }
  JsonObject& AddList(std::string_view name, std::span<const std::string> texts);
  JsonObject& AddList(std::string_view name, std::span<const int64_t> numbers);
  JsonObject& AddList(std::string_view name, std::span<const JsonObject> objects);

  std::string ToString() const { return "{" + members_ + "}"; }

 private:
  JsonObject& AddEncoded(std::string_view name, std::string_view value);

  std::string members_;
};

}  // namespace cartwheel::ctl
