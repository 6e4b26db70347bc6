// The part of Nemesis that changes the ring, as its operators would, while other faults strike.
// Nodes join and leave. Operators remove or replace the nodes that are gone.
#include <algorithm>
#include <iterator>

#include "tests/simulation/faults/faults.h"
#include "tests/simulation/faults/placements.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr uint64_t kFirstWord = uint64_t{1} << 60;  // clients' operations are below
// The ring keeps this many members, so that it has replicas to lose.
constexpr size_t kFewestMembers = 3;

}  // namespace

std::vector<int> Nemesis::MembersUp() const {
  std::vector<int> members;
  for (int i = 0; i < world_->size(); ++i) {
    if (world_->IsUp(i) && world_->node(i).cluster().ready()) members.push_back(i);
  }
  return members;
}

std::optional<int> Nemesis::Spare() const {
  for (int i = world_->founders(); i < world_->size(); ++i) {
    if (world_->IsOut(i) && !world_->IsGone(i)) return i;
  }
  return std::nullopt;
}

// Some changes come while the last one is still in motion.
void Nemesis::PlanPlacementChange() {
  Later(random_.Chance(1, 3) ? LogBetween(kMs, kSecond) : Between(kSecond, 10 * kSecond), [this] {
    ChangePlacement(world_, AnyNode(), kFirstWord + ++last_word_);
    PlanPlacementChange();
  });
}

void Nemesis::StartSpare() {
  const auto spare = Spare();
  if (!spare) return;
  Say(FaultKind::kJoin, std::to_string(*spare + 1));
  world_->hits().Count(FaultKind::kJoin);
  world_->Start(*spare);
}

// The live members that no node knows to be leaving.
std::vector<int> Nemesis::Staying() const {
  const std::vector<int> members = MembersUp();
  std::vector<int> staying;
  std::copy_if(members.begin(), members.end(), std::back_inserter(staying), [&](int node) {
    return std::all_of(members.begin(), members.end(), [&](int knows) {
      const Member* member = world_->node(knows).cluster().state().Find(World::IdOf(node));
      return member != nullptr && member->status != MemberStatus::kLeaving;
    });
  });
  return staying;
}

void Nemesis::TellToLeave() {
  const std::vector<int> stay = Staying();
  if (stay.size() <= kFewestMembers) return;
  const int node = stay[random_.Below(stay.size())];
  Say(FaultKind::kLeave, std::to_string(node + 1));
  world_->hits().Count(FaultKind::kLeave);
  world_->Submit(node, {kFirstWord + ++last_word_, LeaveOperation{}});
}

// A node dies for good as soon as Losses allows it. Its operator then removes it from the ring, or
// starts another node in its place.
void Nemesis::TakeOut(FaultKind kind, int node, int64_t until_us) {
  const auto spare = Spare();
  if (world_->IsOut(node) || (kind == FaultKind::kReplace && !spare)) return;
  const std::vector<int> staying = Staying();
  const bool is_known = std::find(staying.begin(), staying.end(), node) != staying.end();
  const bool enough = is_known && staying.size() > kFewestMembers;
  if (!enough || !gone_members_.empty() || !world_->IsUp(node) || !losses_.MayStrike(node)) {
    if (world_->now_us() >= until_us) return;
    Later(Between(10 * kMs, 100 * kMs),
          [this, kind, node, until_us] { TakeOut(kind, node, until_us); });
    return;
  }
  Say(kind, std::to_string(node + 1));
  world_->hits().Count(kind);
  losses_.GoForGood(node);
  gone_members_.push_back(node);
  if (kind == FaultKind::kReplace) world_->StartInPlaceOf(*spare, node);
  AskToRemove(node);
}

// Repeats the request until the asked members no longer know the node, even when the world is
// whole. A node that replaces it asks by itself.
void Nemesis::AskToRemove(int node) {
  world_->Call(world_->now_us() + Between(500 * kMs, 3 * kSecond), [this, node] {
    const std::vector<int> members = MembersUp();
    bool known = false;
    bool replaced = false;
    for (const int member : members) {
      known = known || world_->node(member).cluster().state().Find(World::IdOf(node)) != nullptr;
    }
    for (int i = world_->founders(); i < world_->size(); ++i) {
      replaced = replaced || world_->Replaces(i, node);
    }
    if (!members.empty() && !known) {
      std::erase(gone_members_, node);
      return;
    }
    if (!members.empty() && !replaced) {
      const int asked = members[random_.Below(members.size())];
      RemoveOperation word{{World::IdOf(node)}, false};
      world_->Submit(asked, {kFirstWord + ++last_word_, std::move(word)});
    }
    AskToRemove(node);
  });
}

// --- a cell of the matrix ---

void Nemesis::Begin(const Cell& cell) {
  Later(Between(kSecond, 6 * kSecond), [this, cell] { Change(cell); });
}

void Nemesis::Change(const Cell& cell) {
  if (cell.change == FaultKind::kJoin) StartSpare();
  if (cell.change == FaultKind::kLeave) TellToLeave();
  const bool takes_out = cell.change == FaultKind::kRemove || cell.change == FaultKind::kReplace;
  if (takes_out) TakeOut(cell.change, AnyNode(), world_->now_us() + kSecond);
  AwaitMotion(cell, world_->now_us() + 10 * kSecond);
}

void Nemesis::AwaitMotion(const Cell& cell, int64_t until_us) {
  const std::vector<int> members = MembersUp();
  const bool moves = std::any_of(members.begin(), members.end(), [this](int node) {
    return world_->node(node).cluster().state().in_motion();
  });
  if (moves) {
    Later(LogBetween(kMs, 300 * kMs), [this, cell] { StrikeRole(cell); });
  }
  if (moves || world_->now_us() >= until_us) {
    Later(Between(3 * kSecond, 12 * kSecond), [this, cell] { Change(cell); });
    return;
  }
  Later(kMs, [this, cell, until_us] { AwaitMotion(cell, until_us); });
}

// Picks a node by its role in the current motion. If no node has that role, picks any member.
std::optional<int> Nemesis::InRole(Role role) {
  const std::vector<int> members = MembersUp();
  if (members.empty()) return std::nullopt;
  const Node* knows = &world_->node(members.front());
  for (const int member : members) {
    if (world_->node(member).cluster().state().epoch > knows->cluster().state().epoch)
      knows = &world_->node(member);
  }
  std::vector<int> targets;
  std::vector<int> sources;
  const Ring& ring = knows->cluster().ring();
  for (const NodeId id : ring.Gainers()) {
    targets.push_back(world_->IndexOf(id));
    for (uint32_t partition = 0; partition < ring.partition_count(); ++partition) {
      for (const NodeId source : ring.SourcesOf(partition, id).nodes) {
        sources.push_back(world_->IndexOf(source));
      }
    }
  }
  const auto is = [](const std::vector<int>& nodes, int node) {
    return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
  };
  std::vector<int> fit;
  for (const int member : members) {
    const bool coordinates =
        World::IdOf(member) == knows->cluster().state().history.front().proposer;
    const bool fits = role == Role::kSource   ? is(sources, member)
                      : role == Role::kTarget ? is(targets, member)
                      : role == Role::kCoordinator
                          ? coordinates
                          : !is(sources, member) && !is(targets, member) && !coordinates;
    if (fits) fit.push_back(member);
  }
  if (fit.empty()) fit = members;
  return fit[random_.Below(fit.size())];
}

void Nemesis::StrikeRole(const Cell& cell) {
  const auto node = InRole(cell.role);
  if (!node) return;
  const int64_t now_us = world_->now_us();
  switch (cell.fault) {
    case FaultKind::kCrash:
      Say(cell.fault, std::to_string(*node + 1));
      world_->hits().Count(cell.fault);
      world_->Crash(*node, Loss::kNothing);
      return;
    case FaultKind::kPause:
      world_->Pause(*node, now_us + LogBetween(50 * kMs, 20 * kSecond));
      return;
    case FaultKind::kOneWayCut: {
      const bool out = random_.Chance(1, 2);
      const int64_t lasts_us = LogBetween(200 * kMs, 10 * kSecond);
      for (int other = 0; other < world_->size(); ++other) {
        if (other == *node || random_.Chance(1, 3)) continue;
        CutPair(out ? *node : other, out ? other : *node, cell.fault, lasts_us,
                random_.Chance(1, 2));
      }
      return;
    }
    default:
      Say(cell.fault, std::to_string(*node + 1));
      world_->SetSlow(*node, LogBetween(kMs / 2, 20 * kMs));
      Later(Between(kSecond, 5 * kSecond), [this, slow = *node] { world_->SetSlow(slow, 0); });
      return;
  }
}

bool Nemesis::OnAnswer(const Answer& answer) { return answer.id >= kFirstWord; }

}  // namespace cartwheel::sim
