// Workspace, at the siblings of a string. A program's client gets a context at once, so these
// writes cannot wait for their dots until the key is stored. They are events, as a collection's
// are.
#include <utility>
#include <vector>

#include "commands/workspace.h"
#include "storage/given_context.h"
#include "storage/shown.h"
#include "storage/successor.h"

namespace cartwheel {

Workspace::SiblingState& Workspace::Entry::siblings() {
  if (!sibling_state) sibling_state = SiblingState();
  return *sibling_state;
}

void Workspace::Entry::Unite() {
  if (!IsUnited(object) && MayUnite(object) && !object.elements) {
    siblings().as_stored = object;
  } else if (sibling_state) {
    sibling_state->as_stored = {};
  }
  UniteSiblings(&object, view);
}

void Workspace::Entry::Disunite() {
  if (!sibling_state || !sibling_state->as_stored || object.elements) return;
  object = std::move(*sibling_state->as_stored);
  sibling_state->as_stored = {};
  if (events) MergeInto(&object, events->delta);
}

Events* Workspace::BeginSiblingEvents(Entry* entry) {
  Versions versions = entry->versions;
  Events* const events = BeginEvents(entry);
  entry->versions = std::move(versions);
  entry->collection.reset();
  if (events->Journals()) events->EndJournal(entry->object);
  return events;
}

void Workspace::ShowDots(Entry* entry, bool has_origins) {
  if (entry->changed) {
    Events* const events = BeginSiblingEvents(entry);
    entry->changed = false;
    entry->joined.clear();
    if (entry->versions.empty()) {
      DeleteAll(0, &entry->object, events);
    } else {
      Succession write{events->next, events->time, events->operation, has_origins};
      events->operation += entry->versions.size();
      entry->object = SuccessorOf(&entry->object, std::exchange(entry->versions, {}), &write);
      events->next = write.dot;
      events->delta = entry->object;
    }
    entry->Unite();
  }
  if (entry->events) entry->siblings().shows_dots = true;
}

CausalContext Workspace::PutSibling(Entry* entry, CausalContext given, Sibling&& put,
                                    bool replaces_all) {
  Events* const events = BeginSiblingEvents(entry);
  entry->siblings().shows_dots = true;
  entry->joined.clear();
  entry->Disunite();
  Object& object = entry->object;
  if (replaces_all) {
    ReplaceAll(std::move(put), &object, events);
    object.context.Join(given);
    events->delta.context = object.context;
    return object.context;
  }
  CausalContext covered = given;
  CoverOldestDead(object, entry->view, &covered);
  CoverTwins(object, &covered);
  const uint64_t operation = put.operation = events->operation++;
  put.dot = events->Mint();
  put.time = events->time;
  KeepCuts(CutsOf(object, covered), &put);
  PutInto(&object, covered, std::move(put));
  Object delta = NeedsShorterContext(object, operation, given)
                     ? object
                     : DeltaOf(covered, *object.Find(operation));
  AddPutTo(delta, operation, &given);
  // The delta of a chunked string lacks its bytes.
  if (IsChunked(events->delta)) {
    events->delta = object;
  } else {
    MergeInto(&events->delta, std::move(delta));
  }
  entry->Unite();
  return given;
}

bool Workspace::RollbackScript(size_t mark) {
  std::vector<std::pair<Entry*, Dot>> shown;  // each key's first dot that no context names
  for (size_t i = mark; i < undo_.size(); ++i) {
    Entry* const entry = undo_[i].entry;
    if (entry->sibling_state && entry->sibling_state->shows_dots && entry->events)
      shown.emplace_back(entry, entry->events->next);
  }
  Rollback(mark);
  bool has_spent = false;
  for (const auto& [entry, unseen] : shown) {
    Events* const events = BeginSiblingEvents(entry);
    // No birth comes twice, so the dots of another one are never minted again.
    if (events->next.actor != unseen.actor || events->next.counter >= unseen.counter) continue;
    const DotRun spent{unseen.actor, events->next.counter, unseen.counter - 1};
    events->next = unseen;
    events->delta.context.AddRun(spent);
    entry->Disunite();
    entry->object.context.AddRun(spent);
    // A cache takes no delta of a string.
    if (!entry->object.elements) events->delta = entry->object;
    entry->Unite();
    has_spent = true;
  }
  return has_spent;
}

}  // namespace cartwheel
