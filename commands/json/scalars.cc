// The JSON commands that change numbers, strings and booleans.
#include <absl/container/flat_hash_set.h>

#include <cmath>
#include <string>
#include <utility>

#include "commands/json/command.h"
#include "commands/programs.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

std::string ComputeJson(JsonCommand& c, const JsonNumber& a, const JsonNumber& b, bool adds) {
  if (a.integer && b.integer) {
    int64_t result = 0;
    if (adds ? __builtin_add_overflow(*a.integer, *b.integer, &result)
             : __builtin_mul_overflow(*a.integer, *b.integer, &result))
      c.Fail("ERR numeric overflow");
    return std::to_string(result);
  }
  const double result = adds ? a.real + b.real : a.real * b.real;
  if (!std::isfinite(result)) c.Fail("ERR result is not a number");
  std::string json;
  AppendJsonDouble(result, &json);
  return json;
}

void JsonArithmetic(JsonCommand& c) {
  const bool adds = c.x.name() == "json.numincrby";
  const std::string operand = c.TextAt(3).json;
  const auto result_for = [&](const JsonNode& node) {
    if (JsonTypeOf(operand) != JsonType::kNumber) c.Fail("ERR bad input number");
    return ComputeJson(c, ReadJsonNumber(node.part.json), ReadJsonNumber(operand), adds);
  };
  const auto change = [&](const JsonNode& node) {
    std::string result = result_for(node);
    adds ? c.changes.SetSum(node, result, ParseAmount(operand)) : c.changes.Set(node, {result});
    return result;
  };
  if (c.x.reply().version() == Resp::k3) {
    return c.ReplyToWrite(JsonType::kNumber, false, {},
                          [&](const JsonNode& node) { c.ReplyNumber(change(node)); });
  }
  if (c.is_legacy) {
    return c.ReplyToWrite(JsonType::kNumber, true,
                          "ERR Path does not exist or does not contains a number",
                          [&](const JsonNode& node) { c.ReplyBulk(change(node)); });
  }
  std::string array = "[";
  absl::flat_hash_set<std::string> changed_names;
  for (const JsonNode& node : c.Matches()) {
    c.budget.Spend(kReadElementWork + node.step.size());
    if (array.size() > 1) array.push_back(',');
    if (node.type() != JsonType::kNumber) {
      array += "null";
    } else {
      array += changed_names.insert(node.ElementName()).second ? change(node) : result_for(node);
    }
  }
  c.ReplyBulk(array + "]");
}

void JsonToggle(JsonCommand& c) {
  const auto toggle = [&](const JsonNode& node) {
    const bool value = node.part.json != "true";
    const char* const json = value ? "true" : "false";
    c.changes.Set(node, {json});
    c.is_legacy ? c.ReplyBulk(json) : c.ReplyCount(value ? 1 : 0);
  };
  c.ReplyToWrite(JsonType::kBoolean, c.is_legacy, "ERR Path does not exist or not a bool", toggle);
}

void AppendToJsonStrings(JsonCommand& c) {
  c.AllowWords(4);
  const std::string tail = c.TextAt(c.x.word_count() - 1).json;
  std::string room;
  const auto append = [&](const JsonNode& node) {
    if (JsonTypeOf(tail) != JsonType::kString) c.Fail(kExpectedJsonString);
    std::string json = "\"";
    json.append(InsideQuotes(node.part.json)).append(tail, 1);
    c.ReplyCount(Unescaped(InsideQuotes(json), &room).size());
    c.changes.Set(node, {std::move(json)});
  };
  c.ReplyToWrite(JsonType::kString, c.is_legacy, "ERR Path does not exist or not a string", append);
}

void JsonStrAppend(Execution& x) {
  JsonCommand(x, 1, x.word_count() > 3 ? 2 : SIZE_MAX).Run(AppendToJsonStrings);
}

constexpr std::string_view kLaterJsonWins = "after a network partition, the later result holds";

constexpr CommandRow kJsonScalarPrograms[] = {
    {"json.numincrby", 4, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonArithmetic>, "8.0.0",
     "Adds to JSON numbers.", "key path value", kAddsUp},
    {"json.nummultby", 4, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonArithmetic>, "8.0.0",
     "Multiplies JSON numbers.", "key path value", kLaterJsonWins},
    {"json.toggle", 3, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonToggle>, "8.0.0",
     "Negates JSON booleans.", "key path", kLaterJsonWins},
    {"json.strappend", -3, kValueWrite, OneKey(kChangesKey), JsonStrAppend, "8.0.0",
     "Appends to JSON strings.", "key [path] value", kLaterJsonWins},
};

}  // namespace

CommandFamily JsonScalarPrograms() { return {"json", kJsonScalarPrograms}; }

}  // namespace cartwheel
