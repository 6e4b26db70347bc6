// RunSender gives clients' operations to a node as the commands of runs, as the server does
// (cluster/api/run.h). It turns each reply back into the answer of its operation. So neither the
// clients nor the checkers know which way an operation took.
//
// A read's reply is made from the node's own copy, and has too little for the checkers. So the
// reply must fit that copy, and the whole copy becomes the answer.
//
// The operations are those of different clients, so each run is one wave. SentPipeline sends runs
// of several waves.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/node/node.h"
#include "tests/simulation/world/run_calls.h"
#include "tests/simulation/world/sim_engine.h"

namespace cartwheel::sim {

class RunSender {
 public:
  struct Turn {
    Node* node;
    const SimEngine* engine;
    Now now;
    Effects* effects;
  };

  // `in_four`: so many of four suitable operations become commands.
  RunSender(uint32_t in_four, uint64_t seed) : in_four_(in_four), random_(seed) {}

  // Begins the first operations as one run, and returns their number. It may be 0.
  size_t Begin(const Turn& turn, std::span<const ClientOp> ops);
  // Leaves only answers, with the ids of their operations. A reply to a command that another has
  // sent becomes a ProgramAnswer.
  void Translate(Effects* effects);
  // The id that Translate will give an answer with this one.
  uint64_t ClientOf(uint64_t id) const { return sent_.contains(id) ? sent_.at(id).id : id; }
  // Whether the operation went as a strict read that may run again behind later calls of its lane.
  bool MayRepeat(uint64_t id) const { return repeatable_.contains(id); }
  const std::optional<std::string>& failure() const { return failure_; }

 private:
  static constexpr uint64_t kFirstId = uint64_t{1} << 62;  // clients' operations are below
  static_assert(kFirstId < kFirstOwnOperation);

  struct Asked {
    uint64_t id = 0;
    CommandRun::Way way = CommandRun::Way::kProgram;
    Key key;
    uint8_t r = 0;
    uint8_t w = 0;
    CallWords call = {};
    bool is_transaction = false;
    bool is_program = false;  // its client takes the reply as it is
    Position at = {};
    Object copy = {};        // of a read
    std::string reply = {};  // the only right one, for a read or a put
  };

  static std::optional<Asked> CommandOf(const Turn& turn, const ClientOp& op);
  static bool MakeRead(const Turn& turn, const ReadOperation& read, Asked* asked);
  static bool MakePut(const Turn& turn, const PutOperation& put, Asked* asked);
  static bool MakeDelete(const Turn& turn, const DeleteOperation& removal, Asked* asked);
  static bool MakeProgram(const Turn& turn, const ProgramOperation& program, Asked* asked);
  static bool MayFollow(std::span<const Asked> earlier, const Asked& next);
  static CommandRun RunOf(const Node& node, std::span<const Asked> commands);
  void SendWave(const Turn& turn, RunPlace place, std::span<Asked> commands);
  size_t RunHere(const Turn& turn, std::span<Asked> commands);
  Answer AnswerOf(Asked asked, ProgramOutcome outcome);
  std::optional<Asked> Take(uint64_t id);

  const uint32_t in_four_;
  Random random_;
  uint64_t next_id_ = kFirstId;
  std::map<uint64_t, Asked> sent_;  // by the id that the node knows
  std::set<uint64_t> repeatable_;   // ids of operations
  std::optional<std::string> failure_;
};

// So many of four commands go in runs. Seeds take turns: none, all, and mostly three.
inline uint32_t RunsInFour(uint64_t seed) {
  constexpr uint32_t kShares[] = {0, 4, 3, 3, 3, 3, 3};
  return kShares[seed % std::size(kShares)];
}

}  // namespace cartwheel::sim
