#include "search/aggregate/value.h"

#include <fmt/format.h>

#include <cmath>

#include "base/decimal.h"
#include "values/float_text.h"

namespace cartwheel::aggregate {
namespace {

// How far the spelled integer lies from its double.
int64_t RoundingOf(const Value& value) {
  const std::string_view digits =
      std::string_view(value.text).substr(value.text.starts_with('-') ? 1 : 0);
  const std::optional<uint64_t> exact = ParseUnsigned(digits);
  if (!exact) return 0;
  const auto beyond =
      static_cast<int64_t>(__int128{*exact} - static_cast<__int128>(std::abs(value.number)));
  return value.number < 0 ? -beyond : beyond;
}

}  // namespace

bool Value::IsTrue() const {
  return type == Type::kNumber ? number != 0 : !text.empty() || !list.empty();
}

std::optional<double> Value::AsNumber() const {
  constexpr size_t kMostNumberBytes = 400;
  if (type == Type::kNumber) return number;
  return type == Type::kText && text.size() <= kMostNumberBytes ? ParseDouble(text) : std::nullopt;
}

std::string Value::AsText() const {
  if (type != Type::kNumber || !text.empty()) return text;
  if (std::isnan(number)) return "nan";
  if (std::abs(number) < 0x1p63 && number == std::trunc(number))
    return std::to_string(static_cast<int64_t>(number));
  return fmt::format("{:.12g}", number);
}

int CompareValues(const Value& a, const Value& b) {
  if (a.type != b.type) return a.type < b.type ? -1 : 1;
  if (a.type == Value::Type::kText) return a.text.compare(b.text);
  if (a.type == Value::Type::kList) return CompareRows(a.list, b.list);
  if (std::isnan(a.number) || std::isnan(b.number))
    return int{std::isnan(a.number)} - int{std::isnan(b.number)};
  if (a.number == b.number && std::abs(a.number) >= 0x1p53)
    return static_cast<int>(RoundingOf(a) - RoundingOf(b));
  return int{a.number > b.number} - int{a.number < b.number};
}

int CompareRows(const Row& a, const Row& b) {
  for (size_t i = 0; i < a.size() && i < b.size(); ++i) {
    if (const int order = CompareValues(a[i], b[i]); order != 0) return order;
  }
  return int{a.size() > b.size()} - int{a.size() < b.size()};
}

size_t SizeOf(const Value& value) { return sizeof(Value) + value.text.size() + SizeOf(value.list); }

size_t SizeOf(const Row& row) {
  size_t bytes = 0;
  for (const Value& value : row) bytes += SizeOf(value);
  return bytes;
}

}  // namespace cartwheel::aggregate
