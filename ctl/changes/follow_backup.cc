#include "ctl/changes/follow_backup.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "ctl/changes/folder.h"
#include "ctl/changes/steps.h"
#include "ctl/changes/times.h"
#include "ctl/copying/job.h"
#include "ctl/frame/stop.h"
#include "io/files/replacing_file.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kDefaultKeepMs = 86'400'000;
constexpr int64_t kFolderPatienceMs = 3'600'000;
// A file of steps is closed at this size or age.
constexpr uint64_t kMostStepFileBytes = 64 << 20;
constexpr int64_t kMostStepFileMs = 600'000;
// Below these, a small store would get new snapshots all the time.
constexpr uint64_t kLeastGenerationBytes = 4 << 20;
constexpr int64_t kLeastGenerationMs = 20'000;
constexpr int64_t kChoresEveryMs = 10'000;

class FolderFollower {
 public:
  FolderFollower(Folder* folder, Steps* steps, int64_t keep_ms, Console* console)
      : folder_(folder), steps_(steps), keep_ms_(keep_ms), console_(console) {}

  Result<void> Run(std::vector<Generation> generations) {
    generations_ = std::move(generations);
    Result<void> done = Resume();
    while (done && steps_->AwaitDue()) {
      done = open_ ? GoOn() : Result<void>();
      if (done && (!open_ || IsOutgrown())) done = BeginGeneration();
      if (done) DoChores();
    }
    // The signal has ended a step or a snapshot, or no step was due.
    if (StopRequested() && (done || IsInterruption(done.error())))
      done = open_ ? GoOn() : Interrupted();
    if (!done) return done;
    const int64_t until_ms = open_ ? open_->last.time_ms : 0;
    console_->result().Add("directory", folder_->path()).Add("until_ms", until_ms);
    if (open_)
      console_->Say(
          fmt::format("{} has the ring until {}.", folder_->path(), FormatTime(until_ms)));
    return {};
  }

 private:
  // The latest generation.
  struct Open {
    std::unique_ptr<StepWriter> writer;
    StepEnd last;
    int64_t file_ms = 0;  // when its last file began
    uint64_t base_bytes = 0;
    uint64_t step_bytes = 0;
  };

  Result<void> Resume() {
    if (generations_.empty() || generations_.back().first_ms == 0) return {};
    const Generation& generation = generations_.back();
    const std::string path = folder_->StepsPath(generation.number, generation.files);
    Result<StepFileReader> reader = StepFileReader::Open(path);
    if (!reader) return std::unexpected(reader.error());
    Open open;
    Result<StepFileReader::Outcome> outcome;
    for (StepEnd end; (outcome = reader->Next([](AofRecord*) { return Result<void>(); }, &end)) ==
                      StepFileReader::Outcome::kStep;) {
      if (open.file_ms == 0) open.file_ms = end.time_ms;
      open.last = end;
    }
    std::error_code error;
    open.base_bytes = std::filesystem::file_size(folder_->BasePath(generation.number), error);
    if (!outcome || open.file_ms == 0 || error) {
      WarnOfSnapshot(!outcome ? outcome.error().message
                     : error  ? folder_->BasePath(generation.number) + " is missing"
                              : path + " has no whole step");
      return {};
    }
    if (*outcome == StepFileReader::Outcome::kCut)
      console_->Warn(path + " ends within a step, which is now fetched again");
    auto writer = StepWriter::Open(path, reader->offset());
    if (!writer) return std::unexpected(writer.error());
    open.writer = *std::move(writer);
    open.step_bytes = folder_->BytesOfSteps(generation);
    open_ = std::move(open);
    console_->Say(fmt::format("Going on from {}.", FormatTime(open_->last.time_ms)));
    return folder_->WriteManifest(generation);
  }

  void WarnOfSnapshot(const std::string& why) {
    console_->Warn(why + ", so a new snapshot is taken");
  }

  static Result<void> Append(const Step& step, Open* open) {
    const uint64_t before = open->writer->size();
    const StepEnd end{step.time_ms, step.place};
    return open->writer->Append(step.rdb->Bytes(), end).transform([&] {
      open->last = end;
      open->step_bytes += open->writer->size() - before;
    });
  }

  // Adds a step to the open generation, or closes that.
  Result<void> GoOn() {
    const Result<Step> step = steps_->Take(open_->last.place);
    if (!step) return std::unexpected(step.error());
    if (!step->why_lost.empty()) {
      WarnOfSnapshot(step->why_lost);
      steps_->Leave(open_->last.place);
      const Open closed = *std::exchange(open_, std::nullopt);
      return closed.writer->Append(step->rdb->Bytes(), closed.last, true);
    }
    if (auto appended = Append(*step, &*open_); !appended) return appended;
    steps_->SayStored(step->place);
    if (console_->is_terminal())
      console_->ShowStatus("following: the folder has the ring until " + FormatTime(step->time_ms),
                           {});
    const bool is_full = open_->writer->size() >= kMostStepFileBytes ||
                         step->time_ms - open_->file_ms >= kMostStepFileMs;
    return is_full ? BeginFile() : Result<void>();
  }

  Result<void> BeginFile() {
    Generation& generation = generations_.back();
    const std::string path = folder_->StepsPath(generation.number, generation.files + 1);
    const std::string head = StepWriter::EmptyStep(open_->last);
    return ReplacingFile::Create(path)
        .and_then([&head](const std::unique_ptr<ReplacingFile>& file) {
          return file->Append(head).and_then([&file] { return file->Commit({}); });
        })
        .and_then([&] { return StepWriter::Open(path, head.size()); })
        .and_then([&](std::unique_ptr<StepWriter> writer) {
          open_->writer = std::move(writer);
          open_->file_ms = open_->last.time_ms;
          ++generation.files;
          return folder_->WriteManifest(generation);
        });
  }

  bool IsOutgrown() const {
    return open_->step_bytes > std::max(open_->base_bytes, kLeastGenerationBytes) &&
           open_->last.time_ms >=
               std::max(generations_.back().first_ms, failed_ms_) + kLeastGenerationMs;
  }

  Result<void> BeginGeneration() {
    const Result<Step> start = steps_->Take("");
    if (!start) return std::unexpected(start.error());
    Generation generation{generations_.empty() ? 1 : generations_.back().number + 1, 1};
    Open open;
    Result<void> done = WriteBeginning(generation, start->place, &open);
    if (!done || open.file_ms == 0) {
      folder_->Remove(generation);
      steps_->Leave(start->place);
      failed_ms_ = start->time_ms;
      return done;
    }
    // So no flush falls between the generations.
    if (open_ && !StopRequested()) done = GoOn();
    if (open_) steps_->Leave(open_->last.place);
    generation.first_ms = open.file_ms;
    generations_.push_back(generation);
    open_ = std::move(open);
    steps_->SayStored(open_->last.place);
    chores_ms_ = 0;
    return folder_->WriteManifest(generation).and_then([&] {
      console_->Say(fmt::format("Wrote a snapshot of {} to {}, which now follows the ring.",
                                FormatBytes(open_->base_bytes), folder_->path()));
      return done;
    });
  }

  // The snapshot and the first step. The open generation goes on meanwhile.
  Result<void> WriteBeginning(const Generation& generation, const std::string& place, Open* open) {
    // This file comes first, because it marks the generation as ours.
    auto writer = StepWriter::Open(folder_->StepsPath(generation.number, 1), 0);
    if (!writer) return std::unexpected(writer.error());
    open->writer = *std::move(writer);
    std::unique_ptr<ReplacingFile> base;
    const auto restart = [&] {
      base.reset();
      return ReplacingFile::Create(folder_->BasePath(generation.number))
          .transform([&base](std::unique_ptr<ReplacingFile> file) { base = std::move(file); });
    };
    const auto take = [&](const std::string& bytes, std::string_view signature) {
      Result<void> done = base->Append(bytes);
      if (done && !signature.empty()) done = base->Commit(signature);
      return done && open_ && steps_->IsDue() ? GoOn() : done;
    };
    const Result<Step> first =
        steps_->FetchSnapshot(place, restart, take).and_then([&](const Fetched&) {
          return steps_->Take(place);
        });
    if (!first) return std::unexpected(first.error());
    if (!first->why_lost.empty()) {
      WarnOfSnapshot(first->why_lost);
      return {};
    }
    open->base_bytes = base->size();
    return Append(*first, open).transform([&] { open->file_ms = first->time_ms; });
  }

  void DoChores() {
    if (!open_ || SteadyMs() < chores_ms_) return;
    chores_ms_ = SteadyMs() + kChoresEveryMs;
    steps_->SayBackedUp();
    // The next generation has all the times that must be kept.
    const auto is_old = [this](const Generation& each) {
      return each.first_ms != 0 && each.first_ms <= open_->last.time_ms - keep_ms_;
    };
    while (std::any_of(generations_.begin() + 1, generations_.end(), is_old)) {
      folder_->Remove(generations_.front());
      generations_.erase(generations_.begin());
    }
  }

  Folder* const folder_;
  Steps* const steps_;
  const int64_t keep_ms_;
  Console* const console_;
  std::vector<Generation> generations_;
  std::optional<Open> open_;
  int64_t chores_ms_ = 0;
  int64_t failed_ms_ = 0;  // when the last snapshot began that came to nothing
};

}  // namespace

Result<void> FollowIntoFolder(const Invocation& invocation, RdbFamily family, Console* console) {
  const Result<int64_t> keep_ms =
      invocation.Has("--keep") ? ParseDuration(invocation.Text("--keep")) : kDefaultKeepMs;
  if (!keep_ms) return Error(ErrorCode::kInvalid, "--keep: " + keep_ms.error().message);
  Ring ring(invocation.ring, fmt::format("cartwheelctl:backup:{}", getpid()), kFolderPatienceMs,
            console, Steps::kSilenceMs);
  if (auto opened = ring.Open(); !opened) return opened;
  Folder folder(invocation.Text("--follow"));
  Result<std::vector<Generation>> generations = folder.Take();
  if (!generations) return std::unexpected(generations.error());
  std::error_code error;
  const std::string name = "backup " + std::filesystem::canonical(folder.path(), error).string();
  Steps steps(&ring, name, family, SpoolDirectoryOf(invocation), console);
  return FolderFollower(&folder, &steps, *keep_ms, console).Run(*std::move(generations));
}

}  // namespace cartwheel::ctl
