// ReadOrderWatch checks one rule in every run. At a node that is no replica, overlapping reads of
// one key with one R end in their order, and the later one shows all that the earlier one has seen.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cluster/node/node.h"

namespace cartwheel::sim {

// It watches one life of one node.
class ReadOrderWatch {
 public:
  // The node is about to take this operation.
  void Begin(const Node& node, const ClientOp& op);
  // Says how the answer breaks the rule. A cache merges no versions, so only its order counts.
  std::optional<std::string> Judge(uint64_t id, const Answer& answer, bool is_cache);

 private:
  struct Read {
    uint64_t id = 0;
    Position position;
    uint8_t r = 0;
    std::vector<CausalContext> seen = {};  // by the earlier reads
  };

  std::vector<Read> open_;  // oldest first
};

}  // namespace cartwheel::sim
