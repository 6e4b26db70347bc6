// The JSON commands on arrays.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "commands/json/command.h"
#include "commands/programs.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNoJsonArray = "ERR Path does not exist or not an array";

// A negative index counts from the end. The result is between 0 and the size.
size_t ItemIndex(int64_t index, const JsonItems& items) {
  const auto size = static_cast<int64_t>(items.size());
  return static_cast<size_t>(std::clamp<int64_t>(index < 0 ? size + index : index, 0, size));
}

size_t NearestItem(int64_t index, const JsonItems& items) {
  return std::min(ItemIndex(index, items), std::max<size_t>(items.size(), 1) - 1);
}

void ChangeJsonArrays(JsonCommand& c, absl::FunctionRef<void(JsonItems&)> change) {
  c.ReplyToWrite(JsonType::kArray, c.is_legacy, kNoJsonArray, [&](const JsonNode& array) {
    JsonItems items(&c.document, array);
    change(items);
  });
}

void InsertJsonItems(JsonCommand& c, std::optional<int64_t> index, size_t first_word) {
  std::vector<CompactText> texts;
  for (size_t word = first_word; word < c.x.word_count(); ++word) texts.push_back(c.TextAt(word));
  ChangeJsonArrays(c, [&](JsonItems& items) {
    const auto size = static_cast<int64_t>(items.size());
    const int64_t at = index.value_or(size);
    if (at < -size || at > size) c.Fail("ERR index out of bounds");
    c.changes.Insert(&items, ItemIndex(at, items), texts);
    c.ReplyCount(items.size() + texts.size());
  });
}

void JsonArrAppend(JsonCommand& c) { InsertJsonItems(c, std::nullopt, 3); }
void JsonArrInsert(JsonCommand& c) { InsertJsonItems(c, c.IntegerAt(3), 4); }

void JsonArrPop(JsonCommand& c) {
  c.AllowWords(4);
  const int64_t index = c.x.word_count() > 3 ? c.IntegerAt(3) : -1;
  ChangeJsonArrays(c, [&](JsonItems& items) {
    if (items.size() == 0) return c.x.reply().Null();
    const size_t at = NearestItem(index, items);
    items.ForEach(at, at + 1, [&](const JsonNode& item) {
      std::string json;
      c.document.Print(item, &json);
      c.ReplyBulk(json);
      c.changes.Remove(item);
    });
  });
}

void JsonArrTrim(JsonCommand& c) {
  const int64_t start = c.IntegerAt(3);
  const int64_t stop = c.IntegerAt(4);
  ChangeJsonArrays(c, [&](JsonItems& items) {
    const size_t first = ItemIndex(start, items);
    const size_t end = std::clamp(ItemIndex(stop, items) + 1, first, items.size());
    const auto remove = [&](const JsonNode& item) { c.changes.Remove(item); };
    items.ForEach(0, first, remove);
    items.ForEach(end, items.size(), remove);
    c.ReplyCount(end - first);
  });
}

void JsonArrLen(JsonCommand& c) {
  if (c.is_legacy && !c.root) return c.x.reply().Null();
  c.ReplyToRead(JsonType::kArray, kNoJsonArray,
                [&](const JsonNode& array) { c.ReplyCount(c.document.CountChildren(array)); });
}

void JsonArrIndex(JsonCommand& c) {
  c.AllowWords(6);
  const int64_t start = c.x.word_count() > 4 ? c.IntegerAt(4) : 0;
  const int64_t stop = c.x.word_count() > 5 ? c.IntegerAt(5) : 0;
  const CompactText wanted = c.TextAt(3);
  if (!c.root) c.Fail(kNoJsonPath);
  const auto search = [&](const JsonNode& array) {
    JsonItems items(&c.document, array);
    const size_t end = stop == 0 ? items.size() : ItemIndex(stop, items);
    size_t index = NearestItem(start, items);
    items.Walk(index, end, [&](const JsonNode& item) {
      return !c.document.Equal(item, {{wanted.json}}, true) && ++index < end;
    });
    index < end ? c.ReplyCount(index) : c.x.reply().Integer(-1);
  };
  c.ReplyToRead(JsonType::kArray, "WRONGTYPE wrong type of path value - expected array", search);
}

constexpr std::string_view kAllItemsStay =
    "after a network partition, the items of both sides stay";

constexpr CommandRow kJsonArrayPrograms[] = {
    {"json.arrappend", -4, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonArrAppend>, "8.0.0",
     "Appends items to JSON arrays.", "key path value ...", kAllItemsStay},
    {"json.arrinsert", -5, kValueWrite, OneKey(kChangesKey), OnJsonKey<JsonArrInsert>, "8.0.0",
     "Inserts items into JSON arrays, before an index.", "key path index value ...", kAllItemsStay},
    {"json.arrpop", -2, kWrite, OneKey(kChangesKey), OnJsonKey<JsonArrPop>, "8.0.0",
     "Removes and returns one item of each JSON array.", "key [path [index]]", kBothMayTake},
    {"json.arrtrim", 5, kWrite, OneKey(kChangesKey), OnJsonKey<JsonArrTrim>, "8.0.0",
     "Keeps a range of each JSON array.", "key path start stop"},
    {"json.arrlen", -2, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonArrLen>, "8.0.0",
     "Counts the items of JSON arrays.", "key [path]"},
    {"json.arrindex", -4, kReadonly, OneKey(kReadsKey), OnJsonKey<JsonArrIndex>, "8.0.0",
     "The first index of a value in JSON arrays.", "key path value [start [stop]]"},
};

}  // namespace

CommandFamily JsonArrayPrograms() { return {"json", kJsonArrayPrograms}; }

}  // namespace cartwheel
