// DYN.RESOLVER names the Lua functions that settle conflicts when a key is read.
#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>

#include "base/text.h"
#include "commands/scripting/script_engine.h"
#include "commands/siblings/sibling_host.h"
#include "server/commands/families.h"
#include "server/execution/command.h"
#include "server/execution/replies.h"
#include "server/execution/ring_scripts.h"

namespace cartwheel {
namespace {

struct ResolverState : CallState {
  ResolverChange change;
};

bool MayHaveConflicts(Call& call) {
  if (!RingKnown(call)) return false;
  const SiblingHost& host = *call.server().node->services().siblings;
  if (host.is_cache()) {
    call.Error("ERR this ring evicts keys, so they have no siblings to resolve");
  } else if (host.IsStrict(call.db())) {
    call.Error(fmt::format("ERR database {} is strict, so its keys have no siblings to resolve",
                           call.db()));
  } else {
    return true;
  }
  return false;
}

// The ring's refusals are whole lines.
void ReplyResolverSet(Call& call, Answer& answer) {
  const auto* const refusal = std::get_if<Status>(&answer.result);
  if (refusal != nullptr && refusal->code == ErrorCode::kInvalid)
    return call.Error(refusal->message);
  ReplyDecided(call, answer);
}

// The library must load as it will for each read.
void SetResolver(Call& call, ResolverChange&& change, ConflictResolver&& resolver) {
  if (auto fits = CheckBounds({{{change.db, change.prefix}, resolver}}); !fits)
    return call.Error(fits.error().message);
  const std::unique_ptr<ScriptEngine> engine = call.server().node->services().scripts->MakePure();
  const auto library = engine->LoadPure(resolver.library);
  if (!library) return call.Error(library.error().message);
  const FunctionLibrary::Function* const function = (*library)->Find(resolver.function);
  if (function == nullptr) return call.Error("ERR Function not found");
  resolver.function = function->name;
  change.resolver = std::move(resolver);
  call.Start(std::move(change), ReplyResolverSet);
}

void SetFoundResolver(Call& call, Answer& answer) {
  ReadAnswer* const found = call.Expect<ReadAnswer>(answer);
  if (found == nullptr) return;
  TakeFoundLibraries(call, found);
  const FunctionCatalog& functions = call.server().functions;
  const std::string* const text = functions.LibraryOf(call.scratch);
  if (text == nullptr) return call.Error(functions.NotFoundError());
  SetResolver(call, std::move(call.StateAs<ResolverState>().change), {call.scratch, *text});
}

// SET prefix function
void ResolverSet(Call& call) {
  if (!MayHaveConflicts(call)) return;
  auto state = std::make_unique<ResolverState>();
  state->change = {.db = call.db(), .prefix = call.CopyOf(2)};
  call.state = std::move(state);
  call.scratch = LowerCase(call.arg(3));
  call.Start(SearchForLibraries(call), SetFoundResolver);
}

// RESTORE prefix function library [REPLACE]
void ResolverRestore(Call& call) {
  const bool replaces = call.arg_count() == 6 && EqualsIgnoreCase(call.arg(5), "REPLACE");
  if (call.arg_count() != 5 && !replaces) return call.Error("ERR syntax error");
  if (!MayHaveConflicts(call)) return;
  SetResolver(call, {.db = call.db(), .prefix = call.CopyOf(2), .replaces = replaces},
              {call.CopyOf(3), call.CopyOf(4)});
}

// DEL prefix
void ResolverDelete(Call& call) {
  if (!RingKnown(call)) return;
  ResolverChange change{.db = call.db(), .prefix = call.CopyOf(2)};
  if (!call.server().node->cluster().state().resolvers.contains({change.db, change.prefix}))
    return call.Reply().Integer(0);
  call.Start(std::move(change), [](Call& asked, Answer& answer) {
    if (!std::holds_alternative<Done>(answer.result)) return ReplyResolverSet(asked, answer);
    asked.Reply().Integer(1);
  });
}

void ResolverList(Call& call) {
  if (!RingKnown(call)) return;
  const Resolvers& resolvers = call.server().node->cluster().state().resolvers;
  ReplyWriter reply = call.Reply();
  reply.Array(resolvers.size());
  for (const auto& [place, resolver] : resolvers) {
    reply.Map(3);
    reply.Bulk("db");
    reply.Integer(place.first);
    reply.Bulk("prefix");
    reply.Bulk(place.second);
    reply.Bulk("function");
    reply.Bulk(resolver.function);
  }
}

constexpr uint32_t kChangesResolvers = kAdmin | kNoScript | kBarrier;

constexpr CommandRow kResolverSubcommands[] = {
    {"dyn.resolver|del", 3, kChangesResolvers, kNoKeys, ResolverDelete, "7.0.0",
     "Removes the resolver of a prefix.", "prefix"},
    {"dyn.resolver|list", 2, kAdmin | kNoScript | kStale, kNoKeys, ResolverList, "7.0.0",
     "Lists the resolvers of all databases."},
    {"dyn.resolver|restore", -5, kChangesResolvers, kNoKeys, ResolverRestore, "7.0.0",
     "Sets a resolver from the text of its library, as a restore does.",
     "prefix function library [REPLACE]"},
    {"dyn.resolver|set", 4, kChangesResolvers, kNoKeys, ResolverSet, "7.0.0",
     "Lets a function settle the conflicts of the keys with a prefix.", "prefix function"},
};

constexpr CommandRow kResolverCommands[] = {
    {"dyn.resolver", -2, 0, kNoKeys, nullptr, "7.0.0",
     "The functions that settle conflicts when a key is read.", "", "", kResolverSubcommands},
};

}  // namespace

CommandFamily ResolverCommands() { return {"dynamo", kResolverCommands}; }

}  // namespace cartwheel
