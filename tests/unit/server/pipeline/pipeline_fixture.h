// A Pipeline over a core that answers when it is told to.
#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "cluster/node/node.h"
#include "commands/program_call.h"
#include "server/pipeline/pipeline.h"
#include "storage/memory/memory_engine.h"

namespace cartwheel {

// A core that keeps operations until the test answers them by key. A node says which keys share a
// slot.
class FakeCore {
 public:
  FakeCore() {
    NodeOptions options;
    options.id = options.self.id = 1;
    options.bootstrap = true;
    for (Now now{1, 1}; node_ == nullptr || !node_->cluster().ready();
         now.mono_us = node_->NextDeadline()) {
      if (node_ == nullptr) {
        node_ = *Node::Start(options, &engine_, {}, now, &effects_);
      } else {
        node_->Step(now, Tick{}, &effects_);
      }
      ready_at_ = now;
    }
    server_.SetNode(node_.get());
    server_.submit = [this](ClientOp&& operation) { waiting_.push_back(std::move(operation)); };
    server_.deliver = [this] {
      if (at_once_) AnswerAll();
    };
  }

  Server* server() { return &server_; }
  // Acts like a single node: answers every operation before the pipeline reads the next command.
  void AnswerAtOnce() { at_once_ = true; }
  // From now on the node itself answers, with or without runs.
  void UseNode(bool has_runs) {
    server_.now = ready_at_;
    server_.submit = [this](ClientOp&& op) { node_->Step(ready_at_, std::move(op), &effects_); };
    server_.deliver = [this] {
      for (auto& answer : std::exchange(effects_.answers, {}))
        server_.calls.Deliver(std::move(answer));
    };
    if (!has_runs) return;
    server_.run_here = [this](const CommandRun& run, OnRan on_ran) {
      const Ran ran = node_->RunHere(ready_at_, run, on_ran, &effects_);
      runs_.push_back(ran.commands);
      return ran;
    };
  }
  void EndTurnOfNode() {
    node_->EndTurn(ready_at_, &effects_);
    server_.deliver();
  }
  // How many commands each run has taken.
  const std::vector<size_t>& runs() const { return runs_; }

  static const std::string& KeyOf(const ClientOp& op) {
    if (const auto* read = std::get_if<ReadOperation>(&op.operation)) return read->key.bytes;
    if (const auto* put = std::get_if<PutOperation>(&op.operation)) return put->key.bytes;
    if (const auto* program = std::get_if<ProgramOperation>(&op.operation)) {
      return program->key.bytes;
    }
    return std::get<DeleteOperation>(op.operation).key.bytes;
  }
  // The keys of the operations that wait, in the order in which they came.
  std::string Waiting() const {
    std::string keys;
    for (const ClientOp& op : waiting_) keys += KeyOf(op);
    return keys;
  }

  // Answers the oldest operation of the key; the reply must wait for `after`.
  void Answer(std::string_view key, uint64_t after = 0) {
    const auto found = std::find_if(waiting_.begin(), waiting_.end(),
                                    [&](const ClientOp& op) { return KeyOf(op) == key; });
    ASSERT_NE(found, waiting_.end()) << key;
    const ClientOp op = std::move(*found);
    waiting_.erase(found);
    Reply(op, Result(op), after);
  }
  void Fail(std::string_view key, decltype(cartwheel::Answer::result) failure) {
    const auto found = std::find_if(waiting_.begin(), waiting_.end(),
                                    [&](const ClientOp& op) { return KeyOf(op) == key; });
    ASSERT_NE(found, waiting_.end()) << key;
    const ClientOp op = std::move(*found);
    waiting_.erase(found);
    Reply(op, std::move(failure), 0);
  }
  // The EXEC with that first key can run neither in place nor as a transaction.
  void Scatter(std::string_view key) {
    Fail(key, Scattered{});
    Fail(key, Scattered{});
  }
  void AnswerAll() {
    while (!waiting_.empty()) Answer(KeyOf(waiting_.front()));
  }

 private:
  // Writes take effect when they are answered. Deletes see the current values.
  decltype(cartwheel::Answer::result) Result(const ClientOp& op) {
    if (const auto* put = std::get_if<PutOperation>(&op.operation)) {
      values_[put->key.bytes] = put->bytes;
      return PutAnswer{};
    }
    if (const auto* gone = std::get_if<DeleteOperation>(&op.operation)) {
      return DeleteAnswer{values_.erase(gone->key.bytes) > 0};
    }
    if (const auto* program = std::get_if<ProgramOperation>(&op.operation)) {
      return ProgramAnswer{Run(*program)};
    }
    return DeleteAnswer{};
  }
  // On keys that have no value.
  static ProgramOutcome Run(const ProgramOperation& program) {
    ProgramCall call;
    CHECK(DecodeCall(program.call, &call));
    Workspace workspace;
    call.ForEachKey([&](const KeyName& key) {
      if (workspace.Find(key) == nullptr) workspace.Add(key, View{1, 0}, Object());
    });
    ProgramOutcome outcome;
    CHECK(RunCall(call, {}, 1, &workspace, &outcome));
    return outcome;
  }
  void Reply(const ClientOp& op, decltype(cartwheel::Answer::result) result, uint64_t after) {
    cartwheel::Answer answer;
    answer.id = op.id;
    answer.after = after;
    answer.result = std::move(result);
    server_.calls.Deliver(std::move(answer));
  }

  MemoryEngine engine_{MemoryOptions{}};
  Effects effects_;
  std::unique_ptr<Node> node_;
  Now ready_at_;
  std::vector<size_t> runs_;
  Server server_;
  std::vector<ClientOp> waiting_;
  std::map<std::string, std::string> values_;
  bool at_once_ = false;
};

class PipelineTest : public testing::Test {
 protected:
  void Send(std::string_view bytes) {
    while (!bytes.empty()) {
      const std::span<char> space = pipeline_->Prepare();
      const size_t count = std::min(space.size(), bytes.size());
      std::copy_n(bytes.begin(), count, space.begin());
      pipeline_->Commit(count);
      bytes.remove_prefix(count);
      if (pipeline_->WantsInput()) pipeline_->Process();
    }
  }
  // Lets the pipeline go on where it was woken, as the driver does at the end of a turn.
  void Turn() {
    while (woken_ > 0) {
      woken_ = 0;
      pipeline_->Process();
    }
  }
  std::string Output(uint64_t stored = 0) {
    Turn();
    const std::string ready(pipeline_->Writable(stored));
    pipeline_->Consume(ready.size());
    Turn();
    return ready;
  }

  FakeCore core_;
  int woken_ = 0;
  std::unique_ptr<Pipeline> pipeline_ =
      std::make_unique<Pipeline>(core_.server(), [this] { ++woken_; });
};

}  // namespace cartwheel
