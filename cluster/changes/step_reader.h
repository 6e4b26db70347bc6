// StepReader: makes the steps of the stream of changes for a client of this node. It leads all live
// nodes through a cut, and then reads their parts in turn, only while the client waits for bytes.
// It repeats nothing: after a failure, the client asks again. See docs/internals/changes.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/step.h"
#include "cluster/changes/follower_place.h"
#include "cluster/changes/step_source.h"
#include "values/rdb/rdb_framing.h"

namespace cartwheel {

class StepReader {
 public:
  // This site has all writes of the other sites that are older than the result.
  using BehindMs = std::function<int64_t(const Now&)>;

  StepReader(NodeContext* context, StepSource* source, BehindMs behind_ms)
      : context_(context), source_(source), behind_ms_(std::move(behind_ms)) {}

  void Start(const NodeStep& step, uint64_t client, const StepOperation& operation);
  void On(const NodeStep& step, NodeId from, const StepResponse& response);
  void Tick(const NodeStep& step);
  int64_t NextDeadline() const;

 private:
  // A node's part in a step.
  struct Part {
    NodeId node = 0;
    std::string partitions = {};
    uint64_t number = 0;  // of its last request
    bool is_asked = false;
    bool is_done = false;  // with the phase
    int64_t due_us = 0;    // when to ask it, or to give up on its answer
  };
  struct Step {
    std::string name;
    StepRequest request;  // without the fields of a part
    FollowerPlace place;  // behind this step
    std::vector<Part> parts;
    int64_t asked_ms = 0;
    int64_t ready_by_us = 0;
    int64_t settled_ms = INT64_MAX;
    bool scans = false;
    bool keeps_deletions = false;
    bool lacks_deletions = false;

    std::optional<uint64_t> client;  // that waits for bytes
    int64_t client_us = 0;           // when a client last asked
    RdbFraming framing;
    StepAnswer answer;   // as far as it is known
    uint64_t after = 0;  // the storage sequence that it waits for
    std::optional<Status> failure;

    void Add(std::string_view bytes) {
      framing.Add(bytes);
      answer.bytes += bytes;
    }
    bool is_over() const { return failure || !answer.place.empty() || !answer.why_lost.empty(); }
  };
  using Steps = std::map<uint64_t, Step>;  // by cut

  Result<FollowerPlace> PlaceOf(const StepOperation& operation) const;
  Result<Steps::iterator> Begin(const NodeStep& step, const StepOperation& operation,
                                const FollowerPlace& place);
  Result<std::vector<Part>> ChooseParts() const;
  // Writes what the cluster state has for the follower, and notes it in the step's place.
  void WriteState(Step* one) const;
  // The same for the flushes in an answer to kCut.
  void WriteWipes(std::string_view wipes, Step* one) const;
  // Asks and answers as far as the time allows. It may erase the step.
  void GoOn(const NodeStep& step, Steps::iterator at);
  bool MayAsk(const Step& one, const Part& part) const;
  void Ask(const NodeStep& step, Step* one, Part* part);
  void Take(const Now& now, const StepResponse& response, Step* one, Part* part) const;
  void EndPhase(const Now& now, Step* one) const;
  void Fail(NodeId node, std::string_view reason, Step* one) const;
  void TellAll(const NodeStep& step, const StepRequest& request);
  void GiveUp(const NodeStep& step, Step* one);
  void Forget(const NodeStep& step, Steps::iterator at);

  NodeContext* const context_;
  StepSource* const source_;
  const BehindMs behind_ms_;
  Steps steps_;
};

}  // namespace cartwheel
