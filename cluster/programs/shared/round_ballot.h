// RoundBallot: the state of a round on which peers vote (docs/internals/votes.md). It is plain
// data.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/rope.h"
#include "cluster/programs/in_place/unstored.h"
#include "commands/execution.h"

namespace cartwheel {

struct RoundBallot {
  // The round that takes another back (cluster/programs/votes/voids.h).
  struct Void {
    Unstored unstored;
    Rope writes;
    NodeId voter = 0;  // it has been sent to this peer, whose answer is open
  };

  // A yes that is not enough by itself.
  struct Yes {
    NodeId from;
    std::string lacked;
    std::string holders;
  };

  Unstored unstored;
  bool is_confirmed = false;  // before this run
  bool has_versions = false;  // Confirmation::NoteVersions has looked at its keys
  uint8_t losses = 0;
  // Of the present vote:
  uint64_t epoch = 0;        // in which the round has run
  bool is_wide = false;      // one yes may be too few
  bool claims = false;       // the peers are asked only to keep the keys free
  bool met_news = false;     // a peer has a write or a denial that the round must heed
  bool is_prepared = false;  // it is a part of a transaction, and awaits only the decision
  NodeId lazy = 0;           // this peer's request and answer may still wait for other frames
  std::vector<Yes> yeses;
  NodeList refusers;
  bool met_hold = false;
  bool has_offer = false;  // a peer may keep that under its version's hash
  std::string denied;      // names
  ProgramOutcome said;     // the log lines of its scripts
  std::unique_ptr<Void> voiding;

  NodeList Agreeing() const {
    NodeList peers;
    for (const Yes& yes : yeses) peers.push_back(yes.from);
    return peers;
  }
  void EndVote() {
    unstored.Discard();
    refusers.clear();
    yeses.clear();
    claims = met_news = met_hold = has_offer = is_prepared = false;
    lazy = 0;
    denied.clear();
    said.logged.clear();
    voiding.reset();
  }
  void Clear() {
    EndVote();
    unstored.Clear();
    is_confirmed = has_versions = false;
    losses = 0;
  }
};

}  // namespace cartwheel
