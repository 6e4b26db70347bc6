// The JSON commands that only read, except those on arrays.
#include <algorithm>
#include <set>
#include <string>

#include "commands/json/command.h"
#include "commands/json/path/matcher.h"
#include "commands/programs.h"
#include "values/json_printing.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNoJsonObject = "ERR Path does not exist or not an object";

struct JsonLayout {
  std::string_view indent;
  std::string_view newline;
  std::string_view space;

  bool empty() const { return indent.empty() && newline.empty() && space.empty(); }
  std::string_view* Find(std::string_view option) {
    if (EqualsIgnoreCase(option, "INDENT")) return &indent;
    if (EqualsIgnoreCase(option, "NEWLINE")) return &newline;
    return EqualsIgnoreCase(option, "SPACE") ? &space : nullptr;
  }
};

// Gives the pieces of the laid out text to `write`, each with the number of its repeats.
template <typename Write>
void LayOutJson(std::string_view json, const JsonLayout& layout, Write write) {
  int64_t depth = 0;
  const auto break_line = [&](int change) {
    depth += change;
    write(layout.newline, 1);
    if (depth > 0 && !layout.indent.empty()) write(layout.indent, static_cast<size_t>(depth));
  };
  for (size_t at = 0; at < json.size();) {
    std::string_view token = json.substr(at, 2);
    if (token != "[]" && token != "{}")
      token = json.substr(at, json[at] == '"' ? EndOfJsonString(json, at) - at : 1);
    at += token.size();
    if (token == "]" || token == "}") break_line(-1);
    write(token, 1);
    if (token == "[" || token == "{") break_line(1);
    if (token == ",") break_line(0);
    if (token == ":") write(layout.space, 1);
  }
}

// The text may be many times the document. So this measures it first, and then writes it straight
// into the reply. A text that is too large takes no memory at all.
void ReplyLaidOut(JsonCommand& c, std::string_view json, const JsonLayout& layout) {
  size_t bytes = 0;
  LayOutJson(json, layout, [&](std::string_view piece, size_t repeats) {
    bytes += piece.size() * repeats;
    c.budget.CheckBytes(bytes);
    c.budget.Spend(kCompareWork);
  });
  c.x.reply().BulkInPlace(bytes, [&](std::string* out) {
    LayOutJson(json, layout, [&](std::string_view piece, size_t repeats) {
      c.budget.Spend(piece.size() * repeats);
      for (; repeats > 0; --repeats) out->append(piece);
    });
  });
}

// Prints an array of the matches, or if `bare` the first. Returns false if that is missing.
bool PrintMatches(JsonCommand& c, std::string_view path, bool bare, std::string* out) {
  size_t count = 0;
  if (!bare) out->push_back('[');
  MatchJsonPath(c.Parse(path).segments, &c.document, c.Root(), [&](const JsonNode& match) {
    if (++count > 1 && bare) return;
    if (count > 1) out->push_back(',');
    c.document.Print(match, out);
  });
  if (!bare) out->push_back(']');
  return !bare || count > 0;
}

void JsonGetPaths(JsonCommand& c) {
  JsonLayout layout;
  absl::InlinedVector<std::string_view, 1> paths;
  for (size_t index = 2; index < c.x.word_count(); ++index) {
    const std::string_view word = c.x.word(index);
    if (std::string_view* const option = layout.Find(word)) {
      if (++index == c.x.word_count()) c.AllowWords(0);
      *option = c.x.word(index);
    } else if (!EqualsIgnoreCase(word, "NOESCAPE")) {
      paths.push_back(word);
    }
  }
  if (!c.root) return c.x.reply().Null();
  const bool bare = std::ranges::all_of(paths, IsLegacyPath);
  std::string json;
  if (paths.size() > 1) {
    std::set<std::string_view> printed;
    for (const std::string_view path : paths) {
      if (!printed.insert(path).second) continue;
      json.push_back(json.empty() ? '{' : ',');
      AppendJsonString(path, &json);
      json.push_back(':');
      if (!PrintMatches(c, path, bare, &json)) c.Fail(kNoJsonPath);
    }
    json.push_back('}');
  } else if (!PrintMatches(c, paths.empty() ? "." : paths.front(), bare, &json)) {
    c.Fail(kNoJsonPath);
  }
  layout.empty() ? c.ReplyBulk(json) : ReplyLaidOut(c, json, layout);
}

// The usual read copies one text into the reply.
void JsonGet(JsonCommand& c) {
  if (c.x.word_count() > 3 || !IsRootPath(c.path_text) || !c.root || !c.root->part.is_plain)
    return JsonGetPaths(c);
  const std::string_view json = c.root->part.json;
  if (c.is_legacy) return c.ReplyBulk(json);
  std::string array;
  array.reserve(json.size() + 2);
  c.ReplyBulk(array.append("[").append(json).append("]"));
}

void JsonGetOfMany(JsonCommand& c) {
  std::string json;
  if (!c.root || !PrintMatches(c, c.path_text, c.is_legacy, &json)) return c.x.reply().Null();
  c.x.NoteRead(json.size());
  c.ReplyBulk(json);
}

void JsonMGet(Execution& x) {
  const size_t path = x.word_count() - 1;
  std::string& out = *x.reply().out();
  const size_t begin = out.size();
  x.reply().Array(path - 1);
  for (size_t key = 1; key < path && !x.reads_too_much(); ++key) {
    const size_t end = out.size();
    if (const KeyType type = x.Peek(x.Key(key)); type != KeyType::kJson && type != KeyType::kNone) {
      x.reply().Null();
    } else if (!JsonCommand(x, key, path).Run(JsonGetOfMany)) {
      out.erase(begin, end - begin);  // the error is the whole reply
      return;
    }
  }
}

void JsonTypeName(JsonCommand& c) {
  if (c.x.reply().version() == Resp::k3) c.x.reply().Array(1);
  if (!c.root || (c.is_legacy && !c.FirstMatch())) return c.x.reply().Null();
  c.ReplyToRead({}, {}, [&](const JsonNode& node) {
    constexpr std::string_view kNames[] = {"null",   "boolean", "number",
                                           "string", "array",   "object"};
    const bool is_integer = node.type() == JsonType::kNumber &&
                            node.part.json.find_first_of(".e") == std::string_view::npos;
    c.ReplyBulk(is_integer ? "integer" : kNames[static_cast<size_t>(node.type())]);
  });
}

void JsonStrLen(JsonCommand& c) {
  if (c.is_legacy && !c.root) return c.x.reply().Null();
  std::string room;
  c.ReplyToRead(JsonType::kString, kExpectedJsonString, [&](const JsonNode& string) {
    c.budget.Spend(string.part.json.size());
    c.ReplyCount(Unescaped(InsideQuotes(string.part.json), &room).size());
  });
}

void JsonObjLen(JsonCommand& c) {
  if (c.is_legacy && (!c.root || !c.FirstMatch())) return c.x.reply().Null();
  if (!c.root) c.Fail(kNoJsonObject);
  c.ReplyToRead(JsonType::kObject, "WRONGTYPE wrong type of path value - expected object",
                [&](const JsonNode& object) { c.ReplyCount(c.document.CountChildren(object)); });
}

void JsonObjKeys(JsonCommand& c) {
  if (c.is_legacy && (!c.root || !c.FirstMatch())) return c.x.reply().Null();
  std::string room;
  c.ReplyToRead(JsonType::kObject, kNoJsonObject, [&](const JsonNode& object) {
    c.x.reply().Array(c.document.CountChildren(object));
    c.document.ForEachChild(object,
                            [&](const JsonNode& one) { c.ReplyBulk(Unescaped(one.step, &room)); });
  });
}

void ReplyAsResp(JsonCommand& c, const JsonNode& node) {
  const std::string_view json = node.part.json;
  std::string room;
  switch (node.type()) {
    case JsonType::kNull: return c.x.reply().Null();
    case JsonType::kBoolean: return c.x.reply().Simple(json == "true" ? "true" : "false");
    case JsonType::kNumber: return c.ReplyNumber(json);
    case JsonType::kString: return c.ReplyBulk(Unescaped(InsideQuotes(json), &room));
    default: break;
  }
  const bool is_object = node.type() == JsonType::kObject;
  size_t replies = 1;  // counted by the same walk, since a forged span may give another number
  c.document.ForEachChild(node, [&](const JsonNode&) { replies += is_object ? 2 : 1; });
  c.x.reply().Array(replies);
  c.x.reply().Simple(is_object ? "{" : "[");
  c.document.ForEachChild(node, [&](const JsonNode& child) {
    if (is_object) c.ReplyBulk(Unescaped(child.step, &room));
    ReplyAsResp(c, child);
  });
}

void JsonResp(JsonCommand& c) {
  if (!c.root) return c.x.reply().Null();
  c.ReplyToRead({}, {}, [&](const JsonNode& node) { ReplyAsResp(c, node); });
}

void JsonMemory(Execution& x) {
  JsonCommand(x, 2, 3).Run([](JsonCommand& c) {
    if (!c.root) return c.is_legacy ? c.ReplyCount(0) : c.x.reply().Array(0);
    c.ReplyToRead({}, {}, [&](const JsonNode& node) {
      if (node.depth == 0) return c.ReplyCount(c.x.StoredBytes(c.key));
      std::string json;
      c.document.Print(node, &json);
      c.ReplyCount(json.size());
    });
  });
}

constexpr CommandRow kJsonDebugTable[] = {
    {"json.debug|memory", -3, kReadonly, KeyRange{2, 2, 1, kKeyRead}, JsonMemory, "8.0.0",
     "The bytes that a JSON value takes.", "key [path]",
     "for the root, the stored size of the key; for other values, the length of their JSON"},
};

constexpr CommandRow kJsonReadPrograms[] = {
    {"json.get", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonGet>, "8.0.0",
     "The values at some paths, as JSON.",
     "key [INDENT indent] [NEWLINE newline] [SPACE space] [path ...]"},
    {"json.mget", -3, kReadonly, KeyRange{1, -2, 1, kReadsKey}, JsonMGet, "8.0.0",
     "The values at one path of several documents.", "key ... path", kEachForItself},
    {"json.type", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonTypeName>, "8.0.0",
     "The types of JSON values.", "key [path]"},
    {"json.strlen", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonStrLen>, "8.0.0",
     "The lengths of JSON strings, in bytes.", "key [path]"},
    {"json.objlen", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonObjLen>, "8.0.0",
     "Counts the members of JSON objects.", "key [path]"},
    {"json.objkeys", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonObjKeys>, "8.0.0",
     "The names of the members of JSON objects.", "key [path]"},
    {"json.resp", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonResp>, "8.0.0",
     "JSON values as nested replies.", "key [path]"},
    {"json.debug", -2, 0, kNoKeys, nullptr, "8.0.0", "Shows the internals of a document.", "", "",
     kJsonDebugTable},
};

}  // namespace

CommandFamily JsonReadPrograms() { return {"json", kJsonReadPrograms}; }

}  // namespace cartwheel
