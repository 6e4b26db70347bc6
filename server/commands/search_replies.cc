#include "server/commands/search_replies.h"

#include <fmt/format.h>

#include <initializer_list>
#include <string>
#include <utility>
#include <vector>

#include "search/definition.h"

namespace cartwheel {
namespace {

// Collects the pairs of a map whose size is not known in advance.
class PairList {
 public:
  explicit PairList(Resp version) : version_(version) {}

  // The caller writes one value.
  ReplyWriter Add(std::string_view name) {
    ++count_;
    ReplyWriter writer(&bytes_, version_);
    writer.Simple(name);
    return writer;
  }
  void AddCount(std::string_view name, uint64_t count) {
    Add(name).Integer(static_cast<int64_t>(count));
  }
  void AddNumber(std::string_view name, double number) {
    Add(name).Double(fmt::format("{}", number));
  }
  void AddTexts(std::string_view name, const std::vector<std::string>& texts) {
    ReplyWriter writer = Add(name);
    writer.Array(texts.size());
    for (const std::string& text : texts) writer.Bulk(text);
  }

  // In RESP2, the caller may append `bare_words` to the pairs.
  void WriteTo(ReplyWriter reply, size_t bare_words = 0) const {
    bare_words == 0 ? reply.Map(count_) : reply.Array(2 * count_ + bare_words);
    reply.out()->append(bytes_);
  }

 private:
  Resp version_;
  size_t count_ = 0;
  std::string bytes_;
};

void WriteHitContents(ReplyWriter reply, const SearchFindings::Hit& hit) {
  reply.Map(hit.contents.size());
  for (const auto& [name, value] : hit.contents) {
    reply.Bulk(name);
    reply.Bulk(value);
  }
}

std::vector<std::string_view> FlagsOfIndexField(const IndexField& field) {
  constexpr std::pair<std::string_view, bool IndexField::*> kFieldFlags[] = {
      {"CASESENSITIVE", &IndexField::case_sensitive},
      {"SORTABLE", &IndexField::sortable},
      {"UNF", &IndexField::unnormalized},
      {"NOSTEM", &IndexField::no_stem},
      {"WITHSUFFIXTRIE", &IndexField::asks_for_suffix_trie},
      {"INDEXEMPTY", &IndexField::indexes_empty},
      {"INDEXMISSING", &IndexField::indexes_missing},
      {"NOINDEX", &IndexField::no_index}};
  std::vector<std::string_view> flags;
  for (const auto& [name, is_set] : kFieldFlags) {
    if (field.*is_set) flags.push_back(name);
  }
  return flags;
}

void WriteIndexField(ReplyWriter reply, const IndexField& field) {
  PairList pairs(reply.version());
  pairs.Add("identifier").Bulk(field.identifier);
  pairs.Add("attribute").Bulk(field.name);
  pairs.Add("type").Bulk(NameOf(field.type));
  if (field.type == FieldType::kText) {
    pairs.AddNumber("WEIGHT", field.weight);
  } else if (field.type == FieldType::kTag) {
    pairs.Add("SEPARATOR").Bulk(std::string(field.separator != 0 ? 1 : 0, field.separator));
  } else if (field.type == FieldType::kVector) {
    // redisvl compares the algorithm with that of its schema.
    pairs.Add("algorithm").Bulk(field.asks_for_hnsw ? "HNSW" : "FLAT");
    pairs.Add("data_type").Bulk(NameOf(field.vector_type));
    pairs.AddCount("dim", field.dimensions);
    pairs.Add("distance_metric").Bulk(NameOf(field.metric));
    pairs.Add("search").Bulk("EXACT");
  }
  const std::vector<std::string_view> flags = FlagsOfIndexField(field);
  if (reply.version() == Resp::k3) pairs.Add("flags").Array(flags.size());
  pairs.WriteTo(reply, reply.version() == Resp::k3 ? 0 : flags.size());
  for (const std::string_view flag : flags) reply.Simple(flag);
}

void WriteIndexScope(ReplyWriter reply, const IndexDefinition& definition) {
  PairList pairs(reply.version());
  pairs.Add("key_type").Bulk(definition.on_json ? "JSON" : "HASH");
  pairs.AddTexts("prefixes", definition.prefixes);
  pairs.Add("default_language").Bulk(definition.language_name);
  pairs.AddNumber("default_score", definition.score);
  pairs.WriteTo(reply);
}

void WriteIndexErrors(ReplyWriter reply, const IndexFigures& figures) {
  const bool has_last = figures.failures > 0 && !figures.last_failure.empty();
  PairList pairs(reply.version());
  pairs.AddCount("indexing failures", figures.failures);
  pairs.Add("last indexing error").Bulk(has_last ? figures.last_failure : "N/A");
  pairs.Add("last indexing error key").Bulk(has_last ? figures.last_failed_key : "N/A");
  pairs.Add("background indexing status").Bulk(figures.is_past_memory ? "OOM failure" : "OK");
  pairs.WriteTo(reply);
}

void WriteZeroCounts(ReplyWriter reply, std::initializer_list<std::string_view> names) {
  PairList pairs(reply.version());
  for (const std::string_view name : names) pairs.AddCount(name, 0);
  pairs.WriteTo(reply);
}

}  // namespace

void WriteSearchHits(ReplyWriter reply, const SearchFindings& found) {
  const auto total = static_cast<int64_t>(found.total);
  const size_t parts = (found.no_content ? 1 : 2) + (found.with_scores ? 1 : 0);
  if (reply.version() == Resp::k2) {
    reply.Array(1 + found.hits.size() * parts);
    reply.Integer(total);
    for (const SearchFindings::Hit& hit : found.hits) {
      reply.Bulk(hit.key);
      if (found.with_scores) reply.Double(fmt::format("{}", hit.score));
      if (!found.no_content) WriteHitContents(reply, hit);
    }
    return;
  }
  const auto named = [&reply](std::string_view name) {
    reply.Simple(name);
    return reply;
  };
  reply.Map(5);
  named("attributes").Array(0);
  named("format").Simple("STRING");
  named("results").Array(found.hits.size());
  for (const SearchFindings::Hit& hit : found.hits) {
    reply.Map(1 + parts);
    named("id").Bulk(hit.key);
    if (found.with_scores) named("score").Double(fmt::format("{}", hit.score));
    if (!found.no_content) WriteHitContents(named("extra_attributes"), hit);
    named("values").Array(0);
  }
  named("total_results").Integer(total);
  named("warning").Array(0);
}

// node-redis 4 reads the pairs up to `stopwords_list` by their position. So the figures of
// RediSearch's own structures keep their places, as zeros.
void WriteIndexInfo(ReplyWriter reply, const SearchFindings& found) {
  const IndexDefinition& definition = *found.definition;
  const IndexFigures& figures = found.figures;
  PairList pairs(reply.version());
  pairs.Add("index_name").Bulk(definition.name);
  pairs.Add("index_options").Array(0);
  WriteIndexScope(pairs.Add("index_definition"), definition);
  ReplyWriter attributes = pairs.Add("attributes");
  attributes.Array(definition.fields.size());
  for (const IndexField& field : definition.fields) WriteIndexField(attributes, field);
  pairs.AddCount("num_docs", found.total);
  pairs.AddCount("max_doc_id", found.total);
  pairs.AddCount("num_terms", figures.terms);
  pairs.AddCount("num_records", figures.records);
  for (const char* const name : {"inverted_sz_mb", "vector_index_sz_mb"}) pairs.AddNumber(name, 0);
  pairs.AddCount("total_inverted_index_blocks", 0);
  for (const char* const name :
       {"offset_vectors_sz_mb", "doc_table_size_mb", "sortable_values_size_mb", "key_table_size_mb",
        "records_per_doc_avg", "bytes_per_record_avg", "offsets_per_term_avg",
        "offset_bits_per_record_avg"}) {
    pairs.AddNumber(name, 0);
  }
  pairs.AddCount("hash_indexing_failures", figures.failures);
  pairs.AddCount("indexing", figures.built_permille < 1000 && !figures.is_past_memory ? 1 : 0);
  pairs.AddNumber("percent_indexed", figures.built_permille / 1000.0);
  WriteZeroCounts(pairs.Add("gc_stats"),
                  {"bytes_collected", "total_ms_run", "total_cycles", "average_cycle_time_ms",
                   "last_run_time_ms", "gc_numeric_trees_missed", "gc_blocks_denied"});
  WriteZeroCounts(pairs.Add("cursor_stats"),
                  {"global_idle", "global_total", "index_capacity", "index_total"});
  if (definition.stop_words) pairs.AddTexts("stopwords_list", *definition.stop_words);
  pairs.AddNumber("total_index_memory_sz_mb", static_cast<double>(figures.bytes) / (1 << 20));
  WriteIndexErrors(pairs.Add("Index Errors"), figures);
  pairs.Add("vector_search").Bulk("exact, also for HNSW: it serves about 100,000 vectors a node");
  pairs.WriteTo(reply);
}

}  // namespace cartwheel
