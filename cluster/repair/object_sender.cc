#include "cluster/repair/object_sender.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "cluster/links/link_gauge.h"
#include "cluster/links/offers.h"
#include "cluster/links/pulls.h"
#include "cluster/links/segment_sender.h"
#include "storage/collection/merge.h"

namespace cartwheel {
namespace {

enum class Need : uint8_t { kSend, kWait, kExchange };

// A large value may be so recent that its own write is still delivering it. A busy collection is
// always that recent. If it has a gap, this node has missed a write, and needs the peer's copy.
// An offer need not wait: it costs only what differs.
Need NeedOf(ScannedRecord* record, const Offers& offers, int64_t wall_ms) {
  const int64_t transfer_ms = TransferUs(record->ByteSize()) / 1000;
  const Object* const outline = transfer_ms > 0 ? record->Outline() : nullptr;
  if (outline == nullptr) return Need::kSend;
  const Object& object = *outline;
  const auto latest_ms = static_cast<int64_t>(object.LatestTime() >> 16);
  if (latest_ms == 0 || latest_ms + transfer_ms <= wall_ms) return Need::kSend;
  if (object.elements && !LacksNothing(object, object)) return Need::kExchange;
  return offers.Takes(object) ? Need::kSend : Need::kWait;
}

}  // namespace

uint64_t ObjectSender::Begin(const NodeStep& step, NodeId to, std::vector<Position> positions) {
  Job& job = jobs_[++last_job_];
  job.to = to;
  job.positions = std::move(positions);
  job.answered_us = step.now.mono_us;
  const uint64_t number = last_job_;
  Pump(step);
  return number;
}

void ObjectSender::Cancel(uint64_t job) {
  jobs_.erase(job);
  std::erase_if(flights_, [job](const auto& entry) { return entry.second.job == job; });
}

void ObjectSender::End(uint64_t number, bool failed) {
  const Job& job = jobs_.at(number);
  ended_.push_back({number, job.to, job.stored, failed});
  Cancel(number);
}

std::vector<ObjectSender::Ended> ObjectSender::TakeEnded() { return std::exchange(ended_, {}); }

bool ObjectSender::OnMergeResponse(const NodeStep& step, const MergeResponse& response) {
  if (response.request < kFirstRequest || response.request > last_request_) return false;
  const auto it = flights_.find(response.request);
  if (it == flights_.end()) return true;  // the answer came late
  const Flight flight = it->second;
  flights_.erase(it);
  Job& job = jobs_.at(flight.job);
  job.answered_us = step.now.mono_us;
  job.stored += response.stored ? 1 : 0;
  Land(flight);
  Pump(step);
  return true;
}

void ObjectSender::Land(const Flight& flight) {
  Job& job = jobs_.at(flight.job);
  --job.in_flight;
  job.bytes_in_flight -= flight.bytes;
}

void ObjectSender::OnPeerLost(NodeId peer) {
  std::vector<uint64_t> lost;
  for (const auto& [number, job] : jobs_) {
    if (job.to == peer) lost.push_back(number);
  }
  for (const uint64_t number : lost) End(number, true);
}

// The jobs take turns, one object each.
void ObjectSender::Pump(const NodeStep& step) {
  while (step.now.mono_us >= slice_us_) {
    if (!limit_.Ready(step.now.mono_us)) {
      slice_us_ = limit_.ready_us() + kSliceUs;
      break;
    }
    auto it = std::find_if(jobs_.upper_bound(last_served_), jobs_.end(),
                           [](const auto& entry) { return CanSend(entry.second); });
    if (it == jobs_.end()) {
      it = std::find_if(jobs_.begin(), jobs_.end(),
                        [](const auto& entry) { return CanSend(entry.second); });
    }
    if (it == jobs_.end()) break;
    last_served_ = it->first;
    SendNext(step, it->first, &it->second);
  }
  std::vector<uint64_t> done;
  for (const auto& [number, job] : jobs_) {
    if (job.next == job.positions.size() && job.in_flight == 0) done.push_back(number);
  }
  for (const uint64_t number : done) End(number, false);
}

void ObjectSender::SendNext(const NodeStep& step, uint64_t number, Job* job) {
  const Position position = job->positions[job->next++];
  auto found = context_->replica.Look(position);
  if (!found || !found->has_value()) return;
  const Need need = NeedOf(&(*found)->record, context_->offers, step.now.wall_ms);
  if (need == Need::kWait) return;  // the next comparison finds it again
  // A damaged record must not spread.
  const auto record = context_->offers.Whole(position, &(*found)->record, step.now,
                                             [this](uint64_t bytes, int64_t mono_us) {
                                               context_->counters.anti_entropy_bytes_sent += bytes;
                                               limit_.Take(bytes, mono_us);
                                             });
  if (!record) return;
  const size_t frames_before = step.effects->outbox.frames.size();
  step.Request(job->to,
               MergeRequest{.request = ++last_request_,
                            .epoch = context_->epoch(),
                            .exchange = need == Need::kExchange || context_->replica.is_cache(),
                            .compared = true,
                            .stamp = context_->StampOf(step.now),
                            .db = record->db,
                            .key = record->key,
                            .object = record->object,
                            .slot = position.slot},
               (*found)->sequence);
  const uint64_t bytes = step.effects->outbox.frames.size() - frames_before;
  context_->segments.Carry(step);
  context_->counters.anti_entropy_bytes_sent += bytes;
  limit_.Take(bytes, step.now.mono_us);
  const uint64_t size = std::max<uint64_t>(bytes, Pulls::SizeOf(record->object));
  ++job->in_flight;
  job->bytes_in_flight += size;
  const int64_t patience_us = 2 * (context_->timeouts.ReplicaUs() + TransferUs(size));
  flights_[last_request_] = {number, size, step.now.mono_us, step.now.mono_us + patience_us};
}

void ObjectSender::Tick(const NodeStep& step) {
  while (!flights_.empty() && flights_.begin()->second.deadline_us <= step.now.mono_us) {
    const Flight flight = flights_.begin()->second;
    if (context_->links.IsUnderWay(jobs_.at(flight.job).to, flight.sent_us, step.now.mono_us)) {
      flights_.begin()->second.deadline_us = step.now.mono_us + context_->timeouts.ReplicaUs();
      break;
    }
    flights_.erase(flights_.begin());
    Land(flight);
    // The next comparison finds a lost object again. If the peer has been silent since, the job
    // ends.
    if (jobs_.at(flight.job).answered_us <= flight.sent_us) End(flight.job, true);
  }
  Pump(step);
}

int64_t ObjectSender::NextDeadline() const {
  int64_t next = std::numeric_limits<int64_t>::max();
  if (!flights_.empty()) next = flights_.begin()->second.deadline_us;
  const bool waits = std::any_of(jobs_.begin(), jobs_.end(),
                                 [](const auto& entry) { return CanSend(entry.second); });
  return waits ? std::min(next, std::max(limit_.ready_us(), slice_us_)) : next;
}

}  // namespace cartwheel
