// CommandRun: commands on keys that one connection has sent together. The core counts its work by
// the run, and not by the command (docs/internals/runs.md). Plain data.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/command_row.h"
#include "commands/execution.h"
#include "commands/reply_bound.h"
#include "storage/position.h"

namespace cartwheel {

// What a reading command needs of its key. The home reads large ones.
enum class KeyNeed : uint8_t { kValue, kElements, kPart };

// The keys among a command's words.
struct NamedKeys {
  uint32_t first = 0;  // its index
  uint32_t count = 0;
};

inline NamedKeys WalkKeys(const CommandRow& row, std::span<const std::string_view> words) {
  NamedKeys keys;
  ForEachKey(row, words, [&keys](size_t index) {
    if (keys.count++ == 0) keys.first = static_cast<uint32_t>(index);
  });
  return keys;
}

[[gnu::always_inline]] inline NamedKeys KeysOf(const CommandRow& row,
                                               std::span<const std::string_view> words) {
  const KeyRange& range = row.keys[0];
  if (range.first == 1 && range.last == 1 && row.keys[1].first == 0) return {1, 1};
  return WalkKeys(row, words);
}

// Whether the command may be in a run, if it names a key. In a run it never waits for data.
inline bool MayBeInRun(const CommandRow& row) {
  return row.action.program != nullptr && (row.flags & kAllKeys) == 0 &&
         ((row.flags & kBlocking) == 0 || row.keys[0].with_ids);
}

// Such as BRPOP. It may be in a run only in place, where it counts only if it finds an element.
inline bool PopsOrWaits(const CommandRow& row) {
  return (row.flags & kBlocking) != 0 && !row.keys[0].with_ids && row.action.program != nullptr;
}

// Where this node's runs go just now.
enum class RunPlace : uint8_t {
  kNowhere,
  kHere,
  kInBatches,
  kInLane,  // of a strict database
  kSingly,  // each command gets its operation
};

struct CommandRun {
  // A connection's run has at most this many commands, and each has at most this many bytes.
  static constexpr size_t kMostCommands = 64;
  static constexpr size_t kMostCommandBytes = 64 << 10;

  // The operation that the command would be by itself.
  enum class Way : uint8_t {
    kGet,        // a ReadOperation
    kRead,       // that, or a ProgramOperation if the key is large
    kPut,        // a PutOperation: SET, with at most an expiry
    kDelete,     // a DeleteOperation
    kProgram,    // a ProgramOperation
    kPutAtHome,  // the same for a kPut. It needs no more answers than copies.
  };

  // These bits travel between nodes. ProgramCall has the meaning of the first five.
  enum Flag : uint8_t {
    kWantsEvents = 1,
    kNoTouch = 2,
    kImports = 4,
    kTransaction = 8,
    kKeepsOrder = 16,
    kMayRepeat = 32,  // a read in a lane, whose reply no replica needs to store
    kHasRights = 64,  // Execution::rights follows the words of this script
  };

  // One call: a command, a script, or a transaction. A transaction's first command stands here.
  struct Command {
    const CommandRow* row = nullptr;
    Position at;  // of its first key
    uint32_t db = 0;
    uint32_t first_word = 0;
    uint32_t words = 0;
    NamedKeys keys;  // in a transaction, the count leaves out repeats of the first key
    Resp resp = Resp::k2;
    Way way = Way::kProgram;
    KeyNeed wanted = KeyNeed::kValue;
    uint8_t flags = 0;
    bool only_reads = false;    // commands/reading_calls.h; only its coordinator knows this
    ReplyBound bound = {};      // see Bound
    uint16_t queued = 0;        // the further commands of a transaction
    uint32_t first_queued = 0;  // the index of the first of them in CommandRun::queued

    bool Has(Flag flag) const { return (flags & flag) != 0; }
    // A command with a bound may be refused, and is then sent again.
    ReplyBound Bound() const { return Has(kKeepsOrder) ? ReplyBound() : bound; }
    bool RunsScript() const { return (row->flags & kRunsScript) != 0; }
    // Whether its first argument begins with the SHA1 of a script or a library.
    bool NamesScript() const {
      return RunsScript() && row->name != "eval" && row->name != "eval_ro";
    }
    bool GoesHome() const { return way >= Way::kProgram; }
  };
  // Its words follow those of the command before it. It runs no script.
  struct Queued {
    const CommandRow* row = nullptr;
    uint32_t words = 0;
  };
  using Words = std::span<const std::string_view>;

  std::vector<Command> commands;
  std::vector<Queued> queued;
  std::vector<std::string_view> words;
  // The quorums of all commands. 0 means the default.
  uint8_t r = 0;
  uint8_t w = 0;
  uint8_t sites = 0;
  uint32_t connection = 0;    // of a sent run: ProgramOperation::connection
  uint64_t layout_epoch = 0;  // of a sent run: Layouts::epoch when its keys got their positions

  Words WordsOf(const Command& command) const {
    return {words.data() + command.first_word, command.words};
  }
  std::string_view KeyOf(const Command& command) const {
    return words[command.first_word + command.keys.first];
  }
  std::string_view RightsOf(const Command& command) const {
    return command.Has(kHasRights) ? words[command.first_word + command.words] : std::string_view();
  }
  // Calls visit(row, words) for the command, or for each one of its transaction.
  template <typename Visit>
  void ForEachPart(const Command& command, const Visit& visit) const {
    const std::string_view* next = words.data() + command.first_word;
    Queued part{command.row, command.words};
    for (size_t i = 0;; part = queued[command.first_queued + i++]) {
      visit(*part.row, Words(next, part.words));
      if (i == command.queued) return;
      next += part.words;
    }
  }
  template <typename Is>
  bool AnyPart(const Command& command, const Is& is) const {
    bool any = false;
    ForEachPart(command, [&](const CommandRow& row, Words own) { any = any || is(row, own); });
    return any;
  }
  // Calls visit(key) for each key that the words name. A key may come several times.
  template <typename Visit>
  void ForEachKey(const Command& command, const Visit& visit) const {
    if (command.keys.count == 1) return visit(KeyOf(command));
    ForEachPart(command, [&](const CommandRow& row, Words own) {
      cartwheel::ForEachKey(row, own, [&](size_t index) { visit(own[index]); });
    });
  }
  bool StaysInSlot(const Command& command, const KeyPlacement& placement) const {
    bool stays = true;
    ForEachKey(command, [&](std::string_view key) {
      stays = stays && placement.SlotOf(command.db, key) == command.at.slot;
    });
    return stays;
  }
  // As the function Peeks of its ProgramCall.
  bool Peeks(const Command& command) const {
    const auto uses = [&](const CommandRow& row, Words) {
      return command.Has(kNoTouch) ? row.name == "touch" : (row.flags & kPeeks) == 0;
    };
    return !(command.queued == 0 ? uses(*command.row, {}) : AnyPart(command, uses));
  }
  // As the function CountUpdates of its ProgramCall.
  uint64_t CountUpdates(const Command& command) const {
    uint64_t count = 0;
    ForEachPart(command,
                [&](const CommandRow& row, Words) { count += (row.flags & kReadonly) == 0; });
    return count;
  }
  // Adds a further command to a transaction. Its words are the last ones of the run.
  void Queue(const CommandRow& row, size_t word_count, Command* transaction) {
    if (transaction->queued++ == 0)
      transaction->first_queued = static_cast<uint32_t>(queued.size());
    queued.push_back({&row, static_cast<uint32_t>(word_count)});
    const Words own = Words(words).last(word_count);
    cartwheel::ForEachKey(row, own, [&](size_t index) {
      transaction->keys.count += own[index] != KeyOf(*transaction) ? 1 : 0;
    });
  }
  void Clear() {
    commands.clear();
    queued.clear();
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

// One wave of a run (cluster/api/run_plan.h). The keys of each command share a slot. Command i gets
// one answer with the id `id + i`: a Reply, or the Answer of its operation.
struct SentRun {
  uint64_t id = 0;
  const CommandRun* run = nullptr;
  std::span<const CommandRun::Command> commands = run->commands;
};

// Whether a Reply says all that the outcome does. It has no events, and does not say where the
// replies of a transaction end. That matters only if one of them is an error.
inline bool FitsReply(const ProgramOutcome& outcome) {
  if (!outcome.events.empty() || (outcome.hits | outcome.misses) > UINT8_MAX) return false;
  size_t begin = 0;
  for (const uint64_t end : outcome.ends) {
    if (outcome.reply[std::exchange(begin, end)] == '-') return false;
  }
  return true;
}

// Replies that are complete. They share one buffer.
struct Replies {
  struct Reply {
    uint64_t id = 0;
    uint64_t after = 0;  // as Answer::after
    uint32_t bytes = 0;
    uint32_t hits = 0;  // as those of a ProgramOutcome
    uint32_t misses = 0;
    bool changed = false;
    bool sloppy = false;
    bool is_from_home = false;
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
