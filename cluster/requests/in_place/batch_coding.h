// The commands of a BatchRequest, and the replies of a BatchResponse
// (cluster/messages/batch_messages.h).
//
//   command := resp3:byte db:varint count:varint name:bytes { word:bytes }    count: with the name
//   reply   := index:varint changed:byte hits:byte misses:byte text:bytes
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/coding.h"
#include "cluster/api/run.h"
#include "cluster/api/types.h"

namespace cartwheel {

void AppendCommand(const CommandRun& run, const CommandRun::Command& command, std::string* out);
// Adds the next command to the run, without its position. Returns false if it is malformed, or if
// no batch may carry it. The run's words are views of the bytes.
bool ReadCommand(Reader* in, CommandRun* run);
// The command as an encoded ProgramCall.
Bytes CallOf(const CommandRun& run, const CommandRun::Command& command);

struct BatchReply {
  uint64_t index = 0;  // of its command in the request
  bool changed = false;
  uint8_t hits = 0;
  uint8_t misses = 0;
  std::string_view text;
};

inline void AppendReply(uint64_t index, const ProgramOutcome& outcome, std::string* out) {
  Writer writer(out);
  writer.Varint(index);
  writer.Byte(outcome.changed ? 1 : 0);
  writer.Byte(static_cast<uint8_t>(outcome.hits));
  writer.Byte(static_cast<uint8_t>(outcome.misses));
  writer.Bytes(outcome.reply);
}

inline BatchReply ReadReply(Reader* in) {
  return {in->Varint(), in->Byte() != 0, in->Byte(), in->Byte(), in->Bytes()};
}

// The slots of one batch have the same preference list, and so the same home and witnesses.
inline uint64_t HashOfList(std::span<const NodeId> list) {
  constexpr uint64_t kOdd = 0x9e3779b97f4a7c15;
  uint64_t hash = 0;
  for (const NodeId node : list) hash = (hash ^ hash >> 32 ^ node) * kOdd;
  return hash;
}

}  // namespace cartwheel
