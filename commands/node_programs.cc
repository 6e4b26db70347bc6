#include "commands/node_programs.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/decimal.h"
#include "commands/execution.h"
#include "commands/scripting/script_engine.h"
#include "commands/scripting/script_host.h"
#include "storage/sibling_copy.h"

namespace cartwheel {
namespace {

constexpr char kPutWithDeadline = 2;

constexpr size_t kMostKeptScripts = 10'000;
// A field takes this much beside its value, when the hash is decoded.
constexpr size_t kKeptScriptBytes = 200;

// Removes the oldest scripts until the others fit into these bounds. Returns their names.
std::string DropOldestScripts(size_t most_scripts, uint64_t most_bytes, Collection* scripts) {
  std::multimap<Insertion, std::pair<std::string, size_t>, std::greater<>> newest_first;
  for (auto at = scripts->First(); !at.AtEnd(); at.Next()) {
    const size_t bytes = at.value().size() + kKeptScriptBytes;
    newest_first.emplace(at.inserted(), std::pair(std::string(at.name()), bytes));
  }
  std::string dropped;
  size_t count = 0;
  uint64_t bytes = 0;
  for (const auto& [inserted, script] : newest_first) {
    bytes += script.second;
    if (++count <= most_scripts && bytes <= most_bytes) continue;
    scripts->Remove(script.first);
    dropped.append(script.first).push_back(' ');
  }
  return dropped;
}

}  // namespace

void OverwriteKey(Execution& x) {
  const bool has_none = x.word(2) == std::string_view("\0", 1);
  auto versions = has_none ? Versions() : DecodeCopies(x.KeepWord(2));
  if (!versions) return x.Error("ERR malformed versions");
  // Some may have expired on their way.
  const int64_t clock_ms = x.ExpiryClock(x.Key(1));
  std::erase_if(*versions, [&](const SiblingCopy& copy) { return !copy.LiveAt(clock_ms); });
  versions->empty() ? x.Remove(x.Key(1)) : x.PutVersions(x.Key(1), *std::move(versions));
  x.reply().Ok();
}

std::string EncodeChanges(const Object& delta, ElementKind kind) {
  std::optional<int64_t> expires_at_ms;
  std::string elements;
  std::map<Insertion, std::string> fields;  // of a new hash, which must keep their order
  const bool is_new_hash = kind == ElementKind::kHash && !delta.siblings.empty();
  delta.elements->ForEach([&](ElementKind of, const ElementKey& key, const Element& element) {
    if (of == ElementKind::kExpiry) {
      if (!element.entries.empty()) expires_at_ms = element.entries.front().expires_at_ms;
      return;
    }
    if (of != kind) return;
    NameRoom room;
    std::string* const out = is_new_hash ? &fields[element.Inserted()] : &elements;
    PutBytes(out, NameOf(of, key, &room));
    if (element.entries.empty()) return out->push_back(0);
    const Entry& entry = element.entries.front();
    out->push_back(entry.deadline_ms == 0 ? 1 : kPutWithDeadline);
    PutBytes(out, entry.value);
    if (entry.deadline_ms != 0) PutVarint(out, static_cast<uint64_t>(entry.deadline_ms));
  });
  for (const auto& [inserted, field] : fields) elements += field;
  std::string changes;
  changes.push_back(delta.siblings.empty() ? 0 : 1);
  changes.push_back(static_cast<char>(kind));
  changes.push_back(expires_at_ms ? 1 : 0);
  if (expires_at_ms) PutVarint(&changes, static_cast<uint64_t>(*expires_at_ms));
  return changes + elements;
}

void ChangeElements(Execution& x) {
  struct Change {
    std::string_view name;
    std::optional<std::string_view> value;
    int64_t deadline_ms = 0;
  };
  Reader in(x.word(2));
  const bool replaces = in.Byte() != 0;
  const auto kind = static_cast<ElementKind>(in.Byte());
  const bool expires = in.Byte() != 0;
  const auto expires_at_ms = static_cast<int64_t>(expires ? in.Varint() : 0);
  std::vector<Change> changes;
  bool sound = in.ok() && IsCollectionKind(kind);
  while (sound && !in.done()) {
    Change& change = changes.emplace_back();
    change.name = in.Bytes();
    const uint8_t put = in.Byte();
    if (put != 0) change.value = in.Bytes();
    if (put == kPutWithDeadline) change.deadline_ms = static_cast<int64_t>(in.Varint());
    sound = in.ok() && IsNameOf(kind, change.name) &&
            (!change.value || IsValueOf(kind, *change.value)) &&
            (put != kPutWithDeadline || (kind == ElementKind::kHash && change.deadline_ms > 0));
  }
  if (!sound) return x.Error("ERR malformed changes");
  x.reply().Ok();
  Collection& elements = replaces ? x.Renew(x.Key(1), kind) : x.Open(x.Key(1), kind);
  for (const Change& change : changes) {
    if (change.value) {
      elements.Put(change.name, *change.value, change.deadline_ms);
    } else {
      elements.Remove(change.name);
    }
  }
  if (expires && elements.Count() > 0) elements.SetExpiry(expires_at_ms);
}

void PublishAtHome(Execution& x) {
  const bool sharded = x.word(0) == kShardPublishAtHome.name;
  ScriptHost* const host = x.settings().scripts != nullptr ? x.settings().scripts->host() : nullptr;
  x.Publish(sharded, x.word(1), x.word(2));
  x.reply().Integer(host != nullptr ? host->CountReceivers(sharded, x.word(1), x.meter()) : 0);
}

void ExpireKey(Execution& x) {
  const KeyName key = x.Key(1);
  if (!x.Exists(key)) x.Open(key, ElementKind::kHash).DeleteIfOver();
  x.reply().Ok();
}

void ExpireFields(Execution& x) {
  x.RemoveExpiredFields(x.Key(1));
  x.reply().Ok();
}

void KeepScript(Execution& x) {
  const std::string_view text = x.word(3);
  const auto asked_bytes = ParseInteger(x.word(4));
  if (!asked_bytes || *asked_bytes < 0) return x.Error("ERR malformed bound");
  const ProgramSettings& settings = x.settings();
  const uint64_t most_bytes = std::min<uint64_t>(
      {static_cast<uint64_t>(*asked_bytes), settings.max_write_bytes, settings.max_key_bytes / 2});
  const uint64_t new_bytes = text.size() + kKeptScriptBytes;
  Collection& scripts = x.Open(x.Key(1), ElementKind::kHash);
  if (scripts.Has(x.word(2)) || new_bytes > most_bytes) return x.reply().Simple("");
  const uint64_t room = most_bytes - new_bytes;
  const size_t count = scripts.Count();
  std::string dropped;
  // Finding the oldest scripts reads them all. So a quarter goes at once.
  if (count >= kMostKeptScripts || x.StoredBytes(x.Key(1)) + count * kKeptScriptBytes > room)
    dropped = DropOldestScripts(kMostKeptScripts / 4 * 3, room / 4 * 3, &scripts);
  scripts.Put(x.word(2), text);
  x.reply().Simple(dropped);
}

}  // namespace cartwheel
