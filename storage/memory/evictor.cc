#include "storage/memory/evictor.h"

#include <algorithm>

#include "storage/collection/liveness.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr size_t kPoolCandidates = 48;
// The victims of one draw do not compete with newer keys. So they are a small share of all.
constexpr uint64_t kMostVictimsOfDraw = 8;
constexpr uint64_t kCandidatesPerVictim = 512;
// Neighbours in the map share its cache lines. But they may share a hash tag or a database, too,
// and then be used alike. So a draw takes only a few.
constexpr uint64_t kMostNeighbours = 4;
// A deleted or expired key that was unused for this long is evicted before all values. A younger
// one would raise its floor above writes that are still on their way.
constexpr uint32_t kDeadTicks = 10;
// Larger records get no more weight. Otherwise they would go right after their write.
constexpr size_t kMostWeighedBytes = 4096;

// Whether a volatile policy may evict the record.
bool IsVolatile(const HeldRecord& record) {
  return record.Is(HeldRecord::kExpires) || record.Is(HeldRecord::kDead);
}

uint64_t ScoreByExpiry(const Object& object) {
  return UINT64_MAX - static_cast<uint64_t>(KeyExpiryOf(object));
}

}  // namespace

void Evictor::Configure(const EvictionSettings& settings) {
  settings_ = settings;
  pool_.clear();
}

uint8_t Evictor::FrequencyOf(UseNote use) const {
  if (settings_.lfu_decay_minutes == 0) return use.frequency;
  const uint64_t periods = (tick_ - use.tick) / kTicksPerSecond / 60 / settings_.lfu_decay_minutes;
  return static_cast<uint8_t>(use.frequency - std::min<uint64_t>(use.frequency, periods));
}

// An approximate counter (Morris 1978): each step takes more uses than the one before.
UseNote Evictor::NextUse(UseNote use) {
  if (settings_.policy.order != EvictionOrder::kLeastFrequent) return {tick_, use.frequency};
  uint8_t frequency = FrequencyOf(use);
  // A partial period counts with some probability. So the frequency of a key in steady use falls,
  // too.
  const uint64_t period = uint64_t{settings_.lfu_decay_minutes} * 60 * kTicksPerSecond;
  if (period != 0 && frequency > 0 && random_.Chance((tick_ - use.tick) % period, period))
    --frequency;
  const uint64_t steps = frequency - std::min(frequency, kFirstFrequency);
  if (frequency < UINT8_MAX && random_.Chance(1, steps * settings_.lfu_log_factor + 1)) ++frequency;
  return {tick_, frequency};
}

KeyUse Evictor::Describe(UseNote use) const {
  return {.idle_s = (tick_ - use.tick) / kTicksPerSecond, .frequency = FrequencyOf(use)};
}

UseNote Evictor::NoteOf(KeyUse use) const {
  // Half of the ticks remain for the time to come.
  const uint32_t idle_s = std::min(use.idle_s, UINT32_MAX / 2 / kTicksPerSecond);
  const uint32_t minutes = settings_.lfu_decay_minutes;
  // FrequencyOf takes these periods off again.
  const uint32_t periods = minutes == 0 || use.frequency == 0 ? 0 : idle_s / 60 / minutes;
  return {tick_ - idle_s * kTicksPerSecond,
          static_cast<uint8_t>(std::min<uint32_t>(use.frequency + periods, UINT8_MAX))};
}

void Evictor::Count(uint16_t slot, const HeldRecord& record, int change) {
  if (!record.Is(HeldRecord::kOfClient)) return;
  const auto count = [&](Census* in) {
    in->all += change;
    in->groups[slot / kGroupSlots] += change;
    in->slots[slot] += change;
  };
  count(&of_clients_);
  if (IsVolatile(record)) count(&expiring_);
}

bool Evictor::MayEvict(const HeldRecord& record) const {
  return record.Is(HeldRecord::kOfClient) &&
         (settings_.policy.evicts == Evicts::kAll || IsVolatile(record));
}

bool Evictor::HasCandidates() const {
  return settings_.policy.evicts != Evicts::kNothing && census().all > 0;
}

uint64_t Evictor::ScoreOf(const Position& position, const HeldRecord& record) {
  const uint32_t idle = tick_ - record.use().tick;
  if (record.Is(HeldRecord::kDead) && idle >= kDeadTicks) return UINT64_MAX - UINT32_MAX + idle;
  if (settings_.policy.order == EvictionOrder::kLeastFrequent) {
    // Most keys have one of a few frequencies. Among equals a larger key goes sooner.
    const uint64_t weight = std::min(record.held(), kMostWeighedBytes);
    return (uint64_t{UINT8_MAX} - FrequencyOf(record.use())) << 48 | (uint64_t{idle} + 1) * weight;
  }
  if (settings_.policy.order != EvictionOrder::kSoonestExpiry) return idle;
  if (const OpenRecord* const open = record.open()) return ScoreByExpiry(open->object);
  const auto parsed = ParseRecord(packer_->ImageOf(position, record, &image_));
  Object object;
  return parsed && DecodeOutline(parsed->outline, &object) ? ScoreByExpiry(object) : UINT64_MAX;
}

void Evictor::Draw(uint64_t count) {
  const Census& counts = census();
  for (uint64_t first = random_.Below(counts.all); count > 0;) {
    uint64_t rank = first;
    size_t group = 0;
    while (rank >= counts.groups[group]) rank -= counts.groups[group++];
    auto slot = static_cast<uint16_t>(group * kGroupSlots);
    while (rank >= counts.slots[slot]) rank -= counts.slots[slot++];
    const uint64_t here = std::min(count, counts.slots[slot] - rank);
    drawn_.push_back({slot, static_cast<uint32_t>(here)});
    records_->PrefetchSlot(slot);
    count -= here;
    first = (first + here) % counts.all;
  }
}

void Evictor::Offer(const Position& position, const HeldRecord& record) {
  const uint64_t score = ScoreOf(position, record);
  if (pool_.size() == kPoolCandidates) {
    if (score <= pool_.front().score) return;
    pool_.erase(pool_.begin());
  }
  pool_.insert(std::ranges::lower_bound(pool_, score, {}, &Candidate::score),
               {position, record.use(), score});
}

void Evictor::FillPool() {
  constexpr size_t kMostDrawn = 64;  // bounds their memory, whatever the number of samples
  const bool is_random = settings_.policy.order == EvictionOrder::kRandom;
  victims_left_ = std::clamp<uint64_t>(census().all / kCandidatesPerVictim, 1, kMostVictimsOfDraw);
  const uint64_t neighbours = is_random ? 1 : std::min(victims_left_, kMostNeighbours);
  uint64_t left = std::min(victims_left_ * (is_random ? 1 : settings_.samples), census().all);
  for (; left > neighbours; left -= neighbours) {
    Draw(neighbours);
    if (drawn_.size() >= kMostDrawn) OfferDrawn();
  }
  Draw(left);
  OfferDrawn();
}

// One pass for each place in memory that a candidate needs.
void Evictor::OfferDrawn() {
  firsts_.clear();
  for (const auto [slot, count] : drawn_) {
    firsts_.push_back(records_->Draw(slot, random_.Next()));
    firsts_.back().Prefetch(count);
  }
  // The visitor returns whether the record counts.
  const auto walk = [this](const auto& visit) {
    for (size_t i = 0; i < drawn_.size(); ++i) {
      auto cursor = firsts_[i];
      for (auto [slot, count] = drawn_[i]; count > 0; cursor.Next()) {
        if (!cursor.valid()) cursor = records_->Begin(slot);
        if (visit(cursor)) --count;
      }
    }
  };
  walk([](const auto& cursor) {
    cursor.value().PrefetchHead();
    return true;
  });
  walk([this](const auto& cursor) {
    if (!MayEvict(cursor.value())) return false;
    Offer(cursor.position(), cursor.value());
    return true;
  });
  drawn_.clear();
}

Position Evictor::Choose() {
  while (true) {
    if (victims_left_ == 0 || pool_.empty()) FillPool();
    --victims_left_;
    const Candidate best = pool_.back();
    pool_.pop_back();
    const HeldRecord* const record = records_->Find(best.position);
    if (record != nullptr && MayEvict(*record) && record->use() == best.use) return best.position;
  }
}

}  // namespace cartwheel
