// PipelineClient is one connection. It sends random pipelines on keys of its own, and judges each
// read. Other clients have keys in the same slots. Most clients send a few pipelines, one after the
// other. A *streaming* client sends only writes that go to the home of one slot. Like the server
// (server/pipeline/key_order.h), it lets those follow each other without waiting for replies.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "tests/simulation/checks/checker.h"
#include "tests/simulation/pipelines/key_history.h"
#include "tests/simulation/pipelines/sent_pipeline.h"

namespace cartwheel::sim {

class PipelineClient {
 public:
  // What all clients of a simulation share.
  struct Shared {
    World* world = nullptr;
    uint64_t next_id = 1;
    Checker::Counts counts = {};
    std::optional<std::string> failure = {};
  };
  struct Setting {
    int node = 0;
    uint32_t db = 0;
    ReadPromise promise = ReadPromise::kNothing;
    bool may_fail = true;
    int64_t streams_until_us = 0;  // 0: it is no streaming client
  };

  PipelineClient(Shared* shared, const Setting& setting, uint64_t seed);

  // Call this between the world's events.
  void Advance();
  bool OnAnswer(const Answer& answer);
  void OnNodeDown(int node) { is_over_ = is_over_ || node == setting_.node; }
  bool is_over() const { return is_over_; }
  Key AnyKey() { return {setting_.db, DrawKey(tag_)}; }

 private:
  // A call's reply has one text for each of its accesses.
  struct Access {
    std::string key;
    std::string written = {};  // empty for a read
    bool replaces = false;
  };
  struct OpenPipeline {
    std::unique_ptr<SentPipeline> sent;
    std::vector<std::vector<Access>> accesses;  // by call
  };

  bool streams() const { return setting_.streams_until_us != 0; }
  bool HasMore() const;
  bool MayBegin() const;
  std::string DrawKey(uint64_t tag);
  CallWords DrawCall(std::vector<Access>* accesses);
  void Begin();
  void Finish(const OpenPipeline& pipeline);
  void Judge(const std::vector<Access>& accesses, const std::optional<std::string>& reply);
  void Fail(const std::string& what);

  Shared* shared_;
  Setting setting_;
  Random random_;
  const uint64_t name_ = shared_->next_id++;
  const uint64_t tag_ = random_.Below(4);
  uint64_t pipelines_left_ = 1 + random_.Below(4);
  uint64_t last_write_ = 0;
  int64_t next_us_ = 0;            // when a streaming client sends again
  std::deque<OpenPipeline> open_;  // the oldest first
  std::map<std::string, KeyHistory> histories_;
  bool is_over_ = false;
};

}  // namespace cartwheel::sim
