// Events: the changes that programs make to a collection's key. An event changes one element, or
// replaces the whole key. It mints one dot, even for a removal. It ends only the writes that its
// minter has seen, so an add survives a concurrent remove.
//
// Each event is applied to the minter's object, and added to a delta. The other replicas merge the
// delta like any object.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "storage/collection/element.h"
#include "storage/collection/journal.h"
#include "storage/object.h"

namespace cartwheel {

// Holds the edits that events made to a chunked string (storage/collection/patch.h).
struct StringEvents {
  Dot parent = {};  // with counter 0, the replicas need the whole string
  std::string edits = {};
  size_t bytes = 0;  // that they have changed or added; at least one for each event
};

// The events of one program on one key.
struct Events {
  Dot next;                // the dot of the next event
  uint64_t time = 0;       // of all events; later than all entries and siblings they replace
  uint64_t operation = 0;  // for siblings
  Object delta = {};
  // Whether removals leave tombstones, and expiries name their value. Caches, strict databases and
  // rings of one merge no concurrent writes, so they go without.
  bool notes_removals = false;
  Boxed<StringEvents> string = {};  // if the delta is chunked, it has no chunks

  // While it is open, it has the changes, and the delta has only their dots.
  Journal* journal = nullptr;

  bool empty() const { return delta.context.empty(); }
  bool Journals() const { return journal != nullptr && journal->is_open(); }
  // About the bytes that the other replicas need.
  size_t SentBytes() const { return Journals() ? journal->bytes() : ByteSize(delta); }
  // Call this before an event that an open journal cannot note.
  void EndJournal(const Object& object);
  // Takes back the events since the journal's mark.
  void Rollback(const Journal::Mark& mark, Object* object);
  Dot Mint() {
    const Dot dot = next;
    ++next.counter;
    return dot;
  }
};

// Replaces an element's entries with a new one, or with nothing. Sets the entry's dot and time. The
// entry's counter must already know `events->next`.
void ChangeElement(ElementKind kind, const ElementKey& key, std::optional<Entry> entry,
                   Object* object, Events* events);
// The same for an element that the caller has located in the object.
void ChangeElement(const Elements::Located& located, std::optional<Entry> entry, Object* object,
                   Events* events);
// Removes an element's entries, except those of `kept`. These keep their dots and times.
void KeepEntries(ElementKind kind, const ElementKey& key, Element kept, Object* object,
                 Events* events);

// Completes `next`, which has replaced a whole object. That object had seen the dots `seen`. Those
// dots are dead, too. If the context of `next` lacks some, they become its cover.
void CoverReplaced(CausalContext seen, uint64_t time, Object* next);

// Replaces all elements and siblings by one sibling: SET, or DEL with a tombstone. It costs the
// same for any number of elements.
void ReplaceAll(Sibling&& sibling, Object* object, Events* events);
// DEL. If the key has ended, `ended_ms` says when. So a later number does not add up with the ended
// one (storage/counter/counter.h).
void DeleteAll(int64_t ended_ms, Object* object, Events* events);
// The same for a sweep. It leaves no tombstones of elements (storage/collection/removal.h).
void PurgeAll(int64_t ended_ms, Object* object, Events* events);

// Removes the last element that this replica has, and the key with it. Unlike DEL it spares
// elements that the replica lacks, even if covers name them.
void RemoveLast(ElementKind kind, const ElementKey& key, Object* object, Events* events);
// The same for a key in which this replica has no element.
void DeleteEmpty(Object* object, Events* events);

// Ends the values among the siblings. A key has both if a SET and an HSET did not know of each
// other.
void EndValues(Object* object, Events* events);

// Ends the elements of all other kinds, one by one. A key has some if clients used it for two types
// on two sides of a network partition.
void EndOtherKinds(ElementKind kind, Object* object, Events* events);

// EXPIRE, or PERSIST with 0. The expiry belongs to the key and not to its elements.
void SetKeyExpiry(int64_t expires_at_ms, Object* object, Events* events);
// Before the first element of a key that has had another value. No expiry of that value will end
// the new one (storage/collection/value_start.h).
void StartValue(Object* object, Events* events);

}  // namespace cartwheel
