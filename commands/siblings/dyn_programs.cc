#include "commands/siblings/dyn_programs.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/siblings/sibling_host.h"
#include "storage/given_context.h"
#include "storage/shown.h"
#include "storage/sibling_bounds.h"

namespace cartwheel {
namespace {

constexpr std::string_view kNotCurrent =
    "CONFLICT the key has changed since that context was read: read it again";

// Returns nothing after an error.
std::optional<DynOptions> DynOptionsOf(Execution& x) {
  const ProgramSettings& settings = x.settings();
  CHECK(settings.siblings != nullptr);
  const auto options =
      ParseDynOptions(x.name(), x.words(), settings.siblings->limits(), x.now_ms());
  if (!options) {
    x.Error(options.error().message);
    return std::nullopt;
  }
  if (!x.from_script() || (options->r | options->w | options->sites) == 0) return *options;
  x.Error("ERR a script has one quorum for all its commands: set it with DYN.QUORUM");
  return std::nullopt;
}

bool IsCollection(KeyType type) { return type != KeyType::kNone && type != KeyType::kString; }

void GetSiblings(Execution& x) {
  if (!DynOptionsOf(x)) return;
  const KeyName key = x.Key(1);
  if (IsCollection(x.TypeOf(key))) return x.Error(kNotOneValue);
  const SiblingHost& host = *x.settings().siblings;
  // No put takes the context of a strict database's key, and its writes must stay as they are.
  const bool is_strict = host.IsStrict(key.db);
  const Workspace::Entry* const entry = is_strict ? nullptr : x.ShowSiblings(key);
  const std::string token = entry != nullptr ? host.TokenOf(key, entry->object.context) : "";
  const std::vector<Execution::Value> values = x.GetVersions(key);
  for (const Execution::Value& value : values) {
    if (!x.AffordsToShow(value.bytes.size())) return;
  }
  ReplyWriter reply = x.reply();
  reply.Array(2);
  reply.Bulk(token);
  reply.Array(values.size());
  for (const Execution::Value& value : values) reply.Bulk(value.bytes);
}

// Whether the put fits beside the live versions that it leaves. Otherwise the reply is an error.
bool HasRoomBeside(Execution& x, const Workspace::Entry& entry, const CausalContext& given,
                   const Sibling& put) {
  SiblingsSize before;
  SiblingsSize after{put.kind == Kind::kValue ? 1U : 0U, put.bytes.size()};
  for (const Sibling& version : entry.object.siblings) {
    if (!IsShown(entry.object, version, entry.view)) continue;
    before = {before.count + 1, before.bytes + version.size()};
    if (given.Contains(version.dot) || given.Contains(version.OwnOrigin().dot)) continue;
    after = {after.count + 1, after.bytes + version.size()};
  }
  if (const auto why = RefusalOfSiblings(before, after, x.settings().siblings_max); !why.empty()) {
    x.Refuse(why);
    return false;
  }
  return (put.kind != Kind::kValue || x.HasRoomFor(after.bytes)) && x.AffordsCopy(after.bytes);
}

void WriteSibling(Execution& x, Kind kind) {
  const std::optional<DynOptions> options = DynOptionsOf(x);
  if (!options) return;
  const KeyName key = x.Key(1);
  const bool puts = kind == Kind::kValue;
  const SiblingHost& host = *x.settings().siblings;
  if (host.IsStrict(key.db)) return x.Error(NoSiblingsInStrict(key.db, puts));
  auto given = host.ContextOf(key, x.word(2));
  if (!given) return x.Error(given.error().message);
  const KeyType type = x.Peek(key);
  if (puts && IsCollection(type)) return x.Error(kNotOneValue);
  Workspace::Entry* const entry = x.ShowSiblings(key);
  if (entry == nullptr) return;
  // A cache keeps one version, so any other put would drop a write that it has not seen.
  const bool if_current = options->if_current || host.is_cache();
  if (if_current && !IsCurrent(entry->object, *given, entry->view)) return x.Error(kNotCurrent);
  Sibling put;
  put.kind = kind;
  put.expires_at_ms = options->keeps_ttl
                          ? ExpiryToKeep(entry->object, *given, x.word(3), entry->view)
                          : x.KeptExpiry(key, options->expires_at_ms);
  put.stands_apart = !host.is_cache();
  if (puts) put.bytes = x.KeepWord(3);
  if (!HasRoomBeside(x, *entry, if_current ? entry->object.context : *given, put)) return;
  if (puts && type == KeyType::kNone) x.Note(kNotifyNew, "new", key);
  puts ? x.Note(kNotifyString, "set", key) : x.Note(kNotifyGeneric, "del", key);
  if (options->expires_at_ms != 0) x.Note(kNotifyGeneric, "expire", key);
  const CausalContext seen = x.PutSibling(entry, *std::move(given), std::move(put), if_current);
  x.reply().Bulk(host.TokenOf(key, seen));
}

void PutSibling(Execution& x) { WriteSibling(x, Kind::kValue); }
void DeleteSiblings(Execution& x) { WriteSibling(x, Kind::kTombstone); }

// The server's rows have the texts.
constexpr CommandRow kDynPrograms[] = {
    {"dyn.del", -3, kFastWrite, OneKey(kKeyReadWrite | kKeyDelete), DeleteSiblings, "", ""},
    {"dyn.get", -2, kFastRead, OneKey(kReadsKey), GetSiblings, "", ""},
    {"dyn.put", -4, kValueWrite | kFast, OneKey(kKeyReadWrite | kKeyUpdate), PutSibling, "", ""},
};

}  // namespace

std::string SiblingsStayBehind(std::string_view key) {
  return fmt::format(
      "ERR key '{}' has siblings, and only one value would arrive: merge them first, with DYN.GET "
      "and DYN.PUT or with a resolver",
      Shown(key));
}

std::string NoSiblingsInStrict(uint32_t db, bool puts) {
  return fmt::format(
      "ERR database {} is strict, so its keys have no siblings: use {}, with WATCH if it depends "
      "on a read",
      db, puts ? "SET" : "DEL");
}

std::span<const CommandRow> DynPrograms() { return kDynPrograms; }

const CommandRow* FindDynProgram(std::string_view name) {
  const auto* const found = std::ranges::find(kDynPrograms, name, &CommandRow::name);
  return found != std::end(kDynPrograms) ? found : nullptr;
}

}  // namespace cartwheel
