// The copies of a strict database in the sites that only follow. They have the writes that waited
// for DYN.QUORUM SITES. A home site that may have lost data must not make them equal to its own.
#pragma once

#include <absl/functional/function_ref.h>

#include <optional>

#include "cluster/messages/strict_messages.h"
#include "cluster/strict/shared/group.h"

namespace cartwheel::strict {

struct FarDoubt {
  const Site* site = nullptr;
  bool is_ahead = false;  // otherwise too few of its replicas have answered
};

// Returns another site that may have a later copy than `own`. It passes over those without a vote.
// `answer_of` returns what a replica has said lately.
std::optional<FarDoubt> DoubtOfOtherSites(
    const Group& group, const Serial& own,
    absl::FunctionRef<std::optional<SerialResponse>(NodeId)> answer_of);

// Tells the operator why the database has no home, and the ways out.
void LogFarDoubt(const NodeStep& step, const Group& group, const FarDoubt& doubt);

}  // namespace cartwheel::strict
