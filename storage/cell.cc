#include "storage/cell.h"

#include <algorithm>

#include "base/hash.h"

namespace cartwheel {
namespace {

bool IsOneCounter(std::string_view bytes, size_t actors) {
  Reader in(bytes);
  SkipCounter(&in, actors, false);
  return in.done();
}

}  // namespace

[[gnu::always_inline]] inline bool Cell::ReadActors(Reader* in) {
  actor_count_ = in->Byte();
  if (actor_count_ == 0 || actor_count_ > kMostActors) return false;
  for (size_t i = 0; i < actor_count_; ++i) {
    CausalContext::Entry& entry = actors_[i];
    entry.actor.node = in->Fixed64();
    entry.actor.birth = in->Fixed64();
    entry.counter = in->Varint();
    if (entry.counter - 1 >= CausalContext::kMaxCounter) return false;
    if (i > 0 && entry.actor <= actors_[i - 1].actor) return false;
  }
  return true;
}

bool Cell::TakeOrigin() {
  Reader in({sibling_.origin, sibling_.value.data()});
  if (has_cuts()) origin_.operation = Reader(sibling_.counter).Fixed64();
  return ReadOrigin(&in, actors(), sibling_.dot, hybrid_time(), has_cuts(), &origin_) &&
         origin_.dot.counter <= HighestCounter(origin_.dot.actor);
}

[[gnu::flatten, gnu::noinline]] bool Cell::CheckLevel2() {
  return (!has_cuts() || IsCounterWithCuts(sibling_.counter, actors())) &&
         (!has_origin() || TakeOrigin());
}

[[gnu::flatten]] bool Cell::Skim(std::string_view encoded) {
  Reader in(encoded);
  if (!ReadActors(&in) || in.Byte() != 0 || in.Byte() != 1) return false;
  const size_t actor = in.Byte();
  if (actor >= actor_count_) return false;
  sibling_.dot = {actors_[actor].actor, in.Varint()};
  sibling_.time = in.Fixed64();
  sibling_.operation = in.Fixed64();
  sibling_.expires_at_ms = static_cast<int64_t>(in.Varint());
  const uint8_t flags = in.Byte();
  const uint8_t kind = flags % kSiblingHasOrigin;
  sibling_.kind = kind == static_cast<uint8_t>(Kind::kTombstone) ? Kind::kTombstone : Kind::kValue;
  sibling_.flags = flags - kind;
  sibling_.counter = {};
  if (has_cuts()) sibling_.counter = LeapOverCuts(&in, actor_count_);
  if (has_origin()) {
    sibling_.origin = in.rest().data();
    // The hash of a value that has ended without an expiry has more words.
    if ((LeapOverOrigin(&in, has_cuts()) & kOriginIsOrphan) != 0 ||
        (!has_value() && expires_at_ms() == 0)) {
      return false;
    }
  }
  sibling_.value = in.Bytes();
  if (flags == kSiblingCounts) sibling_.counter = in.rest();
  encoded_ = encoded;
  const bool is_whole = flags == kSiblingCounts
                            ? IsOneCounter(in.rest(), actor_count_)
                            : kind == static_cast<uint8_t>(sibling_.kind) && in.done();
  return is_whole && in.ok() && sibling_.dot.counter - 1 < actors_[actor].counter &&
         hybrid_time() <= kLatestTime && value().size() <= (has_value() ? kMostValueBytes : 0);
}

[[gnu::flatten]] bool Cell::ReadChecked(std::string_view encoded) {
  if (!Skim(encoded) || (has_origin() && !TakeOrigin())) return false;
  if (!has_counter() && !has_cuts()) return true;
  Reader in(sibling_.counter);
  Counter counter;
  return ReadCounter(&in, actors(), has_cuts(), &counter) && in.done();
}

Boxed<Counter> Cell::DecodeCounter() const {
  Reader in(sibling_.counter);
  Boxed<Counter> counter = Counter();
  if (!ReadCounter(&in, actors(), has_cuts(), &*counter)) counter = {};
  return counter;
}

[[gnu::flatten]] SiblingCopy Cell::Copy() const {
  SiblingCopy copy{expires_at_ms(), value()};
  if (has_counter()) copy.counter = DecodeCounter();
  copy.stands_apart = (sibling_.flags & kSiblingStandsApart) != 0;
  copy.origin = has_origin() ? origin_
                             : Origin{copy.counter ? copy.counter->base : operation(), sibling_.dot,
                                      hybrid_time()};
  if (!has_counter() && ParseAmount(value())) copy.counter = Counter{.base = copy.origin.operation};
  return copy;
}

Counter Cell::NewCounter(const View& view) const {
  if (hybrid_time() < view.flushed_before) return {.base = view.flushed_before};
  if (has_cuts() && expires_at_ms() == 0) return {.base = operation()};
  return {.base =
              expires_at_ms() > 0 ? static_cast<uint64_t>(expires_at_ms()) : view.flushed_before};
}

uint64_t Cell::VersionHash(const Position& position) const {
  constexpr size_t kHeadWords = 5;
  std::array<uint64_t, kHeadWords + 3 * (kMostActors + 2)> words;
  uint64_t* end = words.data();
  const auto add = [&end](auto... numbers) { ((*end++ = numbers), ...); };
  add(position.slot, position.high, position.low, actor_count_, 0U);
  for (const auto& [actor, counter] : actors()) add(actor.node, actor.birth, counter);
  add(sibling_.dot.actor.node, sibling_.dot.actor.birth, sibling_.dot.counter);
  const uint64_t hash =
      Hash64({reinterpret_cast<const char*>(words.data()), reinterpret_cast<const char*>(end)});
  return hash == 0 ? 1 : hash;
}

[[gnu::flatten]] bool Cell::Supersedes(const Cell& old) const {
  const auto has_seen = [this](const CausalContext::Entry& entry) {
    return HighestCounter(entry.actor) >= entry.counter;
  };
  return old.HighestCounter(sibling_.dot.actor) < sibling_.dot.counter &&
         std::ranges::all_of(old.actors(), has_seen);
}

[[gnu::flatten]] void Cell::Replace(const Dot& dot, uint64_t time, uint64_t operation,
                                    const SiblingCopy* version) {
  size_t index = FindActor(actors(), dot.actor);
  if (index == actor_count_) {
    for (++actor_count_; index > 0 && dot.actor < actors_[index - 1].actor; --index) {
      actors_[index] = actors_[index - 1];
    }
  }
  actors_[index] = {dot.actor, dot.counter};
  sibling_ = {dot, time, operation, 0, Kind::kTombstone, 0, {}, {}};
  encoded_ = {};
  if (version == nullptr) return;
  sibling_.kind = Kind::kValue;
  sibling_.expires_at_ms = version->expires_at_ms;
  sibling_.value = version->bytes;
  if (version->stands_apart) sibling_.flags = kSiblingStandsApart;
  if (version->origin.dot.counter == 0) return;
  sibling_.flags |= kSiblingHasOrigin;
  origin_ = version->origin;
}

[[gnu::flatten]] void Cell::Encode(const Counter* counter, Writer* out) const {
  out->Varint(actor_count_);
  for (const auto& [actor, highest] : actors()) {
    char* at = out->MakeRoom(2 * sizeof(uint64_t) + kMostVarintBytes);
    at = WriteFixed<uint64_t>(actor.node, at);
    at = WriteFixed<uint64_t>(actor.birth, at);
    out->EndAt(WriteVarint(highest, at));
  }
  char* at = out->MakeRoom(2 + 2 * sizeof(uint64_t) + 3 * kMostVarintBytes);
  *at++ = 0;  // no cloud
  *at++ = 1;  // one sibling
  at = WriteVarint(FindActor(actors(), sibling_.dot.actor), at);
  at = WriteVarint(sibling_.dot.counter, at);
  at = WriteFixed<uint64_t>(hybrid_time(), at);
  at = WriteFixed<uint64_t>(operation(), at);
  out->EndAt(WriteVarint(static_cast<uint64_t>(expires_at_ms()), at));
  const bool cuts = counter != nullptr && counter->has_cuts;
  const uint8_t counts = cuts ? kSiblingHasCuts : counter != nullptr ? kSiblingCounts : 0;
  out->Byte(static_cast<uint8_t>(sibling_.kind) | sibling_.flags | counts);
  if (cuts) WriteCuts(*counter, actors(), out);
  if (has_origin()) WriteOrigin(origin_, actors(), cuts, out);
  out->Bytes(value());
  if (counts == kSiblingCounts) WriteCounter(*counter, actors(), out);
}

}  // namespace cartwheel
