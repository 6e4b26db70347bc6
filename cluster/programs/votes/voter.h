// Voter is a peer's side of a vote (docs/internals/votes.md). It stores a home's round, unless it
// has a write that the round has not seen. It answers each request once, so a refusal is final.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/messages/vote_messages.h"
#include "cluster/quorum/replica_service.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class Voter {
 public:
  Voter(NodeContext* context, ReplicaService* service) : context_(context), service_(service) {}

  // Returns whether it has stored the round.
  bool OnRequest(const NodeStep& step, NodeId from, const VoteRequest& request);
  // For a request with a transaction. After a yes it returns the places of the keys, which last
  // until the next request. The caller must then keep the promise.
  std::optional<std::span<const Position>> Promise(const NodeStep& step, NodeId from,
                                                   const VoteRequest& request);
  // Returns the names of its receipts, if this node has stored it now.
  std::string OnHandedRound(const NodeStep& step, NodeId from, const HandedRound& round);

 private:
  struct Base {
    KeyRef key;
    uint64_t hash;
    std::string_view context;
  };
  // A base that this node lacks in part.
  struct Lacked {
    KeyRef key;
    CausalContext context;
  };
  using RequestName = std::pair<uint64_t, uint64_t>;

  // Whether this node has said yes.
  bool Answer(const NodeStep& step, NodeId from, const VoteRequest& request);
  bool ReadBases(const VoteRequest& request);
  Vote Judge(const NodeStep& step, NodeId from, const VoteRequest& request, std::string* denied);
  Vote Compare(const NodeStep& step, NodeId from, const VoteRequest& request, bool has_claimed);
  // Whether a claimed round may stand beside the writes in `own` that it has not seen.
  bool MergesWith(const VoteRequest& request, const KeyRef& key, CausalContext own,
                  const CausalContext& seen) const;
  bool RestoreRenewals(const VoteRequest& request);
  std::string StillLacked();
  void Remember(const RequestName& name);

  NodeContext* context_;
  ReplicaService* service_;
  absl::flat_hash_set<RequestName> judged_;
  std::deque<RequestName> judged_order_;
  // Of the request in hand:
  std::vector<Base> bases_;
  std::vector<Position> places_;
  std::vector<Lacked> lacked_;
  std::string restored_;  // its whole writes, if it has renewals
  uint64_t after_ = 0;
};

}  // namespace cartwheel
