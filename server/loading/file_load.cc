#include "server/loading/file_load.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "base/hash.h"
#include "io/files/input_file.h"
#include "io/time/clocks.h"
#include "migration/key_walks.h"
#include "migration/loader.h"
#include "migration/rdb_contents.h"
#include "migration/search_indexes.h"
#include "server/loading/command_replay.h"
#include "storage/key.h"

namespace cartwheel {
namespace {

static_assert(kMostLoadedKeyBytes == kMaxKeyBytes);

constexpr int64_t kMarkPeriodUs = 1'000'000;
constexpr int64_t kFirstProgressUs = 1'000'000;
constexpr int64_t kProgressPeriodUs = 5'000'000;

bool BeginsWithRdb(const InputFile& file) {
  std::array<char, 5> first{};
  const std::string_view magic(first.data(), file.Bytes().read(0, first).value_or(0));
  return magic == "REDIS" || magic == "VALKE" || magic.starts_with(kCompressedRdbMagic);
}

class FileLoad {
 public:
  FileLoad(const FileLoadJob& job, int socket, const std::atomic<bool>& stops)
      : job_(job), stops_(stops), client_(socket) {}

  Result<void> Run() {
    for (const std::string& path : job_.paths) {
      if (auto added = Add(path, &path == &job_.paths.back()); !added) return added;
    }
    auto done = ChoosePlace().and_then([this](RdbPlace place) { return WriteAll(place); });
    if (done) done = Release().and_then([this] { return Sync(); });
    if (done && !job_.is_reload) done = LoadMark::Remove(job_.directory);
    if (!done) return done;
    job_.log(LogLevel::kNotice, fmt::format("loaded {} keys and {} commands in {} ms", keys_,
                                            commands_, (MonotonicUs() - start_us_) / 1000));
    return {};
  }

 private:
  // An RDB, and then commands. Either may be missing.
  struct Part {
    std::unique_ptr<InputFile> file;
    uint64_t rdb_bytes = 0;
    uint64_t end = 0;  // of the last whole command
  };
  using OnCommand = std::function<Result<void>(StreamCommand)>;

  static auto Naming(const Part& part) {
    return [&part](const Status& status) {
      return Status{status.code, fmt::format("{}: {}", part.file->path(), status.message)};
    };
  }

  Result<void> Add(const std::string& path, bool is_last) {
    auto file = InputFile::Open(path);
    if (!file) return std::unexpected(file.error());
    Part& part = parts_.emplace_back(Part{*std::move(file)});
    stamp_ = Hash64(fmt::format("{} {}", part.file->size(), part.file->modified_s()), stamp_);
    return Check(&part, is_last).transform_error(Naming(part));
  }

  Result<void> Check(Part* part, bool is_last) {
    if (job_.is_snapshot || BeginsWithRdb(*part->file)) {
      const auto contents = CheckContents(part->file->Bytes(), std::nullopt, [&](uint64_t offset) {
        return NoteProgress("checking", *part, offset);
      });
      if (!contents) return std::unexpected(contents.error());
      for (const auto& [db, keys] : contents->keys) {
        if (db < job_.databases) continue;
        return Error(ErrorCode::kInvalid, fmt::format("it has keys in database {}, and `databases` "
                                                      "is {}",
                                                      db, job_.databases));
      }
      part->rdb_bytes = part->end = contents->bytes;
      keys_ += contents->CountKeys();
      held_ = held_.With(contents->deadlines);
    }
    if (job_.is_snapshot) return {};
    const auto end = ReadCommands("checking", *part, [this](const StreamCommand& command) {
      ++commands_;
      return KeysOf(command).transform([](const auto&) {});
    });
    if (!end) return std::unexpected(end.error());
    part->end = *end;
    if (*end == part->file->size()) return {};
    // A crash of Redis leaves such an end, and no client has heard of that write.
    const std::string text = fmt::format("it ends inside a command, after offset {}", *end);
    if (!is_last) return Error(ErrorCode::kCorrupt, text);
    job_.log(LogLevel::kWarning,
             fmt::format("{}: {}; the rest is left out", part->file->path(), text));
    return {};
  }

  Result<std::vector<std::string>> KeysOf(const StreamCommand& command) const {
    if (const IndexChange change = IndexChangeOf(command.words); change != IndexChange::kNone) {
      if (change != IndexChange::kDeletesKeys) return {};
      return std::unexpected(
          ReplayFailure(command.words[0], command.offset, "it deletes the keys of a search index"));
    }
    auto keys = job_.keys_of(command.words);
    if (keys && command.db < job_.databases) return keys;
    const std::string why = keys ? fmt::format("it is for database {}, and `databases` is {}",
                                               command.db, job_.databases)
                                 : keys.error().message;
    return std::unexpected(ReplayFailure(command.words[0], command.offset, why));
  }

  // Returns the end of the last whole command or transaction.
  Result<uint64_t> ReadCommands(std::string_view doing, const Part& part, const OnCommand& take) {
    CommandStream stream(part.rdb_bytes, 0);
    const RdbSource source = part.file->Bytes();
    for (std::vector<StreamCommand> commands;; commands.clear()) {
      const auto has_read = stream.Next(&commands);
      if (!has_read) return std::unexpected(has_read.error());
      for (StreamCommand& command : commands) {
        if (auto taken = take(std::move(command)); !taken) return std::unexpected(taken.error());
      }
      if (*has_read) continue;
      const auto count = NoteProgress(doing, part, stream.offset()).and_then([&] {
        return source.read(stream.fed(), stream.Prepare());
      });
      if (!count || *count == 0) return count.transform([&](size_t) { return stream.offset(); });
      stream.Commit(*count);
    }
  }

  Result<RdbPlace> ChoosePlace() {
    const LoadMark& mark = job_.mark;
    if (mark.stamp == std::to_string(stamp_) && mark.place.offset != 0 && job_.is_durable) {
      job_.log(LogLevel::kNotice, fmt::format("the load resumes at offset {}", mark.place.offset));
      return mark.place;
    }
    auto ready = Mark({});
    if (ready && !mark.stamp.empty()) {
      job_.log(LogLevel::kNotice, "the last load did not end, so this one begins anew");
      ready = client_.Call({"FLUSHALL"}).and_then([this] {
        return client_.Call({"FUNCTION", "FLUSH"});
      });
    }
    return ready.transform([] { return RdbPlace(); });
  }

  Result<void> WriteAll(RdbPlace from) {
    for (const Part& part : parts_) {
      auto written = part.rdb_bytes > 0 ? WriteKeys(part, std::exchange(from, {})) : Result<void>();
      if (written && part.end > part.rdb_bytes) written = Replay(part);
      if (!written) return written.transform_error(Naming(part));
    }
    return {};
  }

  Result<void> WriteKeys(const Part& part, RdbPlace from) {
    LoadOptions options;
    options.replace = options.siblings = true;
    options.holds_deadlines = commands_ > 0;
    options.marks_unfinished = false;  // no client sees this ring before the load ends
    options.on_left_index = std::bind_front(&FileLoad::NameLeftIndex, this);
    Loader loader(part.file->Bytes(), options, from);
    const bool may_resume = job_.is_durable && &part == &parts_.front();
    for (int64_t mark_us = MonotonicUs() + kMarkPeriodUs; !loader.done();) {
      const bool marks = may_resume && MonotonicUs() >= mark_us;
      auto done = Exchange(&loader, marks);
      if (done && marks) {
        done = Sync().and_then([&] { return Mark(loader.resume_place()); });
        mark_us = MonotonicUs() + kMarkPeriodUs;
      }
      if (done) done = NoteProgress("loading", part, loader.offset());
      if (!done) return done;
    }
    if (const LoadCounts& counts = loader.counts(); counts.resolvers_left > 0) {
      job_.log(LogLevel::kWarning, fmt::format("left behind {} of the file's resolvers: {}",
                                               counts.resolvers_left, counts.resolver_refusal));
    }
    return {};
  }

  // Sends what may be sent. Takes half of the replies, so that the node stays busy, or all.
  Result<void> Exchange(Loader* loader, bool takes_all) {
    const int64_t now_ms = WallUs() / 1000;
    for (;;) {
      const auto words = loader->Next(now_ms);
      if (!words) return std::unexpected(words.error());
      if (words->empty()) break;
      client_.Send(*words);
    }
    if (loader->awaited() == 0 && loader->pauses(now_ms)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(Loader::kPauseMs));
    }
    for (const size_t left = takes_all ? 0 : loader->awaited() / 2; loader->awaited() > left;) {
      auto judged = client_.Receive().and_then(
          [&](const Reply& reply) { return loader->OnReply(reply, now_ms); });
      if (!judged) return judged;
    }
    return {};
  }

  Result<void> Replay(const Part& part) {
    if (auto marked = Mark({}); !marked) return marked;
    CommandReplay replay(&client_, job_.together);
    const auto run = [&](StreamCommand command) -> Result<void> {
      const IndexChange change = IndexChangeOf(command.words);
      if (change == IndexChange::kCreates) NameLeftIndex(command.words[1]);
      if (change != IndexChange::kNone) return {};
      return KeysOf(command).and_then(
          [&](const auto& keys) { return replay.Run(std::move(command), keys); });
    };
    auto done = ReadCommands("loading", part, run).and_then([&](uint64_t) {
      held_ = held_.With(replay.held());
      return replay.Finish();
    });
    if (done && !replay.first_idle().empty()) {
      job_.log(LogLevel::kWarning,
               fmt::format("{}: {}, has found nothing to change. Servers also log such commands",
                           part.file->path(), replay.first_idle()));
    }
    return done;
  }

  void NameLeftIndex(std::string_view name) const {
    job_.log(LogLevel::kWarning, LeftIndexText(name));
  }

  Result<void> Release() {
    if (commands_ == 0 || !held_.any()) return {};
    for (uint32_t db = 0; db < job_.databases; ++db) {
      auto released = client_.Call({"SELECT", std::to_string(db)}).and_then([&] {
        return ReleaseDeadlines(std::bind_front(&OwnClient::Run, &client_), db, held_,
                                [](size_t) {});
      });
      if (!released) return released;
    }
    return {};
  }

  Result<void> Sync() {
    return job_.is_durable ? client_.Call({"WAITAOF", "1", "0", "0"}) : Result<void>();
  }

  Result<void> Mark(RdbPlace place) const {
    if (job_.is_reload) return {};
    return LoadMark{std::to_string(stamp_), place}.Write(job_.directory);
  }

  Result<void> NoteProgress(std::string_view doing, const Part& part, uint64_t offset) {
    if (stops_) return Error(ErrorCode::kIo, "the node stops");
    if (MonotonicUs() < progress_us_) return {};
    progress_us_ = MonotonicUs() + kProgressPeriodUs;
    const uint64_t size = std::max<uint64_t>(part.file->size(), 1);
    job_.log(LogLevel::kNotice, fmt::format("{} {}: {} % ({} of {} bytes)", doing,
                                            part.file->path(), 100 * offset / size, offset, size));
    return {};
  }

  const FileLoadJob& job_;
  const std::atomic<bool>& stops_;
  OwnClient client_;
  std::vector<Part> parts_;
  uint64_t stamp_ = 0;
  uint64_t keys_ = 0;
  uint64_t commands_ = 0;
  HeldKinds held_;
  int64_t start_us_ = MonotonicUs();
  int64_t progress_us_ = start_us_ + kFirstProgressUs;
};

}  // namespace

Result<void> LoadRedisFiles(const FileLoadJob& job, int socket, const std::atomic<bool>& stops) {
  return FileLoad(job, socket, stops).Run();
}

}  // namespace cartwheel
