// SlicedCall: one run of a long call, a slice at a time (docs/internals/programs.md). It owns
// all data of its programs: the words, copies of the keys, and a Lua state. So the node may do
// anything between two slices. The run stores nothing. The loop's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/fiber.h"
#include "commands/program_call.h"
#include "commands/running_script.h"
#include "storage/collection/page_reader.h"

namespace cartwheel {

class SlicedCall {
 public:
  SlicedCall(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
             Workspace&& workspace);
  ~SlicedCall();
  SlicedCall(const SlicedCall&) = delete;

  // If the call needs a Lua state, it takes *spare or makes one. When it ends, it leaves a small
  // state in *spare.
  void RunSlice(std::unique_ptr<ScriptEngine>* spare);
  // Discards the call's results. A script ends in its next slice; a command runs to its end.
  // `reason` must be a constant: the client's error, without a code.
  void Kill(std::string_view reason);

  bool has_begun() const { return fiber_.has_value(); }
  bool done() const { return fiber_ && fiber_->done(); }
  // Whether it has used up a slice, and has not only waited for pages.
  bool has_worked_long() const { return has_worked_long_; }
  // Empty unless the call was killed.
  std::string_view kill_reason() const { return kill_reason_; }
  // The call's first script. Its kind is kNone if there is no script.
  const RunningScript& script() const { return script_; }

  // When the call is done, these are as RunCall has left them.
  Workspace* workspace() { return &workspace_; }
  ProgramOutcome* outcome() { return &outcome_; }

 private:
  void Resume();
  void Run();
  void CopyScripts(const ScriptEngine& from);

  std::string bytes_;
  ProgramCall call_;  // its views point into `bytes_`, or into its source
  ProgramSettings settings_;
  std::shared_ptr<PageCache> pages_;  // the node may be gone before this call
  int64_t now_ms_;
  Workspace workspace_;
  ProgramOutcome outcome_;
  RunningScript script_;
  std::string_view kill_reason_;
  std::unique_ptr<ScriptEngine> engine_;
  bool has_worked_long_ = false;
  std::optional<Fiber> fiber_;
  std::optional<PageReader> reader_;
};

}  // namespace cartwheel
