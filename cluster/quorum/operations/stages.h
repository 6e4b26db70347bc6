// The stages of operations and of forwarded programs, and the legal changes between them
// (docs/internals/requests.md). The two SetStage functions check each change against these tables.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>

namespace cartwheel {

enum class OperationType : uint8_t {
  kRead,
  kPut,
  kDelete,
  kRound,  // programs that run here
};

enum class Stage : uint8_t {
  kFree,
  kCollecting,   // a round that waits until the one before it has run
  kFetching,     // a round whose keys are on the disk
  kReading,      // ReadQuorum asks R replicas
  kWritingBack,  // a read that waits until most replicas have what it shows
  kWarming,      // an operation that needs memory for a large value
  kSliced,       // a round whose program runs in slices, or a write that waits for a round
  kMinting,      // Minting asks one replica for a version
  kVoting,       // a round that has run, and holds its keys until a peer has stored its writes
  kPaused,       // a round that runs again in a moment
  kStoring,      // Storing waits for W copies
  kAnswering,    // a round without writes, which waits for the writes of earlier rounds
};

enum class ProgramStage : uint8_t {
  kFree,
  kNew,     // only within the step that makes it
  kParked,  // this node's program, which waits in its lane
  kHeld,    // a peer's program, which waits for a hand-over, a link to the home, or an earlier one
  kSent,    // another node has it, and it may have run
  kHere,    // this node's program, which this node's Home has
};

// For each stage, the stages that may follow it.
template <typename S>
class StageChanges {
 public:
  struct Row {
    S from;
    std::initializer_list<S> to;
  };

  constexpr StageChanges(std::initializer_list<Row> rows) {
    for (const Row& row : rows) {
      for (const S to : row.to) next_[static_cast<size_t>(row.from)] |= BitOf(to);
    }
  }
  constexpr bool Allows(S from, S to) const {
    return (next_[static_cast<size_t>(from)] & BitOf(to)) != 0;
  }

 private:
  static constexpr uint32_t BitOf(S stage) { return uint32_t{1} << static_cast<size_t>(stage); }

  std::array<uint32_t, 16> next_ = {};
};

// By OperationType. A stage follows itself if it begins again, as after a change of the placement.
inline constexpr auto kOperationChanges = [] {
  using enum Stage;
  const StageChanges<Stage> read = {
      {kFree, {kReading}},
      {kReading, {kReading, kWarming, kWritingBack, kFree}},
      {kWarming, {kReading, kFree}},
      {kWritingBack, {kReading, kFree}},
  };
  const StageChanges<Stage> put = {
      {kFree, {kMinting, kFree}},  // full disks refuse it before its first stage
      {kMinting, {kMinting, kWarming, kSliced, kStoring, kFree}},
      {kWarming, {kMinting, kFree}},
      {kSliced, {kMinting, kFree}},
      {kStoring, {kMinting, kFree}},  // its second version
  };
  const StageChanges<Stage> deletion = {
      {kFree, {kReading, kMinting}},  // it may have read in a batch
      {kReading, {kReading, kWarming, kMinting, kFree}},
      {kWarming, {kReading, kFree}},
      {kMinting, {kMinting, kSliced, kStoring, kFree}},
      {kSliced, {kMinting, kFree}},
      {kStoring, {kFree}},
  };
  const StageChanges<Stage> round = {
      {kFree, {kCollecting}},
      {kCollecting, {kReading, kFree}},
      {kReading,
       {kReading, kFetching, kWarming, kSliced, kVoting, kPaused, kStoring, kAnswering, kFree}},
      {kFetching, {kReading, kFree}},
      {kWarming, {kReading, kFetching, kSliced, kVoting, kPaused, kStoring, kAnswering, kFree}},
      {kVoting, {kPaused, kStoring, kAnswering, kFree}},
      {kPaused, {kReading, kFree}},
      {kSliced, {kSliced, kReading, kFree}},
      {kStoring, {kFree}},
      {kAnswering, {kFree}},
  };
  return std::array{read, put, deletion, round};
}();

inline constexpr auto kProgramChanges = [] {
  using enum ProgramStage;
  return StageChanges<ProgramStage>{
      {kFree, {kNew}},
      {kNew, {kParked, kHeld, kSent, kHere, kFree}},
      {kParked, {kParked, kSent, kHere, kFree}},
      {kHeld, {kSent, kFree}},  // if this node is the home, a round takes it over
      {kSent, {kParked, kFree}},
      {kHere, {kParked, kFree}},
  };
}();

constexpr bool MayChange(OperationType type, Stage from, Stage to) {
  return kOperationChanges[static_cast<size_t>(type)].Allows(from, to);
}
constexpr bool MayChange(ProgramStage from, ProgramStage to) {
  return kProgramChanges.Allows(from, to);
}

}  // namespace cartwheel
