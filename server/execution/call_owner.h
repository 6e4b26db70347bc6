// CallOwner: the connection that has begun a call, as the call and its handler see it. The client's
// Pipeline implements it. The loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"
#include "server/execution/call_reply.h"
#include "server/session/outlet.h"

namespace cartwheel {

class Call;

// A read that must run again (docs/internals/large-reads.md): a whole call, or one step of a run.
struct DeferredRead {
  Call* call = nullptr;    // that holds the place in the connection's queue
  uint16_t step = 0;       // of its run
  uint16_t command = 0;    // the steps of an MGET over several slots share this number
  bool is_joined = false;  // ReadBudget::MostJoinedBytes holds for its command
  uint64_t bytes = 0;      // that it needs; 0: it only follows a refused read
  uint64_t largest = 0;    // of those, for one operation
};

class CallOwner : public Outlet {
 public:
  // Contains the words of the present command, if that is large.
  virtual const Bytes& source() const = 0;
  // The reply of a command's call is complete. The caller must not use the call afterwards.
  virtual void Finish(Call* call) = 0;
  // The same for a call that holds the place of a run. Its commands are counted already.
  virtual void FinishRun(Call* call) = 0;
  // A call has got an answer, and may have written a part of this reply.
  virtual void Progress(const CallReply& reply) = 0;
  // No later command begins until this call has finished.
  virtual void HoldUpBehind(const Call* call) = 0;
  // The call has written no reply yet. The pushes so far go before that reply.
  virtual void ReleasePushesBefore(const Call* call) = 0;
  // A blocking call has this reply. If the client never gets it, the popped elements go back.
  virtual void NotePop(std::string_view call, std::string_view reply) = 0;

  // Whether an earlier read is deferred. An answer to this one may then be older than that read's.
  virtual bool FollowsDeferred(Call* call, uint16_t step) const = 0;
  // The owner will repeat or refuse the read.
  virtual void Defer(const DeferredRead& read) = 0;

  // Called by EXEC: ends the transaction and runs the queued commands. Their replies follow.
  virtual void RunQueued() = 0;
  // The ring could not run a write of that EXEC. Later writes and messages may rest on it, so those
  // that have not begun get an error.
  virtual void BreakOffExec() = 0;

 protected:
  ~CallOwner() = default;
};

}  // namespace cartwheel
