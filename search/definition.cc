#include "search/definition.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/coding.h"
#include "base/feature.h"
#include "base/hash.h"
#include "commands/json/path/path.h"
#include "search/language.h"
#include "search/option_words.h"

namespace cartwheel {
namespace {

constexpr size_t kMostDefinitionBytes = 64 << 10;
constexpr size_t kMostIndexFields = 128;
constexpr uint32_t kMostPrefixes = 128;
constexpr uint32_t kMostStopWords = 1024;
constexpr uint32_t kMostDimensions = 32768;

template <typename Choice>
Choice TakeChoice(OptionWords* words, Choice last, std::string_view what, std::string_view known) {
  for (int i = 0; i <= static_cast<int>(last); ++i) {
    if (words->Take(NameOf(static_cast<Choice>(i)))) return static_cast<Choice>(i);
  }
  words->Refuse(what, known);
  return last;
}

void ParseVectorField(OptionWords* words, IndexField* field) {
  field->asks_for_hnsw = words->Take("HNSW");
  if (!field->asks_for_hnsw && !words->Take("FLAT")) words->Refuse("algorithm", "FLAT or HNSW");
  bool has_type = false;
  bool has_metric = false;
  const uint32_t count = words->Count(0, 64);
  if (count % 2 != 0) words->Fail("VECTOR needs an even number of arguments");
  for (uint32_t i = 0; i < count; i += 2) {
    if (words->Take("TYPE")) {
      field->vector_type = TakeChoice(words, VectorType::kFloat64, "vector type",
                                      "FLOAT32, FLOAT16, BFLOAT16 or FLOAT64");
      has_type = true;
    } else if (words->Take("DIM")) {
      field->dimensions = words->Count(1, kMostDimensions);
    } else if (words->Take("DISTANCE_METRIC")) {
      field->metric = TakeChoice(words, VectorMetric::kInnerProduct, "metric", "L2, COSINE or IP");
      has_metric = true;
    } else if (words->Take("INITIAL_CAP") || words->Take("BLOCK_SIZE") || words->Take("M") ||
               words->Take("EF_CONSTRUCTION") || words->Take("EF_RUNTIME") ||
               words->Take("EPSILON")) {
      words->Number();  // an exact search has nothing to tune
    } else {
      words->Refuse("vector option", "TYPE, DIM and DISTANCE_METRIC");
    }
  }
  if (!has_type || !has_metric || field->dimensions == 0)
    words->Fail("VECTOR needs TYPE, DIM and DISTANCE_METRIC");
}

bool TakeFieldOption(OptionWords* words, IndexField* field) {
  const bool is_tag = field->type == FieldType::kTag;
  const bool is_text = field->type == FieldType::kText;
  const auto flag = [words](std::string_view option, bool* value) {
    const bool is_there = words->Take(option);
    if (is_there) *value = true;
    return is_there;
  };
  if (is_tag && words->Take("SEPARATOR")) {
    const std::string_view separator = words->Next();
    if (separator.size() != 1) words->Fail("SEPARATOR needs a single character");
    separator.copy(&field->separator, 1);
    return true;
  }
  if (is_text && words->Take("WEIGHT")) {
    field->weight = words->Number();
    return true;
  }
  // Otherwise this would pass for the name of the next field.
  if (words->Take("PHONETIC")) words->Fail("PHONETIC is not supported: leave it out");
  if (flag("INDEXEMPTY", &field->indexes_empty) ||
      flag("WITHSUFFIXTRIE", &field->asks_for_suffix_trie)) {
    if (!is_tag && !is_text) words->Fail("INDEXEMPTY and WITHSUFFIXTRIE need a TAG or TEXT field");
    return true;
  }
  if (flag("INDEXMISSING", &field->indexes_missing)) return true;
  return flag("SORTABLE", &field->sortable) || flag("UNF", &field->unnormalized) ||
         flag("NOINDEX", &field->no_index) ||
         (is_tag && flag("CASESENSITIVE", &field->case_sensitive)) ||
         (is_text && flag("NOSTEM", &field->no_stem));
}

void ParseSchemaField(OptionWords* words, IndexDefinition* definition) {
  IndexField field;
  field.identifier = words->Next();
  field.name = words->Take("AS") ? words->Next() : field.identifier;
  field.type = TakeChoice(words, FieldType::kVector, "field type",
                          "TAG, NUMERIC, TEXT, GEO or VECTOR for " + QuotedWord(field.name));
  if (field.type == FieldType::kVector) ParseVectorField(words, &field);
  if (field.type == FieldType::kTag && !definition->on_json) field.separator = ',';
  while (TakeFieldOption(words, &field)) {
  }
  if (field.indexes_missing) {
    if (field.no_index) words->Fail("a field cannot have both NOINDEX and INDEXMISSING");
    definition->indexes_missing = true;
  }
  if (definition->on_json) {
    auto path = ParseJsonPath(field.identifier);
    if (!path) return words->Fail(QuotedWord(field.identifier) + " is no JSON path such as $.name");
    field.path = std::make_shared<JsonPath>(std::move(*path));
  }
  if (definition->FindField(field.name))
    words->Fail("Duplicate field in schema - " + QuotedWord(field.name));
  if (definition->fields.size() == kMostIndexFields)
    words->Fail(fmt::format("a schema has at most {} fields", kMostIndexFields));
  definition->fields.push_back(std::move(field));
}

void ParseIndexOption(OptionWords* words, IndexDefinition* definition) {
  if (words->Take("ON")) {
    definition->on_json = words->Take("JSON");
    if (!definition->on_json && !words->Take("HASH")) words->Refuse("key type", "HASH or JSON");
  } else if (words->Take("PREFIX")) {
    const auto list = words->List(kMostPrefixes);
    definition->prefixes = std::vector<std::string>(list.begin(), list.end());
  } else if (words->Take("STOPWORDS")) {
    const auto list = words->List(kMostStopWords);
    definition->stop_words.emplace(list.begin(), list.end());
  } else if (words->Take("SCORE")) {
    definition->score = words->Number();
  } else if (words->Take("LANGUAGE")) {
    definition->language_name = words->LanguageName();
  } else if (words->Take("TEMPORARY")) {
    definition->temporary_seconds = words->Number();
  } else {
    words->Refuse("option", "ON, PREFIX, STOPWORDS, LANGUAGE, TEMPORARY or SCORE before SCHEMA");
  }
}

}  // namespace

std::string_view NameOf(FieldType type) {
  constexpr std::string_view kNames[] = {"TAG", "NUMERIC", "TEXT", "GEO", "VECTOR"};
  return kNames[static_cast<size_t>(type)];
}

std::string_view NameOf(VectorMetric metric) {
  constexpr std::string_view kNames[] = {"L2", "COSINE", "IP"};
  return kNames[static_cast<size_t>(metric)];
}

std::string_view NameOf(VectorType type) {
  constexpr std::string_view kNames[] = {"FLOAT32", "FLOAT16", "BFLOAT16", "FLOAT64"};
  return kNames[static_cast<size_t>(type)];
}

bool IndexDefinition::Covers(std::string_view key) const {
  return std::ranges::any_of(prefixes,
                             [key](const auto& prefix) { return key.starts_with(prefix); });
}

bool IndexDefinition::IsStoredAs(std::string_view bytes) const {
  if (idle_us == 0 || !IsEnding(bytes)) return bytes == stored;
  return bytes.substr(1) == std::string_view(stored).substr(1);
}

IndexForm IndexDefinition::FormAt(uint32_t level) const {
  return temporary_seconds && Has(level, Feature::kTemporaryIndexes) ? IndexForm::kTemporary
                                                                     : IndexForm::kRanked;
}

std::optional<size_t> IndexDefinition::FindField(std::string_view field_name) const {
  for (size_t i = 0; i < fields.size(); ++i) {
    if (fields[i].name == field_name) return i;
  }
  return std::nullopt;
}

SearchResult<SharedDefinition> ParseIndexDefinition(std::span<const std::string_view> words,
                                                    IndexForm form) {
  auto definition = std::make_shared<IndexDefinition>();
  definition->ranks_text = form >= IndexForm::kRanked;
  definition->stored = static_cast<char>(std::min(form, IndexForm::kTemporary));
  PutVarint(&definition->stored, words.size());
  for (const std::string_view word : words) {
    if (definition->stored.size() + word.size() > kMostDefinitionBytes)
      return std::unexpected("ERR the definition is too long: it may have 64 KiB");
    PutBytes(&definition->stored, word);
  }
  definition->hash = Hash64(definition->stored);
  OptionWords rest(words);
  definition->name = rest.Next();
  while (!rest.AtEnd() && !rest.Take("SCHEMA")) ParseIndexOption(&rest, definition.get());
  if (rest.AtEnd()) rest.Fail("an index needs SCHEMA and at least one field");
  while (!rest.AtEnd()) ParseSchemaField(&rest, definition.get());
  if (form >= IndexForm::kTemporary) {
    constexpr double kMostSeconds = 1e12;
    const double seconds = definition->temporary_seconds.value_or(0);
    if (!(seconds >= 1)) rest.Fail("TEMPORARY needs 1 second or more");
    definition->idle_us = static_cast<int64_t>(std::fmin(seconds, kMostSeconds) * 1e6);
  }
  if (definition->prefixes.empty()) definition->prefixes.emplace_back();
  definition->language =
      std::make_shared<Language>(definition->language_name, definition->stop_words);
  if (!rest.error().empty()) return std::unexpected(rest.error());
  return definition;
}

std::string WithForm(std::string stored, IndexForm form) {
  stored.at(0) = static_cast<char>(form);
  return stored;
}

bool IsEnding(std::string_view stored) {
  return stored.starts_with(static_cast<char>(IndexForm::kEnding));
}

SearchResult<SharedDefinition> DecodeIndexDefinition(std::string_view stored) {
  Reader reader(stored);
  const auto form = static_cast<IndexForm>(reader.Byte());
  if (form < IndexForm::kPlain || form > IndexForm::kEnding) reader.Fail();
  std::vector<std::string_view> words;
  uint64_t count = reader.Varint();
  if (count > kMostDefinitionBytes) reader.Fail();
  for (; count > 0 && reader.ok(); --count) words.push_back(reader.Bytes());
  if (!reader.done())
    return std::unexpected("ERR the stored definition is damaged: create the index again");
  return ParseIndexDefinition(words, form);
}

}  // namespace cartwheel
