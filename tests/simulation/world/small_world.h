// SmallWorld: a World of a few healthy nodes, for tests that send one operation after another.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class SmallWorld : public WorldObserver {
 public:
  explicit SmallWorld(int nodes, bool expects_forgeries = false, int spares = 0)
      : SmallWorld(Options(nodes, expects_forgeries, spares)) {}
  explicit SmallWorld(const WorldOptions& options) : world(options, this) {
    for (int node = 0; node < options.nodes; ++node) world.Start(node);
    Run(10'000);
  }

  void Run(int64_t ms) { world.RunUntil(world.now_us() + ms * 1000); }

  // Runs until the answer arrives, and returns it. A node answers everything within two seconds.
  Answer Ask(int node, ClientOp op, int most_ms = 3000) {
    op.id = ++last_id_;
    const uint64_t id = op.id;
    CHECK(world.Submit(node, std::move(op)));
    for (int waited = 0; waited < most_ms && !answers_.contains(id); ++waited) Run(1);
    CHECK(answers_.contains(id));
    return answers_.extract(id).mapped();
  }

  // Sends the operation and does not wait. Take returns its answer.
  uint64_t Begin(int node, ClientOp op) {
    op.id = ++last_id_;
    CHECK(world.Submit(node, std::move(op)));
    return last_id_;
  }
  // The same for several operations, which the node takes in one turn.
  void BeginAll(int node, std::vector<ClientOp> ops) {
    for (ClientOp& op : ops) op.id = ++last_id_;
    CHECK(world.SubmitAll(node, std::move(ops)));
  }
  std::map<uint64_t, Answer> Take() { return std::exchange(answers_, {}); }

  // SET. The value expires after `ttl_ms` by the node's time (0: never). Returns true on success.
  bool Set(int node, const std::string& key, const std::string& value, int64_t ttl_ms = 0) {
    PutOperation put;
    put.key = {0, key};
    put.bytes = value;
    if (ttl_ms != 0) put.expires_at_ms = world.NowOf(node).wall_ms + ttl_ms;
    return std::holds_alternative<PutAnswer>(Ask(node, {0, std::move(put)}).result);
  }
  // GET: returns the newest version that is live by the node's time. Empty if there is none.
  std::string Get(int node, const std::string& key) {
    const Sibling* const newest = Newest(node, key);
    return newest == nullptr ? "" : std::string(newest->bytes);
  }
  // PTTL: -2 when there is nothing, -1 when it does not expire.
  int64_t Ttl(int node, const std::string& key) {
    const Sibling* const newest = Newest(node, key);
    if (newest == nullptr) return -2;
    return newest->expires_at_ms == 0 ? -1 : newest->expires_at_ms - world.NowOf(node).wall_ms;
  }

  World world;

 private:
  static WorldOptions Options(int nodes, bool expects_forgeries, int spares) {
    WorldOptions options;
    options.nodes = nodes;
    options.spares = spares;
    options.expects_forgeries = expects_forgeries;
    return options;
  }
  const Sibling* Newest(int node, const std::string& key) {
    Answer answer = Ask(node, {0, ReadOperation{{0, key}}});
    CHECK(std::holds_alternative<ReadAnswer>(answer.result));
    read_ = std::get<ReadAnswer>(std::move(answer.result)).object;
    return read_.Newest(world.node(node).keys().ViewOf(0, world.NowOf(node)));
  }

  void OnAnswer(int, const Answer& answer) override { answers_[answer.id] = answer; }

  Object read_;
  std::map<uint64_t, Answer> answers_;
  uint64_t last_id_ = 0;
};

}  // namespace cartwheel::sim
