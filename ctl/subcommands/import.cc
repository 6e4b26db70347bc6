// cartwheelctl import: brings the keys of an RDB file or of a running server into the ring.
#include <fmt/format.h>

#include "ctl/copying/copy.h"
#include "ctl/copying/load_file.h"
#include "ctl/copying/verify.h"
#include "ctl/following/follow.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kImportArguments[] = {
    {"SOURCE", "", "an RDB file, or redis://[[user:]password@]host[:port], or rediss:// for TLS"},
    {"--replace", "", "overwrite the keys that the ring already has"},
    {"--db", "N", "take only this database"},
    {"--into-db", "N", "put it into this database of the ring"},
    {"--follow", "", "go on applying the server's writes, until SIGINT or SIGTERM"},
    {"--mirror", "", "with --follow: delete the ring's other keys, and follow a flush"},
    {"--detach", "", "end an import whose follower is gone, without asking the server"},
    {"--verify", "", "compare the server and the ring at the end"},
    {"--verify-only", "", "compare them, and write nothing"},
    {"--scan", "", "copy by SCAN and DUMP, although the server allows PSYNC"},
    {"--spool-dir", "DIR", "where the server's snapshot and writes wait (default /var/tmp)"},
    {"--patience", "SECONDS", "how long the ring may fail (default 60, with --follow 3600)"},
};

// Refuses the options that would do nothing.
Result<void> CheckImportOptions(const Invocation& given, bool is_file) {
  const auto refuse = [&given](std::string_view beside, Words names) -> Result<void> {
    for (const std::string_view name : names) {
      if (!given.Has(name)) continue;
      return Error(ErrorCode::kInvalid, fmt::format("{} does not go with {}", name, beside));
    }
    return {};
  };
  if (is_file) {
    return refuse("a file", {"--follow", "--mirror", "--verify", "--verify-only", "--scan",
                             "--spool-dir", "--detach"});
  }
  if (given.Has("--detach")) {
    return refuse("--detach",
                  {"--follow", "--mirror", "--replace", "--scan", "--verify", "--verify-only"});
  }
  if (given.Has("--verify-only")) {
    return refuse("--verify-only", {"--follow", "--mirror", "--replace", "--scan"});
  }
  return given.Has("--follow") ? refuse("--follow", {"--scan"})
                               : refuse("a copy without --follow", {"--mirror"});
}

Result<void> CopyServer(const ImportJob& job) {
  const auto source = Source::Discover(job.source);
  if (!source) return tl::unexpected(source.error());
  RdbContents expected;
  for (const Source::Shard& shard : source->shards) {
    for (const auto& [db, keys] : shard.keys) {
      if (job.choice.Takes(db)) expected.keys[db] += keys;
    }
  }
  auto goes_on = CheckFit(job, expected);
  if (goes_on && !source->is_cluster()) goes_on = WarnIfSpread(job, expected.keys);
  return goes_on.and_then([&] { return CopyOnce(job, *source); });
}

Result<void> Import(const Invocation& invocation, Console* console) {
  const std::string from = invocation.Text("SOURCE");
  const bool is_file = !IsUrl(from);
  if (auto fits = CheckImportOptions(invocation, is_file); !fits) return fits;
  if (is_file) {
    return RunJob(invocation, {}, console,
                  [&](const ImportJob& job) { return LoadFile(job, from, {}); });
  }
  const auto url = ParseUrl(from);
  if (!url) return tl::unexpected(url.error());
  if (url->db) return Error(ErrorCode::kInvalid, "the URL names a database: use --db for that");
  const auto source = url->wants_tls ? WithTls(url->endpoint, invocation.tls_files) : url->endpoint;
  if (!source) return tl::unexpected(source.error());
  return RunJob(invocation, *source, console, [&](const ImportJob& job) {
    if (invocation.Has("--detach")) return Detach(job);
    if (invocation.Has("--verify-only")) return Verify(job);
    auto copied = invocation.Has("--follow") ? Follow(job) : CopyServer(job);
    if (!copied || !invocation.Has("--verify")) return copied;
    ForgetStopSignal();
    return Verify(job);
  });
}

}  // namespace

const Subcommand kImport = {"import", "Copy an RDB file or a running server into the ring",
                            kImportArguments, Import};

}  // namespace cartwheel::ctl
