#include "search/document.h"

#include <algorithm>
#include <tuple>

#include "search/cell_writer.h"
#include "search/cells.h"
#include "search/evaluator.h"
#include "search/option_words.h"
#include "search/shared_paths.h"
#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"

namespace cartwheel {
namespace {

constexpr uint64_t kMostIndexingWork = 10'000'000;
// Only a large document gets more.
constexpr uint64_t kMostLargeIndexingWork = 2'000'000'000;
constexpr uint64_t kMostContentsWork = 20'000'000;

using Contents = decltype(FoundDocument::contents);

ElementKind IndexedKind(const IndexDefinition& definition) {
  return definition.on_json ? ElementKind::kJson : ElementKind::kHash;
}

Collection ReadOnly(const IndexDefinition& definition, const Object& object, const View& view) {
  // Without events a collection does not change its object.
  return {IndexedKind(definition), view, const_cast<Object*>(&object)};
}

void NoteEnd(int64_t at_ms, const View& view, int64_t* until_ms) {
  if (at_ms > view.wall_ms && (*until_ms == 0 || at_ms < *until_ms)) *until_ms = at_ms;
}

void NoteExpiries(const Object& object, const View& view, int64_t* until_ms) {
  const Elements& elements = *object.elements;
  // A concurrent string hides the elements until it expires.
  for (const Sibling& sibling : object.siblings) {
    if (sibling.kind == Kind::kValue) NoteEnd(object.ExpiryOf(sibling), view, until_ms);
  }
  if (elements.FindDeadlines() != nullptr)
    NoteEnd(Collection(ElementKind::kHash, view, const_cast<Object*>(&object)).FirstDeadline(),
            view, until_ms);
  if (!elements.MayExpire()) return;
  NoteEnd(KeyExpiryOf(elements), view, until_ms);
  if (!SomeMayHaveEnded({view.wall_ms}, elements)) return;
  elements.ForEach([&](ElementKind, const ElementKey&, const Element& element) {
    for (const Entry& entry : element.entries) NoteEnd(entry.expires_at_ms, view, until_ms);
  });
}

void ReadHashFields(const IndexDefinition& definition, const View& view, Collection* hash,
                    CellWriter* writer, int64_t* until_ms) {
  // If much of a small hash is indexed, one pass costs less than a search for each field.
  Collection::Fields listed;
  const bool is_listed =
      hash->Count() <= std::min(2 * definition.fields.size(), listed.capacity()) &&
      hash->ListByInsertion(&listed);
  for (const IndexField& field : definition.fields) {
    const std::string_view name = field.identifier;
    if (is_listed) {
      const auto found = std::ranges::find(listed, name, &Collection::Field::name);
      if (found != listed.end()) writer->Add(found->value);
    } else if (const auto versions = hash->VersionsOf(name); !versions.empty()) {
      // When one of several versions ends, the field shows another.
      for (const Entry& version : versions) NoteEnd(version.deadline_ms, view, until_ms);
      writer->Add(versions.size() == 1 ? versions[0].value : hash->Get(name).value_or(""));
    }
    writer->EndField();
  }
}

DocumentState ReadCells(const IndexDefinition& definition, const Object& object, const View& view,
                        JsonBudget* budget, SearchDocument* document) {
  const ElementKind kind = IndexedKind(definition);
  if (!HasCollection(object) || object.elements->Count(kind) == 0) return DocumentState::kAbsent;
  NoteExpiries(object, view, &document->until_ms);
  if (TypeOf(object, view) != static_cast<KeyType>(kind)) return DocumentState::kAbsent;
  Collection elements = ReadOnly(definition, object, view);
  CellWriter writer(definition, budget, document);
  budget->Spend(kReadElementWork * definition.fields.size());
  if (!definition.on_json) {
    ReadHashFields(definition, view, &elements, &writer, &document->until_ms);
    document->work += writer.work();
    return DocumentState::kIndexable;
  }
  SharedPaths paths(&elements, budget);
  if (!paths.has_root()) return DocumentState::kAbsent;
  paths.Prepare(definition.fields);
  for (size_t i = 0; i < definition.fields.size(); ++i) {
    paths.Match(i, *definition.fields[i].path,
                [&](const JsonNode& node) { writer.Add(paths.document(), node); });
    writer.EndField();
  }
  document->work += paths.work() + writer.work();
  return DocumentState::kIndexable;
}

// Returns false if the paths need more work.
bool ReadWithin(uint64_t most_work, const IndexDefinition& definition, const Object& object,
                const View& view, SearchDocument* document) {
  WorkMeter meter(most_work);
  JsonBudget budget(&meter);
  budget.AllowAll();
  document->until_ms = 0;
  document->failure.clear();
  if (!document->long_texts.empty()) document->long_texts = {};
  const bool is_whole = RunInterruptible(
      [&] { document->state = ReadCells(definition, object, view, &budget, document); });
  document->work += kReadElementWork + std::min(meter.spent(), most_work);
  if (is_whole) return true;
  constexpr uint64_t kUnwindingWork = 10'000;
  document->work += kUnwindingWork;
  document->long_texts = {};
  document->failure = meter.stopped() ? "the schema's paths need too much work" : budget.error();
  document->state =
      document->failure.empty() ? DocumentState::kInterrupted : DocumentState::kFailed;
  return !meter.stopped();
}

bool AsksForWords(const IndexDefinition& definition, const QueryNode& node) {
  if (!node.words.empty()) return definition.fields[node.field].type == FieldType::kText;
  return std::ranges::any_of(
      node.children, [&](const QueryNode& child) { return AsksForWords(definition, child); });
}

std::optional<std::string> FirstMatchText(size_t column, const JsonPath& path, bool keeps_quotes,
                                          SharedPaths* paths) {
  std::string text;
  paths->Match(column, path, [&](const JsonNode& node) {
    if (text.empty()) paths->document()->Print(node, &text);
  });
  if (text.empty()) return std::nullopt;
  if (keeps_quotes || JsonTypeOf(text) != JsonType::kString || path.segments.empty()) return text;
  std::string room;
  return std::string(Unescaped(InsideQuotes(text), &room));
}

// In the order of insertion, as HGETALL lists a small hash. A distance hides a field of its name.
void AppendWholeHash(Collection* hash, JsonBudget* budget, Contents* contents) {
  std::multimap<Insertion, Contents::value_type> fields;
  budget->Spend(3 * kReadElementWork * hash->Count());
  for (auto at = hash->First(); !at.AtEnd(); at.Next()) {
    if (std::ranges::count(*contents, at.name(), &Contents::value_type::first) != 0) continue;
    auto& field = fields.emplace(at.inserted(), Contents::value_type())->second;
    budget->Append(at.name(), &field.first);
    budget->Append(at.value(), &field.second);
  }
  for (auto& field : fields) contents->push_back(std::move(field.second));
}

void ReadContents(const SearchRequest& request, QueryEvaluator* evaluator, Collection* elements,
                  JsonBudget* budget, Contents* contents) {
  const SearchQuery& query = *request.query;
  std::optional<SharedPaths> paths;
  for (size_t i = 0; i < query.returned.size(); ++i) {
    const QueryColumn& column = query.returned[i];
    std::optional<std::string> value;
    if (column.distance) {
      if (const auto distance = evaluator->Distance(*column.distance))
        value = fmt::format("{:.12g}", static_cast<double>(*distance));
    } else if (column.path) {
      if (!paths) paths.emplace(elements, budget).Prepare(query.returned);
      value = FirstMatchText(i, *column.path, request.round.keeps_quotes, &*paths);
    } else if (elements->kind() == ElementKind::kHash) {
      if (const auto bytes = elements->Get(column.identifier))
        budget->Append(*bytes, &value.emplace());
    }
    if (value) contents->emplace_back(column.name, std::move(*value));
  }
  if (query.returns_whole_hash) AppendWholeHash(elements, budget, contents);
}

Contents TagsOfReturnedField(const SearchRequest& request, std::string_view cells) {
  Contents tags;
  const std::vector<QueryColumn>& returned = request.query->returned;
  const std::optional<size_t> field = returned.empty() ? std::nullopt : returned[0].field;
  if (!field || request.definition->fields[*field].type != FieldType::kTag) return tags;
  for (CellTokens token(CellOf(*request.definition, cells, *field).values); token.Next();)
    tags.emplace_back("", token.word);
  return tags;
}

}  // namespace

void BeginSearchDocument(const IndexDefinition& definition, const Object& object, const View& view,
                         SearchDocument* document) {
  document->work = 0;
  if (ReadWithin(kMostIndexingWork, definition, object, view, document)) return;
  // A path with a wildcard may pass each byte, and the values themselves cost some more.
  const uint64_t scans = ByteSize(object) * (32 + 4 * definition.fields.size());
  ReadWithin(std::min(kMostIndexingWork + scans, kMostLargeIndexingWork), definition, object, view,
             document);
}

void EndSearchDocument(const IndexDefinition& definition, WorkMeter* meter,
                       SearchDocument* document) {
  LongTexts& texts = document->long_texts;
  if (!texts.empty() && !texts.MoveTo(definition, meter, &document->cells))
    document->failure =
        "the TEXT fields are indexed only in part: they have over a million words or 16 MiB";
}

void ReadSearchDocument(const IndexDefinition& definition, const Object& object, const View& view,
                        SearchDocument* document) {
  BeginSearchDocument(definition, object, view, document);
  EndSearchDocument(definition, nullptr, document);
}

DocumentTest TestSearchDocument(const SearchRequest& request, std::string_view key,
                                const Object& object, const View& view, FoundDocument* found,
                                WorkMeter* meter) {
  SearchDocument document;
  BeginSearchDocument(*request.definition, object, view, &document);
  if (!document.long_texts.empty() && AsksForWords(*request.definition, request.query->root))
    EndSearchDocument(*request.definition, meter, &document);
  if (document.state == DocumentState::kInterrupted) return DocumentTest::kInterrupted;
  QueryEvaluator evaluator(request);
  evaluator.set_meter(meter);
  if (document.state != DocumentState::kIndexable || !evaluator.Matches(document.cells))
    return DocumentTest::kNoMatch;
  *found = {};
  found->hit = {std::string(evaluator.Rank()), std::string(key)};
  if (request.nearest) found->final_rank = evaluator.SortRank();
  if (request.with_scores) found->score = evaluator.Score();
  if (request.round.lists_tags) found->contents = TagsOfReturnedField(request, document.cells);
  if (request.no_content || request.round.lists_tags) return DocumentTest::kMatch;
  // The contents get a step of their own.
  if (!GoesOn(meter, LongWork::kStepWork)) return DocumentTest::kInterrupted;
  WorkMeter of_contents(kMostContentsWork);
  JsonBudget budget(&of_contents);
  const bool is_whole = RunInterruptible([&] {
    Collection elements = ReadOnly(*request.definition, object, view);
    ReadContents(request, &evaluator, &elements, &budget, &found->contents);
  });
  if (is_whole) return DocumentTest::kMatch;
  if (!of_contents.stopped() && budget.error().empty()) return DocumentTest::kInterrupted;
  found->contents.clear();
  found->error =
      "ERR the contents of " + QuotedWord(key) + " are too large: RETURN less, or use NOCONTENT";
  return DocumentTest::kMatch;
}

uint64_t CutSearchPage(const SearchRequest& request, uint64_t matches,
                       std::vector<FoundDocument>* found) {
  std::vector<FoundDocument*> order;
  order.reserve(found->size());
  for (FoundDocument& document : *found) order.push_back(&document);
  std::sort(order.begin(), order.end(), [](auto* a, auto* b) { return a->hit < b->hit; });
  if (request.nearest) {
    matches = std::min<uint64_t>(matches, *request.nearest);
    order.resize(std::min<size_t>(order.size(), *request.nearest));
    std::sort(order.begin(), order.end(), [](auto* a, auto* b) {
      return std::tie(a->final_rank, a->hit) < std::tie(b->final_rank, b->hit);
    });
  }
  std::vector<FoundDocument> page;
  for (size_t i = request.offset; i < order.size() && page.size() < request.limit; ++i)
    page.push_back(std::move(*order[i]));
  *found = std::move(page);
  return matches;
}

}  // namespace cartwheel
