#include "storage/collection/events.h"

#include <algorithm>
#include <utility>

#include "storage/collection/edit.h"
#include "storage/collection/merge.h"
#include "storage/collection/removal.h"
#include "storage/collection/roots.h"
#include "storage/collection/value_start.h"
#include "storage/successor.h"

namespace cartwheel {
namespace {

Elements* ElementsOf(Object* object) {
  return object->elements ? &*object->elements : &object->elements.emplace();
}

void DropIfEmpty(Object* object) {
  if (object->elements && object->elements->empty()) object->elements = {};
}

// The minter's context must not join the delta's: it also names events of other elements. A
// receiver that lacks these would take them for dead, and would delete their entries everywhere.
CausalContext CoverToSend(const Object& object, const Element& old, const Object& delta) {
  CausalContext cover = object.context;
  cover.Join(object.elements->cover);
  cover.Join(old.cover);
  for (const Entry& seen : old.entries) cover.Add(seen.dot);
  cover.Subtract(delta.context);
  cover.Subtract(delta.elements->cover);
  return cover;
}

Element ElementWithout(const CausalContext& dots, Element element) {
  auto& entries = element.entries;
  const auto is_named = [&](const Entry& entry) { return dots.Contains(entry.dot); };
  entries.erase(std::remove_if(entries.begin(), entries.end(), is_named), entries.end());
  element.cover.Subtract(dots);
  return element;
}

// The event without a journal: it writes the element into the object, and into the delta.
[[gnu::noinline]] void ChangeAndSend(const Elements::Located& located, Element&& changed,
                                     Object* object, Events* events) {
  events->EndJournal(*object);
  const Dot dot = events->Mint();
  Elements* const elements = &*object->elements;
  const Element& old = located.element;

  Object* delta = &events->delta;
  Elements* sent = ElementsOf(delta);
  delta->context.Add(dot);
  // An entry that stays from an earlier program is neither sent again nor covered.
  CausalContext staying;
  for (const Entry& entry : changed.entries) {
    if (!delta->context.Contains(entry.dot)) staying.Add(entry.dot);
  }
  changed.cover = CoverToSend(*object, old, *delta);
  if (staying.empty()) {
    sent->Set(located.kind, located.key, changed);
  } else {
    sent->Set(located.kind, located.key, ElementWithout(staying, changed));
  }
  sent->NoteTime(events->time);
  DropIfEmpty(delta);

  changed.cover = old.cover;
  elements->Set(located, changed);
  elements->NoteTime(events->time);
  object->context.Add(dot);
  DropIfEmpty(object);
}

}  // namespace

void Events::EndJournal(const Object& object) {
  if (!Journals()) return;
  if (journal->is_sent() && !empty()) {
    std::string bytes;
    Edit::Encode({.time = time, .dots = {next.actor, journal->first().counter, next.counter - 1}},
                 *journal, &bytes);
    Edit edit;
    CHECK(edit.Decode(bytes));
    delta = edit.Delta();
  }
  journal->End(object);
}

void Events::Rollback(const Journal::Mark& mark, Object* object) {
  journal->Rollback(mark, object);
  next.counter = mark.next;
  delta = {};
  string = {};
  const uint64_t first = journal->first().counter;
  if (mark.next > first) delta.context.AddRun({next.actor, first, mark.next - 1});
}

[[gnu::noinline]] void ChangeElement(ElementKind kind, const ElementKey& key,
                                     std::optional<Entry> entry, Object* object, Events* events) {
  ChangeElement(ElementsOf(object)->Locate(kind, key), std::move(entry), object, events);
}

void ChangeElement(const Elements::Located& located, std::optional<Entry> entry, Object* object,
                   Events* events) {
  Elements* elements = ElementsOf(object);
  const ElementKind kind = located.kind;
  const Element& old = located.element;
  const Dot dot = events->next;
  Element changed;
  if (entry) {
    entry->dot = dot;
    entry->time = events->time;
    if ((kind == ElementKind::kHash || kind == ElementKind::kJson) && !entry->is_tombstone())
      entry->inserted = old.Inserted();
    changed.entries.push_back(*std::move(entry));
  }
  if (events->Journals() &&
      events->journal->Takes(*elements, kind, !old.empty(), !changed.empty())) {
    elements->Set(located, changed, events->journal);
    elements->NoteTime(events->time);
    object->context.Add(events->Mint());
    events->delta.context.Add(dot);
    return DropIfEmpty(object);
  }
  ChangeAndSend(located, std::move(changed), object, events);
}

void KeepEntries(ElementKind kind, const ElementKey& key, Element kept, Object* object,
                 Events* events) {
  ChangeAndSend(object->elements->Locate(kind, key), std::move(kept), object, events);
}

void CoverReplaced(CausalContext seen, uint64_t time, Object* next) {
  seen.Subtract(next->context);
  if (seen.empty()) return;
  ElementsOf(next)->cover = std::move(seen);
  ElementsOf(next)->NoteTime(time);
}

[[gnu::noinline]] void ReplaceAll(Sibling&& sibling, Object* object, Events* events) {
  if (events->Journals()) events->journal->End(*object);
  sibling.dot = events->Mint();
  sibling.time = events->time;
  sibling.operation = events->operation++;
  sibling.replaces = ReplacedWith(*object);
  KeepCuts(CutsOf(*object, object->context), &sibling);
  Object next;
  // The new delta replaces the earlier events' delta: all their effects are dead now.
  CausalContext seen = SeenIn(*object);
  next.context = std::move(object->context);
  next.context.Add(sibling.dot);
  CoverReplaced(std::move(seen), events->time, &next);
  next.siblings.push_back(std::move(sibling));
  events->delta = next;
  *object = std::move(next);
}

void PurgeAll(int64_t ended_ms, Object* object, Events* events) {
  Sibling tombstone;
  tombstone.expires_at_ms = ended_ms;
  tombstone.kind = Kind::kTombstone;
  ReplaceAll(std::move(tombstone), object, events);
}

[[gnu::noinline]] void DeleteAll(int64_t ended_ms, Object* object, Events* events) {
  ElementTombstones tombstones;
  if (events->notes_removals) tombstones = {*object, events->next.actor.node, events->time};
  PurgeAll(ended_ms, object, events);
  if (tombstones.empty()) return;
  tombstones.MoveInto(object, &events->next);
  events->delta = *object;
}

[[gnu::noinline]] void RemoveLast(ElementKind kind, const ElementKey& key, Object* object,
                                  Events* events) {
  if (!LacksNothing(*object, *object)) {
    const Elements::Located old = object->elements->Locate(kind, key);
    ChangeElement(old, events->notes_removals ? TombstoneOf(kind, old.element) : std::nullopt,
                  object, events);
  }
  DeleteEmpty(object, events);
}

[[gnu::noinline]] void DeleteEmpty(Object* object, Events* events) {
  // If the replica lacks nothing, it leaves just a tombstone, which is smaller.
  if (LacksNothing(*object, *object)) return DeleteAll(0, object, events);
  // Without an earlier event, the key is empty only because its elements have yet to arrive. They
  // need their expiry.
  if (!events->empty() && object->elements && object->elements->Count(ElementKind::kExpiry) != 0) {
    ChangeElement(ElementKind::kExpiry, {}, std::nullopt, object, events);
  }
  if (!object->siblings.empty()) return;
  // Without a tombstone the replicas would never forget the key.
  events->EndJournal(*object);
  Sibling tombstone;
  tombstone.dot = events->Mint();
  tombstone.time = events->time;
  tombstone.operation = events->operation++;
  tombstone.kind = Kind::kTombstone;
  for (Object* changed : {object, &events->delta}) {
    changed->context.Add(tombstone.dot);
    changed->siblings.push_back(tombstone);
  }
}

void EndValues(Object* object, Events* events) {
  CausalContext ended;
  for (const Sibling& sibling : object->siblings) {
    if (sibling.kind != Kind::kValue) continue;
    ended.Add(sibling.dot);
    if (sibling.origin) ended.Add(sibling.origin->dot);
  }
  if (ended.empty()) return;
  for (auto* siblings : {&object->siblings, &events->delta.siblings}) {
    const auto dead =
        std::remove_if(siblings->begin(), siblings->end(),
                       [&](const Sibling& sibling) { return ended.Contains(sibling.dot); });
    siblings->erase(dead, siblings->end());
  }
  const Dot dot = events->Mint();
  object->context.Add(dot);
  events->delta.context.Add(dot);
  Elements* sent = ElementsOf(&events->delta);
  ended.Subtract(events->delta.context);
  ended.Subtract(sent->cover);
  sent->sibling_cover.Join(ended);
  sent->NoteTime(events->time);
  DropIfEmpty(&events->delta);
}

void EndOtherKinds(ElementKind kind, Object* object, Events* events) {
  if (!object->elements) return;
  const Elements& elements = *object->elements;
  if (elements.OnlyKind() == kind) return;
  size_t others = 0;
  for (uint8_t other = 1; other <= static_cast<uint8_t>(kLastElementKind); ++other) {
    if (other != static_cast<uint8_t>(kind))
      others += elements.Count(static_cast<ElementKind>(other));
  }
  if (others == 0) return;
  const bool lacks_nothing = LacksNothing(*object, *object);
  const auto names =
      elements.NamesOf([&](ElementKind other, const ElementKey& key, const Element& e) {
        // The element may belong to a root that is on its way.
        if (HangsOnRoot(other, key) && !lacks_nothing) return false;
        return other != kind && other != ElementKind::kExpiry && !e.IsBare();
      });
  for (const ElementName& name : names) {
    ChangeElement(name.kind, name.key(), std::nullopt, object, events);
  }
}

void SetKeyExpiry(int64_t expires_at_ms, Object* object, Events* events) {
  Entry entry;
  entry.expires_at_ms = expires_at_ms;
  const Elements::Located old = ElementsOf(object)->Locate(ElementKind::kExpiry, {});
  if (old.element.entries.size() == 1) entry.value = old.element.entries.front().value;
  std::string bytes;
  if (entry.value.empty() && events->notes_removals) {
    ValueStart start = ValueStart::Of(old.element);
    if (start.began == 0) start.began = std::min(object->elements->earliest(), events->time);
    entry.value = bytes = start.Encode();
  }
  ChangeElement(old, std::move(entry), object, events);
}

[[gnu::noinline]] void StartValue(Object* object, Events* events) {
  const std::string start =
      ValueStart{events->time, std::min(object->LatestTime(), events->time)}.Encode();
  Entry entry;
  entry.value = start;
  ChangeElement(ElementKind::kExpiry, {}, std::move(entry), object, events);
}

}  // namespace cartwheel
