// cartwheelctl import: brings the keys of an RDB file or of a running server into the ring.
#include <fmt/format.h>

#include <algorithm>

#include "ctl/copying/copy.h"
#include "ctl/copying/load_file.h"
#include "ctl/copying/verify.h"
#include "ctl/following/follow.h"
#include "ctl/frame/stop.h"
#include "ctl/subcommands/table.h"

namespace cartwheel::ctl {
namespace {

constexpr Argument kImportArguments[] = {
    {"SOURCE", "",
     "an RDB file, - for standard input, or redis://[[user:]password@]host[:port], or rediss:// "
     "for TLS"},
    {"--master", "NAME", "the server is a Sentinel: take this master (default: its only one)"},
    {"--replace", "", "overwrite the keys that the ring already has"},
    {"--db", "N", "take only this database"},
    {"--into-db", "N", "put it into this database of the ring"},
    {"--follow", "", "go on applying the server's writes, until SIGINT or SIGTERM"},
    {"--mirror", "", "with --follow: delete the ring's other keys, and follow a flush"},
    {"--detach", "", "end an import whose follower is gone, without asking the server"},
    {"--verify", "", "compare the server and the ring at the end"},
    {"--verify-only", "", "compare them, and write nothing"},
    {"--scan", "", "copy by SCAN and DUMP, although the server allows PSYNC"},
    {"--skip-unknown", "", "leave out keys of types that Cartwheel lacks, and name them"},
    {"--source-user", "NAME", "the server's user; CARTWHEEL_SOURCE_AUTH may hold its password"},
    {"--source-cacert", "FILE", "the authorities to trust for the server (default: --cacert)"},
    {"--source-cert", "FILE", "the certificate to show to the server (default: --cert)"},
    {"--source-key", "FILE", "its private key"},
    {"--spool-dir", "DIR",
     "where a snapshot, its later writes or a pipe's bytes wait (default /var/tmp)"},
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
    return refuse(
        "a file: a server's address begins with redis://",
        {"--follow", "--mirror", "--verify", "--verify-only", "--scan", "--detach", "--master",
         "--source-user", "--source-cacert", "--source-cert", "--source-key"});
  }
  const std::string master = given.Text("--master");
  const auto is_visible = [](char letter) { return letter > ' ' && letter <= '~'; };
  // It becomes a part of a connection's name.
  if (given.Has("--master") && (master.empty() || !std::ranges::all_of(master, is_visible))) {
    return Error(ErrorCode::kInvalid, "--master needs a name in ASCII, without spaces");
  }
  if (given.Has("--detach")) {
    return refuse("--detach", {"--follow", "--mirror", "--replace", "--scan", "--verify",
                               "--verify-only", "--skip-unknown"});
  }
  if (given.Has("--verify-only")) {
    return refuse("--verify-only", {"--follow", "--mirror", "--replace", "--scan"});
  }
  return given.Has("--follow") ? refuse("--follow", {"--scan"})
                               : refuse("a copy without --follow", {"--mirror"});
}

Result<void> CopyServer(const ImportJob& job) {
  const auto source = job.sentinels->Discover();
  if (!source) return std::unexpected(source.error());
  RdbContents expected;
  for (const Source::Shard& shard : source->shards) {
    if (!shard.standing.why_stale.empty()) {
      auto agreed = NeedYes(job, shard.standing.why_stale + ", so the copy may lack writes");
      if (!agreed) return agreed;
    }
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
  const auto source = ServerOf(invocation, from, "source", kSourcePassword);
  if (!source) return std::unexpected(source.error());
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
