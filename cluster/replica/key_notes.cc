#include "cluster/replica/key_notes.h"

#include <algorithm>

namespace cartwheel {

void KeyNotes::Add(uint64_t number, Note note) {
  if (const auto known = numbers_.find(note.position.low); known != numbers_.end()) {
    const Note old = notes_.extract(known->second).mapped();
    if (old.position == note.position) {
      note = {note.position, std::max(note.time, old.time), note.is_own || old.is_own};
    }
  }
  numbers_[note.position.low] = number;
  notes_.emplace_hint(notes_.end(), number, note);
  if (notes_.size() <= kMost) return;
  if (const auto& [oldest_number, oldest] = *notes_.begin(); oldest.is_own) {
    given_up_number_ = oldest_number;
    given_up_time_ = std::max(given_up_time_, oldest.time);
  }
  DropOldest();
}

void KeyNotes::Forget(uint64_t taken, uint64_t time) {
  while (!notes_.empty() && notes_.begin()->first <= taken && notes_.begin()->second.time < time) {
    DropOldest();
  }
  if (notes_.empty()) numbers_.rehash(0);
}

bool KeyNotes::Replaces(const Position& position, uint64_t time) const {
  const auto known = numbers_.find(position.low);
  if (known == numbers_.end()) return false;
  const Note& note = notes_.at(known->second);
  return note.position == position && time < note.time;
}

void KeyNotes::DropOldest() {
  numbers_.erase(notes_.begin()->second.position.low);
  notes_.erase(notes_.begin());
}

}  // namespace cartwheel
