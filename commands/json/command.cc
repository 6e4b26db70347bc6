#include "commands/json/command.h"

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "commands/json/path/matcher.h"
#include "commands/programs.h"

namespace cartwheel {

JsonCommand::JsonCommand(Execution& execution, size_t key_index, size_t path_index)
    : x(execution),
      key(x.Key(key_index)),
      path_text(path_index < x.word_count() ? x.word(path_index) : "."),
      is_legacy(IsLegacyPath(path_text)),
      budget(x.meter(), x.settings().max_write_bytes),
      document(&x.Open(key, ElementKind::kJson), &budget),
      changes(&document),
      root(document.Root()),
      reply_begin_(x.reply().out()->size()) {}

bool JsonCommand::Run(void (*function)(JsonCommand&)) {
  const size_t stored_bytes = x.StoredBytes(key);
  budget.AllowFor(stored_bytes);
  if (!budget.Run([&] { function(*this); })) {
    x.reply().out()->resize(reply_begin_);
    x.Error(budget.error());
    return false;
  }
  if (changes.empty()) return true;
  if (changes.bytes() > 0 && !x.HasRoomFor(changes.SizeAfter(stored_bytes))) return false;
  changes.Apply(x.meter());
  x.Note(kNotifyModule, x.name() == "json.forget" ? "json.del" : x.name(), key);
  return true;
}

// --- arguments

CompactText JsonCommand::TextAt(size_t index) {
  const std::string_view word = x.word(index);
  if (word.size() > kMostJsonBytes) Fail("ERR a JSON text may have at most 64 MiB");
  // A short argument still becomes an element.
  constexpr size_t kWordBytes = 16;
  budget.AllowFor(kWordBytes + word.size());
  if (!x.Affords(3 * kJsonByteWork * word.size())) Interrupt();
  budget.Spend(kCommandWork);
  auto text = ParseJson(word, x.meter());
  if (!text) Fail(text.error());
  return *std::move(text);
}

int64_t JsonCommand::IntegerAt(size_t index) {
  const auto integer = ParseInteger(x.word(index));
  if (!integer) Fail(kNotAnInteger);
  return *integer;
}

JsonPath JsonCommand::Parse(std::string_view text) {
  auto parsed = ParseJsonPath(text);
  if (!parsed) Fail(parsed.error());
  budget.Spend(kCompareWork * text.size());
  return *std::move(parsed);
}

void JsonCommand::AllowWords(size_t most) {
  if (x.word_count() > most)
    Fail(fmt::format("ERR wrong number of arguments for '{}' command", x.name()));
}

// --- matches

const JsonNode& JsonCommand::Root() {
  if (!root) Fail(kNoJsonKey);
  return *root;
}

JsonCommand::Nodes JsonCommand::Matches() {
  const JsonNode& start = Root();
  path = Parse(path_text);
  Nodes matches;
  MatchJsonPath(path.segments, &document, start, [&](const JsonNode& match) {
    matches.push_back(match);
    budget.CheckMatches(matches.size());
  });
  return matches;
}

std::optional<JsonNode> JsonCommand::FirstMatch() {
  const Nodes matches = Matches();
  return matches.empty() ? std::nullopt : std::optional(matches.front());
}

void JsonCommand::ForEachOutermost(JsonVisitor visit) {
  const Nodes matches = Matches();
  if (matches.size() == 1) return visit(matches.front());
  std::vector<std::pair<uint32_t, const JsonNode*>> by_depth;
  for (const JsonNode& match : matches) by_depth.emplace_back(match.depth, &match);
  SortMetered(x.meter(), &by_depth, std::less<>());
  absl::flat_hash_set<std::string> visited;
  for (const auto& [depth, match] : by_depth) {
    budget.Spend(kReadElementWork + match->step.size());
    if (!changes.IsGone(*match) && visited.insert(match->ElementName()).second) visit(*match);
  }
}

void JsonCommand::ReplyToRead(std::optional<JsonType> type, std::string_view wrong_type,
                              JsonVisitor reply) {
  const Nodes matches = Matches();
  if (is_legacy) {
    if (matches.empty()) Fail(kNoJsonPath);
    if (type && matches.front().type() != type) Fail(wrong_type);
    return reply(matches.front());
  }
  x.reply().Array(matches.size());
  for (const JsonNode& match : matches) {
    !type || match.type() == type ? reply(match) : x.reply().Null();
    budget.Spend(kCompareWork);
    budget.CheckBytes(ReplyBytes());
  }
}

void JsonCommand::ReplyToWrite(JsonType type, bool bare, std::string_view no_match,
                               JsonVisitor reply) {
  const Nodes matches = Matches();
  std::string& out = *x.reply().out();
  if (!bare) x.reply().Array(matches.size());
  absl::flat_hash_map<std::string, std::pair<size_t, size_t>> reply_of_name;  // begin and length
  size_t last = out.size();
  for (const JsonNode& match : matches) {
    budget.Spend(kReadElementWork + match.step.size());
    if (match.type() != type) {
      if (!bare) x.reply().Null();
      continue;
    }
    last = out.size();
    if (matches.size() == 1) return reply(match);
    auto& [begin, length] = reply_of_name[match.ElementName()];
    if (length == 0) reply(match);
    out.append(out, begin, length);
    begin = last;
    length = out.size() - last;
    budget.CheckBytes(ReplyBytes());
  }
  if (ReplyBytes() == 0) Fail(no_match);
  if (bare) out.erase(reply_begin_, last - reply_begin_);
}

// --- replies

void JsonCommand::ReplyBulk(std::string_view bytes) {
  budget.CheckBytes(ReplyBytes() + bytes.size());
  budget.Spend(bytes.size());
  x.reply().Bulk(bytes);
}

void JsonCommand::ReplyNumber(std::string_view json) {
  const JsonNumber number = ReadJsonNumber(json);
  if (number.integer) return x.reply().Integer(*number.integer);
  x.reply().Double(fmt::to_string(number.real));
}

}  // namespace cartwheel
