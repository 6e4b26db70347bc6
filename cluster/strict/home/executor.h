// Executor is the Runner's host at the home. It collects their writes for the round's batch. Most
// run in place (cluster/programs/in_place/runner.h). The others run on copies of their keys, in
// slices if they are long. Nothing else writes meanwhile, so no key needs a second look.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/programs/in_place/runner.h"
#include "cluster/strict/copy/copy.h"
#include "cluster/strict/home/tickets.h"
#include "commands/key_source.h"
#include "commands/sliced_call.h"

namespace cartwheel::strict {

class Executor final : private RunHost, private WriteHost {
 public:
  enum class Verdict : uint8_t {
    kRan,
    kSliced,     // ask TakeSliced for the result
    kScattered,  // it names a key of another database
    kDamaged,    // it needs a key that this copy has lost
    kFull,
  };

  Executor(const Group* group, Copy* copy, Tickets* tickets)
      : group_(group),
        context_(group->context()),
        copy_(copy),
        tickets_(tickets),
        runner_(context_, true) {}
  ~Executor() { DropSliced(); }
  Executor(const Executor&) = delete;
  Executor& operator=(const Executor&) = delete;

  // The round runs at this time.
  void BeginRound(const NodeStep& step, int64_t time_ms, bool has_room);
  const NodeStep& step() const { return step_; }
  View view() const { return context_->ViewOf(group_->db(), step_.now); }
  Rope* writes() override { return &writes_; }
  // Whether a call may have seen an expiry since the last question. The next home must see it, too.
  bool TakeSawExpiry() { return std::exchange(saw_expiry_, false); }

  // Runs the first commands, perhaps none. `on_ran` returns whether another may run.
  size_t RunInPlace(const CommandRun& run, absl::FunctionRef<bool(ProgramOutcome*)> on_ran);
  // `call` is `bytes`, decoded. Without `may_slice`, a long call holds the loop.
  Verdict Run(const ProgramCall& call, std::string_view bytes, bool may_slice,
              ProgramOutcome* outcome);
  // The same without slices, for a call of the home's own. It needs no room.
  Verdict RunNow(std::string_view bytes, ProgramOutcome* outcome);

  SlicedCall* sliced() const { return sliced_.get(); }
  // kSliced until the call is done.
  Verdict TakeSliced(ProgramOutcome* outcome);
  void DropSliced();

  // Returns false for a hole.
  bool Load(const KeyRef& key, StoredVersion* version, bool needs_values = true);
  std::optional<KeyPage> List(uint64_t cursor, uint32_t count, const Now& now);
  // Without a hybrid time, it takes a new one.
  void Overwrite(const KeyRef& key, StoredVersion&& current, Versions&& versions,
                 uint64_t time = 0);

 private:
  class Keys;

  bool MayUse(const KeyRef& key) override;
  void OnTaken(const DueTimes& due) override;
  bool OnRan(ProgramOutcome* outcome) override { return (*on_ran_)(outcome); }
  WriteHost* write_host() override { return this; }
  void OnWrite(const KeyRef& key, uint64_t time) override;
  std::string StandIn(const KeyRef& key, Events* events, const Object& object) override;

  void Prepare(const ProgramCall& call, bool may_slice, Workspace* workspace);
  bool AddKey(const KeyName& name, bool may_slice, Workspace* workspace);
  void AddExcerpt(const ProgramCall::Command& command, Workspace* workspace);
  Verdict Finish(Workspace* workspace);

  const Group* const group_;
  NodeContext* const context_;
  Copy* const copy_;
  Tickets* const tickets_;
  Runner runner_;
  std::optional<absl::FunctionRef<bool(ProgramOutcome*)>> on_ran_;

  // Of the present round:
  NodeStep step_ = {};
  Workspace::Room room_ = Workspace::Room::kEnough;
  Rope writes_;
  bool saw_expiry_ = false;

  // Of the call that runs on copies:
  std::shared_ptr<Copies> copies_;
  std::vector<EndedKey> expired_;
  Now began_;
  bool needs_values_ = true;
  bool only_removes_ = false;
  bool peeks_ = false;
  bool met_cold_ = false;
  std::shared_ptr<SlicedCall> sliced_;
};

}  // namespace cartwheel::strict
