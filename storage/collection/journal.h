// Journal: what the events of one actor have changed in a collection, element by element.
// Elements::Set writes it, so no program can report a wrong change. It has three uses
// (docs/internals/runs.md):
//
// - It takes changes back, so a program needs no copy of the collection.
// - It is the change in the log (storage/collection/open_record.h).
// - It is the edit that the other replicas get (storage/collection/edit.h).
//
// Only a *plain* collection has a journal: one without covers, strays, chunks, or a string beside
// it. An event that does more than change an element *ends* the journal. The events then go on as
// without one.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "storage/object.h"

namespace cartwheel {

bool IsPlain(const Object& object);

class Journal {
 public:
  // A point between two events.
  struct Mark {
    size_t steps = 0;
    uint64_t next = 0;  // the counter of the next dot
    Elements::Summary summary;
  };
  struct Step {
    ElementKind kind;
    std::string_view change;  // in the grammar of element_table.h
  };

  // For another key. `is_lent`: the object is an engine's own, so its pages need their accounts.
  // `is_sent`: other replicas need the changes.
  void Reset(bool is_lent, bool is_sent);
  // Before the first event, which has that dot. Returns false unless the object is plain.
  bool Begin(const Object& object, const Dot& first);
  bool is_open() const { return state_ == State::kOpen; }
  bool is_sent() const { return is_sent_; }
  // Whether the object has changed, even if that was taken back.
  bool has_touched() const { return has_touched_; }
  // Whether the elements have got an actor.
  bool HasNewActor(const Elements& elements) const {
    return elements.summary().actors != begin_.summary.actors;
  }

  // Whether the journal can note this change. If not, the caller must end it.
  bool Takes(const Elements& elements, ElementKind kind, bool has_old, bool has_next) const;
  // Keeps the object as it is now, for Rollback. Its later changes are not noted.
  void End(const Object& object);

  Mark SetMark(const Object& object, uint64_t next) const;
  // Also opens an ended journal again.
  void Rollback(const Mark& mark, Object* object);
  // Takes back all changes since Begin.
  void Undo(Object* object) { Rollback(begin_, object); }
  // Returns the object as it was at Begin. The journal must have ended.
  Object TakeOriginal();

  const Dot& first() const { return first_; }
  // The object's context at Begin, if the journal is sent.
  const CausalContext& seen() const { return seen_; }
  size_t size() const { return steps_.size(); }
  Step operator[](size_t index) const {
    const Place& place = steps_[index];
    return {place.kind, {bytes_.data() + place.begin, place.old - place.begin}};
  }
  // It grows with every step.
  size_t bytes() const { return bytes_.size(); }
  // The old data of the elements that have got new data. A delta would have none of that.
  size_t rewritten_bytes() const { return rewritten_bytes_; }

  // --- for Elements::Set
  // The file whose accounts follow the changes, or nullptr.
  PageFile* file() const { return file_; }
  std::string* room() { return &room_; }
  // Empty data is no element.
  void Note(ElementKind kind, const ElementKey& key, std::string_view old, std::string_view next);

 private:
  enum class State : uint8_t { kUnused, kOpen, kEnded };
  // In `bytes_`, the element's old data follows its change.
  struct Place {
    ElementKind kind;
    size_t begin;
    size_t old;
  };

  void UndoLast(Elements* elements);

  State state_ = State::kUnused;
  bool is_lent_ = false;
  bool is_sent_ = false;
  bool has_touched_ = false;
  PageFile* file_ = nullptr;
  Dot first_;
  Mark begin_;
  CausalContext seen_;
  std::vector<Place> steps_;
  std::string bytes_;
  size_t rewritten_bytes_ = 0;
  std::string room_;
  Boxed<Object> at_end_;
};

}  // namespace cartwheel
