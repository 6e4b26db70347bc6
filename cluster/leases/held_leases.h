// HeldLeases is the holder's side of read leases (docs/internals/leases.md). It says whether this
// node may answer a read from its own copy. While clients read, it asks for leases and proofs.
//
// A lease covers only the writes that its grantor stores during the term. So a copy must also be
// *proven*: known to include what the grantor had before.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "cluster/shared/node_context.h"

namespace cartwheel {

class HeldLeases {
 public:
  explicit HeldLeases(NodeContext* context) : context_(context) {}

  // Whether this node's copies in the slot include all acknowledged writes. `now` must have been
  // taken after the read arrived. Not for a cache.
  bool Covers(const Now& now, uint16_t slot);
  // The same in a cache, for the copy with this hash. `time_of` returns its hybrid time.
  bool CoversCopy(const Now& now, uint16_t slot, uint64_t hash,
                  absl::FunctionRef<uint64_t()> time_of);
  // In a cache: the peer had this version when it answered a read that began at `asked_us`.
  void Confirm(NodeId peer, uint64_t hash, int64_t asked_us);

  void OnResponse(const NodeStep& step, NodeId from, const LeaseResponse& response);
  // The cluster state has changed, or this node has lost data.
  void Forget(const Now& now);
  // This node is about to stop. It returns its leases, and asks for no more.
  void GiveBack(const NodeStep& step);

  // `has_all_of` says whether a comparison has brought all that a peer had at that time.
  using HasAllOf = absl::FunctionRef<bool(NodeId peer, int64_t at_us)>;
  void Tick(const NodeStep& step, HasAllOf has_all_of);
  int64_t NextDeadline() const { return renew_us_; }

 private:
  static constexpr int64_t kRenewalsInLease = 3;
  // A lease is renewed for this long after its last use.
  static constexpr int64_t kKeptUs = 5'000'000;
  static constexpr size_t kConfirmedCopies = 1 << 16;

  struct Lease {
    uint64_t term = 0;
    int64_t since_us = 0;  // when this node heard of the term
    int64_t asked_us = 0;  // when it sent the latest request that was granted
    int64_t until_us = 0;
    int64_t used_us = 0;
    std::vector<bool> is_proven;    // by partition
    std::deque<uint32_t> unproven;  // the partitions that both nodes have, and some proven ones
    // In a cache.
    uint64_t began_time = 0;  // LeaseResponse::began_time
    uint64_t salt = 0;        // of this term's entries in `confirmed_`
  };

  template <typename Proves>
  bool HasGrantors(const Now& now, uint16_t slot, const Proves& proves);
  void Want(const Now& now, uint16_t slot);
  void BeginTerm(const Now& now, NodeId grantor, const LeaseResponse& response, Lease* lease);
  void Renew(const NodeStep& step, NodeId grantor, Lease* lease);
  uint64_t& PlaceOf(uint64_t entry) { return confirmed_[entry % kConfirmedCopies]; }

  NodeContext* context_;
  std::map<NodeId, Lease> leases_;
  int64_t forgotten_us_ = 0;  // answers to the requests until then do not count
  int64_t renew_us_ = INT64_MAX;
  bool has_given_back_ = false;
  std::vector<uint64_t> confirmed_;  // VersionHash ^ salt. A new entry may displace another.
};

}  // namespace cartwheel
