// CoveringSet asks replicas until R of each partition have given their matches. If one is silent,
// refuses or builds its index, it asks another as well. It serves one epoch of the ring.
#pragma once

#include <absl/container/inlined_vector.h>

#include <memory>
#include <span>
#include <vector>

#include "cluster/search/exchange.h"

namespace cartwheel::searching {

class CoveringSet {
 public:
  // The worst of all partitions. The order is from good to bad.
  enum class State : uint8_t { kCovered, kWorks, kBuilds, kLacks, kPastMemory, kTooLarge };
  struct Sums {
    uint64_t matches = 0;  // by the replica with the most, in each partition
    bool is_disputed = false;
    IndexFigures figures;
  };

  // For a strict question, only `home` is asked.
  CoveringSet(NodeContext* context, Exchange* exchange, Question question, uint8_t r, NodeId home);

  State Advance();
  // Why it lacks replicas.
  const NoQuorum& lack() const { return lack_; }
  // Whether it has counted a replica that is behind.
  bool is_sloppy() const { return is_sloppy_; }
  const std::vector<std::shared_ptr<Asking>>& askings() const { return askings_; }
  // How many replicas have answered for the key's partition.
  size_t CountAnswers(std::string_view key) const;
  Sums Sum() const;

 private:
  using Asked = absl::InlinedVector<const Asking*, 3>;

  const Ring& ring() const { return context_->RingOf(site_); }
  std::span<const NodeId> ReplicasOf(uint32_t partition) const;
  void AskMore();
  State Judge(const Asked& asked, size_t replicas);

  NodeContext* const context_;
  Exchange* const exchange_;
  Question question_;
  const NodeId home_;
  const uint8_t site_;
  const size_t r_;
  const bool asks_all_;
  uint32_t first_ = 0;        // partition
  std::vector<Asked> asked_;  // for each partition from there on
  std::vector<std::shared_ptr<Asking>> askings_;
  State state_ = State::kLacks;
  NoQuorum lack_;
  bool is_sloppy_ = false;
};

}  // namespace cartwheel::searching
