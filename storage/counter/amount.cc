#include "storage/counter/amount.h"

#include <algorithm>

#include "base/decimal.h"

namespace cartwheel {
namespace {

constexpr size_t kFractionDigits = 17;
constexpr size_t kLongestAmount = 400;  // any double fits

// Returns true for a minus.
bool TakeSign(std::string_view* text) {
  const bool negative = text->starts_with('-');
  if (negative || text->starts_with('+')) text->remove_prefix(1);
  return negative;
}

std::string_view TakeDigits(std::string_view* text) {
  const std::string_view digits(
      text->begin(), std::ranges::find_if(*text, [](char c) { return c < '0' || c > '9'; }));
  text->remove_prefix(digits.size());
  return digits;
}

// Parses the text that follows the digits.
std::optional<int> ParseExponent(std::string_view text) {
  if (text.empty()) return 0;
  if (text[0] != 'e' && text[0] != 'E') return std::nullopt;
  text.remove_prefix(1);
  const bool negative = TakeSign(&text);
  const std::string_view digits = TakeDigits(&text);
  if (digits.empty() || digits.size() > 3 || !text.empty()) return std::nullopt;
  int exponent = 0;
  for (const char digit : digits) exponent = exponent * 10 + (digit - '0');
  return negative ? -exponent : exponent;
}

}  // namespace

std::optional<Amount> ParseAmount(std::string_view text) {
  if (text.size() > kLongestAmount) return std::nullopt;
  if (const auto integer = ParseInteger(text)) return AmountOf(*integer);
  const bool negative = TakeSign(&text);
  std::string digits(TakeDigits(&text));
  const auto unscaled = static_cast<int>(digits.size() + kFractionDigits);
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    digits += TakeDigits(&text);
  }
  const std::optional<int> exponent = ParseExponent(text);
  if (digits.empty() || !exponent) return std::nullopt;
  if (unscaled + *exponent < 0) return 0;
  const int kept = unscaled + *exponent + 1;  // the last digit is for rounding
  digits.resize(static_cast<size_t>(kept), '0');
  Amount tenfold = 0;
  for (const char digit : digits) {
    if (tenfold > -kLeastAmount) return std::nullopt;
    tenfold = tenfold * 10 + (digit - '0');
  }
  const Amount amount = (tenfold + 5) / (negative ? -10 : 10);
  if (!InRange(amount)) return std::nullopt;
  return amount;
}

std::string FormatAmount(Amount amount) {
  const auto whole = static_cast<int64_t>(amount / kAmountOfOne);
  const auto fraction = static_cast<int64_t>(amount % kAmountOfOne);
  std::string text = std::to_string(whole);
  if (fraction == 0) return text;
  if (fraction < 0 && whole == 0) text = "-0";
  const std::string digits = std::to_string(fraction < 0 ? -fraction : fraction);
  text += "." + std::string(kFractionDigits - digits.size(), '0') + digits;
  text.resize(text.find_last_not_of('0') + 1);
  return text;
}

}  // namespace cartwheel
