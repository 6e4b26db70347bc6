#include "storage/collection/edit.h"

#include <algorithm>
#include <array>

namespace cartwheel {
namespace {

// The element has one entry. Its actor follows the count and the flags (element.h).
void WriteWithFirstActor(const PackedElement& element, Writer* out) {
  constexpr size_t kActorAt = 2;
  if (element.data.empty() || element.data[kActorAt] == 0) return WriteChange(element, out);
  Reader rest(element.data.substr(kActorAt));
  rest.Varint();
  std::string data(element.data.substr(0, kActorAt));
  data.append(1, '\0').append(rest.rest());
  WriteChange({element.key, data}, out);
}

}  // namespace

[[gnu::flatten]] void Edit::Encode(const Head& head, const Journal& journal, std::string* out) {
  std::string seen;
  EncodeContext(journal.seen(), &seen);
  Writer writer(out);
  writer.Raw(kEditMagic);
  writer.Fixed64(head.before);
  writer.Fixed64(head.after);
  writer.Fixed64(head.time);
  writer.Fixed64(head.dots.actor.node);
  writer.Fixed64(head.dots.actor.birth);
  writer.Varint(head.dots.first);
  writer.Varint(head.dots.last - head.dots.first);
  writer.Bytes(seen);
  for (size_t i = 0; i < journal.size(); ++i) {
    const Journal::Step step = journal[i];
    Reader change(step.change);
    writer.Byte(static_cast<uint8_t>(step.kind));
    WriteWithFirstActor(ReadChange(&change), &writer);
  }
}

bool Edit::Decode(std::string_view bytes) {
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
  ActorIndex actors;
  actors.Note(dots.actor);
  while (!in.done()) {
    if (!DecodeChange(&in, actors)) return false;
  }
  return true;
}

bool Edit::DecodeChange(Reader* in, const ActorIndex& actors) {
  const auto kind = static_cast<ElementKind>(in->Byte());
  const PackedElement packed = ReadChange(in);
  if (!in->ok() || kind > kLastElementKind || kind == ElementKind::kChunk ||
      !IsKeyOf(kind, packed.key))
    return false;
  Change& change = changes_.emplace_back();
  change.kind = kind;
  change.key = packed.key;
  if (packed.data.empty()) return true;
  const Element& element = change.element;
  if (!DecodeElement(packed.data, actors, &change.element)) return false;
  if (element.entries.size() != 1 || !element.cover.empty()) return false;
  const Entry& entry = element.entries.front();
  return entry.dot.counter >= head_.dots.first && entry.dot.counter <= head_.dots.last &&
         entry.time == head_.time && IsEntryOf(kind, entry);
}

bool Edit::HasValue() const {
  return std::ranges::any_of(changes_, [](const Change& change) {
    return change.kind != ElementKind::kExpiry && !change.element.IsBare();
  });
}

Object Edit::Delta() const {
  Elements sent;
  for (const Change& change : changes_) {
    sent.Set(change.kind, change.key, {change.element.entries, seen_});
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

bool Edit::Apply(Object* object, Journal* journal) const {
  const Dot first{head_.dots.actor, head_.dots.first};
  if (object->context != seen_ || !journal->Begin(*object, first)) return false;
  const Journal::Mark begin = journal->SetMark(*object, first.counter);
  if (!object->elements) object->elements = Elements();
  Elements& elements = *object->elements;
  const auto apply = [&](const Change& change) {
    const auto index = static_cast<size_t>(&change - changes_.data());
    if (index % BlockList::kMostLookedAhead == 0) LookAhead(elements, index);
    const Elements::Located old = elements.Locate(change.kind, change.key);
    if (!journal->Takes(*object, old, change.element)) return false;
    elements.Set(old, change.element, journal);
    return true;
  };
  bool has_all = false;
  (void)RunInterruptible([&] { has_all = std::ranges::all_of(changes_, apply); });
  if (!has_all || elements.empty()) {
    journal->Rollback(begin, object);
    return false;
  }
  elements.NoteTime(head_.time);
  object->context.AddRun(head_.dots);
  return true;
}

}  // namespace cartwheel
