// Loader: turns an RDB file into commands that write its keys anew, and judges their replies. It
// does no I/O and reads no clock. Its caller sends the commands in order over one connection, and
// hands back each reply. One thread.
//
//   Loader loader(source, options);
//   while (!loader.done()) {
//     for (;;) {
//       const auto words = loader.Next(now_ms);          // an error ends the load
//       if (words->empty()) break;
//       Send(*words);
//     }
//     if (loader.awaited() > 0) loader.OnReply(Receive(), now_ms);   // an error ends the load
//     else if (loader.pauses(now_ms)) Sleep(Loader::kPauseMs);
//   }
//
// The commands are SELECT, FUNCTION LOAD, FT.CREATE, and RESTORE with ABSTTL. Siblings need
// DYN.RESTORE-SIBLINGS. A large collection goes in parts, one at a time: EXISTS, RESTORE,
// DYN.RESTORE-PART, and PEXPIREAT or PERSIST. Each command may run twice. So the loader sends one
// again after -NOQUORUM, -BUSY and the like, or after a lost connection.
//
// If an earlier load of the same file has left such a key unfinished (migration/unfinished_key.h),
// the loader adds the missing parts. It fails if the key's size shows that a client has changed it.
//
// The loader finds damage only when it gets there. Check first (migration/rdb_contents.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "migration/command_stream.h"
#include "migration/load_commands.h"
#include "protocol/reply_parser.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel {

// Whether the ring itself has failed the command, so that a later try may succeed.
bool IsRingFailure(const Reply& reply);

struct LoadCounts {
  // Each key of the file counts in one of these five.
  uint64_t written = 0;
  uint64_t stayed = 0;    // it existed; after a retry, the first attempt may have written it
  uint64_t expired = 0;   // in the file
  uint64_t left_out = 0;  // by `match` or `only_db`
  uint64_t unknown = 0;   // by `skips_unknown`
  uint64_t libraries_written = 0;
  uint64_t libraries_stayed = 0;
  uint64_t indexes_written = 0;
  uint64_t indexes_stayed = 0;  // also with `replace`
  uint64_t resolvers_written = 0;
  uint64_t resolvers_stayed = 0;
  uint64_t resolvers_left = 0;   // the ring has refused them, as a cache does
  std::string resolver_refusal;  // the last one
  uint64_t retries = 0;          // of commands

  uint64_t keys() const { return written + stayed + expired + left_out + unknown; }
};

class Loader {
 public:
  // After a failure that may pass, the loader sends nothing for this long.
  static constexpr int64_t kPauseMs = 100;

  // To continue a load, give its resume_place() and set `replace`: a key may be half written.
  Loader(RdbSource source, LoadOptions options, RdbPlace from = {});

  // Returns the words of the next command. They last until the next call of any method. Returns no
  // words if the loader waits for replies or for its pause to end, or has read the whole file. It
  // also returns none after it has passed over many keys, so that one call never takes long: then
  // pauses() is false. `now_ms` is the wall clock. The errors are those of RdbReader::Next.
  Result<std::span<const std::string_view>> Next(int64_t now_ms);
  // Takes the reply to the oldest command that has none. An error names the key and the reply.
  Result<void> OnReply(const Reply& reply, int64_t now_ms);
  // The connection is lost, with the replies that it owes. Later commands go over a new one.
  // Fails if a command has now failed for longer than `patience_ms`.
  Result<void> OnDisconnect(int64_t now_ms);

  // The number of commands that wait for their replies.
  size_t awaited() const { return sent_.size(); }
  bool pauses(int64_t now_ms) const;
  // The whole file is written.
  bool done() const { return ended_ && sent_.empty() && queued_.empty() && failed_.empty(); }
  const LoadCounts& counts() const { return counts_; }
  // How far the file is read. When done(), this is the length of the RDB.
  uint64_t offset() const { return reader_.offset(); }
  // All entries before this place are written. Its cost grows with awaited().
  RdbPlace resume_place() const;
  // The key of which only some parts may be written, if the load ends with no reply awaited.
  const std::optional<DbKey>& half_written() const { return half_written_; }

 private:
  struct Pending {
    LoadCommand command;
    RdbPlace place;
    std::optional<int64_t> failing_since_ms = {};
  };

  bool MustWait() const;
  Result<void> ReadEntry(int64_t now_ms);
  Result<void> QueueIndex();
  Result<void> QueueResolver();
  Result<void> BeginKey(int64_t now_ms);
  Result<void> ChooseMark();
  Result<void> PassWrittenPart();
  void Queue(LoadCommand::Role role);
  void Send(Pending pending);
  Result<void> OnSuccess(const LoadCommand& command, const Reply& reply);
  Result<void> OnExpiryOfKey(int64_t expires_at_ms);
  Result<void> OnRefusal(const LoadCommand& command, const Reply& error);
  Result<void> Retry(Pending pending, std::string_view why, int64_t now_ms);
  void ProbeMark();
  void CountStayed(uint32_t db, std::string_view key);
  std::unexpected<Status> RefuseUnfinished(std::string_view why) const;

  RdbSource source_;
  RdbReader reader_;
  LoadOptions options_;
  RdbEntry entry_;
  bool ended_ = false;
  bool skips_key_ = false;    // the remaining parts of the entry's key
  bool has_expired_ = false;  // the entry's key
  int64_t mark_ms_ = 0;       // for that key, if it has parts
  // The size at which an earlier load has left that key, until the reader has got there.
  std::optional<uint64_t> left_at_;
  std::optional<DbKey> half_written_;
  LoadCounts counts_;

  std::deque<Pending> queued_;
  std::deque<Pending> sent_;
  std::deque<Pending> failed_;  // they go again when the pause ends
  size_t sent_bytes_ = 0;
  int64_t failed_at_ms_ = 0;
  std::vector<std::string_view> words_;
  std::optional<uint32_t> db_;  // of the connection
};

}  // namespace cartwheel
