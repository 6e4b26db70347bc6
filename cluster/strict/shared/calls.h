// The calls of a lane, and their replies.
//
//   call  := command                      of cluster/programs/in_place/batch_coding.h
//          | kind:byte first:varint second:varint text:bytes
//   reply := kind:byte number:varint changed:byte figures text:bytes more:bytes
//   figures := error:varint 0                   for kError
//            | since:varint timeout_ms:varint   for kWaits
//            | hits:varint misses:varint        for all others
#pragma once

#include <algorithm>
#include <string>

#include "base/coding.h"
#include "base/status.h"
#include "cluster/programs/in_place/batch_coding.h"
#include "commands/execution.h"

namespace cartwheel::strict {

enum class CallKind : uint8_t {
  kProgram = 2,  // text: a ProgramCall.
  kWait,         // the same for a client that may wait. first: its ticket. second: since when.
  kCancel,       // first: a ticket
  kReset,        // cancels all tickets of the lane
  kSync,         // does nothing
  kRead,         // text: a key. It returns the object.
  kWatch,        // text: a key. It returns version:varint.
  kRemove,       // text: key:bytes context. It deletes the key if the context covers it.
  kScan,         // first: cursor. second: count. It returns cursor:varint { type:byte key:bytes }.
  kCount,        // it returns keys:varint
  kFlush,
  kPutBack,  // text: a ProgramCall that undoes a pop. Nothing refuses it.
};

struct LaneCall {
  CallKind kind = CallKind::kSync;
  uint64_t first = 0;
  uint64_t second = 0;
  std::string_view text = {};

  static bool IsCommand(std::string_view calls) {
    return !calls.empty() && static_cast<uint8_t>(calls[0]) % kLongFormOfCommand <= 1;
  }
  static LaneCall Read(Reader* in) {
    return {static_cast<CallKind>(in->Byte()), in->Varint(), in->Varint(), in->Bytes()};
  }
  void AppendTo(std::string* calls) const;
};

enum class ReplyKind : uint8_t {
  // These answer the call with that number.
  kDone,   // more: the rest of the outcome, if it has any
  kError,  // text: why
  kScattered,
  kNotKept,  // it was too large for a stored receipt
  // These concern the ticket with that number.
  kWaits,   // text: the call for its next try
  kServed,  // as kDone
  // The home has cancelled all tickets of the lane, before the call with that number.
  kReset,
  // These answer a command with CommandRun::kMayRepeat.
  kRead,   // as kDone, but a stored receipt has kAgain in its place
  kAgain,  // the coordinator must send the command again
};

inline bool AnswersCall(ReplyKind kind) {
  return kind < ReplyKind::kWaits || kind > ReplyKind::kReset;
}

struct LaneReply {
  ReplyKind kind = ReplyKind::kDone;
  uint64_t number = 0;
  bool changed = false;
  uint64_t hits = 0;    // keys that the call has found
  uint64_t misses = 0;  // keys that it has not found
  std::string_view text = {};
  std::string_view more = {};
  ErrorCode error = ErrorCode::kInvalid;  // of kError
  uint64_t since = 0;       // of kWaits: the hybrid time at which the client began to wait
  uint64_t timeout_ms = 0;  // of kWaits; 0: none

  static LaneReply Read(Reader* in) {
    LaneReply reply{static_cast<ReplyKind>(in->Byte()), in->Varint(), in->Byte() != 0};
    const uint64_t first = in->Varint();
    const uint64_t second = in->Varint();
    if (reply.kind == ReplyKind::kError) {
      reply.error =
          static_cast<ErrorCode>(std::min(first, static_cast<uint64_t>(ErrorCode::kBusy)));
    } else if (reply.kind == ReplyKind::kWaits) {
      reply.since = first;
      reply.timeout_ms = second;
    } else {
      reply.hits = first;
      reply.misses = second;
    }
    reply.text = in->Bytes();
    reply.more = in->Bytes();
    return reply;
  }
  static LaneReply OfError(uint64_t number, ErrorCode code, std::string_view text) {
    return {.kind = ReplyKind::kError, .number = number, .text = text, .error = code};
  }
  void AppendTo(std::string* replies) const;
  ProgramOutcome Outcome() const;
};

void AppendOutcome(ReplyKind kind, uint64_t number, const ProgramOutcome& outcome,
                   std::string* replies);

// The replies as a stored receipt has them. `has_reads`: one may be a kRead.
Bytes StoredReplies(const Bytes& replies, bool has_reads);

// One command as an encoded ProgramCall. Its first word is the name of a program.
std::string EncodeCommand(uint32_t db, std::initializer_list<std::string_view> words,
                          bool wants_events = false);

}  // namespace cartwheel::strict
