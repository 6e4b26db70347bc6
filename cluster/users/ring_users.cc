#include "cluster/users/ring_users.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <vector>

#include "base/hash.h"
#include "base/sort.h"
#include "cluster/ring/state_changes.h"
#include "cluster/shared/node_context.h"

namespace cartwheel {
namespace {

constexpr int64_t kMostCompareUs = 2'000'000;
// After the first answer, the other peers get this long.
constexpr int64_t kOtherAnswersUs = 200'000;
// While clients wait, a lost push is repeated this soon.
constexpr int64_t kEagerPushUs = 250'000;
constexpr int64_t kLackingWarningUs = 10'000'000;
constexpr uint64_t kSeedTime = 1;
// A user's name has no blank. The mark's rules are the address of the node that has reset.
constexpr std::string_view kResetMark = " reset";
// A user that a reset changes beats this many deletions and new lives that the node has missed.
constexpr uint64_t kResetLives = 1 << 20;

uint64_t HashOfUsers(const UserTable& table) {
  return table.empty() ? 0 : Hash64(EncodeUsers(table));
}

// All nodes forget the same ones, so their tables become equal.
void ForgetOldDeletions(UserTable* table) {
  std::vector<std::pair<uint64_t, std::string_view>> deleted;
  for (const auto& [name, entry] : *table) {
    if (entry.is_deleted()) deleted.emplace_back(entry.time, name);
  }
  if (deleted.size() <= RingUsers::kMostDeletions) return;
  Sort(&deleted);
  deleted.resize(deleted.size() - RingUsers::kMostDeletions);
  for (const auto& [time, name] : deleted) table->erase(table->find(name));
}

Status UnconfirmedBy(std::span<const Member* const> members) {
  const size_t others = members.size() - 1;
  return {ErrorCode::kIo,
          fmt::format("the change holds on this node and will still spread, but node {}{} did not "
                      "confirm it in time",
                      ToString(Address{members[0]->host, members[0]->port}),
                      others > 0 ? fmt::format(" and {} more", others) : "")};
}

}  // namespace

void RingUsers::Change(const UserChanges& changes, int64_t wall_ms) {
  CHECK(state_ == State::kKnown);
  if (changes.empty()) return;
  const uint64_t time = std::max(ResetTime(), context_->clock.Tick(wall_ms));
  for (const auto& [name, rules] : changes) {
    UserEntry& entry = table_[name];
    if (entry.is_deleted() == rules.has_value()) ++entry.life;
    entry.follows = entry.time;
    entry.time = std::max(entry.time + 1, time);
    entry.rules = rules.value_or("");
  }
  NoteChange();
}

void RingUsers::Seed(const std::map<std::string, std::string, std::less<>>& users) {
  CHECK(state_ == State::kKnown);
  if (users.empty()) return;
  for (const auto& [name, rules] : users) {
    table_.emplace(name, UserEntry{.time = kSeedTime, .rules = rules});
  }
  NoteChange();
}

void RingUsers::Reset(const std::map<std::string, std::string, std::less<>>& users,
                      int64_t wall_ms) {
  CHECK(state_ >= State::kLacking);
  uint64_t time = context_->clock.Tick(wall_ms);
  for (const auto& [name, entry] : table_) time = std::max(time, entry.time + 1);
  for (const auto& [name, rules] : users) {
    UserEntry& entry = table_[name];
    const bool is_same = !entry.is_deleted() && entry.rules == rules;
    const uint64_t life = is_same ? entry.life : entry.life - entry.life % 2 + kResetLives;
    entry = {life, time, entry.time, rules};
  }
  const Member& self = context_->options.self;
  UserEntry& mark = table_[std::string(kResetMark)];
  mark = {1, time, mark.time, ToString(Address{self.host, self.port})};
  is_new_ = false;
  SetState(State::kKnown);
  NoteChange();
}

uint64_t RingUsers::ResetTime() const {
  const auto mark = table_.find(kResetMark);
  return mark != table_.end() ? mark->second.time : 0;
}

// Every node computes the same deletion from the same entry, so their tables become equal.
void RingUsers::DeleteBeforeReset() {
  const uint64_t time = ResetTime();
  for (auto& [name, entry] : table_) {
    if (!entry.is_deleted() && entry.time < time) entry = {entry.life + 1, time, entry.time, {}};
  }
}

void RingUsers::NoteChange() {
  DeleteBeforeReset();
  ForgetOldDeletions(&table_);
  hash_ = HashOfUsers(table_);
  ++version_;
  dirty_ = true;
  next_us_ = 0;
}

void RingUsers::SetState(State state) {
  if (std::exchange(state_, state) != state) ++version_;
}

std::string RingUsers::Durable() const {
  if (table_.empty() && !is_new_) return {};
  return (is_new_ ? '\1' : '\0') + EncodeUsers(table_);
}

bool RingUsers::Restore(std::string_view image) {
  if (image.empty()) return true;
  is_new_ = image.front() != 0;
  const bool is_sound = DecodeUsers(image.substr(1), &table_);
  hash_ = HashOfUsers(table_);
  return is_sound;
}

void RingUsers::BeginComparing(const NodeStep& step) {
  peers_.clear();
  compare_until_us_ = step.now.mono_us + kMostCompareUs;
  next_us_ = 0;
  SetState(State::kComparing);
}

// A ring without users does not pay for this.
void RingUsers::OnPause(const NodeStep& step, int64_t paused_us) {
  const int64_t unnoticed_us =
      std::min(context_->timeouts.ReplicaUs(), context_->options.node_timeout_ms * 1000 / 3);
  if (paused_us < unnoticed_us || table_.empty() || is_new_) return;
  if (state_ == State::kNoRing || context_->whole().members.size() == 1) return;
  ++pauses_;
  needs_answer_ = true;
  BeginComparing(step);
}

void RingUsers::OnState(const NodeStep& step, bool has_joined) {
  if (!context_->options.shares_users) return;
  if (has_joined || state_ == State::kNoRing) {
    is_new_ = is_new_ || has_joined;
    BeginComparing(step);
  }
  for (auto& [id, peer] : peers_) peer.is_new = false;
  if (context_->whole().members.size() == 1) {
    is_new_ = false;
    SetState(State::kKnown);
  }
  dirty_ = dirty_ || has_joined;
  next_us_ = 0;
}

void RingUsers::Await(const NodeStep& step, uint64_t client) {
  waiters_.push_back({client, step.now.mono_us + 2 * context_->timeouts.ReplicaUs()});
  GoOn(step);
}

// The users of a node's own past count only in a ring that has none.
void RingUsers::Merge(const NodeStep& step, const UserTable& other) {
  bool has_changed = std::exchange(is_new_, false);
  if (has_changed && !other.empty() && !OutlivedForce(*context_->state, context_->self())) {
    table_.clear();
  }
  const uint64_t reset_before = has_changed ? UINT64_MAX : ResetTime();
  for (const auto& [name, entry] : other) {
    const auto [own, is_added] = table_.try_emplace(name, entry);
    if (!is_added && own->second >= entry) continue;
    if (!is_added && entry.follows < own->second.time && own->second.time != kSeedTime &&
        name != kResetMark) {
      step.effects->log.push_back(
          {LogLevel::kWarning,
           fmt::format("user '{}' was changed on two nodes at once: {} holds, and the other "
                       "change is undone",
                       name, entry.is_deleted() ? "its deletion" : "the later change")});
    }
    own->second = entry;
    has_changed = true;
  }
  if (ResetTime() > reset_before) {
    step.effects->log.push_back(
        {LogLevel::kWarning,
         fmt::format("node {} has replaced the ring's users by those of its options (reset-users)",
                     table_.find(kResetMark)->second.rules)});
  }
  if (has_changed) NoteChange();
}

void RingUsers::OnPush(const NodeStep& step, NodeId from, const UsersPush& push) {
  if (state_ == State::kNoRing) return;
  if (push.knows) Merge(step, push.table);
  const bool has_more = !is_new_ && hash_ != HashOfUsers(push.table);
  step.Respond(from, UsersHeard{!is_new_, hash_, has_more ? table_ : UserTable(), push.pauses});
  // The peer is there now, so an unanswered push need not wait for its time.
  if (Peer& peer = peers_[from]; !peer.has_answered) peer.again_us = next_us_ = 0;
}

void RingUsers::OnHeard(const NodeStep& step, NodeId from, const UsersHeard& heard) {
  if (state_ == State::kNoRing) return;
  if (state_ == State::kComparing && heard.pauses != pauses_) return;  // from before the pause
  Peer& peer = peers_[from];
  peer.has_answered = true;
  peer.is_new = !heard.knows;
  if (heard.knows) {
    Merge(step, heard.table);
    peer.hash = heard.hash;
    needs_answer_ = false;
    compare_until_us_ = std::min(compare_until_us_, step.now.mono_us + kOtherAnswersUs);
  }
  GoOn(step);
}

bool RingUsers::PushTo(const NodeStep& step, NodeId to, Peer* peer) {
  if (peer->hash == hash_ && !is_new_) return true;
  const int64_t now_us = step.now.mono_us;
  if (context_->liveness.IsAlive(to) || state_ == State::kComparing) {
    if (peer->pushed_hash != hash_ || now_us >= peer->again_us) {
      step.Request(to,
                   UsersPush{context_->epoch(), !is_new_, is_new_ ? UserTable() : table_, pauses_});
      peer->pushed_hash = hash_;
      peer->again_us =
          now_us + (state_ == State::kKnown ? context_->timeouts.ReplicaUs() : kEagerPushUs);
    }
    next_us_ = std::min(next_us_, peer->again_us);
  } else {
    next_us_ = std::min(next_us_, now_us + kMostCompareUs);
  }
  return false;
}

// If all members are new, none can tell the others. Release 0.2.0 leaves a ring so after FORCE, and
// the survivors still have its users. So other members wait for them.
bool RingUsers::MustBeginUsers() const {
  const ClusterState& state = context_->whole();
  const bool is_survivor = OutlivedForce(state, context_->self());
  return std::ranges::all_of(state.members, [&](const Member& member) {
    if (member.id == context_->self()) return true;
    const auto peer = peers_.find(member.id);
    return peer != peers_.end() && peer->second.is_new &&
           (is_survivor || !OutlivedForce(state, member.id));
  });
}

std::string RingUsers::WhyLacking() const {
  std::vector<std::string> silent;
  std::vector<std::string> others;
  for (const Member& member : context_->whole().members) {
    if (member.id == context_->self()) continue;
    const auto peer = peers_.find(member.id);
    const bool has_said = peer != peers_.end() && peer->second.is_new;
    (has_said ? others : silent).push_back(ToString(Address{member.host, member.port}));
  }
  constexpr size_t kMostNamed = 5;
  std::vector<std::string>& named = silent.empty() ? others : silent;
  named.resize(std::min(named.size(), kMostNamed));
  return fmt::format(
      "it waits to hear them from {}; {}, or start this node once with all users in its options "
      "and `--reset-users yes`",
      fmt::join(named, " or "), silent.empty() ? "upgrade that node" : "start or reach that node");
}

void RingUsers::GoOn(const NodeStep& step) {
  const int64_t now_us = step.now.mono_us;
  if (is_new_ && MustBeginUsers()) {
    step.effects->log.push_back(
        {LogLevel::kWarning, "no member knew the ring's users: this node's own copy holds"});
    is_new_ = false;
    NoteChange();
    for (auto& [id, peer] : peers_) peer.again_us = 0;
  }
  const ClusterState& state = context_->whole();
  std::erase_if(peers_, [&state](const auto& peer) { return state.Find(peer.first) == nullptr; });
  next_us_ = INT64_MAX;
  bool have_answered = true;
  std::vector<const Member*> lacking;
  for (const Member& member : state.members) {
    if (member.id == context_->self()) continue;
    Peer& peer = peers_[member.id];
    const bool has_table = PushTo(step, member.id, &peer);
    if (!context_->liveness.IsAlive(member.id)) continue;
    have_answered = have_answered && peer.has_answered;
    if (!has_table) lacking.push_back(&member);
  }
  const bool knows_enough = have_answered && !is_new_ && !needs_answer_;
  if (state_ == State::kComparing && !knows_enough && now_us < compare_until_us_) {
    next_us_ = std::min(next_us_, compare_until_us_);
  } else if (state_ != State::kNoRing) {
    needs_answer_ = false;
    SetState(is_new_ ? State::kLacking : State::kKnown);
  }
  if (state_ == State::kLacking && now_us >= next_warning_us_) {
    next_warning_us_ = now_us + kLackingWarningUs;
    step.effects->log.push_back(
        {LogLevel::kWarning, "this node does not know its ring's users yet: " + WhyLacking()});
  }
  AnswerWaiters(step, lacking);
}

void RingUsers::AnswerWaiters(const NodeStep& step, std::span<const Member* const> lacking) {
  for (; !waiters_.empty(); waiters_.pop_front()) {
    const Waiter& waiter = waiters_.front();
    if (lacking.empty()) {
      step.effects->answers.push_back({waiter.client, 0, Done{}});
    } else if (step.now.mono_us >= waiter.until_us) {
      step.effects->answers.push_back({waiter.client, 0, UnconfirmedBy(lacking)});
    } else {
      next_us_ = std::min(next_us_, waiter.until_us);
      break;
    }
  }
}

}  // namespace cartwheel
