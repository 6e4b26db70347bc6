// Grants is the grantor's side of read leases (docs/internals/leases.md). A grant promises its
// holder that this node's copy counts towards no write that the holder lacks. To keep that promise,
// each answer to a write names the holders, and its coordinator waits for them.
#pragma once

#include <absl/functional/function_ref.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "cluster/api/read_lease.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Grants {
 public:
  // A term ends if its holder does not ask for this long.
  static constexpr int64_t kIdleUs = 1'000'000;

  explicit Grants(NodeContext* context) : context_(context) {}

  // This node was started before, and has forgotten the grants of that run.
  void DoubtEarlierRun(const Now& now) { doubt_until_us_ = now.mono_us + kLongestGrantUs; }
  // A new cluster state ends all terms. The grants run out.
  void OnState(const Now& now);

  void OnRequest(const NodeStep& step, NodeId from, const LeaseRequest& request);
  void OnReturn(NodeId from, const LeaseReturn& message);
  // Ends the holder's term, and refuses it for a while. Returns how long its last grant still runs.
  int64_t Revoke(const Now& now, NodeId holder);

  // The holders that must store a write of these slots before this node's copy counts, encoded as
  // in cluster/messages/lease_messages.h. The view lasts until the next call.
  std::string_view HoldersOf(const Now& now, uint16_t slot) {
    return HoldersOf(now, std::span(&slot, 1), std::identity());
  }
  template <typename Range, typename SlotOf>
  std::string_view HoldersOf(const Now& now, const Range& range, const SlotOf& slot_of) {
    if (!context_->state->HasHadReadLeases()) return {};
    return Name(now, [&](NodeId node) {
      return std::ranges::any_of(
          range, [&](const auto& one) { return context_->Holds(std::invoke(slot_of, one), node); });
    });
  }

 private:
  static constexpr int64_t kLeastBackOffUs = 1'000'000;
  static constexpr int64_t kMostBackOffUs = 64'000'000;

  struct Grant {
    uint64_t term = 0;
    uint64_t epoch = 0;  // in which the term began
    uint64_t run = 0;    // of the holder
    bool of_cache = false;
    uint64_t began_time = 0;    // LeaseResponse::began_time
    int64_t open_until_us = 0;  // the end of the term, unless the holder asks again
    int64_t until_us = 0;       // the end of the last grant
    int64_t barred_until_us = 0;
    int64_t back_off_us = 0;

    bool IsOpen(int64_t now_us) const { return now_us < open_until_us; }
    bool Binds(int64_t now_us) const { return IsOpen(now_us) || now_us < until_us; }
  };

  bool MayGrant(const Now& now, NodeId holder, const LeaseRequest& request) const;
  std::string ProvenBy(std::string_view sums);
  std::string_view Name(const Now& now, absl::FunctionRef<bool(NodeId)> holds_slot);

  NodeContext* context_;
  std::map<NodeId, Grant> grants_;
  int64_t doubt_until_us_ = 0;
  std::string holders_;
};

}  // namespace cartwheel
