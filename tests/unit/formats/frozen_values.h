// The values behind the samples. They are as frozen as the bytes: add values, but change none. They
// use no fixture of another test, because such a fixture may change.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/ring/cluster_state.h"
#include "commands/program_call.h"
#include "storage/object.h"

namespace cartwheel::frozen {

inline constexpr NodeId kNodeA = 0x1a2a3a4a5a6a7a8a;
inline constexpr NodeId kNodeB = 0x2b3b4b5b6b7b8b9b;
inline constexpr NodeId kNodeC = 0xfcecdcccbcac9c8c;
inline constexpr NodeId kNodeGone = 0x4d5d6d7d8d9dadbd;

inline constexpr int64_t kWallMs = 1'700'000'000'123;
inline constexpr int64_t kFarMs = 32'503'680'000'000;
inline constexpr uint64_t kTime = uint64_t{kWallMs} << 16;

inline constexpr Actor kActorA = {kNodeA, kTime - 3000};
inline constexpr Actor kActorB = {kNodeB, kTime - 2000};
inline constexpr Actor kActorC = {kNodeC, kTime - 1000};

// A value under that dot. Its time and its operation follow from the dot.
Sibling ValueAt(const Dot& dot, std::string_view bytes);
// An object with one version, which actor A wrote.
Object StringOf(std::string_view bytes);
// It has a vector and a cloud, and an actor that is only in the cloud.
CausalContext ContextWithGaps();

// The place of a key in a ring with the default settings.
Position PlaceOf(uint32_t db, std::string_view key);
std::string RecordOf(uint32_t db, std::string_view key, const Object& object, uint64_t mark = 0);

using CommandWords = std::vector<std::string_view>;
ProgramCall::Command CommandIn(uint32_t db, const CommandWords& words);

// The key "k" at a home, which runs commands on it.
struct Copy {
  Actor home = kActorA;
  Object object = {};
  Object delta = {};  // of the last command that changed elements

  // Returns the reply.
  std::string Run(const CommandWords& words);
};
// The copy after these commands. None may fail.
Copy After(const std::vector<CommandWords>& commands, Copy copy = {});
// A hash that takes more than one block.
Copy LargeHash();
// A stream with a deleted entry, a group, consumers and pending entries.
Copy BusyStream();

ContextKey Secret();
// Rings of level 4. The settled one has nodes A, B and C. The other one gains C, and loses B.
ClusterState SettledRing();
ClusterState RingInMotion(MotionPhase phase);
std::string BytesOf(const ClusterState& state);

// The parts of a node's control image.
struct Durable {
  uint8_t level = 4;
  bool may_have_lost = false;
  std::string state = {};     // encoded; empty: no ring
  std::string accepted = {};  // the encoded state that the node has accepted for the next epoch
  bool joins = false;
  bool departs = false;
};
// Spells the image by its grammar, without the node's encoder.
std::string ImageOf(const Durable& durable);

}  // namespace cartwheel::frozen
