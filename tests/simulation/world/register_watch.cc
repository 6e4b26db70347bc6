#include "tests/simulation/world/register_watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "cluster/membership/control_messages.h"
#include "cluster/messages/messages.h"
#include "cluster/ring/cluster_state.h"
#include "cluster/ring/sites.h"

namespace cartwheel::sim {
namespace {

std::string Broken(uint64_t epoch, std::string_view what) {
  return fmt::format("the register is not safe in epoch {}: {}", epoch, what);
}

}  // namespace

bool RegisterWatch::IsExcused(const Name& name) const {
  const auto found = excused_.find(name.first);
  return found != excused_.end() && name.second <= found->second;
}

void RegisterWatch::Forget(NodeId node) {
  const auto lost = acceptors_.extract(node);
  if (lost.empty()) return;
  uint64_t& epoch = excused_[lost.mapped().name];
  epoch = std::max(epoch, lost.mapped().epoch);
}

RegisterWatch::Finding RegisterWatch::NoteStored(NodeId node, const MembershipImage& image) {
  const AcceptorState& now = image.acceptor;
  const AcceptorState before =
      std::exchange(acceptors_[node], {now.name, now.epoch, now.promised, now.accepted, {}});
  // A node without a ring, or one that has left it, has no acceptor.
  if (now.name == 0) return std::nullopt;
  const Name open{now.name, now.epoch};
  const Name decided{now.name, now.epoch - 1};
  if (before.name == now.name &&
      std::pair(now.epoch, now.promised) < std::pair(before.epoch, before.promised))
    return Broken(now.epoch, fmt::format("node {} takes a promise back", FormatNodeId(node)));
  if (const auto found = decrees_.find(decided); found != decrees_.end() && !IsExcused(decided)) {
    std::optional<std::string>& stored = found->second.stored;
    if (stored.value_or(image.state) != image.state)
      return Broken(decided.second, "two nodes store different states");
    stored = image.state;
    if (Finding finding = Judge(decided)) return finding;
  }
  if (now.promised.counter == 0 || IsExcused(open)) return std::nullopt;
  Decree& decree = decrees_[open];
  if (now.accepted.counter == 0) return std::nullopt;
  const std::vector<NodeId> voters = VotersOf(DecodeState(image.state).value());
  decree.majority = voters.size() / 2 + 1;
  Proposal& proposal =
      decree.proposals.try_emplace(now.accepted, Proposal{now.value, {}}).first->second;
  if (proposal.value != now.value) return Broken(now.epoch, "a ballot carries two values");
  if (Contains(voters, node)) proposal.acceptors.insert(node);
  return Judge(open);
}

RegisterWatch::Finding RegisterWatch::Judge(const Name& name) const {
  const Decree& decree = decrees_.at(name);
  const std::string* chosen = nullptr;
  for (const auto& [ballot, proposal] : decree.proposals) {
    if (chosen != nullptr && proposal.value != *chosen)
      return Broken(name.second, "a higher ballot does not carry the chosen value");
    if (proposal.acceptors.size() >= decree.majority) chosen = &proposal.value;
  }
  if (chosen != nullptr && decree.stored.value_or(*chosen) != *chosen)
    return Broken(name.second, "a node stores another state than the chosen one");
  return std::nullopt;
}

RegisterWatch::Finding RegisterWatch::NoteFrame(NodeId from, Fields fields) const {
  const uint8_t type = FrameType(fields);
  const auto own = acceptors_.find(from);
  if (type < Prepare::kType || type > Accepted::kType || own == acceptors_.end())
    return std::nullopt;
  const auto judge = [&](const auto& vote, bool binds) -> Finding {
    const AcceptorState& stored = own->second;
    if (!binds || stored.name != vote.name || IsExcused({vote.name, vote.epoch}) ||
        std::pair(vote.epoch, vote.ballot) <= std::pair(stored.epoch, stored.promised))
      return std::nullopt;
    return Broken(vote.epoch, fmt::format("node {} has sent a ballot that it has not stored",
                                          FormatNodeId(from)));
  };
  const Result<ControlMessage> message = DecodeControl(fields);
  if (!message) return std::nullopt;
  if (const auto* const m = std::get_if<Prepare>(&*message)) return judge(*m, true);
  if (const auto* const m = std::get_if<Promise>(&*message)) return judge(*m, m->granted);
  if (const auto* const m = std::get_if<Accepted>(&*message)) return judge(*m, m->granted);
  return std::nullopt;
}

}  // namespace cartwheel::sim
