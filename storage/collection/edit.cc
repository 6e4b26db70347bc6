#include "storage/collection/edit.h"

#include <algorithm>
#include <array>

#include "base/check.h"

namespace cartwheel {

[[gnu::flatten]] void Edit::Encode(const Head& head, const Journal& journal, std::string* out) {
  Writer writer(out);
  writer.Raw(kEditMagic);
  writer.Fixed64(head.before);
  writer.Fixed64(head.after);
  writer.Fixed64(head.time);
  writer.Fixed64(head.dots.actor.node);
  writer.Fixed64(head.dots.actor.birth);
  writer.Varint(head.dots.first);
  writer.Varint(head.dots.last - head.dots.first);
  writer.Flush();
  PutBytesBy(out, [&](std::string* seen) { EncodeContext(journal.seen(), seen); });
  std::string room;
  for (size_t i = 0; i < journal.size(); ++i) {
    const Journal::Step step = journal[i];
    Reader in(step.change);
    PackedElement change = ReadChange(&in);
    if (!change.data.empty()) change.data = WithActor(change.data, 0, &room);
    writer.Byte(static_cast<uint8_t>(step.kind));
    WriteChange(change, &writer);
  }
}

ActorIndex Edit::Minter() const {
  ActorIndex actors;
  actors.Note(head_.dots.actor);
  return actors;
}

[[gnu::flatten]] bool Edit::Decode(std::string_view bytes) {
  Reader in(bytes);
  if (in.Raw(kEditMagic.size()) != kEditMagic) return false;
  head_ = {in.Fixed64(), in.Fixed64(), in.Fixed64(), {{in.Fixed64(), in.Fixed64()}, in.Varint()}};
  DotRun& dots = head_.dots;
  const uint64_t more = in.Varint();
  dots.last = dots.first + more;
  auto seen = DecodeContext(in.Bytes());
  if (!in.ok() || !seen || head_.time > kLatestTime) return false;
  seen_ = *std::move(seen);
  constexpr uint64_t kMost = CausalContext::kMaxCounter;
  if (dots.first > kMost || more > kMost || dots.last > kMost) return false;
  if (dots.first != seen_.HighestCounter(dots.actor) + 1) return false;
  // A change takes more bytes than this, and most events change one element.
  changes_.reserve(std::min<uint64_t>(more + 1, in.rest().size() / sizeof(uint64_t)));
  const ActorIndex actors = Minter();
  Element element;
  while (!in.done()) {
    if (!DecodeChange(&in, actors, &element)) return false;
  }
  return true;
}

bool Edit::DecodeChange(Reader* in, const ActorIndex& actors, Element* element) {
  const auto kind = static_cast<ElementKind>(in->Byte());
  const PackedElement packed = ReadChange(in);
  if (!in->ok() || kind > kLastElementKind || kind == ElementKind::kChunk ||
      !IsKeyOf(kind, packed.key))
    return false;
  if (packed.data.empty()) {
    changes_.push_back({kind, packed.key, {}});
    return true;
  }
  if (!DecodeElement(packed.data, actors, element)) return false;
  if (element->entries.size() != 1 || !element->cover.empty()) return false;
  changes_.push_back({kind, packed.key, FactsOf(kind, packed.key, *element, packed.data)});
  const Entry& entry = element->entries.front();
  return entry.dot.counter >= head_.dots.first && entry.dot.counter <= head_.dots.last &&
         entry.time == head_.time && IsEntryOf(kind, entry);
}

bool Edit::HasValue() const {
  return std::ranges::any_of(changes_, [](const Change& change) {
    return change.kind != ElementKind::kExpiry && !change.element.is_bare;
  });
}

Object Edit::Delta() const {
  Elements sent;
  const ActorIndex actors = Minter();
  for (const Change& change : changes_) {
    Element element;
    if (change.element.exists()) CHECK(DecodeElement(change.element.data, actors, &element));
    element.cover = seen_;
    sent.Set(change.kind, change.key, element);
  }
  sent.NoteTime(head_.time);
  Object delta;
  delta.context.AddRun(head_.dots);
  if (!sent.empty()) delta.elements = std::move(sent);
  return delta;
}

void Edit::LookAhead(const Elements& elements, size_t first) const {
  const size_t count = std::min(changes_.size() - first, BlockList::kMostLookedAhead);
  const BlockList* const blocks = count > 1 ? elements.FindScattered() : nullptr;
  if (blocks == nullptr) return;
  std::array<uint64_t, BlockList::kMostLookedAhead> orders;
  for (size_t i = 0; i < count; ++i) orders[i] = changes_[first + i].key.order;
  blocks->LookAhead(std::span(orders).first(count));
}

[[gnu::flatten, gnu::noinline]] bool Edit::ApplyChanges(Elements* elements,
                                                        Journal* journal) const {
  std::string room;
  for (size_t index = 0; index < changes_.size(); ++index) {
    if (index % BlockList::kMostLookedAhead == 0) LookAhead(*elements, index);
    auto [kind, key, next] = changes_[index];
    const Elements::Sought old = elements->Seek(kind, key, {});
    if (!journal->Takes(*elements, kind, !old.data.empty(), next.exists())) return false;
    if (next.exists())
      next.data = WithActor(next.data, elements->NumberOf(head_.dots.actor), &room);
    elements->Set(kind, key, old, next, journal);
  }
  return true;
}

bool Edit::Apply(Object* object, Journal* journal) const {
  const Dot first{head_.dots.actor, head_.dots.first};
  if (object->context != seen_ || !journal->Begin(*object, first)) return false;
  const Journal::Mark begin = journal->SetMark(*object, first.counter);
  Elements& elements = object->elements ? *object->elements : object->elements.emplace();
  bool has_all = false;
  (void)RunInterruptible([&] { has_all = ApplyChanges(&elements, journal); });
  if (!has_all || elements.empty()) {
    journal->Rollback(begin, object);
    return false;
  }
  elements.NoteTime(head_.time);
  object->context.AddRun(head_.dots);
  return true;
}

}  // namespace cartwheel
