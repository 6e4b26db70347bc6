// FaultKind: the faults that can strike a simulated ring, and the actions of its operators.
// FaultHits counts how often each kind happened.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace cartwheel::sim {

enum class FaultKind : uint8_t {
  kDelay,
  kLoss,
  kDuplicate,
  kReorder,
  kOneWayCut,
  kTwoWayCut,
  kBridgeCut,
  kClog,
  kHalfOpen,
  kPause,
  kSlowNode,
  kClockJump,
  kClockDrift,
  kCrash,
  kRestart,
  kCommitCrash,
  kTailLoss,
  kFlippedRecord,
  kDiskFull,
  kWipedData,
  kBlackout,
  kOutage,
  kRestoredCopy,
  kSilentLink,
  kNewAddress,
  kAllNewAddresses,
  kSwappedAddresses,
  // The ring's operators.
  kJoin,
  kLeave,
  kRemove,
  kReplace,
};
inline constexpr size_t kFaultKinds = 31;

inline constexpr std::array<std::string_view, kFaultKinds> kFaultNames = {"delay",
                                                                          "loss",
                                                                          "duplicate",
                                                                          "reorder",
                                                                          "one-way-cut",
                                                                          "two-way-cut",
                                                                          "bridge-cut",
                                                                          "clog",
                                                                          "half-open",
                                                                          "pause",
                                                                          "slow-node",
                                                                          "clock-jump",
                                                                          "clock-drift",
                                                                          "crash",
                                                                          "restart",
                                                                          "commit-crash",
                                                                          "tail-loss",
                                                                          "flipped-record",
                                                                          "disk-full",
                                                                          "wiped-data",
                                                                          "blackout",
                                                                          "outage",
                                                                          "restored-copy",
                                                                          "silent-link",
                                                                          "new-address",
                                                                          "all-new-addresses",
                                                                          "swapped-addresses",
                                                                          "join",
                                                                          "leave",
                                                                          "remove",
                                                                          "replace"};

inline std::string_view Name(FaultKind kind) { return kFaultNames[static_cast<size_t>(kind)]; }

inline std::optional<FaultKind> ParseFaultKind(std::string_view name) {
  for (size_t i = 0; i < kFaultKinds; ++i) {
    if (kFaultNames[i] == name) return static_cast<FaultKind>(i);
  }
  return std::nullopt;
}

// A set of kinds.
class FaultSet {
 public:
  static FaultSet All() {
    FaultSet set;
    set.bits_ = (uint64_t{1} << kFaultKinds) - 1;
    return set;
  }
  void Add(FaultKind kind) { bits_ |= BitOf(kind); }
  void Remove(FaultKind kind) { bits_ &= ~BitOf(kind); }
  bool Has(FaultKind kind) const { return (bits_ & BitOf(kind)) != 0; }
  bool empty() const { return bits_ == 0; }

 private:
  static uint64_t BitOf(FaultKind kind) { return uint64_t{1} << static_cast<uint32_t>(kind); }

  uint64_t bits_ = 0;
};

// Whether no fault of the set can give a slot two homes. All nodes then agree which nodes are down.
inline bool HomesAgree(FaultSet faults) {
  for (const FaultKind harmless :
       {FaultKind::kDuplicate, FaultKind::kReorder, FaultKind::kCrash, FaultKind::kRestart,
        FaultKind::kJoin, FaultKind::kLeave, FaultKind::kRemove, FaultKind::kReplace}) {
    faults.Remove(harmless);
  }
  return faults.empty();
}

class FaultHits {
 public:
  void Count(FaultKind kind) { ++hits_[static_cast<size_t>(kind)]; }
  uint64_t Of(FaultKind kind) const { return hits_[static_cast<size_t>(kind)]; }
  void Add(const FaultHits& other) {
    for (size_t i = 0; i < kFaultKinds; ++i) hits_[i] += other.hits_[i];
  }

 private:
  std::array<uint64_t, kFaultKinds> hits_{};
};

}  // namespace cartwheel::sim
