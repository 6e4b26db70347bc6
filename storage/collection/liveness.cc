#include "storage/collection/liveness.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "storage/collection/deadlines.h"
#include "storage/collection/roots.h"
#include "storage/collection/value_start.h"

namespace cartwheel {
namespace {

// Concurrent EXPIREs act like one with their latest time and their latest expiry. Those of a value
// that another side has replaced do not count.
[[gnu::noinline]] Elements::LoneExpiry ReadExpiry(const Elements& elements) {
  if (LoneEntry lone; ReadLoneEntry(elements.Find(ElementKind::kExpiry)->At({}).data, &lone))
    return {lone.time, lone.expires_at_ms};
  const Element element = elements.Get(ElementKind::kExpiry, {});
  const uint64_t previous_end = ValueStart::Of(element).previous_end;
  Elements::LoneExpiry joined;
  for (const Entry& entry : element.entries) {
    if (ValueStart::Of(entry.value).began < previous_end) continue;
    joined.time = std::max(joined.time, entry.time);
    joined.expires_at_ms = std::max(joined.expires_at_ms, entry.expires_at_ms);
  }
  return joined;
}

// The key's expiry, as EXPIRE set it. It ends the entries that EXPIRE saw, and those written before
// the deadline. It spares later ones: the other side of a network partition may have begun the key
// anew.
struct OwnExpiry {
  explicit OwnExpiry(const Elements& elements) {
    if (elements.Count(ElementKind::kExpiry) == 0) return;
    const Elements::LoneExpiry& lone = elements.lone_expiry();
    *this = OwnExpiry(lone.time != 0 ? lone : ReadExpiry(elements), elements.latest());
  }
  OwnExpiry(const Elements::LoneExpiry& entry, uint64_t latest)
      : exists(true), at_ms(std::max<int64_t>(entry.expires_at_ms, 0)) {
    if (at_ms == 0) return;
    const uint64_t deadline = std::min(static_cast<uint64_t>(at_ms), kLatestTime >> 16) << 16;
    ends_up_to = std::max(deadline, entry.time);
    may_be_outlived = latest > ends_up_to;
  }

  bool exists = false;
  bool may_be_outlived = false;
  int64_t at_ms = 0;        // 0: never
  uint64_t ends_up_to = 0;  // hybrid time

  // Whether the entries' own expiries count.
  bool LeavesItToEntries() const { return !exists || may_be_outlived; }
  int64_t EndOf(const Entry& entry) const {
    if (exists && entry.time <= ends_up_to) return at_ms;
    return entry.expires_at_ms == 0 ? 0 : std::max(entry.expires_at_ms, at_ms);
  }
};

// 0: never.
[[gnu::noinline]] int64_t EndOfLastEntry(const Elements& elements, const OwnExpiry& own,
                                         bool counts_hanging) {
  int64_t latest_ms = own.at_ms;
  bool ends = true;
  elements.ForEachWhileReadable(
      [&](ElementKind kind, const ElementKey& key, const Element& element) {
        if (HangsOnRoot(kind, key) && !counts_hanging) return;
        for (const Entry& entry : element.entries) {
          if (entry.is_tombstone() || (kind == ElementKind::kExpiry && !entry.value.empty()))
            continue;
          ends = ends && own.EndOf(entry) != 0;
          latest_ms = std::max(latest_ms, own.EndOf(entry));
        }
      });
  return ends ? latest_ms : 0;
}

// Decides whether single entries have ended.
class Endings {
 public:
  Endings(const View& view, const Elements& elements)
      : view_(view),
        own_(elements),
        alone_(elements.MayExpire() && own_.LeavesItToEntries()),
        any_(alone_ || elements.earliest() < view.flushed_before) {}

  bool any() const { return any_; }
  // 0 if it has not expired.
  int64_t ExpiredAt(const Entry& entry) const {
    const int64_t end_ms = alone_ && !entry.is_tombstone() ? own_.EndOf(entry) : 0;
    return end_ms <= view_.wall_ms ? end_ms : 0;
  }
  bool HasEnded(const Entry& entry) const {
    return entry.time < view_.flushed_before || ExpiredAt(entry) != 0;
  }

 private:
  const View view_;
  const OwnExpiry own_;
  const bool alone_;
  const bool any_;
};

}  // namespace

std::string_view NameOf(KeyType type) {
  constexpr std::string_view kNames[] = {"none",   "hash",   "set",       "zset",     "list",
                                         "stream", "string", "ReJSON-RL", "MBbloom--"};
  return kNames[static_cast<size_t>(type)];
}

std::optional<int64_t> OwnExpiryOf(const Elements::Ends& ends) {
  LoneEntry entry;
  if (!ReadLoneEntry(Elements::ExpiryIn(ends), &entry)) return std::nullopt;
  const OwnExpiry own({entry.time, entry.expires_at_ms}, ends.latest);
  return own.LeavesItToEntries() ? std::nullopt : std::optional(own.at_ms);
}

[[gnu::flatten, gnu::noinline]] int64_t KeyExpiryOf(const Elements& elements) {
  if (!elements.MayExpire()) return 0;
  const OwnExpiry own(elements);
  if (!own.LeavesItToEntries()) return own.at_ms;
  // A cover may name another root, which is on its way.
  return EndOfLastEntry(elements, own, !elements.CoversNothing());
}

int64_t RootExpiryOf(const Elements& elements) {
  if (!elements.MayExpire()) return 0;
  const OwnExpiry own(elements);
  return own.LeavesItToEntries() ? EndOfLastEntry(elements, own, false) : own.at_ms;
}

[[gnu::flatten]] bool SurelyAllLive(const View& view, const Elements& elements) {
  if (std::min(elements.earliest(), elements.latest()) < view.flushed_before) return false;
  if (!elements.MayExpire()) return true;
  const OwnExpiry own(elements);
  return !own.LeavesItToEntries() && (own.at_ms == 0 || own.at_ms > view.wall_ms);
}

KeyType TypeOf(const Object& object, const View& view) {
  const Sibling* string = object.Newest(view);
  KeyType type = string != nullptr ? KeyType::kString : KeyType::kNone;
  if (!HasCollection(object)) return type;
  const Elements& elements = *object.elements;
  if (string == nullptr) {
    const std::optional<ElementKind> kind = elements.OnlyKind();
    if (kind && (*kind < ElementKind::kChunk || (IsRooted(*kind) && elements.HasValue())) &&
        SurelyAllLive(view, elements))
      return static_cast<KeyType>(*kind);
  }
  const int64_t expires_at_ms = KeyExpiryOf(elements);
  if (expires_at_ms != 0 && expires_at_ms <= view.wall_ms) return type;
  const Endings endings(view, elements);
  int types = string != nullptr ? 1 : 0;
  KeyType last = type;
  for (const KeyType kind : {KeyType::kHash, KeyType::kSet, KeyType::kSortedSet, KeyType::kList,
                             KeyType::kStream, KeyType::kJson, KeyType::kBloom}) {
    if (!elements.HasValue(static_cast<ElementKind>(kind))) continue;
    if (kind == KeyType::kHash && HaveAllFieldsExpired(elements, view.wall_ms)) continue;
    ++types;
    last = kind;
  }
  if (types < 2 && !endings.any()) return last;
  uint64_t newest = string != nullptr ? string->OwnOrigin().time : 0;
  elements.ForEachWhileReadable(
      [&](ElementKind kind, const ElementKey& key, const Element& element) {
        if (kind == ElementKind::kExpiry || element.IsBare() || HangsOnRoot(kind, key)) return;
        if (HasExpired(element, view.wall_ms)) return;
        const Entry* entry = element.NewestValue();
        while (IsRooted(kind) && entry != &element.entries.back() && endings.HasEnded(*entry))
          ++entry;
        if (endings.HasEnded(*entry) || (type != KeyType::kNone && entry->time <= newest)) return;
        newest = entry->time;
        type = static_cast<KeyType>(kind);
      });
  return type;
}

bool SomeMayHaveEnded(const View& view, const Elements& elements) {
  return Endings(view, elements).any();
}

int64_t DropEnded(const View& view, Object* object, Events* events) {
  const Endings endings(view, *object->elements);
  int64_t latest_ms = 0;
  if (!endings.any()) return latest_ms;
  const auto names =
      object->elements->NamesOf([&](ElementKind, const ElementKey&, const Element& element) {
        bool ended = false;
        for (const Entry& entry : element.entries) {
          ended = ended || endings.HasEnded(entry);
          latest_ms = std::max(latest_ms, endings.ExpiredAt(entry));
        }
        return ended;
      });
  for (const ElementName& name : names) {
    Element element = object->elements->Get(name.kind, name.key());
    const uint64_t previous_end =
        name.kind == ElementKind::kExpiry ? ValueStart::Of(element).previous_end : 0;
    auto& entries = element.entries;
    // The expiry of a replaced value must not outlast the entry that overrules it.
    const auto goes = [&](const Entry& entry) {
      return endings.HasEnded(entry) || ValueStart::Of(entry.value).began < previous_end;
    };
    entries.erase(std::remove_if(entries.begin(), entries.end(), goes), entries.end());
    if (events == nullptr) {
      object->elements->Set(name.kind, name.key(), element);
    } else if (IsRooted(name.kind) && !entries.empty()) {
      // A text's id comes from its dot, and a filter needs all live entries.
      KeepEntries(name.kind, name.key(), std::move(element), object, events);
    } else {
      const int64_t deadline_ms = DeadlineOf(element);
      KeepShownEntries(view.wall_ms, &element);
      auto newest = element.IsBare() ? std::nullopt : std::optional(*element.NewestValue());
      if (newest) newest->deadline_ms = deadline_ms;
      ChangeElement(name.kind, name.key(), std::move(newest), object, events);
    }
  }
  return latest_ms;
}

}  // namespace cartwheel
