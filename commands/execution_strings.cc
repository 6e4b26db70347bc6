// Execution, at strings. A large one may be chunked (storage/collection/chunks.h).
#include <algorithm>
#include <limits>
#include <utility>

#include "commands/execution.h"
#include "commands/programs.h"
#include "storage/collection/patch.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

bool HoldsCollection(const Workspace::Entry& entry) {
  if (!entry.object.elements) return false;
  const KeyType type = entry.type();
  return type != KeyType::kNone && type != KeyType::kString;
}

bool IsChunked(const Workspace::Entry& entry) { return !entry.changed && IsChunked(entry.object); }

bool HasSeveralVersions(const Workspace::Entry& entry) {
  return (entry.changed ? entry.versions.size() : entry.object.siblings.size()) > 1;
}

}  // namespace

std::string_view Execution::String::Read(IndexRange range, std::string* room) const {
  range = {std::min(range.begin, size), std::min(range.end, size)};
  if (chunked == nullptr) return plain.substr(range.begin, range.size());
  room->clear();
  if (!meter->Affords(range.size())) Interrupt();
  ReadChunks(*chunked, range.begin, range.size(), meter, room);
  return *room;
}

// --- reading

std::optional<Execution::String> Execution::NewestOf(const Workspace::Entry& entry) const {
  if (entry.changed) {
    for (const SiblingCopy& version : entry.versions) {
      if (!version.LiveAt(entry.view.wall_ms)) continue;
      return String{version.bytes.size(), version.expires_at_ms, version.bytes};
    }
    return std::nullopt;
  }
  if (const Cell* const cell = entry.cell) {
    if (!cell->LiveAt(entry.view)) return std::nullopt;
    return String{cell->value().size(), cell->expires_at_ms(), cell->value()};
  }
  const Sibling* const newest = entry.object.Newest(entry.view);
  if (newest == nullptr) return std::nullopt;
  return String{newest->size(), newest->expires_at_ms, newest->bytes,
                newest->chunked_bytes != 0 ? &entry.object : nullptr, meter()};
}

std::optional<Execution::String> Execution::ShownOf(Workspace::Entry* entry) {
  if (!HasSeveralVersions(*entry)) [[likely]]
    return NewestOf(*entry);
  const std::optional<String> newest = NewestOf(*entry);
  return newest ? Resolved(entry, *newest) : std::nullopt;
}

[[gnu::noinline]] const Bytes& Execution::Joined(Workspace::Entry* entry, const String& string) {
  if (entry->joined.empty()) {
    std::string bytes;
    string.Read({0, string.size}, &bytes);
    entry->joined = std::move(bytes);
  }
  return entry->joined;
}

Versions Execution::KeptVersions(Workspace::Entry* entry) const {
  Versions versions;
  if (IsChunked(*entry)) {
    const std::optional<String> string = NewestOf(*entry);
    if (!string) return versions;
    Sibling version = entry->object.siblings.front();
    version.bytes = Joined(entry, *string);
    versions.push_back(CopyOf(version));
    return versions;
  }
  if (!entry->changed && entry->cell != nullptr) {
    versions.reserve(1);
    if (entry->cell->LiveAt(entry->view)) versions.push_back(entry->cell->Copy());
    return versions;
  }
  if (!entry->changed) return CopiesOf(entry->object, entry->view);
  versions = entry->versions;
  std::erase_if(versions,
                [&](const SiblingCopy& version) { return !version.LiveAt(entry->view.wall_ms); });
  return versions;
}

std::optional<Execution::String> Execution::GetString(const KeyName& key) {
  Workspace::Entry* const entry = FindLazily(key);
  if (entry == nullptr) return std::nullopt;
  if (HoldsCollection(*entry)) {
    RefuseAsRedis(kWrongType);
    return std::nullopt;
  }
  const std::optional<String> string = ShownOf(entry);
  if (only_reads()) CountRead(key, string.has_value());
  return string;
}

[[gnu::flatten, gnu::noinline]] std::optional<Execution::Value> Execution::Get(const KeyName& key) {
  const Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return std::nullopt;
  if (HoldsCollection(*entry)) RefuseAsRedis(kWrongType);
  return GetIfString(key);
}

std::optional<Execution::String> Execution::OpenIfString(const KeyName& key) {
  Workspace::Entry* const entry = FindLazily(key);
  if (entry == nullptr) return std::nullopt;
  const bool is_collection = HoldsCollection(*entry);
  const std::optional<String> string = is_collection ? std::nullopt : ShownOf(entry);
  if (string) read_bytes_ += string->size;
  if (reads_too_much()) return std::nullopt;
  if (only_reads()) CountRead(key, is_collection || string);
  return string;
}

std::optional<Execution::Value> Execution::GetIfString(const KeyName& key) {
  const std::optional<String> string = OpenIfString(key);
  if (!string) return std::nullopt;
  return Value{string->chunked != nullptr ? Joined(Find(key), *string).view() : string->plain,
               string->expires_at_ms};
}

std::optional<Execution::Value> Execution::GetShown(const KeyName& key) {
  CountRead(key, Peek(key) != KeyType::kNone);
  return Get(key);
}

std::vector<Execution::Value> Execution::GetVersions(const KeyName& key) {
  Workspace::Entry* entry = Find(key);
  std::vector<Value> values;
  if (entry == nullptr) return values;
  if (HoldsCollection(*entry)) {
    RefuseAsRedis(kWrongType);
  } else if (entry->changed) {
    for (const SiblingCopy& version : entry->versions) {
      if (version.LiveAt(entry->view.wall_ms))
        values.push_back({version.bytes, version.expires_at_ms});
    }
  } else if (IsChunked(*entry)) {
    const std::optional<String> string = NewestOf(*entry);
    if (string) values.push_back({Joined(entry, *string), string->expires_at_ms});
  } else {
    for (const Sibling* const sibling : InShownOrder(entry->object)) {
      if (IsShown(entry->object, *sibling, entry->view))
        values.push_back({sibling->bytes, sibling->expires_at_ms});
    }
  }
  return values;
}

// --- writing

void Execution::PutVersions(const KeyName& key, Versions&& versions) {
  Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return;
  if (setting_.wants_events && !versions.empty() && entry->type() == KeyType::kNone)
    Note(kNotifyNew, "new", key);
  for (SiblingCopy& version : versions) {
    version.expires_at_ms = KeptExpiry(key, version.expires_at_ms);
    written_bytes_ += version.bytes.size();
    meter()->Spend(version.bytes.size());
  }
  outcome_->changed = true;
  workspace_->Write(entry, std::move(versions));
}

[[gnu::flatten, gnu::noinline]] void Execution::Put(const KeyName& key, Bytes bytes,
                                                    int64_t expires_at_ms) {
  Versions versions(1);
  versions[0].expires_at_ms = expires_at_ms;
  versions[0].bytes = std::move(bytes);
  PutVersions(key, std::move(versions));
}

[[gnu::flatten, gnu::noinline]] void Execution::PutSum(const KeyName& key, std::string sum,
                                                       std::optional<Amount> amount) {
  Workspace::Entry* entry = FindLazily(key);
  if (entry == nullptr) return;
  // A resolver's result continues no version's increments.
  if (const auto old = entry->sibling_state ? ShownOf(entry) : std::nullopt;
      old && old->is_resolved)
    return Put(key, std::move(sum), old->expires_at_ms);
  Versions versions = KeptVersions(entry);
  const size_t count = versions.size();
  const bool begins = count == 0;
  versions.resize(1);
  SiblingCopy& number = versions.front();
  if (begins) number.origin.from_nothing = true;
  if (begins && !entry->changed) {
    number.counter = entry->cell != nullptr ? entry->cell->NewCounter(entry->view)
                                            : NewCounter(entry->object, entry->view);
  }
  number.added += amount.value_or(0);
  number.counts = true;
  number.stands_apart = false;
  // A sum is a plain decimal, so a short one is in range.
  const bool is_amount = sum.size() <= std::numeric_limits<int64_t>::digits10 || ParseAmount(sum);
  if (!amount || !InRange(number.added) || !is_amount) number = {number.expires_at_ms, {}};
  number.bytes = std::move(sum);
  if (count > 1 && !AddHidden(entry, nullptr, &versions)) return;
  PutVersions(key, std::move(versions));
}

void Execution::ReplaceShown(const KeyName& key, std::optional<SiblingCopy> next, IsUsed is_used) {
  Workspace::Entry* const entry = FindLazily(key);
  if (entry == nullptr) return;
  Versions versions;
  if (next) versions.push_back(*std::move(next));
  if (HasSeveralVersions(*entry) && !AddHidden(entry, is_used, &versions)) return;
  PutVersions(key, std::move(versions));
}

bool Execution::Edit(const KeyName& key, std::span<const StringEdit> edits, uint64_t length) {
  Workspace::Entry* entry = Find(key);
  if (entry == nullptr) return false;
  const String old = ShownOf(entry).value_or(String());
  if (!refusal_.empty()) return false;
  if (length > old.size && !HasRoomFor(length)) return false;
  length = std::max(length, old.size);
  uint64_t written = 0;
  for (const StringEdit& edit : edits) written += edit.bytes.size();
  const bool is_little = std::max(written, length - old.size) <= kMostPatchBytes;
  if (is_little && length >= workspace_->chunks_from() && length <= UINT32_MAX &&
      !HasCollection(entry->object) && !old.is_resolved &&
      !(HasSeveralVersions(*entry) && KeepsHidden() && HidesValue(key))) {
    return EditChunks(entry, old, edits, length, false);
  }
  if (!AffordsCopy(length)) return false;
  std::string bytes;
  bytes.reserve(length);
  if (old.chunked != nullptr) old.Read({0, old.size}, &bytes);
  AppendMetered(meter(), old.plain, &bytes);
  ForEachPiece(meter(), length - old.size, [&](size_t, size_t count) { bytes.append(count, 0); });
  for (const StringEdit& edit : edits) {
    ForEachPiece(meter(), edit.bytes.size(), [&](size_t begin, size_t count) {
      edit.bytes.copy(bytes.data() + edit.offset + begin, count, begin);
    });
  }
  ReplaceShown(key, SiblingCopy{old.expires_at_ms, std::move(bytes)});
  return true;
}

bool Execution::EditChunks(Workspace::Entry* entry, const String& old,
                           std::span<const StringEdit> edits, uint64_t length, bool is_copy) {
  uint64_t written = length - (old.chunked != nullptr ? old.size : 0);
  for (const StringEdit& edit : edits) written += edit.bytes.size();
  if (!Affords(2 * written)) return false;
  if (setting_.wants_events && entry->type() == KeyType::kNone) Note(kNotifyNew, "new", entry->key);
  written_bytes_ += written;
  outcome_->changed = true;
  // The workspace moves the versions that the program has written.
  const Bytes kept = entry->changed && old.size != 0 ? KeptVersions(entry).front().bytes : Bytes();
  const std::string_view plain = entry->changed ? kept.view() : old.plain;
  workspace_->Change(entry, {old.chunked != nullptr ? std::nullopt : std::optional(plain), edits,
                             length, old.expires_at_ms, is_copy});
  return true;
}

void Execution::SetStringExpiry(Workspace::Entry* entry, int64_t expires_at_ms) {
  // Chunks make a GET dearer, and most such strings never change in place.
  constexpr size_t kTimesLarger = 32;
  String string = NewestOf(*entry).value_or(String());
  const bool is_lone = !entry->changed && entry->object.siblings.size() == 1 &&
                       !entry->object.siblings[0].IsCounted() && !HasCollection(entry->object) &&
                       string.size <= UINT32_MAX;
  const uint64_t size = string.chunked != nullptr ? UINT32_MAX : string.size / kTimesLarger;
  if (is_lone && size >= workspace_->chunks_from()) {
    string.expires_at_ms = expires_at_ms;
    EditChunks(entry, string, {}, string.size, true);
    return;
  }
  Versions versions = KeptVersions(entry);
  for (SiblingCopy& version : versions) version.expires_at_ms = expires_at_ms;
  PutVersions(entry->key, std::move(versions));
}

}  // namespace cartwheel
