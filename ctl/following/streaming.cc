#include "ctl/following/streaming.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/text.h"
#include "ctl/following/key_finder.h"
#include "ctl/following/lag_watch.h"
#include "ctl/following/mender.h"
#include "ctl/following/replayer.h"
#include "ctl/frame/stop.h"
#include "migration/search_indexes.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kIdleMs = 2;
constexpr int64_t kChorePeriodMs = 500;
constexpr int64_t kLayoutPeriodMs = 2000;
// A stop waits this long for a node that may hold a doubted write.
constexpr int64_t kSuspectPatienceMs = 3000;

class Streaming {
 public:
  Streaming(const ImportJob& job, const Source& source, Record* record, Links links,
            StreamCounts* counts)
      : job_(job),
        source_(source),
        record_(record),
        links_(std::move(links)),
        counts_(counts),
        mender_(job, source, record, std::bind_front(&Streaming::CheckNoFlush, this)),
        replayer_(job, &mender_),
        doubt_until_(links_.size()) {}
  Streaming(const Streaming&) = delete;
  Streaming& operator=(const Streaming&) = delete;
  ~Streaming() { counts_->fetched_keys += mender_.fetched(); }

  Result<StreamEnd> Run(bool continues) {
    const auto table = mender_.Ask(0, {"COMMAND"});
    if (!table) return std::unexpected(table.error());
    finder_ = KeyFinder(*table);
    if (continues) {
      if (auto read = ReadOffsets(&doubt_until_); !read) return std::unexpected(read.error());
    }
    const LagWatch lag(source_, links_, job_.console);
    const auto ended = Loop();
    if (needs_copy_) record_->places.clear();
    // After other errors the ring may not serve, or the record belongs to another follower.
    if (ended || ended.error().code == ErrorCode::kIo ||
        ended.error().code == ErrorCode::kInvalid) {
      if (auto saved = record_->Save(); !saved) return std::unexpected(saved.error());
    }
    return ended.transform(
        [this] { return needs_copy_ ? StreamEnd::kNeedsCopy : StreamEnd::kStopped; });
  }

 private:
  Result<void> ReadOffsets(std::vector<uint64_t>* offsets) {
    offsets->resize(links_.size());
    for (size_t shard = 0; shard < links_.size(); ++shard) {
      const auto offset = mender_.OffsetOf(shard);
      if (!offset) return std::unexpected(offset.error());
      (*offsets)[shard] = *offset;
    }
    return {};
  }

  // The ring is equal to the source when it has reached these offsets.
  Result<void> ReadGoals(std::vector<uint64_t>* goals) {
    for (size_t shard = 0; shard < links_.size(); ++shard) {
      const auto last = AwaitCurrent(source_.shards[shard].endpoint, job_.console);
      if (!last) return std::unexpected(last.error());
      if (auto same = mender_.CheckId(shard, last->id); !same) return same;
      goals->push_back(last->offset);
    }
    return {};
  }

  Result<void> Loop() {
    std::vector<uint64_t> goals;  // after a stop signal
    while (!needs_copy_) {
      const auto has_moved = Turn();
      if (!has_moved) return std::unexpected(has_moved.error());
      if (StopRequested() && goals.empty()) {
        if (auto read = ReadGoals(&goals); !read) return DrainAfter(read.error());
      }
      bool is_done = !goals.empty();
      for (size_t shard = 0; shard < links_.size(); ++shard) {
        is_done = is_done && links_[shard]->place().offset >= goals[shard];
        if (const auto end = links_[shard]->End()) return DrainAfter(*end);
      }
      if (needs_copy_) break;
      if (auto done = DoChores(is_done); !done) return done;
      if (is_done) return ClearSuspects();
      if (!*has_moved) SleepMs(kIdleMs);
    }
    return {};
  }

  // A suspect is equal to the source now, but may not stay so.
  Result<void> ClearSuspects() {
    const std::set<DbKey>& keys = record_->suspects();
    for (const int64_t end_ms = SteadyMs() + kSuspectPatienceMs; !keys.empty();) {
      if (SteadyMs() > end_ms) {
        return Error(ErrorCode::kInvalid,
                     fmt::format("a node that is down may bring back old writes of {}, such as {}: "
                                 "start that node, or remove it",
                                 Counted(keys.size(), "key"),
                                 DescribeKey(keys.begin()->db, keys.begin()->name)));
      }
      SleepMs(kChorePeriodMs);
      if (auto mended = mender_.MendSuspects(); !mended) return mended;
    }
    return {};
  }

  // The source may have dropped these bytes from its backlog already.
  Result<void> DrainAfter(const Status& failure) {
    std::vector<uint64_t> goals;
    for (const auto& link : links_) goals.push_back(link->received());
    for (size_t shard = 0; shard < links_.size(); ++shard) {
      for (bool goes_on = true; goes_on && links_[shard]->place().offset < goals[shard];) {
        const auto has_moved = TurnOf(shard);
        if (!has_moved) return std::unexpected(has_moved.error());
        goes_on = *has_moved;
      }
    }
    return std::unexpected(failure);
  }

  Result<bool> Turn() {
    bool any = false;
    for (size_t shard = 0; shard < links_.size(); ++shard) {
      auto has_moved = TurnOf(shard);
      if (!has_moved) return has_moved;
      any = any || *has_moved;
    }
    return any;
  }

  // Returns whether the shard's place has moved.
  Result<bool> TurnOf(size_t shard) {
    if (needs_copy_) return false;
    Link& link = *links_[shard];
    auto commands = link.Read();
    if (!commands) return std::unexpected(commands.error());
    for (StreamCommand& command : *commands) {
      if (auto taken = Take(shard, std::move(command)); !taken)
        return std::unexpected(taken.error());
      if (needs_copy_) return false;
    }
    if (auto replayed = Replay(shard); !replayed) return std::unexpected(replayed.error());
    SendMessages();
    counts_->commands += commands->size();
    link.Acknowledge();
    return std::exchange(record_->places[shard], link.place()).offset != link.place().offset;
  }

  Result<void> Replay(size_t shard) {
    if (steps_.empty()) return {};
    for (PlannedStep& step : steps_) {
      std::erase_if(step.keys, [this](const DbKey& key) { return !job_.choice.Takes(key.db); });
      for (const DbKey& key : step.keys) {
        const uint32_t db = job_.choice.Target(key.db);
        if (auto noted = record_->NoteUse(db); !noted) return noted;
      }
    }
    std::erase_if(steps_, [](const PlannedStep& step) { return step.keys.empty(); });
    return record_->CheckOwner().and_then(
        [&] { return replayer_.Replay(std::exchange(steps_, {}), doubt_until_[shard]); });
  }

  Result<void> Take(size_t shard, StreamCommand command) {
    const std::string& name = command.words[0];
    if (IsFlush(command)) return IsTaken(command) ? OnFlush(shard, command) : Result<void>();
    if (name == "function" || name == "script" || name == "publish" || name == "spublish") {
      return RunWithoutKeys(shard, std::move(command));
    }
    if (name == "eval" || name == "evalsha") {
      return Refusal(command, "a script may write any key; turn lua-replicate-commands on there");
    }
    if (source_.is_cluster() && MovesSlots(name)) {
      job_.console->Warn("the source moves keys between its masters; copying it anew");
      needs_copy_ = true;
      return {};
    }
    if (const IndexChange change = IndexChangeOf(command.words); change != IndexChange::kNone) {
      if (job_.choice.Takes(command.db)) OnIndexChange(change, command.words[1]);
      return {};
    }
    const auto keys = KeysOf(shard, command);
    if (!keys) return std::unexpected(keys.error());
    const bool is_spread = job_.ring->IsSpread(job_.choice.Target(command.db));
    PlanCommand(std::move(command), *keys, is_spread, &steps_, Deadlines::kTrue);
    return {};
  }

  void OnIndexChange(IndexChange change, std::string_view index) {
    if (change == IndexChange::kCreates) job_.unknown->NameIndex(index);
    if (change != IndexChange::kDeletesKeys) return;
    job_.console->Warn(fmt::format(
        "the source has deleted the documents of the index {}; copying it anew", Quoted(index)));
    needs_copy_ = true;
  }

  Result<std::vector<std::string>> KeysOf(size_t shard, const StreamCommand& command) {
    std::vector<std::string> keys = finder_.KeysOf(command.words).value_or(Command());
    if (!keys.empty()) return keys;
    Command question = {"COMMAND", "GETKEYS"};
    question.insert(question.end(), command.words.begin(), command.words.end());
    const auto answer = mender_.Ask(shard, question);
    if (!answer && answer.error().code == ErrorCode::kIo) return std::unexpected(answer.error());
    if (!answer || answer->elements.empty()) return Refusal(command, "it has no keys to fetch");
    for (const Reply& key : answer->elements) keys.push_back(key.text);
    return keys;
  }

  // An atomic migration sends CLUSTER SYNCSLOTS. Redis then drops the keys by TRIMSLOTS.
  static bool MovesSlots(const std::string& name) {
    return name == "restore-asking" || name == "cluster" || name == "trimslots";
  }

  static bool IsFlush(const StreamCommand& command) {
    const std::string& name = command.words[0];
    return name == "flushall" || name == "flushdb" || name == "swapdb" || name == "sflush";
  }

  bool IsTaken(const StreamCommand& flush) const {
    const Command& words = flush.words;
    const auto is_taken = [this](const std::string& db) {
      return job_.choice.Takes(static_cast<uint32_t>(ParseUnsigned(db).value_or(0)));
    };
    if (words[0] == "swapdb") return std::any_of(words.begin() + 1, words.end(), is_taken);
    return words[0] == "flushall" || job_.choice.Takes(flush.db);
  }

  static std::unexpected<Status> Flushed(const StreamCommand& flush) {
    const auto refusal = Refusal(flush, "the ring keeps its keys; --mirror lets it follow a flush");
    return Error(kImportIsOver, refusal.error().message);
  }

  Result<void> OnFlush(size_t shard, const StreamCommand& command) {
    if (!job_.mirrors) {
      return Replay(shard).and_then([&]() -> Result<void> { return Flushed(command); });
    }
    job_.console->Warn(fmt::format("the source has run {} at offset {}; copying it anew",
                                   UpperCase(command.words[0]), command.offset));
    needs_copy_ = true;
    return {};
  }

  // A fetch from behind a flush would delete the ring's keys.
  Result<void> CheckNoFlush(size_t shard, uint64_t offset) {
    if (job_.mirrors) return {};
    return links_[shard]->LookAhead(offset, [this](const StreamCommand& command) -> Result<void> {
      if (IsFlush(command) && IsTaken(command)) return Flushed(command);
      return {};
    });
  }

  // Messages are best effort, as in Redis. They follow their writes, and never come twice.
  void SendMessages() {
    if (messages_.empty()) return;
    const auto sent =
        job_.ring->In(0).and_then([this](Connection* node) { return Pipeline(messages_, node); });
    messages_.clear();
    if (!sent) job_.console->Warn("some Pub/Sub messages may be lost: " + sent.error().message);
  }

  // FUNCTION FLUSH, and FUNCTION RESTORE with FLUSH.
  static bool FlushesLibraries(const Command& words) {
    if (words[0] != "function" || words.size() < 2) return false;
    return EqualsIgnoreCase(words[1], "FLUSH") ||
           (words.size() == 4 && EqualsIgnoreCase(words[1], "RESTORE") &&
            EqualsIgnoreCase(words[3], "FLUSH"));
  }

  Result<void> RunWithoutKeys(size_t shard, StreamCommand command) {
    if (command.words[0].ends_with("publish")) {
      if (command.offset > doubt_until_[shard]) messages_.push_back(std::move(command.words));
      return {};
    }
    if (FlushesLibraries(command.words) && !job_.mirrors) {
      job_.console->Warn(
          "the source has flushed its libraries, and the ring keeps its own: FUNCTION DELETE "
          "removes one, and --mirror follows such a flush");
      if (EqualsIgnoreCase(command.words[1], "FLUSH")) return {};
      command.words.pop_back();
    }
    const auto replies = job_.ring->Run(0, {RepeatableForm(command.words)});
    if (!replies) return std::unexpected(replies.error());
    const Reply& reply = replies->front();
    // Clients load their scripts again by themselves.
    if (!reply.is_error() || command.words[0] == "script" || reply.text == "ERR Library not found")
      return {};
    return Refusal(command, "the ring answers " + reply.text);
  }

  static std::unexpected<Status> Refusal(const StreamCommand& command, std::string_view why) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the source has run {} at offset {}: {}", UpperCase(command.words[0]),
                             command.offset, why));
  }

  Result<void> DoChores(bool is_last) {
    if (!is_last && SteadyMs() < chores_due_ms_) return {};
    if (auto mended = mender_.MendSuspects(); !mended) return mended;
    mender_.Tidy();
    if (auto saved = record_->Save(); !saved) return saved;
    chores_due_ms_ = SteadyMs() + kChorePeriodMs;
    if (!is_last && SteadyMs() < layout_due_ms_) return {};
    auto checked = CheckMasters(is_last);
    layout_due_ms_ = SteadyMs() + kLayoutPeriodMs;
    return checked;
  }

  // A deposed master may keep its link open, and look well.
  Result<void> CheckMasters(bool is_last) {
    if (job_.sentinels->are_used()) {
      const Endpoint& master = source_.shards[0].endpoint;
      return is_last ? job_.sentinels->Confirm(master) : job_.sentinels->CheckUnchanged(master);
    }
    if (!source_.is_cluster()) return {};
    return Source::Discover(job_.source, &source_)
        .and_then([this](const Source& now) -> Result<void> {
          if (now.layout == source_.layout) return {};
          return Error(ErrorCode::kIo, "slots of the source have another master now");
        });
  }

  const ImportJob& job_;
  const Source& source_;
  Record* record_;
  Links links_;
  StreamCounts* counts_;
  Mender mender_;
  Replayer replayer_;
  KeyFinder finder_{Reply()};
  std::vector<uint64_t> doubt_until_;
  std::vector<PlannedStep> steps_;
  std::vector<Command> messages_;
  bool needs_copy_ = false;
  int64_t chores_due_ms_ = 0;
  int64_t layout_due_ms_ = 0;
};

}  // namespace

Result<StreamEnd> RunStream(const ImportJob& job, const Source& source, Record* record, Links links,
                            bool continues, StreamCounts* counts) {
  return Streaming(job, source, record, std::move(links), counts).Run(continues);
}

}  // namespace cartwheel::ctl
