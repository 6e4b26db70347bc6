#include "cluster/shared/waits.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/sort.h"
#include "protocol/request_parser.h"

namespace cartwheel {
namespace {

// The lines of slots and of senders have positions that no record has.
std::vector<Position> LinesOf(NodeId from, const Needs& needs) {
  std::vector<Position> lines(needs.places.begin(), needs.places.end());
  if (needs.in_slot_lines) {
    for (const Position& place : needs.places) lines.push_back({kEngineSlots, 0, place.slot});
  }
  if (needs.in_sender_line) lines.push_back({kEngineSlots, 1, from});
  Sort(&lines);
  lines.erase(std::unique(lines.begin(), lines.end()), lines.end());
  return lines;
}

}  // namespace

bool Waits::Ask(const NodeStep& step, uint64_t id, const Needs& needs) {
  MemoryWanted wanted{.id = id};
  if (needs.value_bytes != 0) {
    if (!IsLarge(needs.value_bytes)) return false;
    wanted.large.assign(needs.places.begin(), needs.places.end());
    wanted.bytes = needs.copies ? needs.value_bytes : 0;
  } else {
    if (!replica_->MayBeCold()) return false;
    wanted.cold.assign(needs.stretches.begin(), needs.stretches.end());
    for (const Position& place : needs.places) {
      if (replica_->IsCold(place, needs.reach)) {
        wanted.cold.push_back(Stretch::Of(place, needs.reach));
      }
    }
    if (wanted.cold.empty()) return false;
    ++counters_->cold_waits;
  }
  step.effects->memory_wanted.push_back(std::move(wanted));
  return true;
}

Waits::Parked* Waits::Park(const NodeStep& step, NodeId from, const Needs& needs) {
  const uint64_t id = last_id_ + 1;
  if (needs.value_bytes != 0) {
    if (IsLarge(needs.value_bytes) && for_values_.size() >= kMostForValues) return &dropped_;
    if (!Ask(step, id, needs)) return nullptr;
    Parked& parked = for_values_[++last_id_];
    parked.from = from;
    parked.waited = Waited::kForValue;
    return &parked;
  }
  const bool is_cold = Ask(step, id, needs);
  if (!is_cold && last_in_line_.empty()) return nullptr;
  std::vector<Position> lines = LinesOf(from, needs);
  const auto is_taken = [this](const Position& line) { return last_in_line_.contains(line); };
  if (!is_cold && std::ranges::none_of(lines, is_taken)) return nullptr;
  Parked& parked = for_disk_[++last_id_];
  for (const Position& line : lines) {
    const uint64_t before = std::exchange(last_in_line_[line], id);
    if (before == 0) continue;
    for_disk_.at(before).behind.push_back(id);
    ++parked.ahead;
  }
  parked.from = from;
  parked.lines = std::move(lines);
  parked.is_fetched = !is_cold;
  return &parked;
}

// Past the bounds the message is dropped, as a link may do.
Waits::Parked* Waits::ParkForVote(const NodeStep& step, NodeId from, const Position& place) {
  if (for_votes_.size() >= kMostParked || vote_bytes_ > options_->budgets.ParkedMessages())
    return &dropped_;
  Parked& parked = for_votes_.emplace_back();
  parked.from = from;
  parked.waited = std::max(step.waited, Waited::kForVote);
  parked.is_for_vote = true;
  parked.lines = {place};
  return &parked;
}

void Waits::Keep(Fields fields, const Bytes& source, Parked* parked) {
  if (parked == &dropped_) return;
  parked->source = source;
  for (const std::string_view field : fields) {
    parked->fields.push_back(source.Keep(field));
    if (parked->waited != Waited::kForValue) parked->bytes += field.size();
  }
  (parked->is_for_vote ? vote_bytes_ : bytes_) += parked->bytes;
}

std::optional<Waits::Parked> Waits::TakeFreed() {
  if (MayBeFreed()) {
    seen_releases_ = holds_->releases();
    for (Parked& parked : std::exchange(for_votes_, {}))
      (holds_->Delays(parked.lines[0]) ? for_votes_ : freed_).push_back(std::move(parked));
  }
  if (freed_.empty()) return std::nullopt;
  Parked parked = std::move(freed_.front());
  freed_.pop_front();
  vote_bytes_ -= parked.bytes;
  return parked;
}

void Waits::KeepEncoded(std::string_view frame, Parked* parked) {
  RequestParser parser({.max_bulk_bytes = frame.size(), .max_command_bytes = frame.size()});
  RequestParser::Outcome outcome = RequestParser::Outcome::kNeedMore;
  while (!frame.empty()) {
    const std::span<char> room = parser.Prepare();
    const size_t bytes = frame.copy(room.data(), room.size());
    parser.Commit(bytes);
    frame.remove_prefix(bytes);
    outcome = parser.Next();
  }
  CHECK(outcome == RequestParser::Outcome::kCommand);
  Keep(parser.arguments(), {}, parked);
}

void Waits::OnMemoryReady(uint64_t id) {
  if (for_values_.contains(id)) return ready_.push_back(id);
  const auto found = for_disk_.find(id);
  if (found == for_disk_.end()) return;
  found->second.is_fetched = true;
  if (found->second.ahead == 0) ready_.push_back(id);
}

std::optional<Waits::Parked> Waits::TakeNext() {
  if (ready_.empty() && !IsCrowded()) return TakeFreed();
  // The oldest message is the first in all its lines.
  const uint64_t id = ready_.empty() ? for_disk_.begin()->first : ready_.front();
  if (!ready_.empty()) ready_.pop_front();
  if (auto node = for_values_.extract(id)) return std::move(node.mapped());
  auto node = for_disk_.extract(id);
  CHECK(!node.empty() && node.mapped().ahead == 0);
  Parked& parked = node.mapped();
  bytes_ -= parked.bytes;
  for (const Position& line : parked.lines) {
    const auto last = last_in_line_.find(line);
    if (last->second == id) last_in_line_.erase(last);
  }
  for (const uint64_t follower : parked.behind) {
    Parked& next = for_disk_.at(follower);
    if (--next.ahead == 0 && next.is_fetched) ready_.push_back(follower);
  }
  return std::move(parked);
}

}  // namespace cartwheel
