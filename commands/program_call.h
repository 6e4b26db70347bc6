// ProgramCall: commands that run together at the home of their keys. A call is one command, or all
// commands of an EXEC with the keys that its client watches. RunCall runs it on a workspace.
//
// Grammar (varint, fixed64, bytes as in base/coding.h):
//   call    := flags:byte watched:count { db:varint key:bytes version:fixed64 }
//              commands:count { db:varint words:count { bytes } }
//              [2:byte rights:bytes] [imports:byte(3)] [keeps_order:byte(4)]
//              [reports_reads:byte(6)] [7:byte hold:fixed64 only_holds:byte] [5:byte bound:byte]
//              [no_touch:byte(1)]
//   flags   := 1: RESP3, 2: events are wanted, 4: an EXEC, 8: it needs room, 16: its client may
//              wait, 32: its client has waited, 64: it runs across slots, 128: it moves a stream's
//              group on
// The first word of a command is its row's full name. `reports_reads`, `hold` and the flag 64 need
// level 5.
#pragma once

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/memory_budgets.h"
#include "commands/execution.h"
#include "commands/reply_bound.h"

namespace cartwheel {

struct ProgramCall {
  struct Command {
    uint32_t db = 0;
    const CommandRow* row = nullptr;
    absl::InlinedVector<std::string_view, 4> words;
  };
  struct Watched {
    KeyName key;
    uint64_t version = 0;  // LiveVersion or WatchedVersion
  };

  Resp resp = Resp::k2;
  bool wants_events = false;
  bool transaction = false;
  // It only reads, but its client's writes surround it. So it must not run a second time.
  bool keeps_order = false;
  bool may_wait = false;       // Execution::may_wait; not with an EXEC
  bool has_waited = false;     // Execution::has_waited
  bool needs_room = false;     // whatever its commands are; DecodeCall leaves it false
  bool no_touch = false;       // CLIENT NO-TOUCH; only from DecodeCall
  bool imports = false;        // Execution::HasPassed
  bool reports_reads = false;  // Execution::reports_reads
  // Its keys may lie in several slots (docs/internals/across.md). It is a transaction.
  bool is_across = false;
  bool only_holds = false;  // its keys stay held, until a call with the same `hold` follows
  uint64_t hold = 0;        // a random name; 0: none
  ReplyBound bound = {};    // only for a call that may run a second time
  std::string_view rights;  // Execution::rights
  std::vector<Watched> watched;
  absl::InlinedVector<Command, 1> commands;
  Bytes source;  // of a large call: its encoding, which the words point into

  // All keys that the words name. A key may come several times.
  template <typename Visit>
  void ForEachKey(Visit visit) const {
    for (const Watched& key : watched) visit(key.key);
    for (const Command& command : commands) {
      cartwheel::ForEachKey(*command.row, command.words, [&](size_t index) {
        visit(KeyName(command.db, command.words[index]));
      });
    }
  }
};

void EncodeCall(const ProgramCall& call, std::string* out);
// The same for a call whose last word is empty. `last` takes its place.
void EncodeCall(const ProgramCall& call, const Rope& last, std::string* out);
// The encoded call, for a client whose reads count as no use of their keys.
inline std::string WithNoTouch(std::string_view call) { return std::string(call) + '\1'; }
// The encoded call with that bound in the place of its own. Call this before WithNoTouch.
std::string WithBound(std::string_view call, ReplyBound bound);
// Whether a command of the encoded call may write a value: a full node refuses those.
bool NeedsRoom(std::string_view call);
// How many of its commands may write.
uint64_t CountUpdates(std::string_view call);
// Whether it has an XREADGROUP.
bool MovesGroup(std::string_view call);
bool RunsScript(const ProgramCall& call);
// Whether it counts as no use of its keys.
bool Peeks(const ProgramCall& call);
// ProgramCall::is_across.
bool IsAcross(std::string_view call);
// Whether its client may wait.
bool MayWait(std::string_view call);
// The reply to a client whose timeout has passed.
std::string ReplyOfTimeout(std::string_view call);
// The call as it runs again, after its client has waited.
std::string CallAfterWait(ProgramCall call, const Waiting& waiting);
std::string CallAfterWait(std::string_view call);
// The views point into `bytes`. Returns false and an empty call if the bytes are malformed, or if
// this node does not know a command.
bool DecodeCall(std::string_view bytes, ProgramCall* call);

// A hash of the key's live versions, which changes with the value. 0 if nothing is live.
uint64_t LiveVersion(const Object& object, const View& view);
// For WATCH: the same, but a dead key's version comes from the time of its last write.
uint64_t WatchedVersion(const Object& object, const View& view);
bool IsLiveVersion(uint64_t watched);
// Takes either kind of version.
bool HasChangedSince(uint64_t version, const Object& object, const View& view);

// The most bytes that a command of the call can create from nothing, as SETBIT does.
uint64_t ReachOf(const ProgramCall& call, const ProgramSettings& settings);
// Roughly the bytes that the call carries, plus those that it can create from nothing.
uint64_t GrowthOf(std::string_view call, const ProgramSettings& settings);

// Runs the call. An EXEC's replies follow each other, without the array around them. If an EXEC
// does not run, as after a watched key has changed, `reply` is its whole answer and `ends` is
// empty. Returns false if the call needs keys that the workspace lacks, or needs slices. The call
// then has no effect. Outside slices, a call that needs more than its bound gets a refusal.
bool RunCall(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
             Workspace* workspace, ProgramOutcome* outcome);
// The same under a reader that is the current one of settings.pages, and has missed nothing yet.
bool RunCall(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
             const PageReader& reader, Workspace* workspace, ProgramOutcome* outcome);
// The same on the loop. The call needs slices if it is long, or if it meets a cold page.
bool RunCallAtOnce(const ProgramCall& call, const ProgramSettings& settings, int64_t now_ms,
                   Workspace* workspace, ProgramOutcome* outcome);

}  // namespace cartwheel
