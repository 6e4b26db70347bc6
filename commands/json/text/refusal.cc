#include "commands/json/text/refusal.h"

#include <fmt/format.h>

#include <cmath>

#include "base/utf8.h"
#include "commands/json/text/compact.h"
#include "commands/json/text/grammar.h"
#include "commands/json/text/scan.h"

namespace cartwheel {
namespace {

// Recursive descent. Each function returns false at the first fault, and stays at its position.
class JsonFaultFinder {
 public:
  JsonFaultFinder(std::string_view text, WorkMeter* meter) : rest_(text), meter_(meter) {}

  std::string Run() {
    if (Value(0) && (SkipBlanks() || Fail("expected nothing behind the value"))) return "";
    return fmt::format("{} at line {} column {}", fault_, line_, column_);
  }

 private:
  bool Fail(std::string_view cause) {
    fault_ =
        fmt::format("ERR invalid JSON: {}{}", cause, rest_.empty() ? ", but the text ends" : "");
    return false;
  }
  void Pass(size_t bytes, size_t columns) {
    rest_.remove_prefix(bytes);
    column_ += columns;
    Spend(meter_, 2 * kJsonByteWork * bytes);
  }
  bool Take(std::string_view token) {
    if (!rest_.starts_with(token)) return false;
    Pass(token.size(), token.size());
    return true;
  }
  // Returns whether the text ends.
  bool SkipBlanks() {
    while (true) {
      if (Take("\n")) {
        ++line_;
        column_ = 1;
      } else if (!Take(" ") && !Take("\t") && !Take("\r")) {
        return rest_.empty();
      }
    }
  }
  bool TakeToken(std::string_view token) { return !SkipBlanks() && Take(token); }

  bool Value(size_t depth) {
    SkipBlanks();
    if (rest_.starts_with('[') || rest_.starts_with('{')) return Container(depth + 1);
    if (Take("\"")) return String();
    if (rest_.starts_with('-') || AtDigit()) return Number();
    if (Take("true") || Take("false") || Take("null")) return true;
    return Fail(rest_.empty() || rest_.starts_with(']') || rest_.starts_with('}')
                    ? "expected a value"
                    : "expected a value, such as a string in double quotes,");
  }

  bool Container(size_t depth) {
    if (depth > kMostJsonDepth) {
      fault_ = fmt::format("{}, and nests deeper", kJsonTooDeep);
      return false;
    }
    const bool is_object = rest_.starts_with('{');
    const std::string_view close = is_object ? "}" : "]";
    Pass(1, 1);
    if (TakeToken(close)) return true;
    do {
      if ((is_object && !Name()) || !Value(depth)) return false;
    } while (TakeToken(","));
    return TakeToken(close) || Fail(fmt::format("expected ',' or '{}'", close));
  }

  bool Name() {
    if (!TakeToken("\"")) return Fail("expected a name in double quotes");
    return String() && (TakeToken(":") || Fail("expected ':'"));
  }

  // Behind the opening quote.
  bool String() {
    while (!Take("\"")) {
      if (rest_.empty()) return Fail("expected the closing quote of a string");
      if (rest_.starts_with('\\')) {
        if (!TakeEscape()) return Fail("a string has a wrong escape");
        continue;
      }
      if (static_cast<unsigned char>(rest_.front()) < ' ')
        return Fail("a string has a control character without an escape");
      const size_t bytes = CharacterBytes(rest_);
      if (bytes == 0) return Fail("the text is not UTF-8");
      Pass(bytes, 1);
    }
    return true;
  }

  bool TakeEscape() {
    if (rest_.starts_with("\\'")) return false;
    // The lengths of \n, of \u00e9, and of a pair of surrogates.
    for (const size_t bytes : {2, 6, 12}) {
      room_.clear();
      if (bytes <= rest_.size() && AppendUnescaped(rest_.substr(0, bytes), &room_))
        return Take(rest_.substr(0, bytes));
    }
    return false;
  }

  bool AtDigit() const { return !rest_.empty() && IsJsonDigit(rest_.front()); }
  bool TakeDigits() {
    const bool has_any = AtDigit();
    while (AtDigit()) Pass(1, 1);
    return has_any;
  }

  bool Number() {
    const std::string_view start = rest_;
    Take("-");
    bool is_right = Take("0") ? !AtDigit() : TakeDigits();
    if (is_right && Take(".")) is_right = TakeDigits();
    if (is_right && (Take("e") || Take("E"))) {
      if (!Take("+")) Take("-");
      is_right = TakeDigits();
    }
    const std::string_view number = start.substr(0, start.size() - rest_.size());
    Spend(meter_, kCompareWork);
    if (is_right && std::isfinite(ReadJsonNumber(number).real)) return true;
    rest_ = start;
    column_ -= number.size();
    return Fail(is_right ? "a number is out of range" : "a number is malformed");
  }

  std::string_view rest_;
  WorkMeter* const meter_;
  size_t line_ = 1;
  size_t column_ = 1;
  std::string fault_;
  std::string room_;
};

// JSON begins with an ASCII character, which has a zero byte in those encodings.
bool HasWideCharacters(std::string_view text) {
  if (text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff")) return true;
  return text.size() % 2 == 0 && text.substr(0, 2).find('\0') != std::string_view::npos;
}

}  // namespace

std::string WhyNoJson(std::string_view text, WorkMeter* meter) {
  if (text.starts_with("\xef\xbb\xbf"))
    return "ERR invalid JSON: the text begins with a byte order mark (BOM): save it without one";
  if (HasWideCharacters(text))
    return "ERR invalid JSON: the text looks like UTF-16 or UTF-32: save it as UTF-8";
  return JsonFaultFinder(text, meter).Run();
}

}  // namespace cartwheel
