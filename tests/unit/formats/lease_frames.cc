// The frames of read leases, for format_messages_test.cc.
#include <string>

#include "cluster/messages/messages.h"
#include "tests/unit/formats/frames.h"
#include "tests/unit/formats/frozen_values.h"

namespace cartwheel::frozen {

void CheckLeases(Frames* frames) {
  constexpr uint64_t kId = 0x1001;
  constexpr uint64_t kOfState = 0x1002;
  constexpr uint64_t kOfRing = 0x1003;
  constexpr uint64_t kTerm = 0xf1e2d3c4b5a69788;
  constexpr Stamp kSent = {0x1006, 0x1007};
  std::string holders;
  AddHolder(2, kNodeA, &holders);
  frames->Check("LeaseRequest", LeaseRequest{kOfState, kSent, true, "sums"});
  frames->Check("LeaseResponse", LeaseResponse{kSent, kTerm, 9, "proven"});
  frames->Check("LeaseReturn", LeaseReturn{kOfState, kTerm});
  frames->Check("RevokeRequest", RevokeRequest{kId, kOfState, kNodeA});
  frames->Check("RevokeResponse", RevokeResponse{kId, kNodeA, 110'000});
  frames->Check("UsesNotice", UsesNotice{kOfState, "eighteen bytes ..."});
  frames->Check("SameResponse.others", SameResponse{kId, kOfRing, "same", "versions"});
  frames->Check("MintsRequest.spreads", MintsRequest{1, kOfState, true, 9, kSent, "a", true, true});
  frames->Check("MintsResponse.holders", MintsResponse{1, kOfRing, "heads", true, holders});
  frames->Check("MintResponse.holders",
                MintResponse{.object = "a", .error = "", .holders = holders});
  frames->Check("MergeResponse.holders", MergeResponse{.stored = true, .holders = holders});
  WritesRequest writes;
  writes.answer_to = kNodeA;
  frames->Check("WritesRequest.answer_to", writes);
}

}  // namespace cartwheel::frozen
