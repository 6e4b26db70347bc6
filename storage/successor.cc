#include "storage/successor.h"

#include <algorithm>
#include <utility>

#include "storage/collection/events.h"
#include "storage/collection/merge.h"

namespace cartwheel {

bool HasLevel2Form(const Object& object) {
  return std::ranges::any_of(object.siblings, [](const Sibling& sibling) {
    return sibling.origin || sibling.has_cuts() || sibling.stands_apart;
  });
}

Boxed<Counter> CutsOf(const Object& object, const CausalContext& given) {
  Boxed<Counter> cuts;
  for (const Sibling& sibling : object.siblings) {
    if (!sibling.counter) continue;
    const bool is_replaced = given.Contains(sibling.dot);
    for (CounterPart part : sibling.counter->parts) {
      if (!is_replaced && !given.Contains({part.first.actor, part.latest})) continue;
      if (!cuts) cuts = Counter{.has_cuts = true};
      part.CutWhole();
      cuts->Join({part});
    }
  }
  return cuts;
}

void KeepCuts(const Boxed<Counter>& cuts, Sibling* version) {
  if (!cuts) return;
  if (!version->counter) version->counter = Counter{.base = version->base(), .has_cuts = true};
  version->counter->Join(cuts->parts);
}

void KeepOneNumber(std::span<SiblingCopy> versions) {
  const auto number = std::ranges::find_if(versions, [](const SiblingCopy& version) {
    return version.counter && version.counter->Counts();
  });
  if (number == versions.end()) return;
  for (auto version = versions.begin(); version != versions.end(); ++version) {
    if (version != number) version->counter = {};
    if (version < number && ParseAmount(version->bytes)) version->stands_apart = true;
  }
}

void Complete(const Succession& write, const Counter* replaced, SiblingCopy* version) {
  Origin& origin = version->origin;
  Boxed<Counter>& counter = version->counter;
  if (!write.has_origins) {
    origin = {};
    if (counter && version->added != 0) counter->Add(write.dot, version->added);
    return;
  }
  if (origin.dot.counter == 0 && origin.time != 0) {
    origin.dot = write.dot;
  } else if (origin.dot.counter == 0 && version->counts) {
    uint64_t base = write.operation;
    if (counter) base = counter->base;
    origin = {base, write.dot, write.time, origin.from_nothing, false, origin.is_voted};
  }
  origin.time = std::min(origin.time, write.time);
  if (!counter && !version->counts && replaced == nullptr) return;
  if (!counter) counter = Counter();
  counter->base = origin.dot.counter != 0 ? origin.operation : write.operation;
  counter->has_cuts = true;
  if (replaced != nullptr) counter->TakeAsCut(replaced->parts);
  if (version->counts) counter->Add(write.dot, version->added);
  if (counter->parts.empty()) counter = {};
}

Object SuccessorOf(Object* old, std::vector<SiblingCopy>&& versions, Succession* write) {
  const std::vector<Replaced> replaces = ReplacedWith(*old);
  const bool deletes = versions.empty();
  if (deletes) versions.emplace_back();
  const bool has_origins = write->has_origins || HasLevel2Form(*old);
  const Boxed<Counter> cuts = has_origins ? CutsOf(*old, old->context) : Boxed<Counter>();
  if (has_origins && versions.size() > 1) KeepOneNumber(versions);
  // The cuts go with the number, or else with the first version.
  const auto number = std::ranges::find_if(versions, [](const SiblingCopy& version) {
    return version.counter && !version.counter->parts.empty();
  });
  const SiblingCopy* const keeper = number != versions.end() ? &*number : versions.data();

  Object next;
  CausalContext seen;
  if (old->elements) seen = SeenIn(*old);
  next.context = std::move(old->context);
  next.siblings.resize(versions.size());
  Dot& dot = write->dot;
  for (size_t i = versions.size(); i-- > 0; ++dot.counter) {
    next.context.Add(dot);
    SiblingCopy& version = versions[i];
    Complete({dot, write->time, write->operation + i, has_origins},
             cuts && &version == keeper ? &*cuts : nullptr, &version);
    next.siblings[i] = {.dot = dot,
                        .time = write->time,
                        .operation = write->operation + i,
                        .expires_at_ms = version.expires_at_ms,
                        .kind = deletes ? Kind::kTombstone : Kind::kValue,
                        .attempt = 0,
                        .bytes = std::move(version.bytes),
                        .replaces = replaces,
                        .counter = std::move(version.counter),
                        .stands_apart = version.stands_apart};
    if (version.origin.dot.counter != 0) next.siblings[i].origin = version.origin;
  }
  CoverReplaced(std::move(seen), write->time, &next);
  return next;
}

[[gnu::noinline]] Boxed<Counter> CompleteOver(const Cell& cell, Succession write,
                                              SiblingCopy* version) {
  write.has_origins = write.has_origins || cell.has_level2_form();
  SiblingCopy tombstone;
  if (version == nullptr) version = &tombstone;
  // A version that continues the cell's number has all its parts.
  const bool resets = cell.has_counter() && write.has_origins &&
                      (!version->counter || version->counter->parts.empty());
  const Boxed<Counter> replaced = resets ? cell.DecodeCounter() : Boxed<Counter>();
  Complete(write, replaced ? &*replaced : nullptr, version);
  return std::move(tombstone.counter);
}

}  // namespace cartwheel
