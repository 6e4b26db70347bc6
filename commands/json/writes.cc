// The JSON commands that set, merge and delete values of any type.
#include <set>
#include <string>
#include <utility>

#include "base/memory_budgets.h"
#include "commands/json/command.h"
#include "commands/json/path/matcher.h"
#include "commands/json/text/grammar.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

constexpr std::string_view kJsonNeedsRoot = "ERR new objects must be created at the root";

// For a path without a match: adds its last name to the object before it, if there is one.
void AddJsonMember(JsonCommand& c, const CompactText& text) {
  if (!c.path.IsSingular()) c.Fail("ERR wrong static path");
  const std::span<const JsonSegment> path = c.path.segments;
  const JsonSelector& last = path.back().selectors.front();
  constexpr std::string_view kNoItem = "ERR array index out of range";
  const bool is_index = last.kind == JsonSelector::Kind::kIndex;
  // JSON.MSET goes on if the array is missing: an earlier triple may have removed it.
  if (is_index && c.x.name() != "json.mset") c.Fail(kNoItem);
  MatchJsonPath(path.first(path.size() - 1), &c.document, c.Root(), [&](const JsonNode& parent) {
    if (is_index) c.Fail(kNoItem);
    if (parent.type() == JsonType::kObject) c.changes.Set(parent.Child({}, last.name), text);
  });
}

void JsonSet(JsonCommand& c) {
  const std::string_view option = c.x.word_count() == 5 ? c.x.word(4) : "";
  const bool may_replace = !EqualsIgnoreCase(option, "NX");
  const bool may_add = !EqualsIgnoreCase(option, "XX");
  if (c.x.word_count() > 4 && may_replace && may_add) c.Fail("ERR syntax error");
  CompactText text = c.TextAt(3);
  if (IsRootPath(c.path_text)) {
    if (c.root ? may_replace : may_add) c.changes.Set(c.root.value_or(JsonNode()), std::move(text));
  } else if (!c.root) {
    if (may_add) c.Fail(kJsonNeedsRoot);
  } else if (may_replace) {
    c.ForEachOutermost([&](const JsonNode& node) { c.changes.Set(node, text); });
    if (c.changes.empty() && may_add) AddJsonMember(c, text);
  } else if (!c.FirstMatch() || !c.path.IsSingular()) {
    AddJsonMember(c, text);
  }
  c.changes.empty() ? c.x.reply().Null() : c.x.reply().Ok();
}

// Each triple sees the writes before it. An error takes all of them back.
void JsonMSet(Execution& x) {
  static constexpr CommandRow kTriple = {"json.mset",        4,  kValueWrite, OneKey(kChangesKey),
                                         OnJsonKey<JsonSet>, "", ""};
  if (x.word_count() % 3 != 1)
    return x.Error("ERR wrong number of arguments for 'json.mset' command");
  const Execution::Mark mark = x.SetMark();
  bool has_set_all = true;
  size_t most_bytes = 2 * kMostJsonBytes;
  for (size_t key = 1; key < x.word_count(); key += 3) {
    const std::string_view words[] = {x.word(0), x.word(key), x.word(key + 1), x.word(key + 2)};
    std::string reply;
    x.Run(kTriple, words, x.db(), Resp::k2, &reply);
    if (x.meter()->stopped()) return;
    most_bytes += x.word(key + 2).size();
    if (x.written_bytes() > most_bytes) reply = "-ERR JSON.MSET writes too much: split it\r\n";
    if (reply.starts_with('-')) {
      x.TakeBack(mark);
      return x.reply().Encoded(std::move(reply));
    }
    has_set_all = has_set_all && reply.starts_with('+');
  }
  has_set_all ? x.reply().Ok() : x.reply().Null();
}

void JsonMerge(JsonCommand& c) {
  const CompactText patch = c.TextAt(3);
  bool has_match = false;
  if (c.root) {
    JsonCommand::Nodes matches;
    c.ForEachOutermost([&](const JsonNode& node) { matches.push_back(node); });
    has_match = !matches.empty();
    for (; !matches.empty(); matches.pop_back()) {
      if (matches.back().depth + patch.depth > kMostJsonDepth) c.Fail(kJsonTooDeep);
      c.changes.Merge(matches.back(), patch.json);
    }
    if (!has_match) AddJsonMember(c, patch);
  } else {
    if (!IsRootPath(c.path_text)) c.Fail(kJsonNeedsRoot);
    c.changes.Set({}, patch);
  }
  has_match || !c.changes.empty() ? c.x.reply().Ok() : c.x.reply().Null();
}

// As in Redis, the key also goes with the last child of its root.
void JsonDel(JsonCommand& c) {
  c.AllowWords(3);
  if (!c.root) return c.ReplyCount(0);
  if (IsRootPath(c.path_text)) {
    c.ReplyCount(1);
  } else {
    size_t count = 0;
    size_t of_root = 0;
    c.ForEachOutermost([&](const JsonNode& node) {
      c.changes.Remove(node);
      ++count;
      if (node.depth == 1) ++of_root;
    });
    c.ReplyCount(count);
    if (of_root == 0 || c.document.HasMoreChildren(c.Root(), of_root)) return;
  }
  c.changes = JsonChanges(&c.document);
  c.x.Remove(c.key);
  c.x.Note(kNotifyModule, "json.del", c.key);
}

void JsonClear(JsonCommand& c) {
  c.AllowWords(3);
  size_t count = 0;
  std::set<std::pair<uint64_t, uint32_t>> emptied;
  c.ForEachOutermost([&](const JsonNode& node) {
    if (emptied.contains({node.parent.id, node.parent.offset})) return;
    if (IsJsonContainer(node.part.json)) emptied.emplace(node.part.id, node.part.offset);
    bool clears = node.type() == JsonType::kNumber && ReadJsonNumber(node.part.json).real != 0;
    if (clears) c.changes.Set(node, {"0"});
    // The container itself stays, so that a concurrent new child does too.
    c.document.ForEachChild(node, [&](const JsonNode& child) {
      c.changes.Remove(child);
      clears = true;
    });
    if (clears) ++count;
  });
  c.ReplyCount(count);
}

constexpr CommandRow kJsonWritePrograms[] = {
    {"json.set", -4, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonSet>, "8.0.0",
     "Sets a document, or the values at a path.", "key path value condition:[NX | XX]",
     "after a network partition, writes to different paths all hold; there is no FPHA"},
    {"json.mset", -4, kValueWrite, KeyRange{1, -1, 3, kChangesKey}, JsonMSet, "8.0.0",
     "Sets values in several documents.", "triplet:(key path value) ..."},
    {"json.merge", 4, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonMerge>, "8.0.0",
     "Applies a merge patch (RFC 7396) at a path.", "key path value"},
    {"json.del", -2, kWrite, OneKey(kChangesKey), OnJsonKey<JsonDel>, "8.0.0",
     "Deletes the values at a path.", "key [path]"},
    {"json.forget", -2, kWrite, OneKey(kChangesKey), OnJsonKey<JsonDel>, "8.0.0",
     "Another name for JSON.DEL.", "key [path]"},
    {"json.clear", -2, kWrite, OneKey(kChangesKey), OnJsonKey<JsonClear>, "8.0.0",
     "Empties objects and arrays, and sets numbers to 0.", "key [path]"},
};

}  // namespace

CommandFamily JsonWritePrograms() { return {"json", kJsonWritePrograms}; }

}  // namespace cartwheel
