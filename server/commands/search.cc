// FT.*: search indexes. The core keeps their definitions, and asks the replicas. These commands
// name no keys, so this file applies the user's rights to keys.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/glob_prefix.h"
#include "base/hash.h"
#include "base/text.h"
#include "search/request.h"
#include "server/commands/families.h"
#include "server/commands/search_replies.h"
#include "server/execution/command.h"
#include "server/execution/flush_log.h"

namespace cartwheel {
namespace {

using SearchVerb = SearchOperation::Verb;

constexpr const char* kUnknownIndex = "Unknown index name";

// The call's scratch holds the index's name.
SearchOperation OnIndex(const Call& call, SearchVerb verb, std::vector<std::string> words = {}) {
  return {verb, call.r(), call.w(), call.db(), call.scratch, std::move(words)};
}

// After an error reply, returns nullptr. Clients compare the words of these errors.
SearchFindings* ExpectFindings(Call& call, Answer& answer) {
  const auto* const search = call.Expect<SearchAnswer>(answer);
  if (search == nullptr) return nullptr;
  switch (search->findings->outcome) {
    case SearchFindings::Outcome::kDone: return search->findings.get();
    case SearchFindings::Outcome::kExists: call.Error("Index already exists"); break;
    case SearchFindings::Outcome::kRefused: call.Error(search->findings->error); break;
    case SearchFindings::Outcome::kNoIndex:
      call.Error(call.command().name == "ft.search" || call.command().name == "ft.aggregate"
                     ? fmt::format("{}: no such index", Shown(call.scratch))
                     : kUnknownIndex);
  }
  return nullptr;
}

void ReplyIndexChanged(Call& call, Answer& answer) {
  if (ExpectFindings(call, answer) == nullptr) return;
  ++call.server().counters.changes;
  call.Reply().Ok();
}

void FtList(Call& call) {
  call.Start(OnIndex(call, SearchVerb::kList), [](Call& asked, Answer& answer) {
    const SearchFindings* const found = ExpectFindings(asked, answer);
    if (found == nullptr) return;
    asked.Reply().Set(found->names.size());
    for (const std::string& name : found->names) asked.Reply().Bulk(name);
  });
}

std::vector<std::string> ReadPatternsOf(const Call& call) {
  // A cursor shows what its FT.AGGREGATE may read.
  const Command& command =
      call.command().name == "ft.cursor" ? *FindCommand("ft.aggregate") : call.command();
  const std::string_view words[] = {command.name, call.scratch};
  std::vector<std::string> patterns;
  for (const Selector& selector : call.session().user->selectors())
    selector.AddReadPatterns(command, words, call.db(), &patterns);
  return patterns;
}

SearchOperation OnReadableKeys(Call& call, SearchVerb verb) {
  call.scratch = call.arg(1);
  SearchOperation operation = OnIndex(call, verb, {call.args().begin() + 2, call.args().end()});
  // The replicas parse the words, and may have another default. A later DIALECT overrides this one.
  const uint32_t dialect = call.server().options.search_default_dialect;
  if (dialect != 1 && !operation.words.empty())
    operation.words.insert(operation.words.begin() + 1, {"DIALECT", std::to_string(dialect)});
  std::vector<std::string> patterns = ReadPatternsOf(call);
  if (std::ranges::count(patterns, "*") == 0) operation.readable = std::move(patterns);
  return operation;
}

void FtSearch(Call& call) {
  call.Start(OnReadableKeys(call, SearchVerb::kQuery), [](Call& asked, Answer& answer) {
    if (const auto* found = ExpectFindings(asked, answer)) WriteSearchHits(asked.Reply(), *found);
  });
}

void StartAggregation(Call& call, SearchOperation&& operation) {
  operation.is_resp3 = call.Reply().version() == Resp::k3;
  operation.owner = Hash64(call.session().user->name());
  for (const std::string& pattern : ReadPatternsOf(call))
    operation.owner = Hash64(pattern, operation.owner);
  call.Start(std::move(operation), [](Call& asked, Answer& answer) {
    if (auto* found = ExpectFindings(asked, answer)) asked.Reply().Encoded(std::move(found->reply));
  });
}

void FtAggregate(Call& call) {
  StartAggregation(call, OnReadableKeys(call, SearchVerb::kAggregate));
}

void FtTagVals(Call& call) {
  SearchOperation operation = OnReadableKeys(call, SearchVerb::kTagValues);
  operation.words = {call.CopyOf(2)};
  StartAggregation(call, std::move(operation));
}

// FT.CURSOR READ|DEL index cursor [COUNT rows]
void FtCursor(Call& call) {
  const bool deletes = EqualsIgnoreCase(call.arg(1), "DEL");
  if (!deletes && !EqualsIgnoreCase(call.arg(1), "READ")) {
    return call.Error(fmt::format("ERR unknown subcommand '{}': send FT.CURSOR READ or DEL",
                                  WithoutControls(Shown(call.arg(1)))));
  }
  call.scratch = call.arg(2);
  StartAggregation(call,
                   OnIndex(call, deletes ? SearchVerb::kDeleteCursor : SearchVerb::kReadCursor,
                           {call.args().begin() + 3, call.args().end()}));
}

bool MayReadAllDocuments(const Call& call, const IndexDefinition& definition) {
  return GlobsCoverPrefixes(ReadPatternsOf(call), definition.prefixes);
}

// Otherwise a user could drop the index of another, or fill the memory with copies of its keys.
constexpr std::string_view kForeignPrefixes =
    "NOPERM this needs the right to read every key with the index's prefixes";

// The answer rests on the prefixes alone, so it tells nothing about any key.
bool MayDeleteDocuments(const User& user, uint32_t db, const IndexDefinition& definition) {
  return std::ranges::all_of(definition.prefixes, [&](const std::string& prefix) {
    return std::ranges::any_of(user.selectors(), [&](const Selector& selector) {
      return selector.AllowsWritesUnder(*FindCommand("del"), db, prefix);
    });
  });
}

void FtCreate(Call& call) {
  const auto words = call.args().subspan(1);
  const uint32_t level = call.server().node->cluster().state().level;
  const auto definition = ParseIndexDefinition(words).and_then(
      [&](const auto& plain) { return ParseIndexDefinition(words, plain->FormAt(level)); });
  if (!definition) return call.Error(definition.error());
  call.scratch = call.arg(1);
  if (!MayReadAllDocuments(call, **definition)) return call.Error(kForeignPrefixes);
  if ((*definition)->idle_us != 0 &&
      !MayDeleteDocuments(*call.session().user, call.db(), **definition))
    return call.Error(
        "NOPERM TEMPORARY needs the right to DEL every key with the index's prefixes");
  call.Start(OnIndex(call, SearchVerb::kCreate, {(*definition)->stored}), ReplyIndexChanged);
}

// A change of an alias needs the rights for the index that it leaves, and for its new one.
struct AliasChange : CallState {
  SearchOperation operation;
  std::vector<std::string> unchecked;  // names
};

void ChangeAliasIfAllowed(Call& call) {
  auto& state = call.StateAs<AliasChange>();
  if (state.unchecked.empty()) return call.Start(std::move(state.operation), ReplyIndexChanged);
  call.scratch = std::move(state.unchecked.back());
  state.unchecked.pop_back();
  call.Start(OnIndex(call, SearchVerb::kList), [](Call& asked, Answer& answer) {
    const SearchFindings* const found = ExpectFindings(asked, answer);
    if (found == nullptr) return;
    if (found->definition && !MayReadAllDocuments(asked, *found->definition))
      return asked.Error(kForeignPrefixes);
    ChangeAliasIfAllowed(asked);
  });
}

template <SearchVerb kVerb>
void FtAlias(Call& call) {
  call.scratch = call.arg(1);
  auto state = std::make_unique<AliasChange>();
  state->operation = OnIndex(call, kVerb, {call.args().begin() + 2, call.args().end()});
  state->unchecked = {call.args().begin() + 1, call.args().end()};
  call.state = std::move(state);
  ChangeAliasIfAllowed(call);
}

void FtInfo(Call& call) {
  call.Start(OnReadableKeys(call, SearchVerb::kInfo), [](Call& asked, Answer& answer) {
    SearchFindings* const found = ExpectFindings(asked, answer);
    if (found == nullptr) return;
    // Failures and sizes are those of the whole index, so they would tell of other keys.
    if (!MayReadAllDocuments(asked, *found->definition)) {
      const IndexFigures all = std::exchange(found->figures, {});
      found->figures.built_permille = all.built_permille;
      found->figures.is_past_memory = all.is_past_memory;
    }
    WriteIndexInfo(asked.Reply(), *found);
  });
}

// DD deletes the documents page by page, and the index last. So a client can repeat it after a
// failure.
struct DocumentDeletion : CallState {
  static constexpr uint64_t kLeastPage = 500;

  uint64_t page = kLeastPage;
  uint64_t first_total = 0;
  uint64_t deleted = 0;
};

void DropEmptiedIndex(Call& call) {
  if (call.ExpectAll<DeleteAnswer>())
    call.Start(OnIndex(call, SearchVerb::kDrop), ReplyIndexChanged);
}

void FindDocumentsToDelete(Call& call);

void DeleteFoundDocuments(Call& call, Answer& answer) {
  SearchFindings* const found = ExpectFindings(call, answer);
  if (found == nullptr) return;
  if (!MayDeleteDocuments(*call.session().user, call.db(), *found->definition)) {
    return call.Error(fmt::format(
        "NOPERM DD needs the right to DEL every key with the index's prefixes: drop it {}",
        found->definition->idle_us != 0 ? "with _FORCEKEEPDOCS" : "without DD"));
  }
  call.scratch = found->definition->name;  // an alias might move to another index
  if (found->hits.empty()) return DropEmptiedIndex(call);
  auto& state = call.StateAs<DocumentDeletion>();
  if (state.deleted == 0) {
    state.first_total = found->total;
    std::string what = "FT.DROPINDEX with DD of ";
    AppendQuoted(Shown(call.scratch), &what);
    LogFlush(call.session(), what);
  }
  if (state.deleted > 2 * state.first_total + kMostSearchResults) {
    return call.Error(
        "ERR other clients keep adding documents, so the index stays: stop them first");
  }
  state.deleted += found->hits.size();
  const Joined then = found->hits.size() < state.page ? DropEmptiedIndex : FindDocumentsToDelete;
  // Each page costs a pass over the index.
  state.page = std::clamp<uint64_t>(state.first_total / 100, DocumentDeletion::kLeastPage,
                                    kMostSearchResults);
  for (SearchFindings::Hit& hit : found->hits)
    call.Join(DeleteOperation{{call.db(), std::move(hit.key)}, call.r(), call.w()}, then);
}

void FindDocumentsToDelete(Call& call) {
  if (!call.ExpectAll<DeleteAnswer>()) return;
  const std::string page = std::to_string(call.StateAs<DocumentDeletion>().page);
  call.Start(OnIndex(call, SearchVerb::kQuery, {"*", "NOCONTENT", "LIMIT", "0", page}),
             DeleteFoundDocuments);
}

void DropWithDocuments(Call& call) {
  call.state = std::make_unique<DocumentDeletion>();
  FindDocumentsToDelete(call);
}

// As in Redis, a temporary index takes its documents along, unless the client keeps them.
template <bool kKeepsDocuments>
void DropIndexIfAllowed(Call& call, Answer& answer) {
  const SearchFindings* const found = ExpectFindings(call, answer);
  if (found == nullptr) return;
  if (found->definition) call.scratch = found->definition->name;  // it may have been an alias
  if (std::ranges::count(found->names, call.scratch) == 0) return call.Error(kUnknownIndex);
  if (found->definition && !MayReadAllDocuments(call, *found->definition))
    return call.Error(kForeignPrefixes);
  if (!kKeepsDocuments && found->definition && found->definition->idle_us != 0)
    return DropWithDocuments(call);
  call.Start(OnIndex(call, SearchVerb::kDrop), ReplyIndexChanged);
}

// FT.DROPINDEX index [DD | _FORCEKEEPDOCS]. Without DD, some releases of redis-py send an empty
// word.
void FtDropIndex(Call& call) {
  const std::string_view option = call.arg_count() > 2 ? call.args().back() : "";
  const bool keeps = EqualsIgnoreCase(option, "_FORCEKEEPDOCS");
  if (call.arg_count() > 3 || !(option.empty() || keeps || EqualsIgnoreCase(option, "DD"))) {
    return call.Error(
        fmt::format("ERR unknown argument '{}': send FT.DROPINDEX index [DD]", Shown(option)));
  }
  call.scratch = call.arg(1);
  if (!option.empty() && !keeps) return DropWithDocuments(call);
  call.Start(OnIndex(call, SearchVerb::kList),
             keeps ? DropIndexIfAllowed<true> : DropIndexIfAllowed<false>);
}

constexpr uint32_t kOnIndexes = kAllKeys | kNoScript | kNoMulti;

constexpr CommandRow kSearchCommands[] = {
    {"ft._list", 1, kReadonly | kOnIndexes, kNoKeys, FtList, "8.0.0",
     "Lists the search indexes of the database.", "", "not in scripts or MULTI"},
    {"ft.aggregate", -3, kReadonly | kOnIndexes, kNoKeys, FtAggregate, "8.0.0",
     "Groups, computes and sorts the documents that match a query.",
     "index:string query [step ...]",
     "a subset of the reducers and functions; reads each match by quorum; not in scripts or MULTI"},
    {"ft.aliasadd", 3, kWrite | kOnIndexes, kNoKeys, FtAlias<SearchVerb::kAddAlias>, "8.0.0",
     "Gives a search index another name.", "alias:string index:string", "not in scripts or MULTI"},
    {"ft.aliasdel", 2, kWrite | kOnIndexes, kNoKeys, FtAlias<SearchVerb::kDeleteAlias>, "8.0.0",
     "Removes an alias of a search index.", "alias:string", "not in scripts or MULTI"},
    {"ft.aliasupdate", 3, kWrite | kOnIndexes, kNoKeys, FtAlias<SearchVerb::kUpdateAlias>, "8.0.0",
     "Adds an alias, or moves it to another index.", "alias:string index:string",
     "not in scripts or MULTI"},
    {"ft.create", -4, kValueWrite | kOnIndexes, kNoKeys, FtCreate, "8.0.0",
     "Creates a search index over hashes or JSON documents.",
     "index:string [option ...] SCHEMA field ...",
     "a subset of the options; works in every database; not in scripts or MULTI"},
    {"ft.cursor", -4, kReadonly | kOnIndexes, kNoKeys, FtCursor, "8.0.0",
     "Reads the next rows of an aggregation, or ends it.",
     "action:(READ | DEL) index:string cursor:integer [COUNT rows:integer]",
     "works through any node, and only for the user who has opened it; not in scripts or MULTI"},
    {"ft.dropindex", -2, kWrite | kDangerous | kOnIndexes, kNoKeys, FtDropIndex, "8.0.0",
     "Removes a search index, and with DD its documents.", "index:string [DD]",
     "DD is not atomic, and needs the right to DEL; not in scripts or MULTI"},
    {"ft.info", 2, kReadonly | kOnIndexes, kNoKeys, FtInfo, "8.0.0",
     "The definition and the counts of a search index.", "index:string",
     "the sizes of RediSearch's own structures are 0; not in scripts or MULTI"},
    {"ft.search", -3, kReadonly | kOnIndexes, kNoKeys, FtSearch, "8.0.0",
     "Finds the documents that match a query.", "index:string query [option ...]",
     "ranks only by BM25; searches vectors exactly; not in scripts or MULTI"},
    {"ft.tagvals", 3, kReadonly | kDangerous | kOnIndexes, kNoKeys, FtTagVals, "8.0.0",
     "Lists the tags that a field has in any document.", "index:string field:string",
     "reads each document by quorum; not in scripts or MULTI"},
};

}  // namespace

CommandFamily SearchCommands() { return {"search", kSearchCommands}; }

}  // namespace cartwheel
