// Pieces: how a copy, or one of its records, travels to another replica.
//
//   piece := count { first:position last:position } holes [ledger, in the last piece] writes
//
// A piece has all records of its ranges, as objects or offers. Between its ranges, the asker's
// records are right already.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/links/long_turns.h"
#include "cluster/strict/copy/copy.h"

namespace cartwheel::strict {

struct Piece {
  struct Record {
    std::string key;
    std::optional<Object> object;  // nothing: it goes
  };

  Serial serial;
  Position next;
  bool is_last = false;
  std::vector<std::pair<Position, Position>> ranges = {};
  Holes holes = {};
  Ledger ledger = {};
  std::map<Position, Record> records = {};

  // Adds the work of installing it.
  void AddTo(TurnWork* work) const;
};

class Pieces {
 public:
  Pieces(const Group* group, Copy* copy) : group_(group), context_(group->context()), copy_(copy) {}

  void Ask(const NodeStep& step, NodeId home, uint64_t request, const Position& from) const;
  void Give(const NodeStep& step, NodeId to, const PieceRequest& request);
  // Nothing if the piece is malformed, or if its message waits for a pull.
  std::optional<Piece> Read(const NodeStep& step, NodeId from, const PieceResponse& response);
  // Leaves only what differs from this copy in the piece. Returns false if the copy is unreadable.
  bool Subtract(Piece* piece);
  // The piece is subtracted.
  void Install(const Piece& piece);

  // Asks the other replicas for the records of the holes, from time to time.
  void AskForHoles(const NodeStep& step);
  void Mend(const NodeStep& step, NodeId from, const PieceResponse& response);

 private:
  using Ranges = std::vector<std::pair<Position, Position>>;

  // Also sets where the next piece begins.
  std::optional<Ranges> Differing(const PieceRequest& request, PieceResponse* response);
  // Ends the ranges where the piece is full. Returns false if a record is unreadable.
  bool Collect(const NodeStep& step, Ranges* ranges, PieceResponse* response, Rope* writes);
  // The record is as it was at that serial. Applies the later writes of the tail to it.
  void Replay(const Position& position, const Serial& serial);

  const Group* const group_;
  NodeContext* const context_;
  Copy* const copy_;
  Position asked_hole_;
  int64_t asked_us_ = 0;
};

}  // namespace cartwheel::strict
