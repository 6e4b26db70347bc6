#include "tests/unit/formats/frozen_ring.h"

#include "base/check.h"

namespace cartwheel::frozen {

void FrozenRing::Store(NodeId id, const KeyName& key, const Object& object, uint64_t mark) {
  engines_[id].Put(PlaceOf(key.db, key.bytes), RecordOf(key.db, key.bytes, object, mark));
}

void FrozenRing::Start(const std::vector<NodeId>& ids) {
  const std::string image =
      ImageOf({.level = static_cast<uint8_t>(state_.level), .state = BytesOf(state_)});
  for (const NodeId id : ids) {
    NodeOptions options;
    options.id = options.seed = id;
    options.self = *state_.Find(id);
    options.upgrade_delay_ms = 0;
    for (const Site& site : state_.sites) {
      if (site.number == options.self.site) options.site = site.name;
    }
    Effects effects;
    auto started = Node::Start(options, &engines_[id], image, now_, &effects);
    EXPECT_TRUE(started) << started.error().message;
    CHECK(started.has_value());
    nodes_[id] = *std::move(started);
    EndTurn(id, &effects);
    for (const auto& [peer, running] : nodes_) {
      if (peer == id) continue;
      under_way_.push_front({peer, id, running->Opening(now_)});
      under_way_.push_front({id, peer, node(id).Opening(now_)});
      Give(id, LinkUp{peer});
      Give(peer, LinkUp{id});
    }
  }
  Run(10'000);
}

void FrozenRing::Run(int64_t ms) {
  for (int64_t passed = 0; passed < ms; ++passed) {
    Deliver();
    now_.mono_us += 1000;
    ++now_.wall_ms;
    for (const auto& [id, running] : nodes_) Give(id, Tick());
  }
}

uint64_t FrozenRing::Begin(NodeId id, decltype(ClientOp::operation) operation) {
  Give(id, ClientOp{++last_operation_, std::move(operation)});
  return last_operation_;
}

void FrozenRing::Forget() {
  arrived_.clear();
  readers_.clear();
}

// The memory engine has stored each write at once, so no effect waits.
void FrozenRing::EndTurn(NodeId id, Effects* effects) {
  nodes_.at(id)->EndTurn(now_, effects);
  for (const Send& send : effects->outbox.sends) {
    under_way_.push_back({id, send.to, effects->outbox.CopyFrame(send)});
  }
  for (const Answer& answer : effects->answers) answers_[answer.id] = answer;
}

void FrozenRing::Deliver() {
  while (!under_way_.empty()) {
    Frame frame = std::move(under_way_.front());
    under_way_.pop_front();
    if (!nodes_.contains(frame.to)) continue;
    const FrameReader reader(frame.bytes);
    frame.type = FrameType(reader.fields());
    const uint64_t bad = node(frame.to).status().counters().messages_bad;
    Give(frame.to, FrameReceived{frame.from, reader.fields()});
    EXPECT_EQ(node(frame.to).status().counters().messages_bad, bad) << "type " << int{frame.type};
    arrived_.push_back(std::move(frame));
  }
}

}  // namespace cartwheel::frozen
