#include "storage/cell.h"

#include <algorithm>

#include "base/hash.h"

namespace cartwheel {
namespace {

// The kind's byte of a value with a counter (storage/object.h).
constexpr uint8_t kCountedValue = 8;

bool IsOneCounter(std::string_view bytes, size_t actors) {
  Reader in(bytes);
  SkipCounter(&in, actors);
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

[[gnu::flatten]] bool Cell::Read(std::string_view encoded) {
  Reader in(encoded);
  if (!ReadActors(&in) || in.Byte() != 0 || in.Byte() != 1) return false;
  const size_t actor = in.Byte();
  if (actor >= actor_count_) return false;
  sibling_.dot = {actors_[actor].actor, in.Varint()};
  sibling_.time = in.Fixed64();
  sibling_.operation = in.Fixed64();
  sibling_.expires_at_ms = static_cast<int64_t>(in.Varint());
  const uint8_t kind = in.Byte();
  sibling_.kind = kind == static_cast<uint8_t>(Kind::kTombstone) ? Kind::kTombstone : Kind::kValue;
  sibling_.value = in.Bytes();
  sibling_.counter = in.rest();
  encoded_ = encoded;
  const bool is_whole = kind == kCountedValue
                            ? IsOneCounter(in.rest(), actor_count_)
                            : kind == static_cast<uint8_t>(sibling_.kind) && in.done();
  return is_whole && in.ok() && sibling_.dot.counter - 1 < actors_[actor].counter &&
         hybrid_time() <= kLatestTime && value().size() <= (has_value() ? kMostValueBytes : 0);
}

bool Cell::ReadChecked(std::string_view encoded) {
  if (!Read(encoded)) return false;
  Reader in(sibling_.counter);
  Boxed<Counter> counter;
  return sibling_.counter.empty() || ReadCounter(&in, actors(), &counter);
}

SiblingCopy Cell::Copy() const {
  SiblingCopy copy{expires_at_ms(), value()};
  if (!sibling_.counter.empty()) {
    Reader in(sibling_.counter);
    if (!ReadCounter(&in, actors(), &copy.counter)) copy.counter = {};
  } else if (ParseAmount(value())) {
    copy.counter = Counter{.base = operation()};
  }
  return copy;
}

Counter Cell::NewCounter(const View& view) const {
  const bool has_ended = hybrid_time() >= view.flushed_before && expires_at_ms() > 0;
  return {.base = has_ended ? static_cast<uint64_t>(expires_at_ms()) : view.flushed_before};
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
  sibling_ = {dot, time, operation, 0, Kind::kTombstone, {}, {}};
  encoded_ = {};
  if (version == nullptr) return;
  sibling_.kind = Kind::kValue;
  sibling_.expires_at_ms = version->expires_at_ms;
  sibling_.value = version->bytes;
}

[[gnu::flatten]] void Cell::Encode(const Counter* counter, Writer* out) const {
  out->Varint(actor_count_);
  for (const auto& [actor, highest] : actors()) {
    out->Fixed64(actor.node);
    out->Fixed64(actor.birth);
    out->Varint(highest);
  }
  out->Raw({"\0\1", 2});  // no cloud, one sibling
  out->Varint(FindActor(actors(), sibling_.dot.actor));
  out->Varint(sibling_.dot.counter);
  out->Fixed64(hybrid_time());
  out->Fixed64(operation());
  out->Varint(static_cast<uint64_t>(expires_at_ms()));
  out->Byte(counter != nullptr ? kCountedValue : static_cast<uint8_t>(sibling_.kind));
  out->Bytes(value());
  if (counter != nullptr) WriteCounter(*counter, actors(), out);
}

}  // namespace cartwheel
