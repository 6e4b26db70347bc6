#include "search/aggregate/functions.h"

#include <algorithm>
#include <bitset>
#include <cmath>
#include <cstring>

#include "search/option_words.h"

namespace cartwheel::aggregate {
namespace {

using Arguments = std::span<Value>;

std::string TakeText(Value* value, Evaluation* evaluation) {
  if (value->type == Value::Type::kNumber) return value->AsText();
  if (value->type != Value::Type::kText)
    evaluation->Fail("a function needs a text, but has NULL or a list");
  return std::move(value->text);
}

template <double (*Apply)(double)>
Value OfNumber(Arguments arguments, Evaluation*) {
  return Value::Number(Apply(arguments[0].AsNumber().value_or(NAN)));
}

template <std::string (*Change)(std::string_view)>
Value InOtherCase(Arguments arguments, Evaluation*) {
  const Value& value = arguments[0];
  return value.type == Value::Type::kText ? Value::Text(Change(value.text)) : Value::Nil();
}

// Rounds a Unix time down.
template <int kSeconds>
Value StartOfPeriod(Arguments arguments, Evaluation*) {
  const double seconds = arguments[0].AsNumber().value_or(-1);
  return seconds >= 0 ? Value::Number(std::floor(seconds / kSeconds) * kSeconds) : Value::Nil();
}

Value ToNumber(Arguments arguments, Evaluation* evaluation) {
  return Value::Number(NeedNumber(arguments[0], evaluation));
}

Value ToText(Arguments arguments, Evaluation*) { return Value::Text(arguments[0].AsText()); }

Value Length(Arguments arguments, Evaluation* evaluation) {
  return Value::Number(static_cast<double>(TakeText(&arguments[0], evaluation).size()));
}

// A negative offset counts from the end. A negative length leaves out so many bytes there.
Value Substring(Arguments arguments, Evaluation* evaluation) {
  const std::string text = TakeText(&arguments[0], evaluation);
  const auto place = [evaluation](const Value& value, size_t size) {
    const double number = std::trunc(NeedNumber(value, evaluation));
    const auto most = static_cast<double>(size);
    if (std::isnan(number)) return size_t{0};
    return static_cast<size_t>(std::clamp(number < 0 ? most + number : number, 0.0, most));
  };
  const size_t offset = place(arguments[1], text.size());
  return Value::Text(text.substr(offset, place(arguments[2], text.size() - offset)));
}

Value HasPrefix(Arguments arguments, Evaluation* evaluation) {
  const std::string text = TakeText(&arguments[0], evaluation);
  return Value::Number(text.starts_with(TakeText(&arguments[1], evaluation)) ? 1 : 0);
}

// Occurrences may overlap.
Value Occurrences(Arguments arguments, Evaluation* evaluation) {
  constexpr uint64_t kSearchWork = 20;
  const std::string text = TakeText(&arguments[0], evaluation);
  const std::string part = TakeText(&arguments[1], evaluation);
  if (part.empty()) return Value::Number(static_cast<double>(text.size() + 1));
  double count = 0;
  for (std::string_view rest = text; evaluation->Spend(kSearchWork + part.size()); ++count) {
    // Unlike find, memmem takes linear time.
    const void* const found = memmem(rest.data(), rest.size(), part.data(), part.size());
    if (found == nullptr) break;
    rest.remove_prefix(static_cast<size_t>(static_cast<const char*>(found) - rest.data()) + 1);
  }
  return Value::Number(count);
}

Value Formatted(Arguments arguments, Evaluation* evaluation) {
  const std::string form = TakeText(&arguments[0], evaluation);
  std::string text;
  size_t next = 1;
  for (size_t i = 0; i < form.size(); ++i) {
    if (form[i] != '%' || form[++i] == '%') {
      text.push_back(form[i]);
    } else if (form[i] != 's') {
      return evaluation->Fail("format knows only %s and %%");
    } else if (next == arguments.size()) {
      return evaluation->Fail("format has too few arguments");
    } else {
      const Value& value = arguments[next++];
      text += value.exists() ? value.AsText() : "(null)";
    }
  }
  return Value::Text(std::move(text));
}

Value Pieces(Arguments arguments, Evaluation* evaluation) {
  constexpr size_t kMostPieces = 1024;
  const auto bytes_of = [&](size_t index, const char* usual) {
    std::bitset<256> set;
    const std::string bytes =
        index < arguments.size() ? TakeText(&arguments[index], evaluation) : usual;
    for (const char byte : bytes) set.set(static_cast<uint8_t>(byte));
    return [set](char byte) { return set[static_cast<uint8_t>(byte)]; };
  };
  const std::string text = TakeText(&arguments[0], evaluation);
  const auto separates = bytes_of(1, ",");
  const auto is_stripped = bytes_of(2, " ");
  std::vector<Value> pieces;
  for (auto at = text.begin(); at != text.end() && pieces.size() < kMostPieces;) {
    const auto stop = std::find_if(at, text.end(), separates);
    const auto begin = std::find_if_not(at, stop, is_stripped);
    auto end = stop;
    while (end != begin && is_stripped(end[-1])) --end;
    if (begin != end) pieces.push_back(Value::Text({begin, end}));
    at = stop == text.end() ? stop : stop + 1;
  }
  return Value::List(std::move(pieces));
}

constexpr Function kFunctions[] = {
    {"abs", 1, 1, OfNumber<::fabs>},
    {"case", 3, 3},
    {"ceil", 1, 1, OfNumber<::ceil>},
    {"contains", 2, 2, Occurrences},
    {"day", 1, 1, StartOfPeriod<86400>},
    {"exists", 1, 1},
    {"exp", 1, 1, OfNumber<::exp>},
    {"floor", 1, 1, OfNumber<::floor>},
    {"format", 1, 256, Formatted},
    {"hour", 1, 1, StartOfPeriod<3600>},
    {"log", 1, 1, OfNumber<::log>},
    {"log2", 1, 1, OfNumber<::log2>},
    {"lower", 1, 1, InOtherCase<LowerCase>},
    {"minute", 1, 1, StartOfPeriod<60>},
    {"split", 1, 3, Pieces},
    {"sqrt", 1, 1, OfNumber<::sqrt>},
    {"startswith", 2, 2, HasPrefix},
    {"strlen", 1, 1, Length},
    {"substr", 3, 3, Substring},
    {"to_number", 1, 1, ToNumber},
    {"to_str", 1, 1, ToText},
    {"upper", 1, 1, InOtherCase<UpperCase>},
};

}  // namespace

const Function* FindFunction(std::string_view name) {
  for (const Function& function : kFunctions) {
    if (EqualsIgnoreCase(function.name, name)) return &function;
  }
  return nullptr;
}

double NeedNumber(const Value& value, Evaluation* evaluation) {
  if (const auto number = value.AsNumber()) return *number;
  evaluation->Fail("an expression needs a number, but has " +
                   (value.type == Value::Type::kText ? QuotedWord(value.text) : "NULL or a list"));
  return 0;
}

}  // namespace cartwheel::aggregate
