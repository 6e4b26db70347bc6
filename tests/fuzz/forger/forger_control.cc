// The control messages that a Forger makes.
#include <algorithm>

#include "base/coding.h"
#include "cluster/ring/state_changes.h"
#include "tests/fuzz/forger/forger.h"

namespace cartwheel {

Member Forger::AnyMember() {
  const auto& members = known_.state->members;
  Member member = members[random_.Below(members.size())];
  if (Flag()) member.id = Number();
  if (Flag()) member.bus_port = static_cast<uint16_t>(Number());
  if (Chance(1, 4)) member.host = Bytes();
  if (Chance(1, 4)) member.zone = Bytes();
  if (Chance(1, 4)) member.weight_thousandths = static_cast<uint32_t>(Number());
  return member;
}

// The victim's state after an operator's command, or a state that no command could make.
std::string_view Forger::EncodedState() {
  ClusterState state = *known_.state;
  const Author author{Node(), Signed()};
  const auto take = [&state](const Result<ClusterState>& next) {
    if (next) state = *next;
  };
  switch (random_.Below(12)) {
    case 0: take(WithMember(state, AnyMember(), 0, author)); break;
    case 1: take(WithUpdatedMember(state, AnyMember(), author)); break;
    case 2: take(WithSettings(state, {Small<uint8_t>(8), Small<uint8_t>(8), 0}, author)); break;
    case 3: take(WithNextPhase(state, state.placement_version, author)); break;
    case 4: state = WithFlush(state, Db(), Number(), author); break;
    case 5: state.members[random_.Below(state.members.size())] = AnyMember(); break;
    case 6: state.removed.push_back(Node()); break;
    case 7: state.flushed_before[Db()] = Number(); break;
    case 8: state.placement_version = Number(); break;
    case 9: state.ring_id = Number(); break;
    case 10: state.context_key.fill('x'); break;
    default:
      for (uint32_t& owner : state.serving.owners) owner = static_cast<uint32_t>(Number() % 5);
  }
  if (Flag()) state.epoch = known_.state->epoch + random_.Below(3);
  if (Chance(1, 8)) state.epoch = Number();
  std::string bytes;
  EncodeState(state, &bytes);
  return Keep(Chance(1, 8) ? Damaged(std::move(bytes)) : std::move(bytes));
}

void Forger::Fill(Digest* m) {
  *m = {Mostly(known_.state->ring_id), Epoch(), Number(), Flag(), Mostly(0)};
}
void Forger::Fill(StatePush* m) {
  m->response = Flag();
  m->acknowledge = Flag();
  m->state = EncodedState();
  m->nonce = Mostly(0);
}
void Forger::Fill(StateAsk* m) { *m = {Flag(), Number()}; }
void Forger::Fill(Prepare* m) {
  *m = {Mostly(known_.state->ring_id), Mostly(known_.state->epoch + 1), AnyBallot()};
}
void Forger::Fill(Promise* m) {
  m->name = Mostly(known_.state->ring_id);
  m->epoch = Mostly(known_.state->epoch + 1);
  m->ballot = AnyBallot();
  m->granted = Flag();
  m->promised = AnyBallot();
  m->accepted = Flag() ? Ballot() : AnyBallot();
  m->clock = Number();
  m->value = EncodedState();
}
void Forger::Fill(Accept* m) {
  *m = {Mostly(known_.state->ring_id), Mostly(known_.state->epoch + 1), AnyBallot(),
        EncodedState()};
}
void Forger::Fill(Accepted* m) {
  *m = {Mostly(known_.state->ring_id), Mostly(known_.state->epoch + 1), AnyBallot(), Flag(),
        AnyBallot()};
}

Release Forger::AnyRelease() {
  return {static_cast<uint32_t>(Mostly(kHighestLevel)), static_cast<uint32_t>(Number())};
}

void Forger::Fill(SeedProbe* m) {
  m->asked = Line();
  m->node = Node();
  m->release = AnyRelease();
  m->bus_port = static_cast<uint16_t>(Number());
  m->host = Line();
  m->ring = Mostly(known_.state->ring_id);
  m->members = Number();
  m->has_data = Flag();
  m->joining = Flag();
  m->replaces = Flag() ? 0 : Node();
}
void Forger::Fill(SeedAnswer* m) {
  m->asked = Line();
  m->ring = Mostly(known_.state->ring_id);
  m->epoch = Number();
  m->members = Number();
  m->has_data = Flag();
  m->joining = Flag();
  m->candidate = Flag();
  m->settings.partitions = static_cast<uint32_t>(Number());
  m->settings.placement = static_cast<PlacementStrategy>(Number());
  m->refusal = Line();
  m->occupant = Flag() ? 0 : Node();
}
void Forger::Fill(JoinRequest* m) {
  *m = {Mostly(known_.state->ring_id), AnyMember(), Flag() ? 0 : Node(), AnyRelease()};
}
void Forger::Fill(JoinAnswer* m) { *m = {Small(JoinStatus::kOtherRing), Line(), EncodedState()}; }
void Forger::Fill(HearAsk* m) {
  std::string nodes;
  for (uint64_t count = random_.Below(4); count > 0; --count) PutFixed64(&nodes, Node());
  *m = {Number(), Keep(std::move(nodes))};
}
void Forger::Fill(HearAnswer* m) { *m = {Number(), Node()}; }
void Forger::Fill(LevelAsk* m) {
  Prepare open;
  Fill(&open);
  *m = {Number(), open.name, open.epoch, static_cast<uint32_t>(random_.Below(kHighestLevel + 1))};
}
void Forger::Fill(LevelAnswer* m) { *m = {Number(), Flag(), Flag(), AnyRelease()}; }
void Forger::Fill(Unsupported* m) { *m = {Keep(std::to_string(Number()))}; }

}  // namespace cartwheel
