#include "storage/collection/journal.h"

#include <algorithm>

#include "base/check.h"
#include "storage/collection/page_cache.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {

bool IsPlain(const Object& object) {
  for (const Sibling& sibling : object.siblings) {
    if (sibling.kind == Kind::kValue) return false;
  }
  return !object.elements ||
         (object.elements->CoversNothing() && !object.elements->MayHaveStrays());
}

void Journal::Reset(bool is_lent, bool is_sent) {
  constexpr size_t kKeptBytes = 64 << 10;
  is_lent_ = is_lent;
  is_sent_ = is_sent;
  if (state_ == State::kUnused) return;
  state_ = State::kUnused;
  has_touched_ = false;
  steps_.clear();
  bytes_.clear();
  rewritten_bytes_ = 0;
  if (at_end_) at_end_ = {};
  if (bytes_.capacity() <= kKeptBytes) return;
  steps_.shrink_to_fit();
  bytes_.shrink_to_fit();
  std::string().swap(room_);
}

bool Journal::Begin(const Object& object, const Dot& first) {
  if (!IsPlain(object)) return false;
  CHECK(state_ == State::kUnused);
  state_ = State::kOpen;
  file_ = is_lent_ ? object.elements->file() : nullptr;
  first_ = first;
  begin_ = SetMark(object, first.counter);
  if (is_sent_) seen_ = object.context;
  return true;
}

bool Journal::Takes(const Elements& elements, ElementKind kind, bool has_old, bool has_next) const {
  // The pages of a sorted set need its order by score from the start.
  if (!has_old) return !is_lent_ || kind == ElementKind::kExpiry || elements.Find(kind) != nullptr;
  // The last element of a kind takes its table with it.
  return has_next || elements.Find(kind)->size() > 1;
}

void Journal::End(const Object& object) {
  CHECK(is_open());
  state_ = State::kEnded;
  has_touched_ = true;
  at_end_ = object;
}

Journal::Mark Journal::SetMark(const Object& object, uint64_t next) const {
  return {steps_.size(), next, object.elements ? object.elements->summary() : Elements::Summary()};
}

void Journal::Note(ElementKind kind, const ElementKey& key, std::string_view old,
                   std::string_view next) {
  has_touched_ = true;
  if (!next.empty()) rewritten_bytes_ += old.size();
  const size_t begin = bytes_.size();
  Writer out(&bytes_);
  WriteChange({key, next}, &out);
  out.Raw(old);
  out.Flush();
  steps_.push_back({kind, begin, bytes_.size() - old.size()});
}

// A page may have interrupted the step. Only a lost one can interrupt this, and the key is then set
// aside.
void Journal::UndoLast(Elements* elements) {
  const Step step = (*this)[steps_.size() - 1];
  Reader change(step.change);
  const ElementKey key = ReadChange(&change).key;
  const std::string_view old = std::string_view(bytes_).substr(steps_.back().old);
  (void)RunInterruptible([&] { elements->Restore(step.kind, key, old, file_); });
  bytes_.resize(steps_.back().begin);
  steps_.pop_back();
}

void Journal::Rollback(const Mark& mark, Object* object) {
  if (std::exchange(state_, State::kOpen) == State::kEnded) *object = std::move(*at_end_);
  at_end_ = {};
  const uint64_t last = object->context.HighestCounter(first_.actor);
  if (last >= mark.next) {
    CausalContext minted;
    minted.AddRun({first_.actor, mark.next, last});
    object->context.Subtract(minted);
  }
  if (!object->elements) return;
  Elements* const elements = &*object->elements;
  {
    // A cold page must not end this half-way.
    PageFile* const file = elements->file();
    PageReader reader(file != nullptr ? &file->cache() : nullptr, PageReader::IfCold::kRead);
    const PageReader::Scope scope(&reader);
    while (steps_.size() > mark.steps) UndoLast(elements);
  }
  elements->Restore(mark.summary);
  if (elements->empty()) object->elements = {};
}

Object Journal::TakeOriginal() {
  CHECK(state_ == State::kEnded);
  Object original;
  Rollback(begin_, &original);
  state_ = State::kEnded;
  return original;
}

}  // namespace cartwheel
