// Rules that a simulation breaks on purpose (Mutant), to see the checker fail.
#include <algorithm>
#include <string>
#include <utility>

#include "base/coding.h"
#include "base/hash.h"
#include "cluster/messages/messages.h"
#include "storage/record.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {
namespace {

std::string WithoutSibling(const Position& position, std::string image, bool keep_newest_only) {
  const auto record = ParseRecord(image);
  auto object = DecodeObject(record->object);
  if (object->siblings.size() < 2) return image;
  object->siblings.resize(keep_newest_only ? 1 : object->siblings.size() - 1);
  return EncodeRecord(position, record->db, record->key, *object, record->mark);
}

// Makes a version's time up to four seconds later. One version of a key always gets the same time,
// on every node.
std::string WithTimesOfItsOwn(const Position& position, std::string image) {
  constexpr uint64_t kIsChanged = 1 << 15;  // of the hybrid time's logical part
  const auto record = ParseRecord(image);
  auto object = DecodeObject(record->object);
  for (Sibling& sibling : object->siblings) {
    if ((sibling.time & kIsChanged) != 0) continue;
    sibling.time += Hash64(record->key, sibling.operation) % 4096 << 16 | kIsChanged;
  }
  std::sort(object->siblings.begin(), object->siblings.end(),
            [](const Sibling& a, const Sibling& b) { return a.NewerThan(b); });
  return EncodeRecord(position, record->db, record->key, *object, record->mark);
}

std::string_view FirstOf(std::string_view writes) {
  Reader in(writes);
  in.Varint();
  in.Bytes();
  in.Raw(in.Fixed32());
  if (in.ok()) writes.remove_suffix(in.rest().size());
  return writes;
}

}  // namespace

void World::BreakEngine(int node) {
  SimEngine& engine = at(node).engine;
  switch (options_.mutant) {
    case Mutant::kTimesApart:
      engine.set_put_observer([=, this](const Position& position, std::string_view image) {
        observer_->OnPut(node, position, WithTimesOfItsOwn(position, std::string(image)));
      });
      engine.set_put_mutation(WithTimesOfItsOwn);
      return;
    case Mutant::kNewestSiblingWins:
      engine.set_put_mutation([](const Position& position, std::string image) {
        return WithoutSibling(position, std::move(image), true);
      });
      return;
    case Mutant::kSiblingLost:
      engine.set_put_mutation([this](const Position& position, std::string image) {
        if (!random_.Chance(1, 20)) return image;
        return WithoutSibling(position, std::move(image), false);
      });
      return;
    default: return;
  }
}

std::string World::Spoilt(std::span<const std::string_view> fields) {
  std::string frame;
  ConfirmResponse confirmed;
  WritesRequest writes;
  if (options_.mutant == Mutant::kNotConfirmed && FrameType(fields) == ConfirmResponse::kType &&
      Decode(fields, &confirmed)) {
    confirmed.objects = {};
    Encode(confirmed, &frame);
  }
  if (options_.mutant == Mutant::kHalfABatch && FrameType(fields) == WritesRequest::kType &&
      Decode(fields, &writes) && random_.Chance(1, 2)) {
    writes.writes = FirstOf(writes.writes);
    Encode(writes, &frame);
  }
  const bool spoils_votes =
      options_.mutant == Mutant::kNotConfirmed || options_.mutant == Mutant::kHalfABatch;
  if (VoteRequest vote;
      spoils_votes && FrameType(fields) == VoteRequest::kType && Decode(fields, &vote)) {
    if (options_.mutant == Mutant::kNotConfirmed) vote.bases = {};
    if (options_.mutant == Mutant::kHalfABatch && random_.Chance(1, 2))
      vote.writes = FirstOf(vote.writes);
    Encode(vote, &frame);
  }
  if (MergeResponse merged; options_.mutant == Mutant::kNothingReported &&
                            FrameType(fields) == MergeResponse::kType && Decode(fields, &merged)) {
    merged.report = {};
    Encode(merged, &frame);
  }
  if (MissesResponse misses; options_.mutant == Mutant::kMissesUntold &&
                             FrameType(fields) == MissesResponse::kType &&
                             Decode(fields, &misses)) {
    misses.notes = {};
    Encode(misses, &frame);
  }
  if (ScanResponse page; options_.mutant == Mutant::kNothingRefilled &&
                         FrameType(fields) == ScanResponse::kType && Decode(fields, &page)) {
    page.entries.clear();
    Encode(page, &frame);
  }
  return frame;
}

bool World::IsIgnored(std::span<const std::string_view> fields) const {
  const bool mutant = options_.mutant == Mutant::kNothingRepaired;
  switch (FrameType(fields)) {
    case TreeRequest::kType: return mutant || !options_.anti_entropy;
    case CompareRequest::kType: return mutant;
    case TicketWake::kType:
    case TicketsResponse::kType: return options_.mutant == Mutant::kNobodyWoken;
    case MergeRequest::kType: {
      // A write waits for its answer, a repair does not.
      MergeRequest merge;
      return mutant && Decode(fields, &merge) && merge.request == 0;
    }
    default: return false;
  }
}

}  // namespace cartwheel::sim
