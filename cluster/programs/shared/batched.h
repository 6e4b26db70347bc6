// Batched: the commands of a round that came in batches, in flat arrays (docs/internals/runs.md).
// Such a round has no entries, until something unusual makes it unfold. Plain data.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/api/run.h"
#include "cluster/programs/shared/program_head.h"
#include "commands/program_call.h"

namespace cartwheel {

struct Batched {
  // The commands of one batch, which follow each other. Or one blocking pop, whose head has a
  // ticket.
  struct Part {
    ProgramHead head;                           // of the batch's first command
    std::shared_ptr<const std::string> source;  // of their words; of a pop: its call
    int64_t joined_us = 0;
    size_t replies_end = 0;                       // in `replies`; 0: none of them has run
    std::unique_ptr<ProgramOutcome> popped = {};  // of a pop that has run, in the place of a reply
  };
  // Beside each command.
  struct Origin {
    uint32_t part = 0;
    uint32_t index = 0;  // in its batch
    uint32_t key = 0;    // the index of its first key in Round::places
  };

  CommandRun run;
  std::vector<Origin> origins;
  std::vector<Part> parts;
  std::vector<KeyName> keys;  // beside Round::places
  // The index in Round::places by a key's position. It is filled if `has_more_keys`.
  absl::flat_hash_map<std::pair<uint64_t, uint64_t>, uint32_t> known;
  bool has_more_keys = false;  // a command may use more keys than its first
  bool has_scripts = false;
  bool peeks = false;  // a command counts as no use of its keys
  // ConfirmResponse::same_slots, of all answers so far. Scripts may use any key of those slots.
  uint64_t same_slots = 0;

  size_t bytes = 0;     // of the sources
  std::string replies;  // as in a BatchResponse
  std::vector<ScriptMessage> messages;

  bool empty() const { return origins.empty(); }
  size_t size() const { return origins.size(); }
  ProgramHead HeadOf(size_t command) const {
    const Origin& origin = origins[command];
    ProgramHead head = parts[origin.part].head;
    head.request += origin.index;
    if (head.name != 0) head.name += origin.index;
    head.slot = run.commands[command].at.slot;
    return head;
  }
  // 0 if the command needs no witnesses.
  uint64_t NameOf(size_t command) const {
    const uint64_t first = parts[origins[command].part].head.name;
    return first == 0 ? 0 : first + origins[command].index;
  }
  void Clear() {
    constexpr size_t kKeptBytes = 64 << 10;
    run.Clear();
    origins.clear();
    parts.clear();
    keys.clear();
    messages.clear();
    has_more_keys = has_scripts = peeks = false;
    same_slots = 0;
    bytes = 0;
    replies.clear();
    if (replies.capacity() > kKeptBytes) replies.shrink_to_fit();
    if (run.words.capacity() > kKeptBytes / sizeof(std::string_view)) run.words.shrink_to_fit();
  }
};

}  // namespace cartwheel
