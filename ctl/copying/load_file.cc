#include "ctl/copying/load_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>
#include <vector>

#include "ctl/copying/copy.h"
#include "ctl/copying/pipe.h"
#include "ctl/copying/scratch_file.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"
#include "io/files/input_file.h"
#include "migration/rdb_contents.h"

namespace cartwheel::ctl {
namespace {

// `redis-cli --rdb -` leaves the mark that ends its server's stream behind the RDB.
constexpr size_t kStreamMarkBytes = 40;
// Of the keys that stay: so many for people, and so many with --json.
constexpr size_t kMostSaidKeys = 100;
constexpr size_t kMostListedKeys = 10'000;

// A file, or a pipe. A load reads its input twice, so the pipe's bytes go into a scratch file.
class LoadInput {
 public:
  Result<void> Open(const std::string& path, const std::string& spool_directory) {
    auto pipe = Pipe::ForReading(path);
    if (!pipe) return std::unexpected(pipe.error());
    pipe_ = *std::move(pipe);
    if (!pipe_)
      return InputFile::Open(path).transform([this](auto file) { file_ = std::move(file); });
    return ScratchFile::Create(spool_directory).transform([this](auto file) {
      spool_ = std::move(file);
    });
  }

  const std::string& name() const { return pipe_ ? pipe_->name() : file_->path(); }

  // The size of a pipe is unknown until its end has been read.
  RdbSource Bytes() {
    if (file_) return file_->Bytes();
    return {[this](uint64_t offset, std::span<char> room) { return ReadPiped(offset, room); },
            has_ended_ ? spool_->size() : UINT64_MAX};
  }

 private:
  Result<size_t> ReadPiped(uint64_t offset, std::span<char> room) {
    if (offset < spool_->size() || has_ended_) return spool_->Read(offset, room);
    return pipe_->Read(room).and_then([&](size_t count) {
      has_ended_ = count == 0;
      return spool_->Append({room.data(), count}).transform([count] { return count; });
    });
  }

  std::unique_ptr<InputFile> file_;
  std::unique_ptr<Pipe> pipe_;
  std::unique_ptr<ScratchFile> spool_;
  bool has_ended_ = false;
};

Result<void> CheckNothingFollows(const RdbSource& source, uint64_t end) {
  std::array<char, kStreamMarkBytes + 1> room{};
  size_t size = 0;
  for (size_t count = 1; count > 0 && size < room.size(); size += count) {
    const auto read = source.read(end + size, std::span(room).subspan(size));
    if (!read) return std::unexpected(read.error());
    count = *read;
  }
  const std::string_view rest(room.data(), size);
  const bool is_mark =
      size == kStreamMarkBytes && rest.find_first_not_of("0123456789abcdef") == rest.npos;
  if (rest.empty() || is_mark) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("more bytes follow the RDB, from offset {} on. If this is an "
                           "append-only file, start a new ring or a Redis on it",
                           end));
}

Result<RdbContents> CheckFile(const ImportJob& job, const LoadOptions& options,
                              const std::string& name, const RdbSource& source) {
  const bool is_piped = source.size == UINT64_MAX;
  Progress progress(job.console, "checking", {.bytes = is_piped ? 0 : source.size});
  const auto on_offset = [&progress](uint64_t offset) -> Result<void> {
    progress.Update(0, offset);
    if (StopRequested()) return Interrupted();
    return {};
  };
  auto contents = CheckContents(source, job.choice.only, on_offset, options);
  const auto checked = contents.and_then(
      [&source](const RdbContents& found) { return CheckNothingFollows(source, found.bytes); });
  if (checked) return contents;
  const Status& why = checked.error();
  const std::string_view way_out = why.code != ErrorCode::kCorrupt ? ""
                                   : is_piped ? "; nothing is written: send the whole file again"
                                              : "; nothing is written: take another copy";
  return Error(why.code, fmt::format("{}: {}{}", name, why.message, way_out));
}

void NameKeptKeys(const std::vector<DbKey>& keys, uint64_t all, Console* console) {
  std::vector<JsonObject> listed;
  for (const DbKey& key : keys) {
    listed.emplace_back().Add("db", key.db).Add("key", DistinctText(key.name));
    if (listed.size() <= kMostSaidKeys) console->Say("  kept " + DescribeKey(key.db, key.name));
  }
  console->result().AddList("kept_keys", listed);
  if (all <= kMostSaidKeys) return;
  console->Say(
      fmt::format("  and {} more; --json names up to {}", all - kMostSaidKeys, kMostListedKeys));
}

Result<void> WriteChecked(const ImportJob& job, LoadOptions options, std::vector<LoadedRdb> rdbs,
                          const std::function<Result<void>()>& finish, int64_t start_ms) {
  std::vector<DbKey> kept;
  options.on_stayed = [&](uint32_t db, std::string_view key) {
    if (kept.size() < kMostListedKeys) kept.push_back({job.choice.Target(db), std::string(key)});
  };
  Copied copied;
  for (LoadedRdb& rdb : rdbs) {
    options.adjust = rdb.adjust;
    Progress progress(job.console, "loading", {.bytes = rdb.bytes.size});
    auto written = WriteRdb(job, std::move(rdb.bytes), options, &progress, &copied);
    if (!written) return written;
  }
  if (auto finished = finish ? finish() : Result<void>(); !finished) return finished;
  ReportCopy(copied, SteadyMs() - start_ms, job.console);
  NameKeptKeys(kept, copied.counts.stayed, job.console);
  return CheckDoubts(job, copied.doubted);
}

}  // namespace

Result<void> LoadFile(const ImportJob& job, const std::string& path, LoadOptions options) {
  const int64_t start_ms = SteadyMs();
  options = job.unknown->With(std::move(options));
  LoadInput input;
  if (auto opened = input.Open(path, job.spool_directory); !opened) return opened;
  const auto contents = CheckFile(job, options, input.name(), input.Bytes());
  if (!contents) return std::unexpected(contents.error());
  if (auto fits = CheckFit(job, *contents); !fits) return fits;
  if (!contents->is_backup) {
    if (auto goes_on = WarnIfSpread(job, contents->keys); !goes_on) return goes_on;
  }
  RdbSource rdb = input.Bytes();
  rdb.size = contents->bytes;
  job.console->result().Add("file", path);
  return WriteChecked(job, std::move(options), {{path, std::move(rdb)}}, {}, start_ms);
}

Result<void> LoadRdbs(const ImportJob& job, LoadOptions options, std::vector<LoadedRdb> rdbs,
                      const AroundLoad& around) {
  const int64_t start_ms = SteadyMs();
  for (const LoadedRdb& rdb : rdbs) {
    auto fits =
        CheckFile(job, options, rdb.name, rdb.bytes).and_then(std::bind_front(CheckFit, job));
    if (!fits) return fits;
  }
  return around.before().and_then([&] {
    return WriteChecked(job, std::move(options), std::move(rdbs), around.after, start_ms);
  });
}

}  // namespace cartwheel::ctl
