#include <algorithm>
#include <utility>

#include "base/coding.h"
#include "storage/collection/open_record.h"
#include "storage/collection/parts.h"

namespace cartwheel {
namespace {

void PutElementKey(const ElementKey& key, std::string* out) {
  PutFixed64(out, key.order);
  PutBytes(out, key.rest);
}

// The shortest key that lies behind `before`, and not behind `key`.
ElementKey KeyBetween(const ElementKey& before, const ElementKey& key) {
  if (before.order != key.order) return {key.order, {}};
  const auto same = std::ranges::mismatch(before.rest, key.rest).in2 - key.rest.begin();
  return {key.order, key.rest.substr(0, static_cast<size_t>(same) + 1)};
}

// A quarter of a megabyte.
size_t MostAnswerBytes(BlockShape shape) {
  return size_t{shape.block_bytes} * shape.most_on_shelf * shape.most_on_shelf / 16;
}

}  // namespace

std::string PartGiver::EncodeOffer(uint64_t hash, const Object& object) {
  std::string offer(kOfferMagic);
  PutFixed64(&offer, hash);
  PutVarint(&offer, ByteSize(object));
  PutWithoutElements(object, &offer);
  std::string head;
  object.elements->EncodeWholeHead(&head);
  PutBytes(&offer, head);
  for (const Elements::Group& group : object.elements->groups_) {
    offer.push_back(static_cast<char>(group.kind));
    PutVarint(&offer, group.table.size());
    PutFixed64(&offer, group.table.PrintBefore(group.table.end()));
  }
  return offer;
}

PartGiver::PartGiver(Elements elements, std::string question, const Slicing& slicing)
    : elements_(std::move(elements)), question_(std::move(question)), work_(slicing, [this] {
        if (!Answer()) answer_.clear();
      }) {}

bool PartGiver::Work() {
  work_.Resume();
  return work_.done();
}

bool PartGiver::Answer() {
  Reader in(question_);
  while (!in.done() && answer_.size() < MostAnswerBytes(elements_.shape_)) {
    const ElementTable* const table = elements_.Find(static_cast<ElementKind>(in.Byte()));
    const uint64_t first = in.Varint();
    const uint64_t count = in.Varint();
    const bool divides = in.Byte() != 0;
    if (!in.ok() || table == nullptr || first >= table->size()) return false;
    if (count == 0 || count > table->size() - first) return false;
    if (divides) {
      Divide(*table, first, count);
    } else if (!Give(*table, first, count)) {
      break;
    }
  }
  return true;
}

void PartGiver::Divide(const ElementTable& table, size_t first, size_t count) {
  const size_t runs = std::min(count, std::max<size_t>(2, elements_.shape_.most_on_shelf / 2));
  PutVarint(&answer_, runs);
  ElementTable::Place from = table.AtRank(first);
  uint64_t print_before = table.PrintBefore(from);
  for (size_t run = 0; run < runs; ++run) {
    const size_t length = count * (run + 1) / runs - count * run / runs;
    const ElementTable::Place until = table.Skip(from, length);
    const uint64_t print = table.PrintBefore(until);
    PutVarint(&answer_, length);
    PutFixed64(&answer_, print - std::exchange(print_before, print));
    if (run > 0) {
      // Each look-up may read a page, and a seed must repeat that order with any compiler.
      const ElementKey first_key = table.At(from).key;
      PutElementKey(KeyBetween(table.At(table.Before(from)).key, first_key), &answer_);
    }
    from = until;
    work_.Spend(4 * kWriteElementWork);
  }
}

bool PartGiver::Give(const ElementTable& table, size_t first, size_t count) {
  std::string elements;
  size_t given = 0;
  for (auto place = table.AtRank(first);; place = table.After(place)) {
    const PackedElement element = table.At(place);
    PutElementKey(element.key, &elements);
    PutBytes(&elements, element.data);
    work_.Spend(kReadElementWork);
    if (++given == count || answer_.size() + elements.size() >= MostAnswerBytes(elements_.shape_))
      break;
  }
  PutVarint(&answer_, given);
  answer_ += elements;
  return given == count;
}

}  // namespace cartwheel
