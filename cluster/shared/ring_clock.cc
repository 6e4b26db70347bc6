#include "cluster/shared/ring_clock.h"

#include <algorithm>
#include <cstdlib>
#include <tuple>
#include <utility>

#include "base/check.h"
#include "base/sort.h"

namespace cartwheel {
namespace {

// Both clocks of a machine are rounded to milliseconds.
constexpr int64_t kRoundingMs = 2;
// A node goes by its own clock if that is so near to the majority.
constexpr int64_t kInStepMs = 50;
// The time slews by one millisecond in this while. Lock libraries allow for a drift of 1 %.
constexpr int64_t kSlewPeriodUs = 100'000;
constexpr int64_t kMostSlewMs = 20;  // at once
// A starting node waits so long for precise answers of all live peers.
constexpr int64_t kPatienceUs = 5'000'000;
constexpr int64_t kPreciseMs = 250;
// A disputed time waits so long before it steps ahead. That outlasts the election after a join.
constexpr int64_t kDisputeNoticeUs = 2'000'000;
// A machine without a battery for its clock starts in 1970: its clock was not set yet.
constexpr int64_t kFirstSetMs = 1'577'836'800'000;  // 2020
constexpr int64_t kLastSetMs = int64_t{1} << 45;    // in the year 3084

bool IsSet(int64_t wall_ms) { return wall_ms >= kFirstSetMs && wall_ms < kLastSetMs; }

}  // namespace

// This machine's clock, and the answers to pings from some moment on.
class RingClock::Poll {
 public:
  Poll(const RingClock& ring, const Electorate& electorate, const Now& now, int64_t since_us)
      : size_(ring.size_) {
    if (IsSet(now.own_wall_ms())) own_ms_ = OffsetOf(now);
    for (const auto& [node, weight] : electorate.members) {
      const Clock* const clock = ring.Find(node);
      const bool is_own = node == electorate.self;
      if (is_own ? own_ms_.has_value() : clock == nullptr || clock->is_set) half_ += weight / 2;
      if (is_own && own_ms_) votes_.push_back({*own_ms_, kRoundingMs, weight});
      if (is_own || clock == nullptr || clock->asked_us < since_us) continue;
      ++answers_;
      if (clock->is_set) votes_.push_back({clock->clock_ms, clock->error_ms, weight});
      if (clock->told.is_known && (guide_ == nullptr || RankOf(*clock) > RankOf(*guide_)))
        guide_ = clock;
    }
  }

  size_t answers() const { return answers_; }
  bool HasSureGuide() const { return guide_ != nullptr && guide_->told.backed_size >= size_; }
  // The guide's ToldTime::backed_size, if it has that time.
  uint32_t BackingOf(int64_t time_ms) const {
    if (guide_ == nullptr || std::abs(TimeOf(*guide_) - time_ms) > kTolerableMs) return 0;
    return std::min(guide_->told.backed_size, size_);
  }

  // Whether a majority is not ahead of the time, and a majority is not behind it.
  bool Backs(int64_t time_ms, int64_t slack_ms) const {
    double not_ahead = 0;
    double not_behind = 0;
    for (const Vote& vote : votes_) {
      const int64_t reach_ms = slack_ms + std::min(vote.error_ms, kPreciseMs);
      if (vote.clock_ms <= time_ms + reach_ms) not_ahead += vote.weight;
      if (vote.clock_ms >= time_ms - reach_ms) not_behind += vote.weight;
    }
    return std::min(not_ahead, not_behind) > half_ + kWeightRounding;
  }
  bool BacksOwnClock() const { return own_ms_ && Backs(*own_ms_, kInStepMs); }
  bool HasClockAheadOf(int64_t time_ms) const {
    return std::ranges::any_of(votes_, [time_ms](const Vote& vote) {
      return vote.clock_ms - vote.error_ms > time_ms + kTolerableMs;
    });
  }

  // The time for a node that has none. It joins a time that is too early, and steps ahead together
  // with the others.
  std::optional<int64_t> FirstTime() const {
    if (guide_ == nullptr) return BacksOwnClock() ? own_ms_ : EarlierMedian();
    const int64_t told_ms = TimeOf(*guide_);
    if (own_ms_ && std::abs(*own_ms_ - told_ms) <= kInStepMs + guide_->error_ms) return own_ms_;
    return std::min(told_ms, WithinMajority(told_ms));
  }

  // Where a node with that time should be.
  int64_t Target(int64_t time_ms, uint32_t backed_size) const {
    if (own_ms_ && BacksOwnClock()) return *own_ms_;
    const bool is_backed = Backs(time_ms, kTolerableMs);
    const Rank own{is_backed ? size_ : std::min(backed_size, size_), is_backed,
                   own_ms_ && std::abs(*own_ms_ - time_ms) <= kRoundingMs, -time_ms};
    if (guide_ != nullptr && RankOf(*guide_) > own) {
      const int64_t told_ms = TimeOf(*guide_);
      time_ms = std::clamp(time_ms, told_ms - guide_->error_ms, told_ms + guide_->error_ms);
    }
    return WithinMajority(time_ms);
  }

 private:
  static constexpr double kWeightRounding = 1e-9;

  struct Vote {
    int64_t clock_ms;
    int64_t error_ms;
    double weight;
  };
  // Of two times, the better one was backed in a larger ring, is backed now, is its machine's own,
  // or is earlier.
  using Rank = std::tuple<uint32_t, bool, bool, int64_t>;

  static int64_t TimeOf(const Clock& clock) { return clock.clock_ms + clock.told.correction_ms; }
  Rank RankOf(const Clock& clock) const {
    return {std::min(clock.told.backed_size, size_), clock.told.is_backed,
            clock.told.correction_ms == 0, -TimeOf(clock) - clock.error_ms};
  }

  // The lowest value at which the votes add up to more than `weight`.
  template <typename ValueOf>
  std::optional<int64_t> Quantile(double weight, const ValueOf& value_of) const {
    std::vector<std::pair<int64_t, double>> values;
    values.reserve(votes_.size());
    for (const Vote& vote : votes_) values.emplace_back(value_of(vote), vote.weight);
    Sort(&values);
    for (const auto& [value, share] : values) {
      weight -= share;
      if (weight < 0) return value;
    }
    return std::nullopt;
  }

  // The nearest time that has no majority of the clocks on one side.
  int64_t WithinMajority(int64_t time_ms) const {
    const double most = half_ + kWeightRounding;
    const auto last = Quantile(most, [](const Vote& v) { return v.clock_ms + v.error_ms; });
    const auto negated = Quantile(most, [](const Vote& v) { return v.error_ms - v.clock_ms; });
    if (!last || !negated) return time_ms;
    CHECK(-*negated <= *last);  // Two majorities share a clock.
    return std::clamp(time_ms, -*negated, *last);
  }

  // Of the clocks that were heard. A key that ends late does less harm than one that ends early.
  std::optional<int64_t> EarlierMedian() const {
    double heard = 0;
    for (const Vote& vote : votes_) heard += vote.weight;
    const double half = heard / 2 - kWeightRounding;
    const auto last = Quantile(half, [](const Vote& v) { return v.clock_ms + v.error_ms; });
    const auto first = Quantile(half, [](const Vote& v) { return v.clock_ms - v.error_ms; });
    if (!first || !last) return std::nullopt;
    if (own_ms_ && *own_ms_ >= *first - kInStepMs && *own_ms_ <= *last + kInStepMs) return own_ms_;
    return (*first + *last) / 2;
  }

  const uint32_t size_;
  std::optional<int64_t> own_ms_;  // nothing if this machine's clock is not set
  std::vector<Vote> votes_;
  double half_ = 0;  // of the weight of all members, less those whose clocks are not set
  size_t answers_ = 0;
  const Clock* guide_ = nullptr;  // the peer with the best time
};

Now RingClock::Correct(const Now& own) const {
  int64_t correction_ms = time_ms_ && size_ > 1 ? *time_ms_ - OffsetOf(own) : 0;
  if (std::abs(correction_ms) <= kRoundingMs) correction_ms = 0;
  return {own.mono_us, own.own_wall_ms() + correction_ms, correction_ms};
}

ToldTime RingClock::Tell(const Now& now) const {
  if (!time_ms_) return {};
  return {true, is_backed_, backed_size_, Correct(now).correction_ms};
}

const RingClock::Clock* RingClock::Find(NodeId peer) const {
  const auto at = std::ranges::lower_bound(clocks_, peer, {}, &Clock::node);
  return at != clocks_.end() && at->node == peer ? &*at : nullptr;
}

bool RingClock::IsPatient(const Now& now) const {
  return !offset_ || now.mono_us - asked_us_ < kPatienceUs;
}

void RingClock::Heard(NodeId peer, int64_t wall_ms, const ToldTime& told, int64_t asked_us,
                      const Now& now) {
  if (asked_us < 0 || asked_us > now.mono_us) return;
  const int64_t way_ms = (now.mono_us - asked_us) / 2000;
  if (way_ms > kPreciseMs && !time_ms_ && IsPatient(now)) return;
  Clock clock{peer, asked_us, way_ms + kRoundingMs, 0, IsSet(wall_ms)};
  if (wall_ms >= 0 && wall_ms < kLastSetMs) {
    clock.clock_ms = wall_ms + way_ms - now.mono_ms();
    if (told.correction_ms < kLastSetMs && IsSet(wall_ms + told.correction_ms)) clock.told = told;
  }
  const auto at = std::ranges::lower_bound(clocks_, peer, {}, &Clock::node);
  if (at == clocks_.end() || at->node != peer) {
    clocks_.insert(at, clock);
  } else if (asked_us >= at->asked_us) {
    *at = clock;
  }
}

bool RingClock::Jumped(const Now& own) const {
  return offset_ && std::abs(OffsetOf(own) - *offset_) > kTolerableMs;
}

bool RingClock::NoticeJump(const Now& now) {
  const bool jumped = !offset_ || Jumped(now);
  if (!offset_) asked_us_ = now.mono_us;
  offset_ = OffsetOf(now);
  return jumped;
}

void RingClock::Begin(const Poll& poll, const Electorate& electorate, const Now& now) {
  const bool awaits_more = IsPatient(now) && poll.answers() < electorate.live_peers &&
                           !poll.HasSureGuide() && !poll.BacksOwnClock();
  if (poll.answers() > 0 && !awaits_more) time_ms_ = poll.FirstTime();
}

RingClock::Verdict RingClock::Move(const Poll& poll, const Electorate& electorate, const Now& now) {
  if (!time_ms_) return {};
  const int64_t time_ms = *time_ms_;
  const int64_t target_ms = poll.Target(time_ms, backed_size_);
  const int64_t way_ms = target_ms - time_ms;
  if (std::abs(way_ms) <= kTolerableMs) {
    const int64_t periods = now.mono_us / kSlewPeriodUs - judged_us_ / kSlewPeriodUs;
    const int64_t most_ms = std::clamp<int64_t>(periods, 0, kMostSlewMs);
    time_ms_ = time_ms + std::clamp(way_ms, -most_ms, most_ms);
    doubted_us_.reset();
    return {};
  }
  // Two clocks that were wrong one after the other are no majority.
  if (!doubted_us_) {
    doubted_us_ = now.mono_us;
    return {.asks_all = true};
  }
  const int64_t since_us = std::max(*doubted_us_, now.mono_us - electorate.answer_life_us);
  const Poll second(*this, electorate, now, since_us);
  if (std::abs(second.Target(time_ms, backed_size_) - target_ms) > kPreciseMs) return {};
  const bool gives_notice =
      way_ms > 0 && is_disputed_ && electorate.has_strict && !poll.HasSureGuide();
  if (gives_notice && now.mono_us - *doubted_us_ < kDisputeNoticeUs) return {};
  time_ms_ = target_ms;
  backed_size_ = 0;
  doubted_us_.reset();
  return {.stepped_ms = way_ms};
}

void RingClock::NoteBacking(const Poll& poll) {
  if (!time_ms_) {
    is_backed_ = is_disputed_ = false;
    backed_size_ = 0;
    return;
  }
  is_backed_ = poll.Backs(*time_ms_, kTolerableMs);
  backed_size_ = is_backed_ ? size_ : std::max(backed_size_, poll.BackingOf(*time_ms_));
  is_disputed_ = !is_sure() && (is_disputed_ || poll.HasClockAheadOf(*time_ms_));
  follows_peers_ = size_ > 1 && (follows_peers_ || (poll.answers() > 0 && !doubted_us_));
  CHECK(!is_backed_ || is_sure());
}

RingClock::Verdict RingClock::Judge(const Electorate& electorate, const Now& now) {
  std::erase_if(clocks_, [&electorate](const Clock& clock) {
    return !std::ranges::binary_search(electorate.members, clock.node, {}, &Voter::node);
  });
  const bool was_alone = size_ == 1;
  size_ = static_cast<uint32_t>(electorate.members.size());
  is_early_ = now.own_wall_ms() < kFirstSetMs;
  if (size_ <= 1 || was_alone) {
    time_ms_ = size_ > 0 && IsSet(now.own_wall_ms()) ? std::optional(OffsetOf(now)) : std::nullopt;
    doubted_us_.reset();
  }
  const Poll poll{*this, electorate, now, now.mono_us - electorate.answer_life_us};
  if (!time_ms_) Begin(poll, electorate, now);
  const Verdict verdict = Move(poll, electorate, now);
  NoteBacking(poll);
  judged_us_ = now.mono_us;
  for (const Clock& clock : clocks_)
    informed_until_us_ = std::max(informed_until_us_, clock.asked_us + electorate.answer_life_us);
  own_skew_ms_ = -Correct(now).correction_ms;
  return verdict;
}

bool RingClock::MayHaveMissedStep(const Now& now) const {
  return (doubted_us_ && !is_disputed_) ||
         (now.mono_us > informed_until_us_ && Correct(now).correction_ms > kTolerableMs);
}

std::optional<int64_t> RingClock::SkewOf(NodeId peer) const {
  const Clock* const clock = Find(peer);
  const std::optional<int64_t> time_ms = time_ms_ ? time_ms_ : offset_;
  if (clock == nullptr || !clock->is_set || !time_ms) return std::nullopt;
  return clock->clock_ms - *time_ms;
}

}  // namespace cartwheel
