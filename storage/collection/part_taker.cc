#include <algorithm>
#include <iterator>
#include <utility>

#include "base/coding.h"
#include "storage/collection/chunks.h"
#include "storage/collection/parts.h"

namespace cartwheel {
namespace {

constexpr size_t kMostAskedRuns = 256;

ElementKey ReadElementKey(Reader* in) { return {in->Fixed64(), in->Bytes()}; }

}  // namespace

std::optional<Offer> PartTaker::DecodeOffer(std::string_view bytes) {
  Reader in(bytes.substr(kOfferMagic.size()));
  Offer offer;
  offer.hash = in.Fixed64();
  offer.size = in.Varint();
  if (!DecodeHead(in.Bytes(), &offer.outline)) return std::nullopt;
  offer.outline.elements = Elements();
  Reader head(in.Bytes());
  if (!offer.outline.elements->DecodeWholeHead(&head) || !head.done()) return std::nullopt;
  while (in.ok() && !in.done()) {
    const Offer::Table table{static_cast<ElementKind>(in.Byte()), in.Varint(), in.Fixed64()};
    const bool is_in_order = offer.tables.empty() || offer.tables.back().kind < table.kind;
    if (!is_in_order || table.kind > kLastElementKind || table.count == 0) return std::nullopt;
    offer.tables.push_back(table);
  }
  if (!in.ok() || offer.tables.empty() || offer.size > UINT32_MAX) return std::nullopt;
  const Offer::Table& first = offer.tables.front();
  const bool has_chunks =
      std::ranges::count(offer.tables, ElementKind::kChunk, &Offer::Table::kind) != 0;
  if (has_chunks != IsChunked(offer.outline)) return std::nullopt;
  if (has_chunks && (offer.tables.size() != 1 || !offer.outline.elements->CoversNothing() ||
                     first.count != CountChunks(offer.outline.siblings.front().size()))) {
    return std::nullopt;
  }
  return offer;
}

PartTaker::PartTaker(Offer offer, const Object& own, const Slicing& slicing)
    : offer_(std::move(offer)), work_(slicing, [this] {
        const bool had_own = built_.size() > 0;
        is_built_ = Build();
        if (is_built_ || !had_own) return;
        // Equal prints have hidden a difference.
        built_ = {};
        is_built_ = Build();
      }) {
  uint64_t offered = 0;
  for (const Offer::Table& table : offer_.tables) offered += table.count;
  // Erasing most of a larger version would cost more than it saves.
  if (own.elements && own.elements->size() / 2 <= offered) built_ = *own.elements;
}

PartTaker::State PartTaker::Work() {
  work_.Resume();
  if (work_.done()) return work_.is_whole() && is_built_ ? State::kDone : State::kFailed;
  return question_.empty() ? State::kWorks : State::kAsks;
}

void PartTaker::TakeAnswer(std::string_view answer) {
  answer_ = answer;
  question_.clear();
}

bool PartTaker::Build() {
  runs_.clear();
  for (uint8_t number = 0; number <= static_cast<uint8_t>(kLastElementKind); ++number) {
    const auto kind = static_cast<ElementKind>(number);
    const auto table = std::ranges::find(offer_.tables, kind, &Offer::Table::kind);
    if (table == offer_.tables.end()) {
      Erase(kind, {}, std::nullopt);
    } else {
      Judge({.kind = kind, .count = table->count}, table->print);
    }
  }
  while (!runs_.empty()) {
    if (!AskSome()) return false;
  }
  return Finish();
}

void PartTaker::Judge(Run run, uint64_t print) {
  size_t own = 0;
  if (const ElementTable* const table = built_.Find(run.kind)) {
    const ElementTable::Place from = table->LowerBound(run.from.key());
    const ElementTable::Place until =
        run.until ? table->LowerBound(run.until->key()) : table->end();
    own = table->RankOf(until) - table->RankOf(from);
    if (own == run.count && table->PrintBefore(until) - table->PrintBefore(from) == print) return;
  }
  // The elements of a broken pull lie together, so dividing finds even a few.
  run.divides = goes_on_ ? run.count > 1 && own > 0
                         : run.count > built_.shape_.most_on_shelf / 2U && own >= run.count / 2;
  runs_.push_back(std::move(run));
}

// Takes the newest runs first, so that few wait.
bool PartTaker::AskSome() {
  const auto first = runs_.end() - static_cast<ptrdiff_t>(std::min(runs_.size(), kMostAskedRuns));
  std::vector<Run> asked(std::make_move_iterator(first), std::make_move_iterator(runs_.end()));
  runs_.erase(first, runs_.end());
  for (const Run& run : asked) {
    Writer out(&question_);
    out.Byte(static_cast<uint8_t>(run.kind));
    out.Varint(run.first);
    out.Varint(run.count);
    out.Byte(run.divides ? 1 : 0);
  }
  work_.Unpin();
  while (!question_.empty()) work_.Pause();
  Reader in(answer_);
  if (in.done()) return false;
  for (Run& run : asked) {
    if (in.done()) {
      runs_.push_back(std::move(run));
    } else if (!(run.divides ? TakeShorter(run, &in) : TakeElements(std::move(run), &in))) {
      return false;
    }
  }
  return in.done();
}

bool PartTaker::TakeShorter(const Run& run, Reader* in) {
  const uint64_t count = in->Varint();
  if (count < 2) return false;
  Run shorter{run.kind, run.first, in->Varint(), run.from};
  uint64_t print = in->Fixed64();
  const uint64_t end = run.first + run.count;
  for (uint64_t i = 1; i < count; ++i) {
    if (shorter.count == 0 || shorter.count >= end - shorter.first) return false;
    Run next{run.kind, shorter.first + shorter.count, in->Varint()};
    const uint64_t next_print = in->Fixed64();
    const ElementKey from = ReadElementKey(in);
    if (!in->ok() || from <= shorter.from.key() || (run.until && from >= run.until->key())) {
      return false;
    }
    shorter.until = next.from = {from.order, std::string(from.rest)};
    Judge(std::exchange(shorter, std::move(next)), std::exchange(print, next_print));
    work_.Spend(4 * kWriteElementWork);
  }
  if (shorter.count != end - shorter.first) return false;
  shorter.until = run.until;
  Judge(std::move(shorter), print);
  return true;
}

bool PartTaker::IsOffered(ElementKind kind, const ElementKey& key, const Element& element) const {
  const Elements& head = *offer_.outline.elements;
  if (kind == ElementKind::kChunk) {
    return IsChunk(key, element) && key.order < offer_.tables.front().count;
  }
  return IsKeyOf(kind, key) && std::ranges::all_of(element.entries, [&](const Entry& entry) {
           return IsEntryOf(kind, entry) && entry.time >= head.earliest_ &&
                  entry.time <= head.latest_ && (head.expires_ || entry.expires_at_ms == 0) &&
                  (head.strays_ || offer_.outline.context.Contains(entry.dot));
         });
}

bool PartTaker::TakeElements(Run run, Reader* in) {
  const uint64_t count = in->Varint();
  if (count == 0 || count > run.count) return false;
  Element element;
  for (uint64_t i = 0; i < count; ++i) {
    const ElementKey key = ReadElementKey(in);
    const std::string_view data = in->Bytes();
    if (!in->ok() || key < run.from.key() || (run.until && key >= run.until->key())) return false;
    if (!DecodeElement(data, offer_.outline.elements->actors_, &element)) return false;
    if (!IsOffered(run.kind, key, element)) return false;
    Erase(run.kind, run.from.key(), key);
    const Elements::Located old = built_.Locate(run.kind, key);
    if (old.element != element) built_.Set(old, element);
    if (run.kind == ElementKind::kSortedSet) built_.OrderEarly();
    // No key lies between these two.
    run.from.order = key.order;
    run.from.rest.assign(key.rest).push_back('\0');
    work_.Spend(kWriteElementWork + data.size());
  }
  run.first += count;
  run.count -= count;
  if (run.count > 0) {
    runs_.push_back(std::move(run));
  } else {
    Erase(run.kind, run.from.key(), run.until ? std::optional(run.until->key()) : std::nullopt);
  }
  return true;
}

void PartTaker::Erase(ElementKind kind, const ElementKey& from,
                      const std::optional<ElementKey>& until) {
  while (const ElementTable* const table = built_.Find(kind)) {
    const ElementTable::Place place = table->LowerBound(from);
    if (place == table->end()) return;
    const ElementKey key = table->At(place).key;
    if (until && key >= *until) return;
    const Bound own{key.order, std::string(key.rest)};
    built_.Set(kind, own.key(), {});
    work_.Spend(kWriteElementWork);
  }
}

bool PartTaker::Finish() {
  Elements& head = *offer_.outline.elements;
  if (built_.sum_ != head.sum_ || built_.covered_ != head.covered_) return false;
  head.actors_ = std::move(built_.actors_);
  head.groups_ = std::move(built_.groups_);
  head.lone_expiry_ = built_.lone_expiry_;
  head.scores_ = std::move(built_.scores_);
  head.deadlines_ = std::move(built_.deadlines_);
  head.shape_ = built_.shape_;
  head.file_ = std::move(built_.file_);
  return true;
}

}  // namespace cartwheel
