#include "cluster/quorum/reads/leased_reads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/leases/held_leases.h"
#include "cluster/quorum/operations/client_answers.h"

namespace cartwheel {

bool LeasedReads::TryTake(const NodeStep& step, uint64_t client, const ClientRead& read,
                          ReadBatches::MakeReply reply) {
  const KeyRef& key = read.key;
  Replica& replica = context_->replica;
  const OpenReads::Counts open = open_->Of(key.position);
  if (open.waiting != 0 && read.may_wait) {
    Wait(step.now, client, read);
    return true;
  }
  const bool is_cache = replica.is_cache();
  if (read.shows_uses && context_->options.programs.in_memory) return false;
  if (!context_->state->strict.empty() && context_->state->strict.contains(key.db)) return false;
  if (is_cache ? !replica.Caches(key.db) : !context_->leases.Covers(step.now, key.position.slot))
    return false;
  // The peers may have stored a round that holds the key, and its client may know that.
  if (context_->holds.IsHeld(key.position)) return false;
  std::string_view encoded;
  const auto head = replica.Head(key, &encoded);
  if (!head || context_->waits.IsLarge(head->record_bytes) ||
      head->record_bytes > read.bound.bytes())
    return false;
  // The server runs the command on any other record, in slices if need be.
  const bool is_small = ReadBatches::Suits(head->record_bytes, encoded, read.bound, &cell_) &&
                        (head->hash == 0 || !encoded.empty());
  StoredVersion version;
  if (!is_small && !replica.LoadSmall(key, &version)) return false;
  const ReadRepair::Found found{head->hash, is_small ? encoded : "",
                                is_small ? nullptr : &version.object};
  if (is_cache && !IsCovered(step.now, key, found)) return false;
  if (open.asking != 0) {
    if (read.may_wait) Wait(step.now, client, read);
    return read.may_wait;
  }
  if (is_cache && !read.peeks) repair_->ShareUse(step, key.position, found);
  const ProgramOutcome* const outcome = is_small ? reply(encoded) : nullptr;
  if (ReadBatches::SuitsReply(outcome, encoded)) {
    step.effects->replies.Add({client, head->sequence, 0, outcome->hits, outcome->misses},
                              outcome->reply);
    context_->counters.reads_by_siblings[0] += outcome->hits != 0 ? 1 : 0;
  } else {
    if (is_small && !replica.LoadSmall(key, &version)) return false;
    Object& object = AddReadAnswer(step, client, head->sequence).object;
    object = std::move(version.object);
    PrepareForClient(context_, step, {key.db, key.bytes}, &object);
  }
  if (!read.peeks) replica.Touch(key);
  ++context_->counters.leased_reads;
  return true;
}

// In a cache, another replica may have a key that this one lacks.
bool LeasedReads::IsCovered(const Now& now, const KeyRef& key, const ReadRepair::Found& found) {
  return found.hash != 0 && context_->FloorOf(key.position, found.hash, now) == 0 &&
         context_->leases.CoversCopy(now, key.position.slot, found.hash,
                                     [&] { return repair_->TimeOf(found); });
}

void LeasedReads::Wait(const Now& now, uint64_t client, const ClientRead& read) {
  CODE_PROBE(context_, "quorum/leased-read-awaits-earlier");
  open_->AddWaiting(read.key.position);
  operations_->CountBatched(1);
  waiting_.push_back({client, read.key.position, now.mono_us + kLongestWaitUs,
                      ReadOperation{.key = {read.key.db, std::string(read.key.bytes)},
                                    .peeks = read.peeks,
                                    .bound = read.bound}});
}

std::vector<LeasedReads::Waiting> LeasedReads::TakeDueBy(int64_t mono_us) {
  std::vector<Waiting> due;
  for (Waiting& read : std::exchange(waiting_, {})) {
    const bool waits = read.due_us > mono_us && open_->Of(read.position).asking != 0;
    if (!waits) open_->EndWaiting(read.position);
    (waits ? waiting_ : due).push_back(std::move(read));
  }
  operations_->CountBatched(-std::ssize(due));
  return due;
}

void LeasedReads::EndOperation(const Operation& op) {
  open_->EndAsking(op.position);
  // The pauses of this node move the start of a batch's read.
  if (!op.cache || op.alias != 0) return;
  for (const ReadOp::Replied& replied : op.read.replied()) {
    if (replied.hash != 0 && !replied.fallback && !replied.behind)
      context_->leases.Confirm(replied.node, replied.hash, op.started_us);
  }
}

}  // namespace cartwheel
