// StepSource: gives followers the changes of some of this node's partitions. Between requests it
// only notes the names of written keys. See docs/internals/changes.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/changes/step_dump.h"
#include "cluster/changes/unsent_keys.h"
#include "cluster/messages/step_messages.h"
#include "cluster/repair/anti_entropy.h"
#include "cluster/shared/node_context.h"
#include "cluster/strict/snapshot_gate.h"

namespace cartwheel {

class StepSource final : public WriteWatcher {
 public:
  StepSource(NodeContext* context, AntiEntropy* anti_entropy, strict::Databases* strict)
      : context_(context), anti_entropy_(anti_entropy), strict_(strict) {}
  StepSource(const StepSource&) = delete;
  StepSource& operator=(const StepSource&) = delete;
  ~StepSource() { context_->replica.set_write_watcher(nullptr); }

  // Returns nothing for a request without an answer. The bytes last until the next call.
  std::optional<StepResponse> Answer(const NodeStep& step, const StepRequest& request);
  // Another node may have been the home of this node's slots. Earlier comparisons no longer count.
  void OnHomesInDoubt() { ++doubts_; }
  // A follower must get no write that a crash would take back.
  uint64_t SequenceOfAnswer(const StepRequest& request) const;
  // It needs no deadline of its own: a ring's members tick several times a second.
  void Tick(const Now& now);

 private:
  struct Comparisons {
    uint64_t repair = 0;
    int64_t since_us = 0;
    uint64_t doubts = 0;
    std::vector<bool> partitions;
  };
  // One attempt at a step.
  struct Attempt {
    uint64_t cut = 0;
    uint64_t number = 0;                  // of its last request
    StepPhase phase = StepPhase::kReady;  // the next one to end
    std::vector<bool> partitions = {};
    std::optional<std::vector<strict::SnapshotGate>> gates = {};
    bool is_behind = false;
    // At the cut. After a change of these, sweeps drop records without telling.
    uint64_t placement = 0;
    std::map<uint32_t, uint64_t> flushed_before = {};
    std::unique_ptr<StepDump> dump = {};
  };
  struct Feed {
    explicit Feed(NodeContext* context) : changed(context) {}

    UnsentKeys changed;
    int64_t heard_us = 0;
    bool is_idle = false;
    std::optional<Comparisons> comparisons;
    TransactionPause pause;
    std::string wipes;  // at the last cut
    Attempt attempt;
  };

  void BeforeWrite(const KeyRef& key) override;
  bool HasNoted(const KeyRef& key) const override;

  Feed* Hear(const Now& now, const StepRequest& request);
  void Begin(const StepRequest& request, Feed* feed);
  void GiveUp(Feed* feed);
  void End(uint64_t stream);
  // These return false while the request must be repeated. An error refuses it.
  Result<bool> Serve(const NodeStep& step, const StepRequest& request, Feed* feed,
                     StepResponse* response);
  Result<bool> CatchUp(const NodeStep& step, Feed* feed);
  Result<bool> AwaitStrict(const NodeStep& step, Attempt* attempt);
  Result<bool> Read(const NodeStep& step, Attempt* attempt);
  void Cut(const NodeStep& step, const StepRequest& request, Feed* feed, StepResponse* response);
  std::vector<uint32_t> StrictPartitions() const;
  // As in StepResponse::bytes.
  std::string WipesIn(const NodeStep& step, const std::vector<bool>& partitions);
  int64_t SettledMs(const std::vector<bool>& partitions, const Now& now) const;

  NodeContext* const context_;
  AntiEntropy* const anti_entropy_;
  strict::Databases* const strict_;
  uint64_t doubts_ = 0;
  std::map<uint64_t, Feed> feeds_;  // by stream
  std::string bytes_;               // of the last response
};

}  // namespace cartwheel
