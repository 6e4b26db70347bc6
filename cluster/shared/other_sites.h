// OtherSites is all that requests and repairs know of the ring's other sites (cluster/sites/).
// NodeContext has one only while there are any.
#pragma once

#include <cstdint>

#include "base/rope.h"
#include "storage/causal_context.h"

namespace cartwheel {

class OtherSites {
 public:
  // A bit for each site's number.
  using Set = uint8_t;

  // Sends writes that this site has just minted. They have the form of WritesRequest::writes. Those
  // of one slot arrive together.
  virtual void Send(int64_t mono_us, const Rope& writes, uint16_t first_slot) = 0;

  // Whether no writes of that time, or an earlier one, are still on their way.
  virtual bool HasSent(int64_t mono_us) const = 0;

  // The sites with which this node has no link.
  virtual Set Absent() const = 0;
  // Whether this node can never have sent these sites a version with any of the context's actors.
  virtual bool IsUnknownTo(Set sites, const CausalContext& context) const = 0;

 protected:
  ~OtherSites() = default;
};

}  // namespace cartwheel
