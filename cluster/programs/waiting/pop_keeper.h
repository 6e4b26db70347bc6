// PopKeeper saves the elements of a blocking pop if its coordinator dies. A *keeper* is another
// node that keeps the pop's reply until the coordinator has answered the client. If the coordinator
// dies first, a keeper puts the elements back (docs/internals/waiting.md). Each pop has the
// name of its program (cluster/shared/witness.h).
//
//   pops := { name:fixed64 call:bytes reply:bytes }
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/programs/shared/round.h"
#include "cluster/programs/waiting/lost_pops.h"
#include "cluster/quorum/operations/asked.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {

class PopKeeper {
 public:
  PopKeeper(NodeContext* context, LostPops* lost) : context_(context), lost_(lost) {}

  // Keeps the pops that the round ran for peers.
  void KeepRound(const Round& round, const Now& now);
  // Lists those of this node's own clients in Round::pops.
  void ListOwnPops(Round* round) const;
  // `asked_us`: when the pop arrived here.
  void Keep(NodeId coordinator, uint64_t name, std::string_view call, std::string_view reply,
            int64_t asked_us, const Now& now);
  void KeepAll(NodeId coordinator, std::string_view pops, const Now& now);
  void OnPopsSettled(const PopsSettled& message);
  void OnSilenceRequest(const NodeStep& step, NodeId from, const SilenceRequest& request) const;
  void OnSilenceResponse(const SilenceResponse& response, const Now& now);

  // The pop's answer leaves this node once the engine has stored `after`.
  void NoteAnswered(NodeId keeper, uint64_t name, uint64_t after, const Now& now);
  // The same for Round::pops. Their keepers are the nodes in `asked`.
  void NoteAnswered(Round* round, std::span<const Asked> asked, uint64_t after, const Now& now);
  // Tells the keepers which answers have left in earlier turns.
  void EndTurn(const NodeStep& step);
  bool HasToldAll() const { return answered_.empty() && untold_.empty(); }

  int64_t NextDeadline() const { return std::min(look_us_, tell_us_); }
  void Tick(const NodeStep& step);

 private:
  // Names wait this long for another frame to the same keeper, which saves a system call.
  static constexpr int64_t kTellUs = 4000;
  static constexpr int64_t kLookUs = 250'000;
  // Each keeper gives the earlier keepers this much time to put a pop back.
  static constexpr int64_t kTurnUs = 500'000;
  static constexpr size_t kMostRoundBytes = 4 << 20;

  struct Pop {
    NodeId coordinator = 0;
    uint64_t serial = 0;
    int64_t asked_us = 0;
    int64_t kept_us = 0;
    int64_t back_us = INT64_MAX;  // when to put it back; set once the coordinator is gone
    size_t call_bytes = 0;
    std::string bytes;  // the encoded program, and then the reply

    std::string_view call() const { return std::string_view(bytes).substr(0, call_bytes); }
    std::string_view reply() const { return std::string_view(bytes).substr(call_bytes); }
    size_t Size() const { return sizeof(Pop) + bytes.size(); }
  };
  struct Answered {
    NodeId keeper = 0;
    uint64_t name = 0;
    uint64_t after = 0;
    int64_t leaves_us = INT64_MAX;  // the time of the turn in which the answer leaves
  };
  // What the other nodes say about a coordinator that this node does not hear.
  struct IndirectProbe {
    int64_t heard_us = INT64_MIN;     // the last time that one of them heard it
    int64_t answered_us = INT64_MIN;  // their last answer
  };
  // What became of a pop's coordinator. kSilent: it seems down, but no third node has agreed yet.
  enum class Fate : uint8_t { kUnknown, kAlive, kSilent, kGone };

  void TellKeepers(const NodeStep& step);
  Fate FateOfCoordinator(const Pop& pop, int64_t now_us) const;
  NodeList KeepersOf(const Pop& pop) const;
  void AskOthers(const NodeStep& step, NodeId coordinator);
  void PutBack(const NodeStep& step, std::vector<uint64_t> names);
  void Forget(uint64_t name);

  NodeContext* context_;
  LostPops* lost_;
  absl::flat_hash_map<uint64_t, Pop> kept_;  // by name
  absl::flat_hash_map<NodeId, IndirectProbe> hearsay_;
  size_t bytes_ = 0;
  uint64_t last_serial_ = 0;
  int64_t look_us_ = INT64_MAX;

  std::vector<Answered> answered_;
  std::map<NodeId, std::string> untold_;  // names whose answers have left, by keeper
  int64_t tell_us_ = INT64_MAX;
};

}  // namespace cartwheel
