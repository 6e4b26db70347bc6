// BITFIELD and BITFIELD_RO: integers of any width at any bit of a value.
#include "values/bitfield.h"

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/decimal.h"
#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/strings/bit_offset.h"

namespace cartwheel {
namespace {

std::optional<FieldOverflow> ParseOverflow(std::string_view word) {
  if (EqualsIgnoreCase(word, "WRAP")) return FieldOverflow::kWrap;
  if (EqualsIgnoreCase(word, "SAT")) return FieldOverflow::kSaturate;
  if (EqualsIgnoreCase(word, "FAIL")) return FieldOverflow::kFail;
  return std::nullopt;
}

std::optional<FieldVerb> ParseVerb(std::string_view word, size_t words_behind) {
  if (EqualsIgnoreCase(word, "GET") && words_behind >= 2) return FieldVerb::kGet;
  if (EqualsIgnoreCase(word, "SET") && words_behind >= 3) return FieldVerb::kSet;
  if (EqualsIgnoreCase(word, "INCRBY") && words_behind >= 3) return FieldVerb::kIncrement;
  return std::nullopt;
}

// { GET type offset | [OVERFLOW WRAP | SAT | FAIL] SET type offset n | INCRBY type offset n }
Result<std::vector<FieldStep>> ParseSteps(std::span<const std::string_view> words,
                                          uint64_t max_value_bytes) {
  std::vector<FieldStep> steps;
  FieldOverflow overflow = FieldOverflow::kWrap;
  for (size_t index = 0; index < words.size();) {
    const size_t words_behind = words.size() - index - 1;
    if (EqualsIgnoreCase(words[index], "OVERFLOW") && words_behind >= 1) {
      const auto wanted = ParseOverflow(words[index + 1]);
      if (!wanted) return ErrorLine("ERR Invalid OVERFLOW type specified");
      overflow = *wanted;
      index += 2;
      continue;
    }
    const auto verb = ParseVerb(words[index], words_behind);
    if (!verb) return SyntaxError();
    const auto type = ParseFieldType(words[index + 1]);
    if (!type) {
      return ErrorLine(
          "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported "
          "but i64 is.");
    }
    const auto offset = ParseBitOffset(words[index + 2], max_value_bytes, type->bits);
    if (!offset) return ErrorLine(std::string(kBadBitOffset));
    FieldStep step{*verb, overflow, *type, *offset, 0};
    index += 3;
    if (*verb != FieldVerb::kGet) {
      const auto value = ParseInteger(words[index++]);
      if (!value) return NotAnInteger();
      step.value = *value;
    }
    steps.push_back(step);
  }
  return steps;
}

// The bytes that the steps have changed, by their offset.
using ChangedBytes = std::map<uint64_t, char>;

// Runs the step on the few bytes that its field lies in.
std::optional<int64_t> TakeStepOn(const Execution::String& string, FieldStep step,
                                  ChangedBytes* changed) {
  const IndexRange range{step.offset / 8, (step.offset + step.type.bits + 7) / 8};
  std::string room;
  std::string before(string.Read(range, &room));
  before.resize(range.size());
  for (auto at = changed->lower_bound(range.begin); at != changed->end() && at->first < range.end;
       ++at) {
    before[at->first - range.begin] = at->second;
  }
  std::string after = before;
  step.offset %= 8;
  const std::optional<int64_t> result = TakeStep(step, &after);
  for (size_t i = 0; i < after.size(); ++i) {
    if (after[i] != before[i]) (*changed)[range.begin + i] = after[i];
  }
  return result;
}

void TakeSteps(Execution& x, const std::vector<FieldStep>& steps) {
  const Execution::String string = x.GetString(x.Key(1)).value_or(Execution::String());
  ChangedBytes changed;
  ReplyWriter reply = x.reply();
  reply.Array(steps.size());
  for (const FieldStep& step : steps) {
    const std::optional<int64_t> result = TakeStepOn(string, step, &changed);
    if (result) {
      reply.Integer(*result);
    } else {
      reply.Null();
    }
  }
  std::vector<StringEdit> edits;
  std::string room;
  for (const auto& [offset, byte] : changed) {
    const std::string_view next(&byte, 1);
    if (string.Read({offset, offset + 1}, &room) != next) edits.push_back({offset, next});
  }
  // As in Redis, the value grows to fit every write step, even one that then fails.
  const uint64_t reach = ReachOf(steps);
  if (edits.empty() && reach <= string.size) return;
  if (x.Edit(x.Key(1), edits, reach)) x.Note(kNotifyString, "setbit", x.Key(1));
}

void BitField(Execution& x) {
  const uint64_t most = x.settings().max_value_bytes;
  const auto steps = ParseSteps(x.words().subspan(2), most);
  if (!steps) return x.Error(steps.error().message);
  // A field may begin in the last byte and end behind it.
  if (ReachOf(*steps) > most + 8) return x.Error(kValueTooLong);
  TakeSteps(x, *steps);
}

void BitFieldRo(Execution& x) {
  const auto steps = ParseSteps(x.words().subspan(2), x.settings().max_value_bytes);
  if (!steps) return x.Error(steps.error().message);
  if (ReachOf(*steps) > 0) return x.Error("ERR BITFIELD_RO only supports the GET subcommand");
  TakeSteps(x, *steps);
}

constexpr CommandRow kBitfieldPrograms[] = {
    {"bitfield", -2, kValueWrite, OneKey(kChangesKey | kKeyVariable), BitField, "3.2.0",
     "Reads and writes integers of any width in a value.",
     "key operation:[GET get-block:(encoding offset) | write:([OVERFLOW overflow-block:(WRAP | SAT "
     "| FAIL)] "
     "write-operation:(SET set-block:(encoding offset value:integer) | INCRBY "
     "incrby-block:(encoding offset increment)))] ...",
     kConcurrentUpdates},
    {"bitfield_ro", -2, kFastRead, OneKey(kReadsKey), BitFieldRo, "6.0.0",
     "Reads integers of any width in a value.", "key [GET get-block:(encoding offset)] ..."},
};

}  // namespace

uint64_t ReachOf(std::string_view name, std::span<const std::string_view> words,
                 uint64_t max_value_bytes) {
  uint64_t reach = 0;
  if (name == "setbit") {
    const auto offset = ParseBitOffset(words[2], max_value_bytes);
    reach = offset ? *offset / 8 + 1 : 0;
  } else if (name == "setrange" && !words[3].empty()) {
    const auto offset = ParseInteger(words[2]);
    reach = offset && *offset > 0 ? static_cast<uint64_t>(*offset) + words[3].size() : 0;
  } else if (name == "bitfield") {
    const auto steps = ParseSteps(words.subspan(2), max_value_bytes);
    reach = steps ? ReachOf(*steps) : 0;
  }
  return reach > max_value_bytes ? 0 : reach;
}

CommandFamily BitfieldPrograms() { return {"bitmap", kBitfieldPrograms}; }

}  // namespace cartwheel
