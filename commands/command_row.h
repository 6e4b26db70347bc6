// CommandRow: one row describes one command. The row of a command on keys is in commands/, beside
// its program. The other rows are in server/commands/. Routing, arity, COMMAND, HELP, AUTH, MULTI,
// the order of calls on a key and docs/reference/commands.md all read these rows.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "base/text.h"
#include "storage/key.h"

namespace cartwheel {

class Call;
class Execution;
// The function of a command. A program works on keys and runs at their home. A handler does
// everything else, in the server.
using Program = void (*)(Execution& x);
using Handler = void (*)(Call& call);
struct Action {
  Program program = nullptr;
  Handler handler = nullptr;

  constexpr Action(std::nullptr_t) {}          // NOLINT: rows name the function alone
  constexpr Action(Program p) : program(p) {}  // NOLINT
  constexpr Action(Handler h) : handler(h) {}  // NOLINT
};

// Flags of a row.
enum CommandFlag : uint32_t {
  // The flags that COMMAND shows, with Redis's meanings.
  kWrite = 1 << 0,
  kReadonly = 1 << 1,
  kDenyOom = 1 << 2,
  kAdmin = 1 << 3,
  kNoScript = 1 << 4,
  kFast = 1 << 5,
  kLoading = 1 << 6,  // works before the ring is known
  kStale = 1 << 7,
  kNoAuth = 1 << 8,       // works before AUTH
  kSkipMonitor = 1 << 9,  // MONITOR does not show it
  kSkipSlowlog = 1 << 10,
  kMovableKeys = 1 << 11,
  kPubSub = 1 << 12,
  kBlocking = 1 << 13,
  kNoMulti = 1 << 14,  // not between MULTI and EXEC
  kMayReplicate = 1 << 15,
  kNoMandatoryKeys = 1 << 16,
  kNoAsyncLoading = 1 << 17,
  kAllowBusy = 1 << 18,
  kAskingFlag = 1 << 19,
  // Ours: touches keys that its arguments do not name (FLUSHALL, DBSIZE, SCAN). With kWrite it
  // waits for its connection's earlier calls, and later calls wait for it. With kReadonly this
  // applies only to writes.
  kAllKeys = 1 << 24,
  // Ours: waits for all earlier calls of its connection, and all later calls wait for it.
  kBarrier = 1 << 25,
  // Ours: allowed to a RESP2 connection that has subscriptions.
  kWhileSubscribed = 1 << 26,
  // Ours: runs at once between MULTI and EXEC instead of being queued.
  kEndsMulti = 1 << 27,
  // Ours: an error if its keys do not share a slot.
  kOneSlot = 1 << 29,
  // Ours: runs a script, which may call any other command.
  kRunsScript = 1 << 30,
  // Ours: is in "@dangerous". Admin commands are in it even without this flag.
  kDangerous = 1 << 28,
  // Ours: does not count as a use of its keys, for eviction.
  kPeeks = 1 << 23,
  // Ours: a write whose reply has stored values that stay. So each repeat of it shows them again.
  kShowsValues = 1 << 22,
  // Ours: a home of release 0.5.0 does not know it (commands/level_gate.h).
  kFromLevel5 = 1U << 31,
};

// How a command uses its keys, in the terms of COMMAND's key specifications.
enum KeyFlag : uint32_t {
  kKeyRead = 1 << 0,       // RO
  kKeyReadWrite = 1 << 1,  // RW
  kKeyOverwrite = 1 << 2,  // OW
  kKeyRemove = 1 << 3,     // RM
  kKeyAccess = 1 << 4,
  kKeyUpdate = 1 << 5,
  kKeyInsert = 1 << 6,
  kKeyDelete = 1 << 7,
  kKeyNotKey = 1 << 8,
  kKeyIncomplete = 1 << 9,
  kKeyVariable = 1 << 10,
};

// The keys are the arguments first, first + step, ... up to last.
struct KeyRange {
  int first = 0;  // 0: none
  int last = 0;   // from the end when negative
  int step = 1;
  uint32_t flags = 0;
  int count = 0;               // the argument that says how many there are; 0: all up to the last
  std::string_view word = {};  // if set, a key follows this word, which is at `first` or later
  // XREAD: the keys follow the word, and then an id for each, up to the last argument.
  bool with_ids = false;
};

// Flags that many rows share.
inline constexpr uint32_t kAnytime = kLoading | kStale;
inline constexpr uint32_t kOpening = kNoScript | kAnytime | kFast | kNoAuth | kAllowBusy;
inline constexpr uint32_t kFastRead = kReadonly | kFast;
inline constexpr uint32_t kFastWrite = kWrite | kFast;
inline constexpr uint32_t kValueWrite = kWrite | kDenyOom;

// All keys of a command: one range, or several that are treated differently (COPY, BITOP).
struct KeyRanges : std::array<KeyRange, 3> {
  constexpr KeyRanges() : array{} {}
  constexpr KeyRanges(KeyRange range) : array{range} {}
  constexpr KeyRanges(KeyRange a, KeyRange b, KeyRange c = {}) : array{a, b, c} {}
};
inline constexpr KeyRanges kNoKeys;

inline constexpr uint32_t kReadsKey = kKeyRead | kKeyAccess;
inline constexpr uint32_t kChangesKey = kKeyReadWrite | kKeyAccess | kKeyUpdate;
constexpr KeyRange OneKey(uint32_t flags) { return {1, 1, 1, flags}; }
constexpr KeyRange AllKeys(uint32_t flags) { return {1, -1, 1, flags}; }
constexpr KeyRange EverySecondKey(uint32_t flags) { return {1, -1, 2, flags}; }

// ZUNION 2 a b: an argument says how many keys follow it.
constexpr KeyRange CountedKeys(int count, uint32_t flags, int step = 1) {
  return {count + 1, -1, step, flags, count};
}

// GEORADIUS ... STORE key: the key follows a word.
constexpr KeyRange KeyAfter(std::string_view word, int first, uint32_t flags) {
  return {first, -1, 1, flags, 0, word};
}

// XREAD ... STREAMS a b 0 0
constexpr KeyRange StreamKeys(int first, uint32_t flags) {
  return {first, -1, 1, flags, 0, "STREAMS", true};
}

// MIGRATE ... KEYS a b. Redis says that it looks for the word from the end, so `first` is negative.
constexpr KeyRange MigratedKeys(uint32_t flags) { return {-2, -1, 1, flags, 0, "KEYS"}; }

struct CommandRow {
  std::string_view name;  // lower case; of a subcommand "client|id"
  int arity;              // Redis's convention: all words count, -n is "at least n"
  uint32_t flags;
  KeyRanges keys;
  Action action;           // nullptr: only its subcommands do something
  std::string_view since;  // the version of Redis
  std::string_view summary;
  // The arguments, in the language of server/table/command_syntax.h: "key [EX seconds]".
  std::string_view syntax = {};
  // How it differs from Redis's command of that name. Empty if it does not differ.
  std::string_view difference = {};
  std::span<const CommandRow> subcommands = {};
};

// The rows of one file, which belong to one group.
struct CommandFamily {
  std::string_view group;  // in Redis's words: "string"
  std::span<const CommandRow> rows;
};

// A script may write, though its command does not say so.
inline bool MayWrite(const CommandRow& row) { return (row.flags & (kWrite | kRunsScript)) != 0; }

inline bool ArityFits(const CommandRow& row, size_t arguments) {
  return row.arity >= 0 ? arguments == static_cast<size_t>(row.arity)
                        : arguments >= static_cast<size_t>(-row.arity);
}

// The index of the first key of XREAD or XREADGROUP; words.size() if there is none. A group or a
// consumer may have the name of an option.
inline size_t FirstStreamOf(std::span<const std::string_view> words) {
  for (size_t index = 1; index < words.size(); ++index) {
    const std::string_view word = words[index];
    if (EqualsIgnoreCase(word, "STREAMS")) return index + 1;
    if (EqualsIgnoreCase(word, "GROUP")) {
      index += 2;
    } else if (EqualsIgnoreCase(word, "COUNT") || EqualsIgnoreCase(word, "BLOCK")) {
      ++index;
    }
  }
  return words.size();
}

// How many words follow this option of MIGRATE: a password, or a user and a password.
inline size_t SecretsAfter(std::string_view option) {
  if (EqualsIgnoreCase(option, "AUTH")) return 1;
  return EqualsIgnoreCase(option, "AUTH2") ? 2 : 0;
}

// The index of the first key after MIGRATE's option KEYS.
// Without that option, returns words.size() + 1.
inline size_t FirstMigratedOf(std::span<const std::string_view> words) {
  for (size_t index = 6; index < words.size(); index += 1 + SecretsAfter(words[index])) {
    if (EqualsIgnoreCase(words[index], "KEYS")) return index + 1;
  }
  return words.size() + 1;
}

// Calls visit(index) for each key of the range among the words.
template <typename Visit>
void ForEachKey(const KeyRange& range, std::span<const std::string_view> words, Visit visit) {
  if (range.first == 0) return;
  if (range.with_ids) {
    const size_t begin = FirstStreamOf(words);
    const size_t count = words.size() - begin;
    for (size_t i = 0; count % 2 == 0 && i < count / 2; ++i) visit(begin + i);
    return;
  }
  const int size = static_cast<int>(words.size());
  if (!range.word.empty()) {
    if (range.first < 0) {
      for (size_t index = FirstMigratedOf(words); index < words.size(); ++index) visit(index);
      return;
    }
    for (int index = range.first; index + 1 < size; ++index) {
      if (EqualsIgnoreCase(words[index], range.word)) visit(static_cast<size_t>(++index));
    }
    return;
  }
  int last = std::min(range.last >= 0 ? range.last : size + range.last, size - 1);
  if (range.count != 0) {
    const int64_t count = range.count < size ? ParseInteger(words[range.count]).value_or(0) : 0;
    const int words_of_keys = static_cast<int>(std::clamp<int64_t>(count, 0, size)) * range.step;
    last = std::min(last, range.first - 1 + words_of_keys);
  }
  for (int index = range.first; index <= last; index += range.step) {
    visit(static_cast<size_t>(index));
  }
}
// The same for all ranges. A word in a script's KEYS that is too long for a key is only data.
template <typename Visit>
void ForEachKey(const CommandRow& row, std::span<const std::string_view> words, Visit visit) {
  for (const KeyRange& range : row.keys) {
    ForEachKey(range, words, [&](size_t index) {
      if (words[index].size() <= kMaxKeyBytes || (row.flags & kRunsScript) == 0) visit(index);
    });
  }
}

}  // namespace cartwheel
