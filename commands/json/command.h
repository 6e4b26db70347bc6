// JsonCommand: one run of a JSON command on one key. The command's function reads the document,
// writes the reply, and plans changes. If it does not fail, Run applies them and notes the event.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <optional>
#include <string_view>

#include "commands/execution.h"
#include "commands/json/document/changes.h"
#include "commands/json/path/path.h"

namespace cartwheel {

inline constexpr std::string_view kNoJsonKey =
    "ERR could not perform this operation on a key that doesn't exist";
inline constexpr std::string_view kNoJsonPath = "ERR Path does not exist";
inline constexpr std::string_view kExpectedJsonString =
    "WRONGTYPE wrong type of path value - expected string";

class JsonCommand {
 public:
  using Nodes = absl::InlinedVector<JsonNode, 1>;

  // The indices are those of words. A missing path means the root.
  JsonCommand(Execution& execution, size_t key_index, size_t path_index);
  // Returns false after an error.
  bool Run(void (*function)(JsonCommand&));
  // Ends the function. The line becomes its reply.
  [[noreturn]] void Fail(std::string_view line) { budget.Fail(line); }

  // --- arguments. These fail if the word is wrong.
  CompactText TextAt(size_t index);
  int64_t IntegerAt(size_t index);
  JsonPath Parse(std::string_view text);
  void AllowWords(size_t most);

  // --- the matches of the path. These fail if the key is missing.
  const JsonNode& Root();
  Nodes Matches();
  std::optional<JsonNode> FirstMatch();
  // Visits each match once, the outer ones first. Skips those that a planned change has dropped.
  void ForEachOutermost(JsonVisitor visit);
  // `reply` writes one reply for each match of the type, or for each match if there is no type.
  // Other matches give null. A legacy path gives only its first match, or fails.
  void ReplyToRead(std::optional<JsonType> type, std::string_view wrong_type, JsonVisitor reply);
  // The same for a write, which changes a value once, however often it matches. If `bare`, only
  // the last reply stays, and a path without a match of the type fails.
  void ReplyToWrite(JsonType type, bool bare, std::string_view no_match, JsonVisitor reply);

  void ReplyCount(size_t count) { x.reply().Integer(static_cast<int64_t>(count)); }
  void ReplyBulk(std::string_view bytes);
  // As an integer or a double.
  void ReplyNumber(std::string_view json);

  Execution& x;
  const KeyName key;
  const std::string_view path_text;
  const bool is_legacy;
  JsonBudget budget;
  JsonDocument document;
  JsonChanges changes;
  const std::optional<JsonNode> root;
  JsonPath path;  // Matches sets it

 private:
  size_t ReplyBytes() { return x.reply().out()->size() - reply_begin_; }

  const size_t reply_begin_;
};

// The program of `JSON.NAME key [path] ...`.
template <void (*kFunction)(JsonCommand&)>
void OnJsonKey(Execution& x) {
  JsonCommand(x, 1, 2).Run(kFunction);
}

}  // namespace cartwheel
