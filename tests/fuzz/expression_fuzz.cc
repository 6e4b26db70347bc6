// Fuzzes the expressions of FT.AGGREGATE, and with one word on each line its steps. An error is one
// line, parentheses change no value, and a pipeline ends whatever its slices are.
#include <cstdint>
#include <string>

#include "base/check.h"
#include "base/text.h"
#include "search/aggregate/pipeline.h"

namespace cartwheel::aggregate {
namespace {

void CheckLine(const std::string& text) { CHECK(text.find_first_of("\r\n") == std::string::npos); }

void FuzzExpression(const std::string& input) {
  const auto find = [](std::string_view name) {
    return name.size() <= 4 ? std::optional(name.size() - 1) : std::nullopt;
  };
  const auto expression = ParseExpression(input, find);
  if (!expression) return CheckLine(expression.error());
  const Row row = {Value::Number(7), Value::Text("a, b"), Value::Nil()};
  Evaluation plain;
  const Value value = Evaluate(*expression, row, &plain);
  CheckLine(plain.error);
  const auto enclosed = ParseExpression("(" + input + " )", find);
  if (!enclosed || input.ends_with('\\')) return;
  Evaluation other;
  CHECK(CompareValues(value, Evaluate(*enclosed, row, &other)) == 0 && plain.error == other.error);
}

void FuzzSteps(const std::string& input) {
  const auto definition = ParseIndexDefinition(SplitAt("i SCHEMA n NUMERIC t TAG SORTABLE", " "));
  auto plan = PlanAggregation(definition.value(), SplitAt(input, "\n"));
  if (!plan) return CheckLine(plan.error());
  Pipeline pipeline(*std::move(plan));
  pipeline.Feed({{"a", 1, {{"n", "1"}, {"t", "X,y"}}}, {"b", 0, {{"n", "0"}}}, {"c"}}, 3, true);
  Row row;
  // Groups by lists may multiply the rows, so the slices have a bound.
  for (int slices = 0; slices < 10'000; ++slices) {
    uint64_t work = 1 + input.size() * 10;
    const Pipeline::State state = pipeline.Next(&work, &row);
    CHECK(state != Pipeline::State::kHungry);
    if (state == Pipeline::State::kEnd || state == Pipeline::State::kFailed) break;
    if (state == Pipeline::State::kRow)
      pipeline.Show(row, [](std::string_view, const Value& value) { value.AsText(); });
  }
  CheckLine(pipeline.error());
  uint64_t work = INT64_MAX;
  CHECK(pipeline.Shed(&work) && pipeline.bytes() >= pipeline.plan().bytes);
}

}  // namespace
}  // namespace cartwheel::aggregate

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  cartwheel::aggregate::FuzzExpression(input);
  cartwheel::aggregate::FuzzSteps(input);
  return 0;
}
