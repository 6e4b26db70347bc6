#include "cluster/search/candidates.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <string_view>

#include "base/work_meter.h"

namespace cartwheel::searching {

Candidates::Candidates(const CoveringSet& set, const SearchRequest* request, uint64_t matches)
    : request_(request), matches_(matches) {
  absl::flat_hash_map<std::string_view, size_t, std::hash<std::string_view>> places;
  for (const auto& asking : set.askings()) {
    if (!asking->is_done()) continue;
    const std::vector<FoundDocument>& hits = asking->matches.hits;
    if (asking->matches.has_more) {
      const SearchHit last = hits.empty() ? SearchHit() : hits.back().hit;
      if (!horizon_ || last < *horizon_) horizon_ = last;
    }
    for (const FoundDocument& found : hits) {
      const auto [place, is_new] = places.try_emplace(found.hit.key, all_.size());
      if (is_new) {
        all_.push_back({found});
      } else if (Candidate& known = all_[place->second]; found.hit == known.found.hit) {
        ++known.votes;
      } else if (found.hit < known.found.hit) {
        known = {found};
      }
    }
  }
  for (Candidate& one : all_) one.is_agreed = one.votes == set.CountAnswers(one.found.hit.key);
}

void Candidates::Sort() {
  if (std::exchange(is_sorted_, true)) return;
  const size_t refuted = std::erase_if(all_, [](const Candidate& one) { return one.is_refuted; });
  matches_ -= std::min<uint64_t>(matches_, refuted);
  std::ranges::sort(all_, [](const auto& a, const auto& b) { return a.found.hit < b.found.hit; });
}

bool Candidates::NeedsRead(size_t index) const {
  const Candidate& one = all_[index];
  if (one.is_read) return false;
  if (index >= request_->wanted()) return !one.is_agreed && !horizon_;
  return !one.is_agreed || index >= FirstShown(*request_);
}

bool Candidates::Conclude(Turn* turn, Candidate* candidate) {
  const DocumentTest test = trial_->test();
  FoundDocument found = trial_->TakeFound();
  trial_.reset();
  candidate->is_read = true;
  // By its true rank, a hit may belong to an earlier round.
  candidate->is_refuted =
      test != DocumentTest::kMatch || request_->HasPassed(found.hit.rank, found.hit.key);
  CODE_PROBE_IF(turn->context, "search/hit-refuted", candidate->is_refuted);
  if (candidate->is_refuted || found.hit != candidate->found.hit) is_sorted_ = false;
  bytes_ += BytesOf(found);
  candidate->found = std::move(found);
  return test != DocumentTest::kInterrupted;
}

bool Candidates::StartReads(Turn* turn, uint32_t db, uint8_t r) {
  constexpr size_t kMostOpenReads = 64;
  const NodeContext& context = *turn->context;
  std::vector<size_t> chosen;
  std::vector<Stretch> cold;
  for (size_t i = 0; i < all_.size() && chosen.size() < kMostOpenReads; ++i) {
    if (!NeedsRead(i)) continue;
    chosen.push_back(i);
    const Position at = context.Locate(db, all_[i].found.hit.key).position;
    if (context.Holds(at.slot, context.self()) && context.replica.IsCold(at, Reach::kOutline))
      cold.push_back(Stretch::Of(at));
  }
  if (!cold.empty() && !ticket_.IsReady(context.replica.disk_reads(), [&cold] { return cold; })) {
    turn->WakeIn(ReadTicket::kPollUs);
    return false;
  }
  ticket_ = {};
  for (const size_t i : chosen)
    reads_.emplace_back(i, turn->Start({0, ReadOperation{{db, all_[i].found.hit.key}, r}}));
  return true;
}

Candidates::State Candidates::Advance(Turn* turn, uint32_t db, uint8_t r, Answer* answer) {
  for (; !reads_.empty(); reads_.pop_front()) {
    std::optional<Answer>& read = *reads_.front().second;
    if (!read || !turn->MayWork()) return State::kReads;
    answer->after = std::max(answer->after, read->after);
    answer->sloppy = answer->sloppy || read->sloppy;
    auto* const copy = std::get_if<ReadAnswer>(&read->result);
    if (copy == nullptr) {
      answer->result = std::move(read->result);
      return State::kFailed;
    }
    Candidate& candidate = all_[reads_.front().first];
    if (!trial_) {
      trial_.emplace(request_, candidate.found.hit.key, std::move(copy->object),
                     turn->context->ViewOf(db, turn->step.now).ForClients());
    }
    if (!turn->Finish(&*trial_)) return State::kReads;
    if (!Conclude(turn, &candidate)) {
      answer->result = Status{ErrorCode::kBusy, "a page of a matching key is damaged: try again"};
      return State::kFailed;
    }
    if (bytes_ > turn->context->options.budgets.FoundDocuments()) return State::kTooLarge;
  }
  Sort();
  if (!StartReads(turn, db, r) || !reads_.empty()) return State::kReads;
  const size_t wanted = request_->wanted();
  if (!horizon_ || wanted == 0) return State::kSettled;
  return all_.size() >= wanted && all_[wanted - 1].found.hit <= *horizon_ ? State::kSettled
                                                                          : State::kTooFew;
}

uint64_t Candidates::Total() const {
  return horizon_ ? std::max<uint64_t>(matches_, request_->wanted()) : all_.size();
}

std::vector<FoundDocument> Candidates::TakeBest() {
  std::vector<FoundDocument> best;
  for (size_t i = 0; i < std::min<size_t>(all_.size(), request_->wanted()); ++i)
    best.push_back(std::move(all_[i].found));
  return best;
}

}  // namespace cartwheel::searching
