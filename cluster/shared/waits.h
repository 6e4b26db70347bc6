// Waits: the one way in which a step waits for its records. The step says what it needs. If that is
// not in memory, Waits asks the driver for it (MemoryWanted), and the node serves others meanwhile.
// The step runs again from its start at the input MemoryReady. See docs/internals/storage.md.
//
// An operation of this node waits in its own stage. A peer's message is *parked* here, as if its
// link had delayed it. Parked messages stand in *lines*, so that those of one key keep their order.
// Only a wait for a large value stands in no line, because it may take seconds.
//
// A plain write is also parked while a vote delays one of its keys (key_holds.h).
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"
#include "cluster/api/status_counters.h"
#include "cluster/replica/replica.h"
#include "cluster/ring/node_options.h"
#include "cluster/shared/key_holds.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

// What a step needs in memory.
struct Needs {
  std::span<const Position> places = {};
  Reach reach = Reach::kOutline;
  // Runs of records. They count as cold whenever any record may be.
  std::span<const Stretch> stretches = {};
  // If not 0, the step has seen the heads, and loads a value of this size from the places.
  size_t value_bytes = 0;
  bool copies = false;  // it also makes a value of that size

  // A message stands in the lines of its places, and in these.
  bool in_slot_lines = false;
  bool in_sender_line = false;
};

class Waits {
 public:
  Waits(const NodeOptions* options, const Replica* replica, const KeyHolds* holds,
        StatusCounters* counters)
      : options_(options), replica_(replica), holds_(holds), counters_(counters) {}

  bool IsLarge(size_t value_bytes) const { return value_bytes > options_->large_value_bytes; }
  // Whether a message about the record would be parked.
  bool WouldPark(const Position& place) const {
    return (!last_in_line_.empty() && last_in_line_.contains(place)) ||
           replica_->IsCold(place, Reach::kOutline);
  }

  // For an operation. If it returns false, the input MemoryReady will name `id`.
  [[nodiscard]] bool Ready(const NodeStep& step, uint64_t id, const Needs& needs) {
    return !MayWait(needs) || !Ask(step, id, needs);
  }
  // For a message. If it returns false, the message is parked. The handler must have changed
  // nothing so far.
  template <typename Message>
  [[nodiscard]] bool Ready(const NodeStep& step, NodeId from, const Message& message,
                           const Needs& needs) {
    const Waited enough = needs.value_bytes != 0 ? Waited::kForValue : Waited::kForDisk;
    if (step.waited >= enough || (!MayWait(needs) && last_in_line_.empty())) return true;
    Parked* const parked = Park(step, from, needs);
    if (parked != nullptr) KeepMessage(step, message, parked);
    return parked == nullptr;
  }
  // The same for a plain write of these places.
  template <typename Message>
  [[nodiscard]] bool MayWrite(const NodeStep& step, NodeId from, const Message& message,
                              std::span<const Position> places) {
    const auto delayed =
        std::ranges::find_if(places, [this](const Position& one) { return holds_->Delays(one); });
    if (delayed != places.end()) KeepMessage(step, message, ParkForVote(step, from, *delayed));
    return delayed == places.end();
  }

  // The message arrives at the end of this step, as if that node had sent it.
  template <typename Message>
  void Post(NodeId from, const Message& message) {
    std::string frame;
    Encode(message, &frame);
    Parked& parked = freed_.emplace_back();
    parked.from = from;
    parked.waited = Waited::kForVote;
    parked.is_for_vote = true;
    KeepEncoded(frame, &parked);
  }
  bool HasPosted() const { return !freed_.empty(); }

  void OnMemoryReady(uint64_t id);
  // Calls run(step, from) for each parked message that may go on.
  template <typename Run>
  void Resume(const NodeStep& step, const Run& run) {
    while (const std::optional<Parked> parked = TakeNext()) {
      const FrameFields fields(parked->fields.begin(), parked->fields.end());
      run(NodeStep{step.now, step.effects, parked->source, fields, parked->waited}, parked->from);
    }
  }
  bool HasParked() const { return !last_in_line_.empty(); }
  // Whether Resume has something to do.
  bool HasWork() const { return !ready_.empty() || IsCrowded() || MayBeFreed() || HasPosted(); }

  // Past these bounds, the oldest messages run without their records. The loop then waits for the
  // disk, and so takes no new messages.
  static constexpr size_t kMostParked = 8192;
  // More messages that wait for large values are dropped, as a link may do.
  static constexpr size_t kMostForValues = 1024;

 private:
  struct Parked {
    NodeId from = 0;
    Waited waited = Waited::kForDisk;
    absl::InlinedVector<Bytes, 4> fields;
    Bytes source;
    size_t bytes = 0;
    std::vector<Position> lines;
    bool is_fetched = false;
    bool is_for_vote = false;
    size_t ahead = 0;              // the messages just before it in its lines
    std::vector<uint64_t> behind;  // and those just behind it
  };

  bool MayWait(const Needs& needs) const {
    return needs.value_bytes != 0 ? IsLarge(needs.value_bytes) : replica_->MayBeCold();
  }
  bool IsCrowded() const {
    return for_disk_.size() > kMostParked || bytes_ > options_->budgets.ParkedMessages();
  }
  // Asks the driver for the missing records. Returns false if none is missing.
  bool Ask(const NodeStep& step, uint64_t id, const Needs& needs);
  // Returns nullptr if the message need not wait.
  Parked* Park(const NodeStep& step, NodeId from, const Needs& needs);
  Parked* ParkForVote(const NodeStep& step, NodeId from, const Position& place);
  bool MayBeFreed() const { return !for_votes_.empty() && holds_->releases() != seen_releases_; }
  std::optional<Parked> TakeFreed();
  template <typename Message>
  void KeepMessage(const NodeStep& step, const Message& message, Parked* parked) {
    if (!step.fields.empty()) return Keep(step.fields, step.source, parked);
    std::string frame;
    Encode(message, &frame);
    KeepEncoded(frame, parked);
  }
  void Keep(Fields fields, const Bytes& source, Parked* parked);
  void KeepEncoded(std::string_view frame, Parked* parked);
  std::optional<Parked> TakeNext();

  const NodeOptions* options_;
  const Replica* replica_;
  const KeyHolds* holds_;
  StatusCounters* counters_;
  uint64_t last_id_ = uint64_t{1} << 63;  // above the ids of operations
  std::map<uint64_t, Parked> for_disk_;
  std::map<uint64_t, Parked> for_values_;
  std::deque<Parked> for_votes_;  // its only line is the place that it waits for
  std::deque<Parked> freed_;
  uint64_t seen_releases_ = 0;
  size_t bytes_ = 0;  // of for_disk_
  size_t vote_bytes_ = 0;
  std::map<Position, uint64_t> last_in_line_;
  std::deque<uint64_t> ready_;
  Parked dropped_;
};

}  // namespace cartwheel
