#include "storage/memory/evictor.h"

#include <algorithm>

#include "storage/collection/liveness.h"
#include "storage/object_outline.h"
#include "storage/record.h"

namespace cartwheel {
namespace {

constexpr size_t kPoolCandidates = 32;
// In a slot with more records a draw begins at a random hash, and not at the first record.
constexpr size_t kFewRecords = 16;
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

// Each candidate has about the same chance, however the keys are spread over the slots.
Evictor::Candidate Evictor::Draw() {
  const Census& counts = census();
  uint64_t rank = random_.Below(counts.all);
  size_t group = 0;
  while (rank >= counts.groups[group]) rank -= counts.groups[group++];
  auto slot = static_cast<uint16_t>(group * kGroupSlots);
  while (rank >= counts.slots[slot]) rank -= counts.slots[slot++];

  const bool has_others = records_->SizeOf(slot) != counts.slots[slot];
  Position from{slot, 0, 0};
  if (records_->SizeOf(slot) > kFewRecords) {
    from.high = random_.Next();
    // The steps even out the gaps between hashes. Among other records each step costs a load.
    rank %= has_others ? 2 : kFewRecords;
  }
  for (auto cursor = records_->Seek(from, slot);; cursor.Next()) {
    if (!cursor.valid()) cursor = records_->Seek({slot, 0, 0}, slot);
    const HeldRecord& record = cursor.value();
    if (has_others && !MayEvict(record)) continue;
    if (rank-- == 0) return {cursor.position(), record.use(), ScoreOf(cursor.position(), record)};
  }
}

Position Evictor::Choose() {
  if (settings_.policy.order == EvictionOrder::kRandom) return Draw().position;
  while (true) {
    for (uint64_t draws = std::min(uint64_t{settings_.samples}, census().all); draws > 0; --draws) {
      const Candidate drawn = Draw();
      pool_.insert(std::ranges::lower_bound(pool_, drawn.score, {}, &Candidate::score), drawn);
      if (pool_.size() > kPoolCandidates) pool_.erase(pool_.begin());
    }
    while (!pool_.empty()) {
      const Candidate best = pool_.back();
      pool_.pop_back();
      const HeldRecord* const record = records_->Find(best.position);
      if (record != nullptr && MayEvict(*record) && record->use() == best.use) return best.position;
    }
  }
}

}  // namespace cartwheel
