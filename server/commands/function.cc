// FUNCTION: the ring's libraries of functions. They are elements of one hash, so they are
// replicated and survive restarts like any key. Each change is a transaction that watches the hash.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/glob.h"
#include "base/memory_budgets.h"
#include "base/text.h"
#include "commands/program_call.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"
#include "io/time/clocks.h"
#include "server/commands/families.h"
#include "server/commands/library_leases.h"
#include "server/execution/command.h"
#include "server/execution/flush_log.h"
#include "server/execution/ring_scripts.h"
#include "values/rdb/dump_reader.h"
#include "values/rdb/dump_writer.h"

namespace cartwheel {
namespace {

using Texts = FunctionCatalog::Texts;
using LibraryChanges = FunctionCatalog::Changes;

constexpr uint8_t kDumpedLibrary = 245;
constexpr int kMostTries = 10;

struct FunctionState : CallState {
  std::vector<std::string> words;
  void (*then)(Call& call, Texts& libraries);
  bool needs_all = true;          // otherwise `then` gets no texts, and asks the catalog
  const Object* found = nullptr;  // while `then` runs, if it gets no texts
  uint64_t version = 0;           // of the hash when it was read
  int tries = 0;
  bool has_sites = false;  // the first try has chosen how many sites must have the change
  std::string reply;       // for a successful change
  LibraryChanges changes;
  bool only_adds = true;  // no try has replaced or deleted a library
  Texts libraries;        // for FUNCTION STATS
};

void ReadLibraries(Call& call) {
  call.Start(SearchForLibraries(call), [](Call& read, Answer& answer) {
    ReadAnswer* const found = read.Expect<ReadAnswer>(answer);
    if (found == nullptr) return;
    auto& state = read.StateAs<FunctionState>();
    state.version =
        LiveVersion(found->object, read.server().node->keys().ViewOf(kLibrariesDb, read.now()));
    Texts libraries = state.needs_all ? FoundLibraries(read, found) : Texts();
    if (!state.needs_all) {
      TakeFoundLibraries(read, found);
      state.found = &found->object;
    }
    state.then(read, libraries);
  });
}

void WithLibraries(Call& call, void (*then)(Call& call, Texts& libraries), bool needs_all = true) {
  auto state = std::make_unique<FunctionState>();
  state->needs_all = needs_all;
  state->words.assign(call.args().begin(), call.args().end());
  state->then = then;
  call.state = std::move(state);
  ReadLibraries(call);
}

// For a change of one library, which must not cost what the others do.
void WithCatalog(Call& call, void (*then)(Call& call, Texts& none)) {
  WithLibraries(call, then, false);
}

void ReplyChanged(Call& call) {
  call.Reply().Encoded(std::move(call.StateAs<FunctionState>().reply));
}

// Each site reads its own replicas of the libraries.
void AskForAllSites(Call& call) {
  const ClusterState& state = call.server().node->cluster().whole_state();
  if (!state.has_several_sites()) return;
  const auto sites = std::ranges::count_if(state.sites, &Site::votes);
  call.set_sites(std::max(static_cast<uint8_t>(sites), call.session().sites));
}

void NoteChange(Call& call, Answer& answer) {
  auto& state = call.StateAs<FunctionState>();
  // A silent site fails the change only if the client has asked for that site.
  const auto* const lack = std::get_if<NoQuorum>(&answer.result);
  const bool suffices = lack != nullptr && lack->answered >= call.session().sites;
  if (suffices && lack->which == kOfReachedSites) {
    call.set_sites(lack->answered);
    return ReadLibraries(call);
  }
  const auto* const done = std::get_if<ProgramAnswer>(&answer.result);
  if (done == nullptr && !(suffices && lack->which == kOfSites)) return call.ReplyFailure(answer);
  if (done != nullptr &&
      done->outcome.ends.empty()) {  // another client changed the libraries first
    if (++state.tries < kMostTries) return ReadLibraries(call);
    return call.Error("BUSY other clients change the libraries all the time");
  }
  const int64_t now_us = MonotonicUs();
  call.server().functions.Apply(std::move(state.changes), &ScriptsOf(call));
  call.server().functions.set_changed_us(now_us);
  // A node that lacks a function reads the libraries at once.
  state.only_adds ? ReplyChanged(call) : AfterLibraryLeases<ReplyChanged>(call, now_us);
}

// A change begins with this, and then asks the catalog about the libraries that it has read.
const FunctionCatalog& TakeLibraries(Call& call, Texts& libraries) {
  call.server().functions.Take(std::move(libraries), TimeOfSearch(call), &ScriptsOf(call));
  return call.server().functions;
}

std::string TooManyLibraries(size_t most_bytes = kMostLibraryBytes) {
  return fmt::format("ERR a ring may have {} libraries, with {} MB together{}: delete some",
                     kMostLibraries, most_bytes >> 20,
                     most_bytes < kMostLibraryBytes ? " in this node's memory" : "");
}

// A ring that is past a bound may still shrink.
bool GrowsPastBounds(const FunctionCatalog& catalog, const LibraryChanges& changes, size_t most) {
  size_t count = catalog.library_count();
  size_t bytes = catalog.text_bytes();
  for (const auto& [name, text] : changes) {
    if (const std::string* const old = catalog.TextOf(name)) {
      --count;
      bytes -= old->size();
    }
    if (!text) continue;
    ++count;
    bytes += text->size();
  }
  return count > std::max(kMostLibraries, catalog.library_count()) ||
         bytes > std::max(most, catalog.text_bytes());
}

// Loads the new libraries. Returns the error line, or an empty string.
std::string WhyNoChange(Call& call, const LibraryChanges& changes) {
  const FunctionCatalog& catalog = call.server().functions;
  const size_t most = std::min(kMostLibraryBytes, call.server().options.budgets().Libraries());
  if (GrowsPastBounds(catalog, changes, most)) return TooManyLibraries(most);
  std::set<std::string> added;
  for (const auto& [name, text] : changes) {
    if (!text) continue;
    const auto library = ScriptsOf(call).LoadLibrary(*text);
    if (!library) return library.error().message;
    for (const auto& function : (*library)->functions) {
      if (!added.insert(LowerCase(function.name)).second ||
          catalog.KeepsFunction(function.name, changes)) {
        return fmt::format("ERR Function {} already exists", function.name);
      }
    }
  }
  return {};
}

// Changes the libraries of the catalog. Sends `reply` on success.
void StoreChange(Call& call, LibraryChanges changes, std::string reply) {
  if (const std::string line = WhyNoChange(call, changes); !line.empty()) return call.Error(line);
  auto& state = call.StateAs<FunctionState>();
  state.reply = std::move(reply);
  state.changes = std::move(changes);
  FunctionCatalog& catalog = call.server().functions;
  if (state.found != nullptr && catalog.has_mark()) {
    catalog.set_mark(MarkOfLibraries(*state.found, {state.changes.begin()->first}));
  }
  const Key key = LibrariesKey();
  ProgramCall program;
  program.transaction = true;
  program.watched.push_back({key, state.version});
  const auto add = [&](std::string_view name, std::initializer_list<std::string_view> words) {
    program.commands.push_back({key.db, FindProgram(name), {name, key.bytes}});
    auto& all = program.commands.back().words;
    all.insert(all.end(), words.begin(), words.end());
  };
  for (const auto& [name, text] : state.changes) {
    const std::string* const old = catalog.TextOf(name);
    state.only_adds = state.only_adds && old == nullptr;
    if (!text && old != nullptr) add("hdel", {name});
    if (text && (old == nullptr || *old != *text)) add("hset", {name, *text});
  }
  // Another client may have made the same change just now.
  if (program.commands.empty())
    return AfterLibraryLeases<ReplyChanged>(call,
                                            catalog.KnownSinceUs(state.version, MonotonicUs()));
  if (!std::exchange(state.has_sites, true)) AskForAllSites(call);
  std::string bytes;
  EncodeCall(program, &bytes);
  call.Start(ProgramOperation{key, std::move(bytes), call.r(), call.w()}, NoteChange);
}

std::string Ok() {
  std::string reply;
  ReplyWriter(&reply, Resp::k2).Ok();
  return reply;
}

// A cluster client sends each change to every master, and the first one makes it for all.
bool ExpectsRepeats(const Call& call) { return call.server().options.mode == RedisMode::kCluster; }

// `old` is the text of the library with the same name, or nullptr.
bool IsNameTaken(const Call& call, const std::string* old, std::string_view text) {
  return old != nullptr && !(ExpectsRepeats(call) && *old == text);
}

LibraryChanges DeletionsOf(const Texts& libraries) {
  LibraryChanges changes;
  for (const auto& [name, text] : libraries) changes.emplace(name, std::nullopt);
  return changes;
}

// LOAD [REPLACE] text
void FunctionLoad(Call& call) {
  for (const std::string_view option : call.args().subspan(2, call.arg_count() - 3)) {
    if (!EqualsIgnoreCase(option, "REPLACE")) {
      return call.Error(fmt::format("ERR Unknown option given: {}", Shown(option)));
    }
  }
  WithCatalog(call, [](Call& read, Texts&) {
    const auto& words = read.StateAs<FunctionState>().words;
    std::string_view text = words.back();
    const auto name = ReadLibraryName(&text);
    if (!name) return read.Error(name.error().message);
    const std::string* const old = read.server().functions.TextOf(*name);
    if (words.size() == 3 && IsNameTaken(read, old, words.back())) {
      return read.Error(fmt::format("ERR Library '{}' already exists", *name));
    }
    std::string reply;
    ReplyWriter(&reply, Resp::k2).Bulk(*name);
    StoreChange(read, {{*name, words.back()}}, std::move(reply));
  });
}

void FunctionDelete(Call& call) {
  WithCatalog(call, [](Call& read, Texts&) {
    const std::string& name = read.StateAs<FunctionState>().words[2];
    if (read.server().functions.TextOf(name) == nullptr && !ExpectsRepeats(read)) {
      return read.Error("ERR Library not found");
    }
    StoreChange(read, {{name, std::nullopt}}, Ok());
  });
}

void FunctionFlush(Call& call) {
  if (call.arg_count() > 3) {
    return call.Error(fmt::format(
        "ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.",
        Shown(call.arg(1))));
  }
  const bool known = call.arg_count() == 3 && (EqualsIgnoreCase(call.arg(2), "SYNC") ||
                                               EqualsIgnoreCase(call.arg(2), "ASYNC"));
  if (call.arg_count() > 2 && !known) {
    return call.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
  }
  LogFlush(call.session(), "FUNCTION FLUSH");
  WithLibraries(call, [](Call& read, Texts& libraries) {
    LibraryChanges changes = DeletionsOf(libraries);
    TakeLibraries(read, libraries);
    StoreChange(read, std::move(changes), Ok());
  });
}

void ReplyFunctions(ReplyWriter reply, const FunctionLibrary& library) {
  reply.Array(library.functions.size());
  for (const auto& function : library.functions) {
    reply.Map(3);
    reply.Bulk("name");
    reply.Bulk(function.name);
    reply.Bulk("description");
    function.description ? reply.Bulk(*function.description) : reply.Null();
    reply.Bulk("flags");
    reply.Set(function.flags.size());
    for (const std::string& flag : function.flags) reply.Simple(flag);
  }
}

// LIST [LIBRARYNAME pattern] [WITHCODE]
struct LibraryFilter {
  std::string_view pattern = "*";
  bool with_code = false;
};

template <typename Words>
Result<LibraryFilter> ReadFilter(const Words& words) {
  LibraryFilter wanted;
  bool named = false;
  for (size_t index = 2; index < words.size(); ++index) {
    if (!wanted.with_code && EqualsIgnoreCase(words[index], "WITHCODE")) {
      wanted.with_code = true;
    } else if (!named && EqualsIgnoreCase(words[index], "LIBRARYNAME")) {
      if (++index == words.size()) {
        return Error(ErrorCode::kInvalid, "ERR library name argument was not given");
      }
      named = true;
      wanted.pattern = words[index];
    } else {
      return Error(ErrorCode::kInvalid,
                   fmt::format("ERR Unknown argument {}", Shown(words[index])));
    }
  }
  return wanted;
}

void FunctionList(Call& call) {
  if (const auto wanted = ReadFilter(call.args()); !wanted)
    return call.Error(wanted.error().message);
  WithLibraries(call, [](Call& read, Texts& libraries) {
    const LibraryFilter wanted = *ReadFilter(read.StateAs<FunctionState>().words);
    GlobBudget budget;
    std::erase_if(libraries, [&](const auto& library) {
      return !budget.Matches(wanted.pattern, library.first, true);
    });
    if (budget.spent()) return read.Error(GlobBudget::kSpentError);
    ReplyWriter reply = read.Reply();
    reply.Array(libraries.size());
    for (const auto& [name, text] : libraries) {
      reply.Map(wanted.with_code ? 4 : 3);
      reply.Bulk("library_name");
      reply.Bulk(name);
      reply.Bulk("engine");
      reply.Bulk("LUA");
      reply.Bulk("functions");
      const auto library = ScriptsOf(read).LoadLibrary(text);
      library ? ReplyFunctions(reply, **library) : reply.Array(0);
      if (!wanted.with_code) continue;
      reply.Bulk("library_code");
      reply.Bulk(text);
    }
  });
}

void ReplyRunning(ReplyWriter reply, const RunningScript& script) {
  if (script.kind == ScriptKind::kNone) return reply.Null();
  reply.Map(3);
  reply.Bulk("name");
  reply.Bulk(script.name);
  reply.Bulk("command");
  reply.Array(script.words.size());
  for (const std::string& word : script.words) reply.Bulk(word);
  reply.Bulk("duration_ms");
  reply.Integer(script.duration_us / 1000);
}

void ReplyFunctionStats(Call& call, Answer& answer) {
  const auto* const scripts = call.Expect<ScriptsAnswer>(answer);
  if (scripts == nullptr) return;
  const Texts& libraries = call.StateAs<FunctionState>().libraries;
  size_t functions = 0;
  for (const auto& [name, text] : libraries) {
    const auto library = ScriptsOf(call).LoadLibrary(text);
    if (library) functions += (*library)->functions.size();
  }
  ReplyWriter reply = call.Reply();
  reply.Map(2);
  reply.Bulk("running_script");
  ReplyRunning(reply, scripts->oldest);
  reply.Bulk("engines");
  reply.Map(1);
  reply.Bulk("LUA");
  reply.Map(2);
  reply.Bulk("libraries_count");
  reply.Integer(static_cast<int64_t>(libraries.size()));
  reply.Bulk("functions_count");
  reply.Integer(static_cast<int64_t>(functions));
}

void FunctionStats(Call& call) {
  WithLibraries(call, [](Call& read, Texts& libraries) {
    read.StateAs<FunctionState>().libraries = std::move(libraries);
    read.Start(ScriptsOperation{}, ReplyFunctionStats);
  });
}

void FunctionDump(Call& call) {
  WithLibraries(call, [](Call& read, Texts& libraries) {
    DumpWriter dump;
    for (const auto& [name, text] : libraries) {
      dump.Type(kDumpedLibrary);
      dump.String(text);
    }
    read.Reply().Bulk(dump.Finish());
  });
}

Result<std::vector<std::string>> ReadDump(std::string_view dump, uint64_t most_bytes) {
  if (!IsWholeDump(dump)) {
    return Error(ErrorCode::kCorrupt, "ERR DUMP payload version or checksum are wrong");
  }
  std::vector<std::string> texts;
  size_t bytes = 0;
  DumpReader in(dump.substr(0, dump.size() - kDumpTailBytes), most_bytes);
  while (!in.done()) {
    if (in.Byte() != kDumpedLibrary) {
      return Error(ErrorCode::kInvalid, "ERR given type is not a function");
    }
    std::string room;
    const std::string_view text = in.String(&room);
    if (!in.ok()) return Error(ErrorCode::kInvalid, "ERR Failed loading library data");
    bytes += text.size();
    if (texts.size() == kMostLibraries || bytes > kMostLibraryBytes) {
      return Error(ErrorCode::kInvalid, TooManyLibraries());
    }
    texts.emplace_back(text);
  }
  return texts;
}

// RESTORE dump [FLUSH | APPEND | REPLACE]
void FunctionRestore(Call& call) {
  if (call.arg_count() > 4) {
    return call.Error(fmt::format(
        "ERR unknown subcommand or wrong number of arguments for '{}'. Try FUNCTION HELP.",
        Shown(call.arg(1))));
  }
  const std::string policy = call.arg_count() == 4 ? LowerCase(call.arg(3)) : "append";
  if (policy != "append" && policy != "replace" && policy != "flush") {
    return call.Error(
        "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.");
  }
  WithLibraries(call, [](Call& read, Texts& libraries) {
    const auto& words = read.StateAs<FunctionState>().words;
    const std::string way = words.size() == 4 ? LowerCase(words[3]) : "append";
    const auto texts = ReadDump(words[2], read.server().options.proto_max_bulk_bytes);
    if (!texts) return read.Error(texts.error().message);
    LibraryChanges changes = way == "flush" ? DeletionsOf(libraries) : LibraryChanges();
    const FunctionCatalog& catalog = TakeLibraries(read, libraries);
    for (const std::string& text : *texts) {
      std::string_view body = text;
      const auto name = ReadLibraryName(&body);
      if (!name) return read.Error(name.error().message);
      const auto [change, is_first] = changes.try_emplace(*name);
      std::optional<std::string>& next = change->second;
      const std::string* const earlier = next ? &*next : nullptr;
      if (way != "replace" && IsNameTaken(read, is_first ? catalog.TextOf(*name) : earlier, text)) {
        return read.Error(fmt::format("ERR Library {} already exists", *name));
      }
      next = text;
    }
    StoreChange(read, std::move(changes), Ok());
  });
}

constexpr uint32_t kChanges = kWrite | kNoScript | kBarrier;

constexpr CommandRow kFunctionTable[] = {
    {"function|delete", 3, kChanges, kNoKeys, FunctionDelete, "7.0.0", "Deletes a library.",
     "library-name", kWholeRing},
    {"function|dump", 2, kNoScript, kNoKeys, FunctionDump, "7.0.0",
     "All libraries, as bytes for FUNCTION RESTORE.", ""},
    {"function|flush", -2, kChanges, kNoKeys, FunctionFlush, "7.0.0", "Deletes all libraries.",
     "flush-type:[ASYNC | SYNC]", kWholeRing},
    {"function|kill", 2, kNoScript | kAllowBusy, kNoKeys, KillScripts, "7.0.0",
     "Ends the functions that are past busy-reply-threshold.", "",
     "acts on all nodes; also ends a script that has written, and undoes its writes"},
    {"function|list", -2, kNoScript, kNoKeys, FunctionList, "7.0.0", "All libraries.",
     "[LIBRARYNAME library-name-pattern] [WITHCODE]"},
    {"function|load", -3, kChanges | kDenyOom, kNoKeys, FunctionLoad, "7.0.0", "Adds a library.",
     "[REPLACE] function-code", kWholeRing},
    {"function|restore", -3, kChanges | kDenyOom, kNoKeys, FunctionRestore, "7.0.0",
     "Adds the libraries of a FUNCTION DUMP.", "serialized-value policy:[FLUSH | APPEND | REPLACE]",
     kWholeRing},
    {"function|stats", 2, kNoScript | kAllowBusy, kNoKeys, FunctionStats, "7.0.0",
     "The running function, and how many libraries and functions there are.", "",
     "shows the oldest long function or script of the ring"},
};

constexpr CommandRow kFunctionCommands[] = {
    {"function", -2, 0, kNoKeys, nullptr, "7.0.0", "Libraries of functions.", "", "",
     kFunctionTable},
};

}  // namespace

CommandFamily FunctionCommands() { return {"scripting", kFunctionCommands}; }

}  // namespace cartwheel
