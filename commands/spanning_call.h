// SpanningCall divides a transaction into the commands that its coordinator must run, and the rest
// (docs/internals/across.md). The coordinator runs each command that spans slots, and the earlier
// commands on the same keys. A home runs each other command, after it has taken their result.
#pragma once

#include <absl/container/flat_hash_set.h>

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "commands/program_call.h"
#include "storage/position.h"

namespace cartwheel {

// The command that gives the entry's key what programs have made of it. It takes the versions away.
// Its last word is empty: `what` takes that place.
ProgramCall::Command CarryResult(const KeyName& key, Workspace::Entry* entry, Rope* what);

class SpanningCall {
 public:
  // `late`: keys that a run has named beyond the words. `whole` must outlive this.
  // `mark` is random.
  SpanningCall(const ProgramCall& whole, const KeyPlacement& placement, std::span<const Key> late,
               uint64_t mark);

  // What the coordinator runs. Without commands, `whole` can go to the homes as it is.
  const ProgramCall& own() const { return own_; }
  // The keys that it reads for that.
  const std::vector<Key>& keys() const { return keys_; }
  // These keys exist only in the coordinator's workspace.
  void AddScratchKeys(const View& view, Workspace* workspace) const;

  // After the run: the encoded call for the homes. `versions` has a WatchedVersion for each key.
  std::string Rest(Workspace* workspace, std::span<const uint64_t> versions, uint64_t hold);
  // The outcome of the whole, from those of both calls. It has no `ends` if `rest` is malformed.
  ProgramOutcome Join(ProgramOutcome own, ProgramOutcome rest) const;

 private:
  using Name = std::pair<uint32_t, std::string_view>;

  bool Spans(const ProgramCall::Command& command) const;
  bool UsesOwnKey(const ProgramCall::Command& command) const;
  void Take(size_t index);
  void AddKey(const KeyName& key);
  void CopyKeysWithEvents(uint64_t mark);
  Workspace::Entry* ResultOf(Workspace::Entry* entry, Workspace* workspace) const;

  const ProgramCall& whole_;
  const KeyPlacement placement_;
  std::vector<bool> is_own_;  // by command
  ProgramCall own_;
  std::vector<Key> keys_;
  absl::flat_hash_set<Name> names_;                   // of those
  absl::flat_hash_set<uint16_t> slots_;               // of those
  std::deque<std::pair<Name, std::string>> scratch_;  // a key, and the name of its copy
  bool repeats_triples_ = false;
  size_t results_ = 0;  // the first commands of the rest
};

}  // namespace cartwheel
