#include "storage/given_context.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "storage/collection/liveness.h"
#include "storage/shown.h"

namespace cartwheel {
namespace {

// In entries. Two clients that each reuse their last answer gain one with each put.
constexpr size_t kLongGivenContext = 16;

// A copy may have replaced earlier copies, which still hold its value at other replicas. A context
// does not tell their dots. But they were minted after the origin, and before this copy.
void AddEarlierCopies(const Sibling& copy, const CausalContext& seen, CausalContext* unseen) {
  const Dot& origin = copy.origin->dot;
  const uint64_t last = seen.HighestCounter(copy.dot.actor);
  CausalContext outside;
  if (origin.counter > 1) outside.AddRun({origin.actor, 1, origin.counter - 1});
  if (last > copy.dot.counter) outside.AddRun({copy.dot.actor, copy.dot.counter + 1, last});
  CausalContext between = seen;
  between.Subtract(outside);
  unseen->Join(between);
}

// All that the object has seen, but for the other versions and what they build on. A context that
// covers a copy's origin would end the copy, and one that covers an INCR would cut it.
CausalContext SeenBeside(const Object& object, uint64_t operation) {
  CausalContext unseen;
  for (const Sibling& other : object.siblings) {
    if (other.operation == operation) continue;
    unseen.Add(other.dot);
    if (other.origin && !other.is_orphan()) AddEarlierCopies(other, object.context, &unseen);
    if (!other.counter) continue;
    for (const CounterPart& part : other.counter->parts) {
      if (!part.IsCut() && part.latest >= part.first.counter)
        unseen.AddRun({part.first.actor, part.first.counter, part.latest});
    }
  }
  CausalContext seen = object.context;
  seen.Subtract(unseen);
  return seen;
}

// A united number has one dot, but the increments of several siblings.
bool HasSeenVersion(const Object& united, const Sibling& version, const CausalContext& given) {
  const auto is_unseen = [&](const CounterPart& part) {
    const Dot latest{part.first.actor, part.latest};
    return part.latest != 0 && !part.IsCut() && united.context.Contains(latest) &&
           !given.Contains(latest);
  };
  return given.Contains(version.dot) &&
         (!version.counter || std::ranges::none_of(version.counter->parts, is_unseen));
}

// Of the chosen live versions. 0 if one of them never expires, and nothing if there is none.
std::optional<int64_t> LatestExpiry(const Object& united, const View& view, const auto& is_chosen) {
  std::optional<int64_t> latest_ms;
  for (const Sibling& version : united.siblings) {
    if (!version.LiveAt(view) || !is_chosen(version)) continue;
    if (version.expires_at_ms == 0) return 0;
    latest_ms = std::max(latest_ms.value_or(0), version.expires_at_ms);
  }
  return latest_ms;
}

}  // namespace

void CoverOldestDead(const Object& object, const View& view, CausalContext* given) {
  if (object.siblings.size() < kMostDeadSiblings) return;
  std::vector<const Sibling*> live;
  std::vector<const Sibling*> dead;  // the newest first
  for (const Sibling& sibling : object.siblings) {
    if (!given->Contains(sibling.dot))
      (object.IsLive(sibling, view) ? live : dead).push_back(&sibling);
  }
  // A node may have emptied a value before it heard of the copy that extends it.
  std::erase_if(dead, [&live](const Sibling* emptied) {
    return std::ranges::any_of(
        live, [emptied](const Sibling* one) { return AreOneVersion(*emptied, *one); });
  });
  // The put's own version may be dead, too.
  for (size_t i = kMostDeadSiblings - 1; i < dead.size(); ++i) given->Add(dead[i]->dot);
}

bool NeedsShorterContext(const Object& object, uint64_t operation, const CausalContext& given) {
  constexpr size_t kMuchToSendBytes = 1 << 20;
  if (given.size() <= kLongGivenContext || object.elements) return false;
  const size_t gain = kLongGivenContext * (ByteSize(object) < kMuchToSendBytes ? 1 : 8) / 2;
  CausalContext shorter = SeenBeside(object, operation);
  shorter.Join(given);
  return shorter.size() + gain <= given.size();
}

void AddPutTo(const Object& delta, uint64_t operation, CausalContext* given) {
  // If the put was already replaced, its dot is not in the delta.
  const Sibling* const put = delta.Find(operation);
  if (put == nullptr) return;
  if (given->size() > kLongGivenContext && !delta.elements)
    given->Join(SeenBeside(delta, operation));
  given->Add(put->dot);
}

bool IsCurrent(const Object& united, CausalContext given, const View& view) {
  if (given.empty()) return !IsAlive(united, view);
  // The context is newer than this copy, so the client may have built on an older value. Or another
  // write with this context has deleted the key, and its tombstone is gone.
  if (!united.context.Covers(given)) return false;
  if (HasCollection(united) && !given.Covers(united.context)) return false;
  CoverTwins(united, &given);
  return std::ranges::all_of(united.siblings, [&](const Sibling& version) {
    return HasSeenVersion(united, version, given);
  });
}

int64_t ExpiryToKeep(const Object& united, const CausalContext& given, std::string_view value,
                     const View& view) {
  if (given.empty()) return 0;
  std::optional<int64_t> at_ms = LatestExpiry(united, view, [&given](const Sibling& version) {
    // The put also ends the copies that EXPIRE has made of a covered version.
    return given.Contains(version.dot) || given.Contains(version.OwnOrigin().dot);
  });
  // Another write has replaced all that the client has read. It may be this put's first try.
  const auto has_value = [value](const Sibling& version) { return version.bytes.view() == value; };
  if (!at_ms) at_ms = LatestExpiry(united, view, has_value);
  if (!at_ms) at_ms = LatestExpiry(united, view, [](const Sibling&) { return true; });
  return at_ms.value_or(0);
}

}  // namespace cartwheel
