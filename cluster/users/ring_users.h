// RingUsers: this node's copy of the ring's users. Every member holds all of them in its control
// image, so no flush or eviction reaches them. Not in the Dynamo paper.
//
// A node pushes its table to each live peer until that peer reports the same hash. The peer merges,
// stores and answers, with its own table if that has more. A node that starts knows no peer's hash,
// so it compares with all of them. So does a node that has stood still.
//
// A reset leaves a mark in the table: a deleted user with a name that no user can have. Each node
// deletes the users that are older than the mark.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/api/types.h"
#include "cluster/messages/user_messages.h"
#include "cluster/shared/node_step.h"

namespace cartwheel {

struct Member;
struct NodeContext;

// The new rules, by name. No rules delete the user.
using UserChanges = std::map<std::string, std::optional<std::string>, std::less<>>;

class RingUsers {
 public:
  // The table forgets older deletions. A node that has missed more may bring a user back.
  static constexpr size_t kMostDeletions = 10'000;

  enum class State : uint8_t {
    kNoRing,
    kComparing,  // for a moment; clients wait
    kLacking,    // the node is new in its ring, and no member has told it the users
    kKnown,
  };

  explicit RingUsers(NodeContext* context) : context_(context) {}

  // --- for the server ---
  State state() const { return state_; }
  const UserTable& table() const { return table_; }
  // Rises with each change of the table or the state.
  uint64_t version() const { return version_; }
  // These two need kKnown. Each call walks the whole table once.
  void Change(const UserChanges& changes, int64_t wall_ms);
  // For the users of the options. They lose against every Change.
  void Seed(const std::map<std::string, std::string, std::less<>>& users);
  // Makes these the only users of the ring, also on nodes that are away. It needs kKnown or
  // kLacking.
  void Reset(const std::map<std::string, std::string, std::less<>>& users, int64_t wall_ms);
  // In kLacking: whom the node waits for, and the way out.
  std::string WhyLacking() const;

  // --- for the node ---
  //   image := nothing | is_new:byte table
  std::string Durable() const;
  bool Restore(std::string_view image);
  bool TakeDirty() { return std::exchange(dirty_, false); }
  // The node has a new state. `has_joined`: the ring is new to it.
  void OnState(const NodeStep& step, bool has_joined);
  // The node has stood still for `paused_us`. If its peers may have taken it for down, it compares.
  void OnPause(const NodeStep& step, int64_t paused_us);
  // Answers Done once the live peers have stored the table. After twice replica-timeout, it answers
  // a Status that names those which have not.
  void Await(const NodeStep& step, uint64_t client);
  void OnPush(const NodeStep& step, NodeId from, const UsersPush& push);
  void OnHeard(const NodeStep& step, NodeId from, const UsersHeard& heard);
  // A link has broken, or a peer has answered.
  void LookSoon() {
    if (next_us_ != INT64_MAX) next_us_ = 0;
  }
  void Tick(const NodeStep& step) {
    if (step.now.mono_us >= next_us_) GoOn(step);
  }
  int64_t NextDeadline() const { return next_us_; }

 private:
  struct Peer {
    std::optional<uint64_t> hash;  // that it has reported
    bool has_answered = false;
    bool is_new = false;  // it has said so, under the present members
    uint64_t pushed_hash = 0;
    int64_t again_us = 0;  // when an unanswered push is repeated
  };
  struct Waiter {
    uint64_t client;
    int64_t until_us;
  };

  void Merge(const NodeStep& step, const UserTable& other);
  uint64_t ResetTime() const;
  void DeleteBeforeReset();
  void NoteChange();
  void SetState(State state);
  void BeginComparing(const NodeStep& step);
  bool MustBeginUsers() const;
  void GoOn(const NodeStep& step);
  // Returns whether the peer has this node's table.
  bool PushTo(const NodeStep& step, NodeId to, Peer* peer);
  // `lacking` are the live peers without this node's table.
  void AnswerWaiters(const NodeStep& step, std::span<const Member* const> lacking);

  NodeContext* context_;
  UserTable table_;
  uint64_t hash_ = 0;
  uint64_t version_ = 0;
  State state_ = State::kNoRing;
  bool is_new_ = false;  // the table is not yet that of the node's ring
  bool dirty_ = false;
  uint64_t pauses_ = 0;
  // After a pause, a lost link does not show that the peer is down: the peer may have hung up.
  bool needs_answer_ = false;
  int64_t compare_until_us_ = 0;
  int64_t next_warning_us_ = 0;
  std::map<NodeId, Peer> peers_;
  std::deque<Waiter> waiters_;
  int64_t next_us_ = INT64_MAX;
};

}  // namespace cartwheel
