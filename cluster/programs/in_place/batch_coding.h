// The commands of a BatchRequest, and the replies of a BatchResponse
// (cluster/messages/batch_messages.h).
//
//   command := resp3:byte db:varint words
//            | 128+resp3:byte db:varint flags:byte [bound:byte] queued:varint words { words }
//              [rights:bytes]
//   words   := count:varint name:bytes { word:bytes }                      count: with the name
//   reply   := index:varint changed:byte hits:byte misses:byte text:bytes
//            | index:varint 2:byte 0:byte 0:byte ( hits:varint misses:varint outcome ):bytes
//
// `flags` are those of CommandRun. The flag 128 says that a ReplyBound follows.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/coding.h"
#include "base/feature.h"
#include "cluster/api/run.h"
#include "cluster/api/types.h"
#include "cluster/shared/known_ring.h"
#include "commands/program_call.h"

namespace cartwheel {

inline constexpr uint8_t kLongFormOfCommand = 128;

inline bool HasShortForm(const CommandRun::Command& command) {
  return command.flags == 0 && !command.bound && command.keys.count == 1 &&
         (command.row->flags & (kRunsScript | kPeeks | kBlocking)) == 0;
}

void AppendCommand(const CommandRun& run, const CommandRun::Command& command, std::string* out);
// Adds the next command to the run, without its position. Returns false if it is malformed, or if
// no batch may carry it. The run's words are views of the bytes.
bool ReadCommand(Reader* in, CommandRun* run);
// Makes `call` that of the command. It has no watched keys, and may have been another command's.
void FillCall(const CommandRun& run, const CommandRun::Command& command, ProgramCall* call);
// The command as an encoded ProgramCall. If that may leave this node, pass the node's scripts. The
// call then has its script's text.
Bytes CallOf(const CommandRun& run, const CommandRun::Command& command,
             const ScriptEngine* scripts = nullptr);

struct BatchReply {
  uint64_t index = 0;  // of its command in the request
  bool changed = false;
  bool is_long = false;  // only Outcome tells what it says
  uint8_t hits = 0;
  uint8_t misses = 0;
  std::string_view text;

  ProgramOutcome Outcome() const;
};

void AppendReply(uint64_t index, const ProgramOutcome& outcome, bool may_be_long, std::string* out);

inline BatchReply ReadReply(Reader* in) {
  const uint64_t index = in->Varint();
  const uint8_t form = in->Byte();
  return {index, form == 1, form > 1, in->Byte(), in->Byte(), in->Bytes()};
}

// The slots of one batch have the same home, witnesses and fallbacks, and so the same result here.
// If the first replica is that home, the order of the other replicas does not matter.
inline uint64_t GroupOfSlot(const KnownRing& known, uint16_t slot, NodeId home) {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  const auto mixed = [](uint64_t hash, NodeId node) { return (hash ^ hash >> 32 ^ node) * kOdd; };
  const auto list = known.ring->PreferenceList(slot);
  const bool is_wide = list.front() == home && known.state->Has(Feature::kWideBatches);
  const size_t unordered = is_wide ? known.ring->Replicas(slot).size() : 0;
  uint64_t hash = mixed(0, list.front());
  for (size_t i = 1; i < list.size(); ++i)
    hash = i < unordered ? hash + mixed(mixed(0, list[i]), 0) : mixed(hash, list[i]);
  return hash;
}

}  // namespace cartwheel
