// IndexDefinition: what FT.CREATE says. It names no database, and never changes. Use it on one
// thread only, because its stemmer has state (docs/internals/search-index.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace cartwheel {

struct JsonPath;
class Language;

// The error is a whole line for the client, without the leading '-'.
template <typename T>
using SearchResult = std::expected<T, std::string>;

enum class FieldType : uint8_t { kTag, kNumeric, kText, kGeo, kVector };
enum class VectorMetric : uint8_t { kL2, kCosine, kInnerProduct };
enum class VectorType : uint8_t { kFloat32, kFloat16, kBFloat16, kFloat64 };
// The words of FT.CREATE: "TAG", "COSINE".
std::string_view NameOf(FieldType type);
std::string_view NameOf(VectorMetric metric);
std::string_view NameOf(VectorType type);

// The first byte of a stored definition. Each form has the effects of those before it.
enum class IndexForm : uint8_t {
  kPlain = 1,
  kRanked = 2,     // text is ranked, also if the query names no SCORER
  kTemporary = 3,  // TEMPORARY has its effect
  kEnding = 4,     // the index has expired, and a node deletes its documents
};

struct IndexField {
  std::string identifier;                // a hash's field, or a JSON path
  std::string name;                      // from AS, or the identifier
  std::shared_ptr<const JsonPath> path;  // only ON JSON
  FieldType type = FieldType::kTag;
  char separator = 0;  // of tags; 0: a value is one tag
  bool case_sensitive = false;
  bool no_stem = false;
  bool no_index = false;
  bool sortable = false;
  bool unnormalized = false;  // UNF
  bool indexes_missing = false;
  bool indexes_empty = false;
  uint32_t dimensions = 0;
  VectorType vector_type = VectorType::kFloat32;
  VectorMetric metric = VectorMetric::kL2;
  // These two change no answer. FT.INFO shows them.
  bool asks_for_hnsw = false;
  bool asks_for_suffix_trie = false;
  double weight = 1;  // a factor of the scores of its words
};

struct IndexDefinition {
  std::string name;
  bool on_json = false;
  std::vector<std::string> prefixes;  // at least one, which may be empty
  std::vector<IndexField> fields;
  std::optional<std::vector<std::string>> stop_words;  // nothing: the default ones
  double score = 1;                                    // a factor of all scores
  std::string language_name = "english";
  std::shared_ptr<Language> language;
  bool indexes_missing = false;  // some field does

  bool ranks_text = false;                  // also if the query names no SCORER
  std::optional<double> temporary_seconds;  // as TEMPORARY says, whatever the form
  int64_t idle_us = 0;                      // it expires after this time without a use; 0: never

  //   stored := form:byte count:varint { word:bytes }       the words behind FT.CREATE
  //   form   := an IndexForm; here kTemporary also stands for kEnding, so the hash stays
  std::string stored;
  uint64_t hash = 0;  // of `stored`

  bool Covers(std::string_view key) const;
  bool IsStoredAs(std::string_view bytes) const;
  // The form that FT.CREATE gives it in a ring of that level.
  IndexForm FormAt(uint32_t level) const;
  std::optional<size_t> FindField(std::string_view field_name) const;
};
using SharedDefinition = std::shared_ptr<const IndexDefinition>;

// words[0] is the index's name.
SearchResult<SharedDefinition> ParseIndexDefinition(std::span<const std::string_view> words,
                                                    IndexForm form = IndexForm::kPlain);
std::string WithForm(std::string stored, IndexForm form);
bool IsEnding(std::string_view stored);
// Accepts any bytes.
SearchResult<SharedDefinition> DecodeIndexDefinition(std::string_view stored);

}  // namespace cartwheel
