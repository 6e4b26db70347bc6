#include "cluster/quorum/reads/far_reads.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "cluster/quorum/operations/client_answers.h"

namespace cartwheel {

FarReads::Read* FarReads::Find(uint64_t id) const {
  return id - first_id_ < reads_.size() ? reads_[id - first_id_].get() : nullptr;
}

FarReads::Read* FarReads::Open(const Now& now, uint64_t client, const KeyRef& key, uint8_t r,
                               State state) {
  // The ids start at random, so an answer to an earlier run of this node matches no read.
  if (first_id_ == 0) first_id_ = context_->NewOperation();
  if (free_.empty()) free_.push_back(std::make_unique<Read>());
  Read* const read = reads_.emplace_back(std::move(free_.back())).get();
  free_.pop_back();
  read->id = first_id_ + reads_.size() - 1;
  read->client = client;
  read->state = state;
  read->r = r;
  read->started = now;
  read->position = key.position;
  read->key.db = key.db;
  read->key.bytes = key.bytes;
  if (Read* const earlier = std::exchange(last_in_line_[read->line()], read)) {
    earlier->later = read;
    read->follows = true;
  }
  return read;
}

void FarReads::Advance(const NodeStep& step, Read* read, State state) {
  CHECK(read->state < state);
  if (std::exchange(read->state, state) != State::kBatched) return;
  operations_->CountBatched(-1);
  FindNextDeadline();
  if (due_us_ != kNoDeadline) return;
  // After many reads, more usually follow.
  constexpr size_t kManyComparisons = 8;
  constexpr int64_t kHoldUs = 100'000;
  if (repair_->CountCollected() < kManyComparisons) return SendComparisons(step);
  compare_us_ = std::min(compare_us_, step.now.mono_us + kHoldUs);
}

// A batched read is due at the first deadline that it would have as an Operation.
void FarReads::FindNextDeadline() {
  const Timeouts& timeouts = context_->timeouts;
  for (due_us_ = kNoDeadline; unbatched_ < reads_.size(); ++unbatched_) {
    const Read* const read = reads_[unbatched_].get();
    if (read == nullptr || read->state != State::kBatched) continue;
    due_us_ = read->started.mono_us + std::min(timeouts.HedgeUs(), timeouts.ReplicaUs());
    return;
  }
}

void FarReads::Forgive(int64_t us) {
  for (const auto& read : reads_) {
    if (read != nullptr) read->started.mono_us += us;
  }
  FindNextDeadline();
}

// --- questions ---

// Chooses the peers that ReadQuorum would ask.
bool FarReads::TryAdd(const NodeStep& step, uint64_t client, const KeyRef& key, uint8_t r,
                      ReplyBound bound) {
  constexpr size_t kMostKeyBytes = 4096;
  if (key.bytes.size() > kMostKeyBytes) return false;
  const uint16_t slot = key.position.slot;
  const uint8_t needed = context_->ROf(r);
  decltype(Read::peers) peers;
  const NodeId in_zone = PromptReplicaInZone(*context_, slot);
  if (in_zone != 0) peers.push_back(in_zone);
  for (const NodeId node : context_->ring->Replicas(slot)) {
    if (peers.size() < needed && node != in_zone && context_->liveness.IsPrompt(node))
      peers.push_back(node);
  }
  if (peers.empty() || peers.size() < needed) return false;
  if (bound != unsent_bound_ && has_unsent()) SendAll(step);
  unsent_bound_ = bound;
  Read* const read = Open(step.now, client, key, needed, State::kBatched);
  read->bound = bound;
  read->peers = std::move(peers);
  operations_->CountBatched(1);
  if (due_us_ == kNoDeadline) FindNextDeadline();
  unsent_slots_.set(slot);
  for (const NodeId peer : read->peers) Ask(step, *read, peer);
  return true;
}

void FarReads::Add(const NodeStep& step, Operation* op) {
  operations_->SetAlias(op, Open(step.now, op->client, op->Ref(), op->r, State::kUnfolded)->id);
}

void FarReads::Ask(const NodeStep& step, const Read& read, NodeId peer) {
  auto found = std::ranges::lower_bound(messages_, peer, {}, &std::pair<NodeId, Unsent>::first);
  if (found == messages_.end() || found->first != peer)
    found = messages_.emplace(found, peer, Unsent());
  Unsent& unsent = found->second;
  if (unsent.count++ == 0) {
    unsent.request = read.id;
    ++unsent_;
  }
  {
    Writer out(&unsent.keys);
    FarKey{read.id - unsent.request, read.key.db, read.key.bytes, peer != read.peers[0]}.Write(
        &out);
  }
  if (unsent.count == ValuesRequest::kMostKeys) Send(step, peer, &unsent);
}

void FarReads::Send(const NodeStep& step, NodeId peer, Unsent* unsent) {
  constexpr size_t kKeptBytes = 16 << 10;
  step.Request(peer,
               ValuesRequest{unsent->request, context_->epoch(), unsent->keys, unsent_bound_});
  unsent->count = 0;
  unsent->keys.clear();
  if (unsent->keys.capacity() > kKeptBytes) unsent->keys.shrink_to_fit();
  --unsent_;
}

void FarReads::SendAll(const NodeStep& step) {
  for (auto& [peer, unsent] : messages_) {
    if (unsent.count != 0) Send(step, peer, &unsent);
  }
  unsent_slots_.reset();
  // The peers answer in many turns. Comparisons in each would cost more packets than the reads.
  SendComparisons(step);
  if (due_us_ != kNoDeadline) repair_->CollectComparisons();
}

void FarReads::SendComparisons(const NodeStep& step) {
  compare_us_ = kNoDeadline;
  repair_->SendComparisons(step);
}

// --- answers ---

bool FarReads::TryTake(const NodeStep& step, NodeId from, const ValuesResponse& response,
                       const FarVersion& version) {
  Read* const read = Find(response.request + version.offset);
  if (read == nullptr || read->state != State::kBatched) return false;
  if (!Contains(read->peers, from) || Contains(read->answered, from)) return true;
  // Under a later placement, the peer may not belong to a quorum any more.
  if (response.placement > context_->placement() || !TakeIfSame(read, from, version)) {
    Unfold(step, read->id);
    return false;
  }
  const uint64_t hash = read->found.hash;
  if (read->answered.size() < read->peers.size()) {
    repair_->LookAhead(hash);
    return true;
  }
  if (hash != 0 || !context_->SharesCache())
    repair_->CompareOthers(step, {read->position, read->key.db, read->key.bytes},
                           {hash, {}, &read->found.object}, read->peers);
  Finish(step, read);
  return true;
}

bool FarReads::TakeIfSame(Read* read, NodeId from, const FarVersion& version) const {
  const bool sends_value = from == read->peers[0];
  uint64_t hash = version.hash;
  if (sends_value ? hash != 0 : !version.object.empty()) return false;
  if (!version.object.empty()) {
    if (!DecodeObject(version.object, &read->found.object)) return false;
    hash = VersionHash(read->position, read->found.object);
  }
  if (!read->answered.empty() && hash != read->found.hash) {
    CODE_PROBE(context_, "quorum/far-answers-differ");
    return false;
  }
  read->found.hash = hash;
  read->answered.push_back(from);
  return true;
}

// The operation is what it would be without a batch: its deadlines count from the read's start.
void FarReads::Unfold(const NodeStep& step, uint64_t request) {
  Read* const read = Find(request);
  if (read == nullptr || read->state != State::kBatched) return;
  CHECK(read->answered.size() < read->peers.size());
  if (HasUnsent(read->position.slot)) SendAll(step);
  Advance(step, read, State::kUnfolded);
  const NodeStep then{read->started, step.effects};
  Operation* const op = operations_->AllocateAt(then, OperationType::kRead, read->position);
  op->key = read->key;
  op->client = read->client;
  op->r = read->r;
  op->bound = read->bound;
  operations_->SetAlias(op, read->id);
  Version found = std::exchange(read->found, {});
  quorum_->ResumeFar(then, op, read->peers, read->answered, found.hash, std::move(found.object));
}

void FarReads::UnfoldDueBy(const NodeStep& step, int64_t mono_us) {
  while (due_us_ != kNoDeadline && due_us_ <= mono_us) Unfold(step, first_id_ + unbatched_);
  if (compare_us_ <= mono_us) SendComparisons(step);
}

// --- results ---

bool FarReads::TryFinish(const NodeStep& step, Operation* op, ReadProgress progress) {
  Read* const read = Find(op->alias);
  if (read == nullptr) return false;
  CHECK(read->state == State::kUnfolded);
  if (progress == ReadProgress::kEnough) {
    read->sloppy = !op->read.AllReplicas();
    read->after = op->after;
    read->use = op->read.use.value_or(KeyUse());
    read->found = {op->read.merged_hash(), op->read.TakeMerged()};
  } else {
    read->failure = NoQuorumOf(*context_->ring, *op, 'R');
    read->refused_bytes = op->refused_bytes;
  }
  Finish(step, read);
  return true;
}

void FarReads::Finish(const NodeStep& step, Read* read) {
  Advance(step, read, State::kDone);
  CODE_PROBE_IF(context_, "quorum/far-read-awaits-earlier", read->follows);
  while (read != nullptr && read->state == State::kDone && !read->follows) {
    if (read->earlier != nullptr) IncludeEarlier(read);
    Read* const later = read->later;
    if (later == nullptr) {
      last_in_line_.erase(read->line());
    } else {
      later->follows = false;
      if (read->found.hash != 0) later->earlier = std::make_unique<Version>(read->found);
    }
    AnswerAndClose(step, std::exchange(read, later));
  }
}

// A read that has failed only passes the earlier result on.
void FarReads::IncludeEarlier(Read* read) const {
  const std::unique_ptr<Version> earlier = std::move(read->earlier);
  Version& found = read->found;
  if (earlier->hash == found.hash) return;
  const bool is_cached = context_->replica.Caches(read->key.db);
  // In a cache a miss stays, because the replicas may have evicted a later version.
  if (is_cached && found.hash == 0 && !read->failure) return;
  ReadOp both;
  both.Begin(read->position, 2, 2, is_cached ? context_->replica.evicts() : Evicts::kNothing);
  for (Version* const one : {&found, earlier.get()})
    both.Add({0, one->hash, false, false}, std::move(one->object));
  if (!both.Enough()) read->failure = NoQuorum{'R', read->r, 0};
  found = {both.merged_hash(), both.TakeMerged()};
}

void FarReads::AnswerAndClose(const NodeStep& step, Read* read) {
  context_->load.Note(step.now.mono_us - read->started.mono_us, step.now.mono_us);
  if (read->refused_bytes != 0) {
    step.effects->answers.push_back({read->client, 0, RefusalOfRead(read->refused_bytes)});
  } else if (read->failure) {
    ++context_->counters.no_quorum;
    step.effects->answers.push_back({read->client, 0, *read->failure});
  } else {
    ReadAnswer& answer = AddReadAnswer(step, read->client, read->after);
    step.effects->answers.back().sloppy = read->sloppy;
    answer.object = std::move(read->found.object);
    answer.use = read->use;
    PrepareForClient(context_, step, read->key, &answer.object);
  }
  constexpr size_t kMostFree = 4096;
  std::unique_ptr<Read> closed = std::move(reads_[read->id - first_id_]);
  if (free_.size() < kMostFree) {
    std::destroy_at(read);
    std::construct_at(read);
    free_.push_back(std::move(closed));
  }
  for (; !reads_.empty() && reads_.front() == nullptr; ++first_id_) {
    reads_.pop_front();
    if (unbatched_ > 0) --unbatched_;
  }
}

}  // namespace cartwheel
