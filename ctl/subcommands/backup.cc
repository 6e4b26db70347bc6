// cartwheelctl backup: writes the ring's keys as an RDB file, or follows them into a folder. The
// node makes the bytes (DYN.BACKUP).
#include <fmt/format.h>

#include <string>
#include <utility>

#include "base/decimal.h"
#include "ctl/changes/follow_backup.h"
#include "ctl/changes/timeline.h"
#include "ctl/copying/backup_output.h"
#include "ctl/copying/fetch_backup.h"
#include "ctl/copying/job.h"
#include "ctl/frame/connection.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kBackupArguments[] = {
    {"FILE", "", "the file to write, or - for standard output", Argument::Words::kOptional,
     "--to-command --follow --list"},
    {"--follow", "DIR", "write a continuous backup into this folder, until SIGINT or SIGTERM"},
    {"--keep", "DURATION", "with --follow: keep at least this much of the past (default 1d)"},
    {"--spool-dir", "DIR", "with --follow: where a step waits (default /var/tmp)"},
    {"--list", "DIR", "show the times that such a folder covers, and its flushes"},
    {"--to-command", "COMMAND",
     "pipe the backup to this shell command; it counts only if that succeeds"},
    {"--format", "FORMAT", "redis (default) or valkey: the form for expiries of hash fields"},
    {"--force", "", "also without a majority: take the best copies in reach, and warn"},
};

// See ctl/following/held_import.h. Also false if the user may not look.
bool HasHeldExpiries(Connection* ring) {
  const Reply options = ring->Call({"CONFIG", "GET", "databases"}).value_or(Reply());
  const Reply* const count = FieldOf(options, "databases");
  const int64_t last_db = (count != nullptr ? ParseInteger(count->text).value_or(1) : 16) - 1;
  return ring->Call({"SELECT", std::to_string(last_db)}) &&
         ring->Call({"EXISTS", kRecordPrefix}).value_or(Reply()).integer != 0;
}

Result<void> CheckBackupTarget(const Invocation& invocation) {
  const auto refuse = [&invocation](std::string_view flag, Words others) -> Result<void> {
    for (const std::string_view other : others) {
      if (invocation.Has(flag) && invocation.Has(other))
        return Error(ErrorCode::kInvalid, fmt::format("{} does not go with {}", other, flag));
    }
    return {};
  };
  for (const std::string flag : {"--keep", "--spool-dir"}) {
    if (invocation.Has(flag) && !invocation.Has("--follow"))
      return Error(ErrorCode::kInvalid, flag + " needs --follow");
  }
  auto fits = refuse("--follow", {"FILE", "--to-command", "--force", "--list"}).and_then([&] {
    return refuse("--list", {"FILE", "--to-command", "--force", "--format"});
  });
  if (!fits) return fits;
  const bool has_command = invocation.Has("--to-command");
  if (has_command && invocation.Has("FILE")) {
    return Error(ErrorCode::kInvalid,
                 "give FILE or --to-command, not both; a command with blanks needs quotes");
  }
  if (has_command &&
      invocation.Text("--to-command").find_first_not_of(" \t\n") == std::string::npos) {
    return Error(ErrorCode::kInvalid, "--to-command needs a command");
  }
  return {};
}

// This is for the metric. The node may have closed the idle connection while a command finished its
// upload.
void NoteBackupStored(Connection* ring, const Endpoint& endpoint) {
  if (ring->Call({"DYN.BACKUP", "STORED"})) return;
  if (const auto again = Connection::Open(endpoint)) (void)(*again)->Call({"DYN.BACKUP", "STORED"});
}

Result<void> Backup(const Invocation& invocation, Console* console) {
  if (auto checked = CheckBackupTarget(invocation); !checked) return checked;
  if (invocation.Has("--list")) return ListFolder(Folder(invocation.Text("--list")), console);
  const std::string path = invocation.Text("FILE");
  if (Pipe::IsStandardOutput(path)) console->LeaveOutputToData();
  const std::string format = invocation.Text("--format", "redis");
  if (format != "redis" && format != "valkey") {
    return Error(ErrorCode::kInvalid, "--format is redis or valkey, not " + Quoted(format));
  }
  const RdbFamily family = format == "redis" ? RdbFamily::kRedis : RdbFamily::kValkey;
  if (invocation.Has("--follow")) return FollowIntoFolder(invocation, family, console);
  const auto ring = Connection::Open(invocation.ring);
  if (!ring) return std::unexpected(ring.error());
  auto file = invocation.Has("FILE")
                  ? BackupOutput::Open(path, family)
                  : BackupOutput::ToCommand(invocation.Text("--to-command"), family);
  if (!file) return std::unexpected(file.error());
  const bool forces = invocation.Has("--force");
  // A user that may only back up gets no time left. Without a majority, INFO would wait.
  Progress::Total total;
  const Reply info = forces ? Reply() : (*ring)->Call({"INFO", "keyspace"}).value_or(Reply());
  for (const auto& [db, keys] : KeysByDatabase(info.text)) total.keys += keys;
  Progress progress(console, "backing up", total);
  std::string warning;
  const auto take = [&](std::string bytes, std::string_view signature) {
    if (signature.empty()) return file->Append(std::move(bytes));
    return file->Finish(std::move(bytes), signature).transform([&warning](std::string text) {
      warning = std::move(text);
    });
  };
  const auto fetched = FetchBackup(ring->get(), family, forces, take, &progress);
  if (!fetched) return std::unexpected(fetched.error());
  // A file that may lack whole databases must not count, and the note would wait for disks that
  // hang.
  if (!forces || fetched->partitions_behind == 0) NoteBackupStored(ring->get(), invocation.ring);
  if (HasHeldExpiries(ring->get())) {
    console->Warn(
        "an import follows a Redis, so the file has expiries that lie far ahead: after a restore, "
        "run that import with --detach");
  }
  const auto& [keys, behind, has_unresolved] = *fetched;
  if (!warning.empty()) console->Warn(warning);
  if (has_unresolved) {
    console->Warn(
        "a resolver has failed, so some keys have their newest value in the place of its result. "
        "The file has all their siblings, and GET of such a key shows the error");
  }
  if (behind > 0) {
    console->Warn(
        fmt::format("the file may lack the latest writes of {}, whose replicas were "
                    "behind, down or full: take another when `cartwheelctl status` is well",
                    Counted(behind, "partition")));
  }
  if (behind > 0 && forces) {
    console->Warn(
        "--force has taken the best copies in reach: they may have writes that no client saw "
        "succeed, and keys without a live replica are missing");
  }
  const uint64_t bytes = file->size();
  console->result()
      .Add("file", path)
      .Add("keys", keys)
      .Add("bytes", bytes)
      .Add("partitions_behind", behind)
      .Add("needs_modules", file->has_modules());
  console->Say(fmt::format("Wrote {} ({}) to {} in {}.", Counted(keys, "key"), FormatBytes(bytes),
                           file->name(), FormatDuration(progress.elapsed_ms())));
  if (file->has_modules()) {
    console->Say(
        "It has JSON documents or Bloom filters: a Redis needs the modules ReJSON and bf to load "
        "it.");
  }
  return {};
}

}  // namespace

const Subcommand kBackup = {"backup",
                            "Write the ring's data as an RDB file, or a continuous backup",
                            kBackupArguments, Backup};

}  // namespace cartwheel::ctl
