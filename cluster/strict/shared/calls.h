// The calls of a lane, and their replies.
//
//   call  := command                      of cluster/requests/in_place/batch_coding.h
//          | kind:byte first:varint second:varint text:bytes
//   reply := kind:byte number:varint changed:byte hits:varint misses:varint text:bytes more:bytes
#pragma once

#include <string>

#include "base/coding.h"
#include "base/status.h"
#include "commands/execution.h"

namespace cartwheel::strict {

enum class CallKind : uint8_t {
  kProgram = 2,  // text: a ProgramCall. A command begins with a lower byte.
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
    return !calls.empty() && static_cast<CallKind>(calls[0]) < CallKind::kProgram;
  }
  static LaneCall Read(Reader* in) {
    return {static_cast<CallKind>(in->Byte()), in->Varint(), in->Varint(), in->Bytes()};
  }
  void AppendTo(std::string* calls) const;
};

enum class ReplyKind : uint8_t {
  // These answer the call with that number.
  kDone,   // more: the rest of the outcome, if it has any
  kError,  // hits: an ErrorCode
  kScattered,
  kNotKept,  // it was too large for a stored receipt
  // These concern the ticket with that number.
  kWaits,   // text: the call for its next try. hits: since when. misses: the timeout.
  kServed,  // as kDone
  // The home has cancelled all tickets of the lane, before the call with that number.
  kReset,
};

struct LaneReply {
  ReplyKind kind = ReplyKind::kDone;
  uint64_t number = 0;
  bool changed = false;
  uint64_t hits = 0;
  uint64_t misses = 0;
  std::string_view text = {};
  std::string_view more = {};

  static LaneReply Read(Reader* in) {
    return {static_cast<ReplyKind>(in->Byte()),
            in->Varint(),
            in->Byte() != 0,
            in->Varint(),
            in->Varint(),
            in->Bytes(),
            in->Bytes()};
  }
  static LaneReply OfError(uint64_t number, ErrorCode code, std::string_view text) {
    return {ReplyKind::kError, number, false, static_cast<uint64_t>(code), 0, text};
  }
  void AppendTo(std::string* replies) const;
  ProgramOutcome Outcome() const;
};

void AppendOutcome(ReplyKind kind, uint64_t number, const ProgramOutcome& outcome,
                   std::string* replies);

// The replies as a stored receipt has them.
Bytes WithoutLargeReplies(const Bytes& replies);

// One command as an encoded ProgramCall. Its first word is the name of a program.
std::string EncodeCommand(uint32_t db, std::initializer_list<std::string_view> words,
                          bool wants_events = false);

}  // namespace cartwheel::strict
