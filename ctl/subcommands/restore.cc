// cartwheelctl restore: writes the keys of a backup anew, with their siblings.
#include <filesystem>

#include "ctl/changes/restore_moment.h"
#include "ctl/copying/load_file.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kRestoreArguments[] = {
    {"FILE", "", "a backup's file or folder, or another RDB file; - is standard input"},
    {"--until", "TIME",
     "of a folder: RFC 3339, seconds since 1970, 10m for ten minutes ago, or before-flush"},
    {"--replace", "", "overwrite the keys that the ring has"},
    {"--match", "PATTERN", "take only the keys that match, as for KEYS"},
    {"--db", "N", "take only this database"},
    {"--into-db", "N", "put it into this database of the ring"},
    {"--spool-dir", "DIR", "where the bytes of a pipe wait (default /var/tmp)"},
    {"--patience", "SECONDS", "how long the ring may fail (default 60)"},
};

Result<void> Restore(const Invocation& invocation, Console* console) {
  const Folder folder(invocation.Text("FILE"));
  std::error_code error;
  const bool is_folder = std::filesystem::is_directory(folder.path(), error);
  const auto until =
      invocation.Has("--until") ? std::optional(invocation.Text("--until")) : std::nullopt;
  if (until && !is_folder) {
    return Error(ErrorCode::kInvalid,
                 "--until needs the folder of `cartwheelctl backup --follow`, and " +
                     folder.path() + " is none");
  }
  return RunJob(invocation, {}, console, [&](const ImportJob& job) {
    LoadOptions options;
    options.siblings = true;
    if (invocation.Has("--match")) options.match = invocation.Text("--match");
    if (!is_folder) return LoadFile(job, invocation.Text("FILE"), options);
    return FindMoment(folder, until, job.choice.only, console).and_then([&](const Moment& moment) {
      return RestoreMoment(job, folder, moment, options);
    });
  });
}

}  // namespace

const Subcommand kRestore = {"restore", "Write the keys of a backup into the ring",
                             kRestoreArguments, Restore};

}  // namespace cartwheel::ctl
