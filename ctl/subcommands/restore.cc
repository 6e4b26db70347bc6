// cartwheelctl restore: writes the keys of a backup anew, with their siblings.
#include "ctl/copying/load_file.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kRestoreArguments[] = {
    {"FILE", "", "a backup, or another RDB file; - is standard input"},
    {"--replace", "", "overwrite the keys that the ring has"},
    {"--match", "PATTERN", "take only the keys that match, as for KEYS"},
    {"--db", "N", "take only this database"},
    {"--into-db", "N", "put it into this database of the ring"},
    {"--spool-dir", "DIR", "where the bytes of a pipe wait (default /var/tmp)"},
    {"--patience", "SECONDS", "how long the ring may fail (default 60)"},
};

Result<void> Restore(const Invocation& invocation, Console* console) {
  return RunJob(invocation, {}, console, [&](const ImportJob& job) {
    LoadOptions options;
    options.siblings = true;
    if (invocation.Has("--match")) options.match = invocation.Text("--match");
    return LoadFile(job, invocation.Text("FILE"), options);
  });
}

}  // namespace

const Subcommand kRestore = {"restore", "Write the keys of a backup into the ring",
                             kRestoreArguments, Restore};

}  // namespace cartwheel::ctl
