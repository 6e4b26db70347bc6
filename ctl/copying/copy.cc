#include "ctl/copying/copy.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "ctl/copying/dumps.h"
#include "ctl/copying/psync.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

class Copying {
 public:
  Copying(const ImportJob& job, const Source& source) : job_(job), source_(source) {}

  Result<void> Run() {
    const int64_t start_ms = SteadyMs();
    for (const Source::Shard& shard : source_.shards) {
      if (auto copied = CopyShard(shard); !copied) return copied;
    }
    if (source_.is_cluster()) {
      const auto now = Source::Discover(job_.source, &source_);
      if (!now) return tl::unexpected(now.error());
      if (now->layout != source_.layout) {
        return Error(ErrorCode::kIo, "slots of the source have moved, so the copy may lack keys");
      }
    }
    Report(SteadyMs() - start_ms);
    return {};
  }

 private:
  Result<void> CopyShard(const Source::Shard& shard) {
    auto server = Connection::Open(shard.endpoint);
    if (!server) return tl::unexpected(server.error());
    if (!job_.scans) {
      const auto place = AskForSnapshot(server->get());
      if (place) return CopySnapshot(shard, *std::move(server));
      if (StopRequested()) return Interrupted();
      job_.console->Warn(place.error().message + "; copying by SCAN and DUMP instead");
    }
    has_scanned_ = true;
    for (const auto& [db, keys] : shard.keys) {
      if (auto copied = CopyByScan(shard.endpoint, db, keys); !copied) return copied;
    }
    return AddLibraries(shard.endpoint);
  }

  Result<void> CopySnapshot(const Source::Shard& shard, std::unique_ptr<Connection> server) {
    const auto snapshot = ReceiveSnapshot(server.get(), job_.spool_directory, job_.console);
    server.reset();
    if (!snapshot) return tl::unexpected(snapshot.error());
    const auto contents = CheckSnapshot(*snapshot, job_.choice, job_.console);
    if (!contents) return tl::unexpected(contents.error());
    Progress progress(job_.console, "copying", {.bytes = snapshot->bytes});
    const auto written = Write(snapshot->Bytes(), [&](const Loader& loader) {
      progress.Update(loader.counts().keys(), loader.offset());
    });
    // A load of one database leaves the libraries out.
    return written && job_.choice.only ? AddLibraries(shard.endpoint) : written;
  }

  Result<void> CopyByScan(const Endpoint& endpoint, uint32_t db, uint64_t keys) {
    if (!job_.choice.Takes(db)) return {};
    const auto server = Databases(endpoint).OpenAnother(db);
    if (!server) return tl::unexpected(server.error());
    Progress progress(job_.console, fmt::format("copying database {}", db), {.keys = keys});
    uint64_t seen = 0;
    return ScanKeys(server->get(), [&](const KeyPage& page) -> Result<void> {
      for (std::span<const std::string> rest = page; !rest.empty();) {
        const auto names = rest.first(std::min(rest.size(), kKeysPerDump));
        const auto dumped = DumpKeys(server->get(), names);
        if (!dumped) return tl::unexpected(dumped.error());
        const std::string rdb = RdbOfKeys(db, *dumped);
        if (auto written = Write(SourceOfBytes(rdb), [](const Loader&) {}); !written)
          return written;
        progress.Update(seen += names.size());
        rest = rest.subspan(names.size());
      }
      return {};
    });
  }

  Result<void> Write(RdbSource rdb, const std::function<void(const Loader&)>& show) {
    LoadOptions options;
    options.replace = job_.replaces;
    options.only_db = job_.choice.only;
    const auto on_progress = [&](const Loader& loader) -> Result<void> {
      show(loader);
      // Half a key would count as one that exists, and stay so at the next try.
      if (StopRequested() && !loader.half_written()) return Interrupted();
      return {};
    };
    return job_.ring->Load(std::move(rdb), options, {job_.choice.into, on_progress, &doubted_})
        .map([this](const LoadCounts& counts) { Count(counts); });
  }

  Result<void> AddLibraries(const Endpoint& server) {
    const auto counts = CopyLibraries(job_, server, job_.replaces);
    if (counts) Count(*counts);
    // A service that forbids PSYNC often forbids functions too, and then has none.
    if (counts || counts.error().message.find("NOPERM") == std::string::npos) {
      return counts.map([](const LoadCounts&) {});
    }
    job_.console->Warn("the libraries of functions are not copied: " + counts.error().message);
    return {};
  }

  void Count(const LoadCounts& more) {
    counts_.written += more.written;
    counts_.stayed += more.stayed;
    // Every master of a cluster has the same libraries.
    counts_.libraries_written = std::max(counts_.libraries_written, more.libraries_written);
  }

  void Report(int64_t elapsed_ms) {
    WarnOfDoubts(doubted_, job_.console);
    job_.console->result()
        .Add("method", has_scanned_ ? "scan" : "psync")
        .Add("keys", counts_.written)
        .Add("kept", counts_.stayed)
        .Add("libraries", counts_.libraries_written)
        .Add("elapsed_ms", elapsed_ms);
    job_.console->Say(fmt::format("Copied {} and {} in {}.", Counted(counts_.written, "key"),
                                  Counted(counts_.libraries_written, "library", "libraries"),
                                  FormatDuration(elapsed_ms)));
    if (counts_.stayed == 0) return;
    job_.console->Say(fmt::format("Kept {} that the ring already had. --replace overwrites them.",
                                  Counted(counts_.stayed, "key")));
  }

  const ImportJob& job_;
  const Source& source_;
  LoadCounts counts_;
  std::set<DbKey> doubted_;
  bool has_scanned_ = false;
};

}  // namespace

Result<void> CopyOnce(const ImportJob& job, const Source& source) {
  return Copying(job, source).Run();
}

Result<LoadCounts> CopyLibraries(const ImportJob& job, const Endpoint& server, bool replaces) {
  const auto libraries = Connection::Open(server).and_then(
      [](const std::unique_ptr<Connection>& opened) { return ListLibraries(opened.get()); });
  if (!libraries) return tl::unexpected(libraries.error());
  const std::string rdb = RdbOfLibraries(*libraries);
  LoadOptions options;
  options.replace = replaces;
  return job.ring->Load(SourceOfBytes(rdb), options, {});
}

void WarnOfDoubts(const std::set<DbKey>& keys, Console* console) {
  if (keys.empty()) return;
  console->Warn(fmt::format(
      "a node failed during writes of {}, such as {}. When it returns, they may get an element or "
      "an increment twice; --verify-only shows that, and --replace mends it",
      Counted(keys.size(), "key"), DescribeKey(keys.begin()->db, keys.begin()->name)));
}

}  // namespace cartwheel::ctl
