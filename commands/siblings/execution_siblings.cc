// Execution, at strings that have several versions: writes with a context, resolvers, and the
// versions that a command leaves because it does not build on them.
#include <absl/container/flat_hash_set.h>
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "base/text.h"
#include "commands/execution.h"
#include "commands/programs.h"
#include "commands/scripting/script_engine.h"
#include "commands/siblings/dyn_programs.h"
#include "commands/siblings/sibling_host.h"
#include "storage/collection/interruption.h"
#include "values/hyperloglog_coding.h"

namespace cartwheel {
namespace {

std::vector<std::string_view> DifferentValuesOf(const std::vector<Execution::Value>& versions) {
  std::vector<std::string_view> values;
  absl::flat_hash_set<std::string_view> seen;
  for (const Execution::Value& version : versions) {
    if (seen.insert(version.bytes).second) values.push_back(version.bytes);
  }
  return values;
}

// `resolver` is a copy, because the ring may replace its own while the function pauses. A run that
// needs slices interrupts the program.
Result<std::string> RunResolver(Execution& x, ConflictResolver resolver, const KeyName& key,
                                std::span<const std::string_view> values) {
  SiblingHost& host = *x.settings().siblings;
  std::unique_ptr<ScriptEngine> engine = host.TakeEngine();
  Result<std::string> value =
      engine->Evaluate(x, resolver.library, resolver.function, {{&key.bytes, 1}, values});
  const bool is_killed = x.meter()->stopped() && x.meter()->pauses();
  if (!is_killed) host.GiveBack(std::move(engine));
  if (x.meter()->stopped()) Interrupt();
  if (value) return value;
  host.OnResolverFailed(x.now_ms());
  std::string_view reason = value.error().message;
  if (reason.starts_with("ERR ")) reason.remove_prefix(4);
  constexpr size_t kMostReasonBytes = 300;
  return Error(ErrorCode::kInvalid,
               fmt::format("ERR the resolver '{}' failed: {}", resolver.function,
                           WithoutControls(reason.substr(0, kMostReasonBytes))));
}

// Only one version of a key may have increments. So a hidden number with some becomes a value of
// its own, which ranks below the counter. Both sides of a network partition give it the same base.
void FreezeBelow(const SiblingCopy& counter, SiblingCopy* number) {
  uint64_t time = number->origin.time;
  if (counter.origin.time > 1) time = std::min(time, counter.origin.time - 1);
  number->origin = {.operation = ~number->origin.operation, .time = time};
  number->counter = {};
  number->stands_apart = true;
}

}  // namespace

Versions Execution::HiddenVersions(Workspace::Entry* entry, IsUsed is_used) {
  if (!entry->changed && IsChunked(entry->object)) return {};
  if (is_used == nullptr && ShownOf(entry).value_or(String()).is_resolved) return {};
  Versions versions = KeptVersions(entry);
  if (versions.empty()) return versions;
  const Bytes shown = versions.front().bytes;
  std::erase_if(versions, [&](const SiblingCopy& version) {
    return version.bytes.view() == shown.view() || (is_used != nullptr && is_used(version.bytes));
  });
  return versions;
}

[[gnu::noinline]] bool Execution::HidesValue(const KeyName& key) {
  return Peek(key) == KeyType::kString && !HiddenVersions(Find(key)).empty();
}

[[gnu::noinline]] bool Execution::AddHidden(Workspace::Entry* entry, IsUsed is_used,
                                            Versions* versions) {
  Versions hidden = KeepsHidden() ? HiddenVersions(entry, is_used) : Versions();
  if (!refusal_.empty() || hidden.empty()) return refusal_.empty();
  const bool writes = !versions->empty();
  const bool counts = writes && versions->front().counts;
  // Each pair of concurrent values leaves one more sibling. Increments leave none.
  if (writes && !counts && hidden.size() >= settings().siblings_max) {
    Refuse(kTooManySiblings);
    return false;
  }
  for (SiblingCopy& version : hidden) {
    // The cuts of all replaced versions go to one of the new ones (storage/successor.h).
    if (version.counter && !version.counter->Counts()) version.counter = {};
    if (version.counter && counts) FreezeBelow(versions->front(), &version);
    versions->push_back(std::move(version));
  }
  size_t bytes = 0;
  for (const SiblingCopy& version : *versions) bytes += version.bytes.size();
  return (!writes || HasRoomFor(bytes)) && AffordsCopy(bytes);
}

Workspace::Entry* Execution::ShowSiblings(const KeyName& key) {
  Workspace::Entry* const entry = Find(key);
  if (entry != nullptr) workspace_->ShowDots(entry, !settings().siblings->is_cache());
  return entry;
}

CausalContext Execution::PutSibling(Workspace::Entry* entry, CausalContext given, Sibling&& put,
                                    bool replaces_all) {
  written_bytes_ += put.bytes.size();
  outcome_->changed = true;
  return workspace_->PutSibling(entry, std::move(given), std::move(put), replaces_all);
}

[[gnu::noinline]] std::optional<Execution::String> Execution::Resolved(Workspace::Entry* entry,
                                                                       const String& newest) {
  if (meter()->stopped()) Interrupt();
  const SiblingHost* const host = settings().siblings;
  const ConflictResolver* const resolver = host != nullptr ? host->ResolverOf(entry->key) : nullptr;
  if (resolver == nullptr) return newest;
  const std::vector<Value> versions = GetVersions(entry->key);
  size_t bytes = 0;
  for (const Value& version : versions) bytes += version.bytes.size();
  if (!Affords(bytes)) Interrupt();
  const std::vector<std::string_view> values = DifferentValuesOf(versions);
  if (values.size() < 2 || std::ranges::all_of(values, IsHyperLogLog)) return newest;
  // A command may look at its key several times. Its views last until the values change.
  uint64_t inputs = 1;
  for (const std::string_view value : values) inputs = Hash64(value, inputs + value.size());
  Workspace::SiblingState& state = entry->siblings();
  if (state.resolved_inputs != inputs) {
    state.resolved = RunResolver(*this, *resolver, entry->key, values);
    state.resolved_inputs = inputs;
  }
  if (!state.resolved) {
    Refuse(state.resolved.error().message);
    return std::nullopt;
  }
  return String{.size = state.resolved->size(),
                .expires_at_ms = newest.expires_at_ms,
                .plain = *state.resolved,
                .is_resolved = true};
}

}  // namespace cartwheel
