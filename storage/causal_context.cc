#include "storage/causal_context.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace cartwheel {
namespace {

bool BeforeActor(const CausalContext::Entry& entry, const Actor& actor) {
  return entry.actor < actor;
}

}  // namespace

std::string ToString(const Dot& dot) {
  char text[64];
  const int length = std::snprintf(text, sizeof(text), "%016" PRIx64 ".%016" PRIx64 ":%" PRIu64,
                                   dot.actor.node, dot.actor.birth, dot.counter);
  return std::string(text, static_cast<size_t>(length));
}

bool CausalContext::AssignVector(std::span<const Entry> vector) {
  Clear();
  if (vector.size() > 1) vector_.reserve(vector.size());
  for (const Entry& entry : vector) {
    if (entry.counter == 0 || entry.counter > kMaxCounter) return false;
    if (!vector_.empty() && entry.actor <= vector_.back().actor) return false;
    vector_.push_back(entry);
  }
  return true;
}

std::optional<CausalContext> CausalContext::FromParts(const absl::InlinedVector<Entry, 1>& vector,
                                                      std::vector<DotRun> cloud) {
  CausalContext context;
  if (!context.AssignVector(vector)) return std::nullopt;
  for (size_t i = 0; i < cloud.size(); ++i) {
    const DotRun& run = cloud[i];
    if (run.last > kMaxCounter || run.first > run.last) return std::nullopt;
    if (i > 0 && run.actor < cloud[i - 1].actor) return std::nullopt;
    const bool follows = i > 0 && run.actor == cloud[i - 1].actor;
    const uint64_t below = follows ? cloud[i - 1].last : context.Contiguous(run.actor);
    if (run.first <= below + 1) return std::nullopt;
  }
  context.cloud_ = std::move(cloud);
  return context;
}

absl::InlinedVector<CausalContext::Entry, 1>::iterator CausalContext::LowerBound(
    const Actor& actor) {
  return std::lower_bound(vector_.begin(), vector_.end(), actor, BeforeActor);
}

absl::InlinedVector<CausalContext::Entry, 1>::const_iterator CausalContext::LowerBound(
    const Actor& actor) const {
  return std::lower_bound(vector_.begin(), vector_.end(), actor, BeforeActor);
}

uint64_t CausalContext::Contiguous(const Actor& actor) const {
  if (vector_.size() == 1) return vector_[0].actor == actor ? vector_[0].counter : 0;
  const auto entry = LowerBound(actor);
  return entry != vector_.end() && entry->actor == actor ? entry->counter : 0;
}

std::vector<DotRun>::const_iterator CausalContext::RunAt(const Dot& dot) const {
  return std::lower_bound(cloud_.begin(), cloud_.end(), dot, [](const DotRun& run, const Dot& d) {
    return run.actor != d.actor ? run.actor < d.actor : run.last < d.counter;
  });
}

bool CausalContext::Contains(const Dot& dot) const {
  return ContainsRun({dot.actor, dot.counter, dot.counter});
}

bool CausalContext::ContainsRun(const DotRun& run) const {
  if (run.last <= Contiguous(run.actor)) return true;
  if (cloud_.empty()) return false;
  const auto found = RunAt({run.actor, run.last});
  return found != cloud_.end() && found->actor == run.actor && found->first <= run.first;
}

bool CausalContext::Covers(const CausalContext& other) const {
  // An entry names contiguous dots, and this context keeps all contiguous dots in its vector.
  for (const Entry& entry : other.vector_) {
    if (Contiguous(entry.actor) < entry.counter) return false;
  }
  return std::all_of(other.cloud_.begin(), other.cloud_.end(),
                     [this](const DotRun& run) { return ContainsRun(run); });
}

uint64_t CausalContext::HighestCounter(const Actor& actor) const {
  // A run of the cloud is above its actor's vector entry.
  const auto after = std::upper_bound(cloud_.begin(), cloud_.end(), DotRun{actor, UINT64_MAX, 0});
  if (after != cloud_.begin() && std::prev(after)->actor == actor) return std::prev(after)->last;
  return Contiguous(actor);
}

[[gnu::noinline]] void CausalContext::AddRun(const DotRun& run) {
  CHECK(run.first > 0 && run.first <= run.last);
  const auto entry = LowerBound(run.actor);
  const bool known = entry != vector_.end() && entry->actor == run.actor;
  const uint64_t below = known ? entry->counter : 0;
  if (run.last <= below) return;
  if (run.first - 1 > below) {
    // Join the run with the runs that it touches.
    const auto begin = cloud_.begin() + (RunAt({run.actor, run.first - 1}) - cloud_.begin());
    DotRun whole = run;
    auto end = begin;
    for (; end != cloud_.end() && end->actor == run.actor && end->first - 1 <= run.last; ++end) {
      whole = {run.actor, std::min(whole.first, end->first), std::max(whole.last, end->last)};
    }
    if (begin == end) {
      cloud_.insert(begin, whole);
    } else {
      *begin = whole;
      cloud_.erase(begin + 1, end);
    }
    return;
  }
  if (known) {
    entry->counter = run.last;
  } else {
    vector_.insert(entry, Entry{run.actor, run.last});
  }
  if (!cloud_.empty()) Compact();
}

[[gnu::noinline]] void CausalContext::Join(const CausalContext& other) {
  if (this == &other || other.empty()) return;
  // Append the entries of new actors, and sort them in once. This stays linear for many actors.
  const size_t before = vector_.size();
  size_t at = 0;
  for (const Entry& entry : other.vector_) {
    while (at < before && vector_[at].actor < entry.actor) ++at;
    if (at < before && vector_[at].actor == entry.actor) {
      vector_[at].counter = std::max(vector_[at].counter, entry.counter);
    } else {
      vector_.push_back(entry);
    }
  }
  if (before > 0 && vector_.size() > before) {
    std::inplace_merge(vector_.begin(), vector_.begin() + static_cast<ptrdiff_t>(before),
                       vector_.end());
  }
  if (!other.cloud_.empty()) {
    std::vector<DotRun> both;
    both.reserve(cloud_.size() + other.cloud_.size());
    std::merge(cloud_.begin(), cloud_.end(), other.cloud_.begin(), other.cloud_.end(),
               std::back_inserter(both));
    cloud_ = std::move(both);
  }
  if (!cloud_.empty()) Compact();
}

[[gnu::noinline]] void CausalContext::Subtract(const CausalContext& other) {
  if (empty() || other.empty()) return;
  if (other.Covers(*this)) return Clear();
  absl::InlinedVector<DotRun, 8> runs(cloud_.begin(), cloud_.end());
  for (const Entry& entry : vector_) runs.push_back({entry.actor, 1, entry.counter});
  Clear();
  for (const DotRun& run : runs) {
    // The rest of the run begins here.
    uint64_t next = std::max(run.first, other.Contiguous(run.actor) + 1);
    for (auto seen = other.RunAt({run.actor, next});
         seen != other.cloud_.end() && seen->actor == run.actor && seen->first <= run.last;
         ++seen) {
      if (seen->first > next) AddRun({run.actor, next, seen->first - 1});
      next = seen->last + 1;
    }
    if (next <= run.last) AddRun({run.actor, next, run.last});
  }
}

void CausalContext::Compact() {
  // The cloud is sorted, but its runs may touch. No run begins with 1, so the vector gets no new
  // actor here.
  auto kept = cloud_.begin();
  for (const DotRun& run : cloud_) {
    const auto entry = LowerBound(run.actor);
    const bool known = entry != vector_.end() && entry->actor == run.actor;
    const uint64_t below = known ? entry->counter : 0;
    if (run.last <= below) continue;
    if (run.first - 1 <= below) {
      entry->counter = run.last;
    } else if (kept != cloud_.begin() && std::prev(kept)->actor == run.actor &&
               run.first - 1 <= std::prev(kept)->last) {
      std::prev(kept)->last = std::max(std::prev(kept)->last, run.last);
    } else {
      *kept++ = run;
    }
  }
  cloud_.erase(kept, cloud_.end());
}

}  // namespace cartwheel
