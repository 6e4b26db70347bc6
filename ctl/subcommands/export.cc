// cartwheelctl export: copies the ring into a running Redis or Valkey, and may follow its writes.
#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "ctl/changes/steps.h"
#include "ctl/changes/target.h"
#include "ctl/changes/times.h"
#include "ctl/copying/verify.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kExportArguments[] = {
    {"TARGET", "", "redis://[[user:]password@]host[:port], or rediss:// for TLS"},
    {"--follow", "", "go on sending the ring's writes, until SIGINT or SIGTERM"},
    {"--replace", "", "delete all keys that the target has"},
    {"--verify", "", "compare the target and the ring at the end"},
    {"--target-user", "NAME", "the target's user; CARTWHEEL_TARGET_AUTH may hold its password"},
    {"--target-cacert", "FILE", "the authorities to trust for the target (default: --cacert)"},
    {"--target-cert", "FILE", "the certificate to show to the target (default: --cert)"},
    {"--target-key", "FILE", "its private key"},
    {"--spool-dir", "DIR", "where a snapshot or a step waits (default /var/tmp)"},
    {"--patience", "SECONDS", "how long either side may fail (default 60, with --follow 3600)"},
};

class Exporting {
 public:
  Exporting(const ImportJob& job, bool follows) : job_(job), follows_(follows) {}

  Result<void> Run() {
    constexpr int64_t kTargetPauseMs = 500;
    Result<Target> target = Target::Open(job_.source);
    if (!target) return std::unexpected(target.error());
    steps_.emplace(job_.ring, "export " + job_.source.Name(), target->family(),
                   job_.spool_directory, job_.console);
    for (;;) {
      const Result<void> done = target.and_then([this](Target& open) { return Write(&open); });
      if (done) job_.console->result().Add("keys", keys_);
      if (done || done.error().code != ErrorCode::kIo || StopRequested()) return done;
      if (!failing_ms_) job_.console->Warn(done.error().message + "; trying again");
      failing_ms_ = failing_ms_.value_or(SteadyMs());
      if (SteadyMs() - *failing_ms_ > job_.ring->patience_ms()) return done;
      SleepMs(kTargetPauseMs);
      target = Target::Open(job_.source);
    }
  }

 private:
  Result<void> Write(Target* target) {
    place_ = follows_ ? target->place().value_or("") : "";
    if (target->keys() != 0 && place_.empty() && !job_.replaces && !has_written_) {
      return Error(ErrorCode::kInvalid,
                   job_.source.Name() + " has keys: --replace deletes them all, in every database");
    }
    if (!follows_) return CopySnapshot(target, "").and_then([&] { return target->DropPlace(); });
    if (!place_.empty()) job_.console->Say("Going on from the last step that the target has.");
    Result<void> done;
    while (done && steps_->AwaitDue()) {
      done = place_.empty() ? Begin(target) : GoOn(target, false);
    }
    if (!done && !IsInterruption(done.error())) return done;
    if (!place_.empty()) done = GoOn(target, true);
    if (place_.empty())
      return Error(ErrorCode::kInvalid,
                   "the target is unfinished: run this export again, with --replace");
    return done.and_then([&] { return Finish(target); });
  }

  // The target loses its keys only when the whole snapshot is here.
  Result<void> CopySnapshot(Target* target, const std::string& place) {
    std::unique_ptr<ScratchFile> rdb;
    const auto restart = [&] {
      return ScratchFile::Create(job_.spool_directory).transform([&rdb](auto file) {
        rdb = std::move(file);
      });
    };
    int64_t ping_ms = SteadyMs();
    const auto take = [&](const std::string& bytes, std::string_view signature) {
      // The target may close an idle client.
      if (SteadyMs() - ping_ms > Steps::kSilenceMs) {
        ping_ms = SteadyMs();
        target->Ping();
      }
      return rdb->Append(bytes).and_then([&] { return rdb->ReplaceFirst(signature); });
    };
    const Result<Fetched> fetched = steps_->FetchSnapshot(place, restart, take);
    if (!fetched) return std::unexpected(fetched.error());
    if (auto counted = target->CountKeys(); !counted) return counted;
    // The ring may have lost its keys, and the target may be their last copy.
    if ((has_followed_ || !job_.replaces) && fetched->keys < target->keys() / 10) {
      return Error(ErrorCode::kInvalid,
                   fmt::format("the ring has only {}, and {} has {}: they stay, unless you run the "
                               "export again with --replace",
                               Counted(fetched->keys, "key"), job_.source.Name(), target->keys()));
    }
    has_written_ = true;
    if (auto written = target->WriteSnapshot(rdb->Bytes(), [&] { steps_->StayKnown(place); });
        !written)
      return written;
    keys_ = fetched->keys;
    job_.console->Say(
        fmt::format("Copied {} to {}.", Counted(fetched->keys, "key"), job_.source.Name()));
    if (follows_ || fetched->partitions_behind == 0) return {};
    return Error(ErrorCode::kInvalid,
                 "the target may lack writes: export again when `cartwheelctl status` is well");
  }

  Result<void> Begin(Target* target) {
    const Result<Step> start = steps_->Take("");
    if (!start) return std::unexpected(start.error());
    if (auto copied = CopySnapshot(target, start->place); !copied) {
      steps_->Leave(start->place);
      return copied;
    }
    place_ = start->place;
    return GoOn(target, false).transform([this] {
      if (!place_.empty())
        job_.console->Say("Following the ring. End this with Ctrl-C or SIGTERM.");
    });
  }

  // Writes a step, or else empties `place_`.
  Result<void> GoOn(Target* target, bool is_sure) {
    const Result<Step> step = steps_->Take(place_, is_sure);
    const bool is_of_other_ring = !step && step.error().message.contains("another ring");
    if (!step && !(is_of_other_ring && job_.replaces)) return std::unexpected(step.error());
    if (!step || !step->why_lost.empty()) {
      if (step) job_.console->Warn(step->why_lost + ", so the target gets a new snapshot");
      steps_->Leave(std::exchange(place_, ""));
      return {};
    }
    return target->WriteStep(step->rdb->Bytes(), step->place).transform([&] {
      place_ = step->place;
      until_ms_ = step->time_ms;
      has_followed_ = true;
      failing_ms_.reset();
      steps_->SayStored(place_);
      if (job_.console->is_terminal())
        job_.console->ShowStatus(
            "following: the target has the ring until " + FormatTime(until_ms_), {});
    });
  }

  Result<void> Finish(Target* target) {
    return target->DropPlace().transform([this] {
      steps_->Leave(place_);
      job_.console->result().Add("until_ms", until_ms_);
      job_.console->Say(fmt::format(
          "{} has every write that the ring acknowledged before the signal.", job_.source.Name()));
    });
  }

  const ImportJob& job_;
  const bool follows_;
  std::optional<Steps> steps_;
  std::string place_;  // empty: the target needs a snapshot
  int64_t until_ms_ = 0;
  uint64_t keys_ = 0;         // of the last snapshot
  bool has_written_ = false;  // a snapshot, or a part of one
  bool has_followed_ = false;
  std::optional<int64_t> failing_ms_;  // since when the target fails
};

// Its writes would come back into the ring, and so would its flush.
Result<void> CheckNoImport(Ring* ring) {
  const auto imports = ring->Run(0, {{"DYN.IMPORT"}});
  if (!imports) return std::unexpected(imports.error());
  if (imports->back().elements.empty()) return {};
  return Error(ErrorCode::kInvalid,
               "an import follows a server: end that first, with Ctrl-C or `import --detach`");
}

Result<void> Export(const Invocation& invocation, Console* console) {
  const Result<Endpoint> target =
      ServerOf(invocation, invocation.Text("TARGET"), "target", kTargetPassword);
  if (!target) return std::unexpected(target.error());
  const auto work = [&](const ImportJob& job) {
    Result<void> done = CheckNoImport(job.ring).and_then(
        [&] { return Exporting(job, invocation.Has("--follow")).Run(); });
    if (!done || !job.verifies) return done;
    ForgetStopSignal();
    return Verify(job, "target");
  };
  return RunJob(invocation, *target, console, work, Steps::kSilenceMs);
}

}  // namespace

const Subcommand kExport = {"export", "Copy the ring into a running Redis or Valkey",
                            kExportArguments, Export};

}  // namespace cartwheel::ctl
