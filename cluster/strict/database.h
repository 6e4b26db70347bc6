// Database: one strict database at this node. The node is always a coordinator. It may also be the
// home, or a follower. This class gives each message to its part, and changes the roles.
#pragma once

#include <memory>
#include <optional>
#include <utility>

#include "cluster/strict/copy/follower.h"
#include "cluster/strict/election.h"
#include "cluster/strict/home/leadership.h"
#include "cluster/strict/home_move.h"
#include "cluster/strict/home_return.h"
#include "cluster/strict/lane/lane_client.h"

namespace cartwheel::strict {

// Names all writes that were acknowledged before a moment.
struct Proof {
  HomeBallot ballot;
  FeedMark mark;
};

class Database {
 public:
  // `pledged` outlives this.
  Database(NodeContext* context, Common* common, uint32_t db, Pledged* pledged);
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  const Group& group() const { return group_; }
  const Election& election() const { return election_; }
  Copy* copy() { return &copy_; }
  HomeMove* home_move() { return &home_move_; }
  HomeReturn* home_return() { return &home_return_; }
  // HomeReturn::IsDue.
  bool MayReturn() { return home_return_.IsDue(leadership_.get()); }
  void SetWanted(NodeId wanted);
  LaneClient* lane_client() { return &lane_client_; }
  StrictStatus Status() const;
  // Whether this node holds nothing of the database that it should not.
  bool IsClean() const { return !to_drop_; }
  // For a gainer: whether its disk has a serial of this placement.
  bool HasFetched();
  // For DYN.QUORUM SITES. Only the home has a proof. A site counts if most of its replicas do.
  std::optional<Proof> BeginProof();
  uint8_t SitesWith(const Proof& proof) const;
  // 0 unless this node is the home.
  int64_t LagUs(uint8_t site) const { return leadership_ ? leadership_->feed()->LagUs(site) : 0; }
  // As of the last round. nullptr unless this node is the home.
  const Progress* HomeProgress() const { return leadership_ ? &leadership_->progress() : nullptr; }
  bool MayEnd() const;

  void On(const NodeStep& step, NodeId from, const SerialRequest& request);
  void On(const NodeStep& step, NodeId from, const SerialResponse& response);
  void On(const NodeStep& step, NodeId from, const FeedRequest& request);
  void On(const NodeStep& step, NodeId from, const FeedResponse& response);
  void On(const NodeStep& step, NodeId from, const CallsRequest& request);
  void On(const NodeStep& step, NodeId from, const CallsResponse& response);
  void On(const NodeStep& step, NodeId from, const PieceRequest& request);
  void On(const NodeStep& step, NodeId from, const PieceResponse& response);
  void OnPeerLost(NodeId peer);
  // The cluster state has changed.
  void OnState();
  // At the end of a turn that has concerned this database.
  void Work(const NodeStep& step);
  // The database is no longer strict.
  void End(const NodeStep& step);

  // Whether Work is due.
  bool is_due = false;

 private:
  // Ends the roles of earlier promises.
  void FollowPromise();
  void EndLeadership(const NodeStep& step);
  // The silence of a peer in an announced turn counts towards no deadline.
  void ExcuseLongTurns(const NodeStep& step);
  void Elect(const NodeStep& step);
  // Returns whether it has given calls to the home at this node.
  bool Coordinate(const NodeStep& step);

  Group group_;
  Copy copy_{&group_};
  Pieces pieces_{&group_, &copy_};
  Election election_;
  HomeMove home_move_{&group_, &election_};
  HomeReturn home_return_{&group_, &election_};
  LaneClient lane_client_{&group_};
  // At most one of these two exists, and it has the ballot of the promise.
  std::optional<Follower> follower_;
  std::unique_ptr<Leadership> leadership_;
  std::pair<uint64_t, uint64_t> placement_;  // the ring's id, and its version
  std::optional<Position> to_drop_;          // at a node that is no replica
  std::optional<uint64_t> fetched_;          // a storage sequence
};

}  // namespace cartwheel::strict
