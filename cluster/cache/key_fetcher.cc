#include "cluster/cache/key_fetcher.h"

#include <algorithm>
#include <utility>

#include "cluster/links/pulls.h"
#include "storage/collection/liveness.h"

namespace cartwheel {

bool KeyFetcher::TakesMore() const {
  return fetches_.empty() ||
         (fetches_.size() < kMostFetches && fetches_.size() * large_bytes_ < kWindowBytes);
}

void KeyFetcher::Start(const NodeStep& step, Key&& key, NodeId holder) {
  const Position position = context_->Locate(key.db, key.bytes).position;
  Fetch fetch{.key = std::move(key), .position = position, .rules = CacheOp(context_)};
  const auto replicas = context_->ring->Replicas(position.slot);
  if (!Contains(replicas, holder)) return;
  fetch.rules.BeginReading(1, std::min<size_t>(context_->ring->r(), replicas.size()), step.now);
  const uint64_t id = context_->NewOperation();
  Ask(step, id, &fetch, holder);
  fetches_.emplace(id, std::move(fetch));
}

// The replicas are asked one after the other, so that only the first sends the value.
void KeyFetcher::Ask(const NodeStep& step, uint64_t id, Fetch* fetch, NodeId replica) {
  fetch->asked.push_back(replica);
  fetch->due_us = step.now.mono_us + PatienceUs();
  step.Request(replica, ReadRequest{.request = id,
                                    .epoch = context_->epoch(),
                                    .have = fetch->hash,
                                    .db = fetch->key.db,
                                    .key = fetch->key.bytes,
                                    .peeks = true,
                                    .slot = fetch->position.slot});
}

KeyFetcher::Fetch* KeyFetcher::Awaiting(NodeId from, uint64_t request) {
  const auto found = fetches_.find(request);
  return found != fetches_.end() && found->second.asked.back() == from ? &found->second : nullptr;
}

bool KeyFetcher::OnResponse(NodeId from, const LargeAnswer& answer) {
  Fetch* const fetch = Awaiting(from, answer.request);
  if (fetch != nullptr) fetch->due_us += TransferUs(answer.bytes);
  return fetch != nullptr;
}

bool KeyFetcher::OnResponse(const NodeStep& step, NodeId from, const ReadResponse& response) {
  Fetch* const fetch = Awaiting(from, response.request);
  if (fetch == nullptr) return false;
  switch (Take(step, fetch, response)) {
    case Taken::kWaits: return true;
    case Taken::kFailed: Defer(*fetch); break;
    case Taken::kTooLarge: ++tally_.misfits; break;
    case Taken::kDone:
      if (GoOn(step, response.request, fetch)) return true;
      break;
  }
  fetches_.erase(response.request);
  return true;
}

KeyFetcher::Taken KeyFetcher::Take(const NodeStep& step, Fetch* fetch,
                                   const ReadResponse& response) {
  if (response.status == ReadStatus::kFailed || response.placement != context_->placement()) {
    return Taken::kFailed;
  }
  if (response.status == ReadStatus::kObject) {
    const size_t bytes = Pulls::SizeOf(response.object);
    large_bytes_ = std::max(bytes, large_bytes_ - large_bytes_ / 16);
    if (!HasRoomFor(bytes)) return Taken::kTooLarge;
    Pulls& pulls = context_->pulls;
    const NodeId from = fetch->asked.back();
    if (!pulls.Ready(step, from, fetch->Ref(), response.object, Pulls::Purpose::kRead)) {
      fetch->due_us += 4 * TransferUs(bytes);
      return Taken::kWaits;
    }
    Object object;
    if (!pulls.Decode(step, response.object, &object)) {
      ++context_->counters.messages_bad;
      return Taken::kFailed;
    }
    tally_.bytes += fetch->key.bytes.size() + bytes;
    const uint64_t hash = VersionHash(fetch->position, object);
    if (std::pair(object.LatestTime(), hash) > std::pair(fetch->latest.LatestTime(), fetch->hash)) {
      fetch->latest = std::move(object);
      fetch->hash = hash;
    }
  }
  if (response.status != ReadStatus::kNothing) {
    fetch->use = {std::min(fetch->use.idle_s, response.use.idle_s),
                  std::max(fetch->use.frequency, response.use.frequency)};
  }
  fetch->rules.AddFloor(0, response.floor);
  fetch->is_unsure = fetch->is_unsure || response.floor == UINT64_MAX;
  return Taken::kDone;
}

bool KeyFetcher::GoOn(const NodeStep& step, uint64_t id, Fetch* fetch) {
  const uint32_t db = fetch->key.db;
  if (fetch->hash == 0 || !context_->replica.MayEvict(db, fetch->latest) ||
      TypeOf(fetch->latest, context_->ViewOf(db, step.now)) == KeyType::kNone) {
    return false;
  }
  if (fetch->rules.MayReturn(0, db, fetch->latest)) {
    Store(*fetch, step.now);
    return false;
  }
  for (const NodeId replica : context_->ring->Replicas(fetch->position.slot)) {
    if (replica == context_->self() || Contains(fetch->asked, replica)) continue;
    if (context_->liveness.IsAlive(replica)) {
      Ask(step, id, fetch, replica);
      return true;
    }
    fetch->is_unsure = true;
  }
  if (fetch->is_unsure) Defer(*fetch);
  return false;
}

void KeyFetcher::Store(const Fetch& fetch, const Now& now) {
  // A decoded collection takes several times the memory of its bytes.
  constexpr size_t kOpenFactor = 4;
  Replica& replica = context_->replica;
  const auto is_here = [&] { return replica.Head(fetch.Ref()).value_or(VersionHead{}).hash != 0; };
  if (is_here()) return;
  const size_t bytes = ByteSize(fetch.latest) * (HasCollection(fetch.latest) ? kOpenFactor : 1);
  if (!HasRoomFor(fetch.key.bytes.size() + bytes)) {
    ++tally_.misfits;
    return;
  }
  fetch.rules.BringBack(fetch.Ref(), fetch.latest, now);
  // The cell's floor has not settled, or a miss note has made the version stale.
  if (!is_here()) return Defer(fetch);
  replica.SetUse(fetch.position, fetch.use);
  ++tally_.stored;
}

void KeyFetcher::Defer(const Fetch& fetch) {
  tally_.unfinished.insert(context_->ring->PartitionOf(fetch.position.slot));
}

void KeyFetcher::EndOverdue(const Now& now) {
  std::erase_if(fetches_, [&](const auto& entry) {
    const Fetch& fetch = entry.second;
    if (now.mono_us < fetch.due_us && context_->liveness.IsAlive(fetch.asked.back())) return false;
    Defer(fetch);
    return true;
  });
}

}  // namespace cartwheel
