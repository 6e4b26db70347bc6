// CommandRun: commands on keys that one connection has sent together. The core counts its work by
// the run, and not by the command (docs/internals/runs.md). Plain data.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "commands/command_row.h"
#include "commands/execution.h"
#include "storage/position.h"

namespace cartwheel {

// What a reading command needs of its key. The home reads large ones.
enum class KeyNeed : uint8_t { kValue, kElements, kPart };

// The keys among a command's words.
struct NamedKeys {
  uint32_t first = 0;  // its index
  uint32_t count = 0;
};

inline NamedKeys KeysOf(const CommandRow& row, std::span<const std::string_view> words) {
  const KeyRange& range = row.keys[0];
  if (range.first == 1 && range.last == 1 && row.keys[1].first == 0) return {1, 1};
  NamedKeys keys;
  ForEachKey(row, words, [&keys](size_t index) {
    if (keys.count++ == 0) keys.first = static_cast<uint32_t>(index);
  });
  return keys;
}

// Whether the command may be in a run, if it names a key.
inline bool MayBeInRun(const CommandRow& row) {
  return row.action.program != nullptr && (row.flags & (kBlocking | kAllKeys)) == 0;
}
// The same for a run that goes to the replicas, if it names just one.
inline bool MayTravelInRun(const CommandRow& row) {
  return MayBeInRun(row) && (row.flags & (kRunsScript | kPeeks)) == 0;
}

// Where this node's runs go just now.
enum class RunPlace : uint8_t { kNowhere, kHere, kAtReplicas };

struct CommandRun {
  // A connection's run has at most this many commands, and each has at most this many bytes.
  static constexpr size_t kMostCommands = 64;
  static constexpr size_t kMostCommandBytes = 64 << 10;

  // The operation that the command would be by itself.
  enum class Way : uint8_t {
    kGet,      // a ReadOperation
    kRead,     // that, or a ProgramOperation if the key is large
    kPut,      // a PutOperation: SET, with at most an expiry
    kProgram,  // a ProgramOperation
  };

  struct Command {
    const CommandRow* row = nullptr;
    Position at;  // of its first key
    uint32_t db = 0;
    uint32_t first_word = 0;
    uint32_t words = 0;
    NamedKeys keys;
    Resp resp = Resp::k2;
    Way way = Way::kProgram;
    KeyNeed wanted = KeyNeed::kValue;
  };

  std::vector<Command> commands;
  std::vector<std::string_view> words;
  // The quorums of all commands. 0 means the default.
  uint8_t r = 0;
  uint8_t w = 0;
  std::string_view rights;  // Execution::rights

  std::span<const std::string_view> WordsOf(const Command& command) const {
    return {words.data() + command.first_word, command.words};
  }
  std::string_view KeyOf(const Command& command) const {
    return words[command.first_word + command.keys.first];
  }
  void Clear() {
    commands.clear();
    words.clear();
  }
};

// The first commands of a run have run on this node.
struct Ran {
  size_t commands = 0;
  uint64_t after = 0;  // as Answer::after, for all their replies
};
// The command with that index has run. Returns whether the next one may.
using OnRan = absl::FunctionRef<bool(size_t index, ProgramOutcome* outcome)>;

// Commands of a run that go to their replicas. They have one way, and one key each. Command i gets
// one answer with the id `id + i`: a Reply, or the Answer of its operation.
struct SentRun {
  uint64_t id = 0;
  const CommandRun* run = nullptr;
};

// Replies that are complete. They share one buffer.
struct Replies {
  struct Reply {
    uint64_t id = 0;
    uint64_t after = 0;  // as Answer::after
    uint32_t bytes = 0;
    uint8_t hits = 0;  // as those of a ProgramOutcome
    uint8_t misses = 0;
    bool changed = false;
    bool sloppy = false;
  };

  std::vector<Reply> list;
  std::string bytes;  // one reply after the other

  bool empty() const { return list.empty(); }
  // Sets `reply.bytes`.
  void Add(Reply reply, std::string_view text) {
    reply.bytes = static_cast<uint32_t>(text.size());
    list.push_back(reply);
    bytes.append(text);
  }
  void Clear() {
    constexpr size_t kKeptBytes = 256 << 10;
    list.clear();
    bytes.clear();
    if (bytes.capacity() > kKeptBytes) bytes.shrink_to_fit();
  }
};

}  // namespace cartwheel
