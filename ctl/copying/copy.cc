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

// The binding names every field, so a new one cannot be forgotten.
void AddCounts(const LoadCounts& more, LoadCounts* sum) {
  const auto& [written, stayed, expired, left_out, unknown, libraries_written, libraries_stayed,
               indexes_written, indexes_stayed, resolvers_written, resolvers_stayed, resolvers_left,
               resolver_refusal, retries] = more;
  sum->written += written;
  sum->stayed += stayed;
  sum->expired += expired;
  sum->left_out += left_out;
  sum->unknown += unknown;
  // Every master of a cluster has the same libraries.
  sum->libraries_written = std::max(sum->libraries_written, libraries_written);
  sum->libraries_stayed = std::max(sum->libraries_stayed, libraries_stayed);
  sum->indexes_written += indexes_written;
  sum->indexes_stayed += indexes_stayed;
  sum->resolvers_written += resolvers_written;
  sum->resolvers_stayed += resolvers_stayed;
  sum->resolvers_left += resolvers_left;
  if (resolvers_left > 0) sum->resolver_refusal = resolver_refusal;
  sum->retries += retries;
}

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
      if (!now) return std::unexpected(now.error());
      if (now->layout != source_.layout) {
        return Error(ErrorCode::kIo, "slots of the source have moved, so the copy may lack keys");
      }
    }
    NameIndexesOf(job_, source_);
    job_.console->result().Add("method", has_scanned_ ? "scan" : "psync");
    copied_.counts.unknown = job_.unknown->count();
    ReportCopy(copied_, SteadyMs() - start_ms, job_.console);
    return CheckDoubts(job_, copied_.doubted);
  }

 private:
  Result<void> CopyShard(const Source::Shard& shard) {
    auto server = Connection::Open(shard.endpoint);
    if (!server) return std::unexpected(server.error());
    if (!job_.scans) {
      const auto place = AskForSnapshot(server->get());
      if (place) return CopySnapshot(shard, *std::move(server));
      if (StopRequested()) return Interrupted();
      job_.console->Warn(place.error().message + "; copying by SCAN and DUMP instead");
    }
    has_scanned_ = true;
    auto found = shard.FindDatabases();
    if (!found) return std::unexpected(found.error());
    RdbContents contents;
    contents.keys = *std::move(found);
    std::erase_if(contents.keys, [this](const auto& one) { return !job_.choice.Takes(one.first); });
    if (auto fits = CheckFit(job_, contents); !fits) return fits;
    for (const auto& [db, keys] : contents.keys) {
      if (auto copied = CopyByScan(shard.endpoint, db, keys); !copied) return copied;
    }
    return AddLibraries(shard.endpoint);
  }

  Result<void> CopySnapshot(const Source::Shard& shard, std::unique_ptr<Connection> server) {
    const auto snapshot = ReceiveSnapshot(server.get(), job_.spool_directory, job_.console);
    server.reset();
    if (!snapshot) return std::unexpected(snapshot.error());
    const auto contents =
        CheckSnapshot(*snapshot, job_.choice, job_.unknown->With({}), job_.console);
    if (!contents) return std::unexpected(contents.error());
    if (auto fits = CheckFit(job_, *contents); !fits) return fits;
    Progress progress(job_.console, "copying", {.bytes = snapshot->bytes});
    const auto written = WriteRdb(job_, snapshot->Bytes(), {}, &progress, &copied_);
    // A load of one database leaves the libraries out.
    return written && job_.choice.only ? AddLibraries(shard.endpoint) : written;
  }

  Result<void> CopyByScan(const Endpoint& endpoint, uint32_t db, uint64_t keys) {
    const auto server = Databases(endpoint).OpenAnother(db);
    if (!server) return std::unexpected(server.error());
    Progress progress(job_.console, fmt::format("copying database {}", db), {.keys = keys});
    uint64_t seen = 0;
    return ScanKeys(RunnerOf(server->get()), [&](const KeyPage& page) -> Result<void> {
      for (std::span<const std::string> rest = page; !rest.empty();) {
        const auto names = rest.first(std::min(rest.size(), kKeysPerDump));
        auto dumped = DumpKeys(server->get(), names);
        if (!dumped) return std::unexpected(dumped.error());
        if (auto known = job_.unknown->LeaveOut(db, &*dumped); !known) return known;
        const std::string rdb = RdbOfKeys(db, *dumped);
        auto written = WriteRdb(job_, SourceOfBytes(rdb), {}, nullptr, &copied_);
        if (!written) return written;
        progress.Update(seen += names.size());
        rest = rest.subspan(names.size());
      }
      return {};
    });
  }

  Result<void> AddLibraries(const Endpoint& server) {
    const auto counts = CopyLibraries(job_, server, job_.replaces);
    if (counts) AddCounts(*counts, &copied_.counts);
    // A service that forbids PSYNC often forbids functions too, and then has none.
    if (counts || counts.error().message.find("NOPERM") == std::string::npos) {
      return counts.transform([](const LoadCounts&) {});
    }
    job_.console->Warn("the libraries of functions are not copied: " + counts.error().message);
    return {};
  }

  const ImportJob& job_;
  const Source& source_;
  Copied copied_;
  bool has_scanned_ = false;
};

}  // namespace

Result<void> CopyOnce(const ImportJob& job, const Source& source) {
  return Copying(job, source).Run();
}

Result<void> CheckFit(const ImportJob& job, const RdbContents& contents) {
  for (const auto& [db, keys] : contents.keys) {
    if (job.choice.Target(db) <= job.ring->last_db()) continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("there are keys for database {}, and the ring's last one is {}: raise "
                             "`databases`, or use --db and --into-db",
                             job.choice.Target(db), job.ring->last_db()));
  }
  return {};
}

Result<void> WarnIfSpread(const ImportJob& job, const std::map<uint32_t, uint64_t>& keys) {
  const uint32_t db = job.choice.only.value_or(0);
  // A source without keys may get some while a follower runs.
  const bool is_used = keys.empty() || keys.contains(db);
  if (!is_used || !job.ring->IsSpread(job.choice.Target(db))) return {};
  return job.console->WarnAndAsk(fmt::format(
      "the source is a single Redis, and database {} of the ring is spread: scripts and moves over "
      "several keys will get -CROSSSLOT. First run "
      "`cartwheelctl layout {} together`, or import with --db {} --into-db 1",
      job.choice.Target(db), job.choice.Target(db), db));
}

Result<void> WriteRdb(const ImportJob& job, RdbSource rdb, LoadOptions options, Progress* progress,
                      Copied* copied) {
  options.replace = job.replaces;
  options.only_db = job.choice.only;
  const auto on_progress = [&](const Loader& loader) -> Result<void> {
    if (progress != nullptr) progress->Update(loader.counts().keys(), loader.offset());
    // Half a key would count as one that exists, and stay so at the next try.
    if (StopRequested() && !loader.half_written()) return Interrupted();
    return {};
  };
  return job.ring
      ->Load(std::move(rdb), job.unknown->With(std::move(options)),
             {job.choice.into, on_progress, &copied->doubted})
      .transform([copied](const LoadCounts& counts) { AddCounts(counts, &copied->counts); });
}

void ReportCopy(const Copied& copied, int64_t elapsed_ms, Console* console) {
  const LoadCounts& counts = copied.counts;
  console->result()
      .Add("keys", counts.written)
      .Add("kept", counts.stayed)
      .Add("expired", counts.expired)
      .Add("left_out", counts.left_out)
      .Add("libraries", counts.libraries_written)
      .Add("indexes", counts.indexes_written)
      .Add("resolvers", counts.resolvers_written)
      .Add("elapsed_ms", elapsed_ms);
  console->Say(fmt::format("Copied {} and {} in {}.", Counted(counts.written, "key"),
                           Counted(counts.libraries_written, "library", "libraries"),
                           FormatDuration(elapsed_ms)));
  if (counts.indexes_written > 0) {
    console->Say(fmt::format("Created {}.",
                             Counted(counts.indexes_written, "search index", "search indexes")));
  }
  if (counts.indexes_stayed > 0) {
    console->Say(fmt::format("Kept {} that the ring already had. FT.DROPINDEX removes one.",
                             Counted(counts.indexes_stayed, "search index", "search indexes")));
  }
  if (counts.resolvers_written > 0)
    console->Say(fmt::format("Set {}.", Counted(counts.resolvers_written, "resolver")));
  if (counts.resolvers_stayed > 0) {
    console->Say(fmt::format("Kept {} that the ring already had.",
                             Counted(counts.resolvers_stayed, "resolver")));
  }
  if (counts.resolvers_left > 0) {
    console->Warn(fmt::format("left behind {}: {}", Counted(counts.resolvers_left, "resolver"),
                              counts.resolver_refusal));
  }
  if (counts.expired > 0) {
    console->Say(fmt::format("Left out {} that had expired.", Counted(counts.expired, "key")));
  }
  UnknownKeys::Report(counts.unknown, console);
  if (counts.stayed > 0) {
    console->Say(fmt::format("Kept {} that the ring already had. --replace overwrites them.",
                             Counted(counts.stayed, "key")));
  }
}

Result<LoadCounts> CopyLibraries(const ImportJob& job, const Endpoint& server, bool replaces) {
  const auto libraries = Connection::Open(server).and_then(
      [](const std::unique_ptr<Connection>& opened) { return ListLibraries(opened.get()); });
  if (!libraries) return std::unexpected(libraries.error());
  const std::string rdb = RdbOfLibraries(*libraries);
  LoadOptions options;
  options.replace = replaces;
  return job.ring->Load(SourceOfBytes(rdb), options, {});
}

void NameIndexesOf(const ImportJob& job, const Source& source) {
  const Source::Shard& shard = source.shards.front();
  std::set<uint32_t> databases = {job.choice.only.value_or(0)};
  for (const auto& [db, keys] : shard.keys) {
    if (job.choice.Takes(db)) databases.insert(db);
  }
  Databases server(shard.endpoint);
  for (const uint32_t db : databases) {
    const auto names =
        server.In(db).and_then([](Connection* opened) { return opened->Call({"FT._LIST"}); });
    if (!names) return;
    for (const Reply& name : names->elements) job.unknown->NameIndex(name.text);
  }
}

Result<void> CheckDoubts(const ImportJob& job, const std::set<DbKey>& keys) {
  for (const DbKey& key : keys) {
    const auto type = job.ring->Call(job.choice.Target(key.db), {"TYPE", key.name});
    // Two copies of the other types merge into one.
    if (type && type->text != "list" && type->text != "stream" && type->text != "MBbloom--")
      continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("all is copied, but the ring failed during writes such as that of {}, "
                             "which may get its elements twice. When all nodes are up, run "
                             "`cartwheelctl repair`, and then this command with --replace",
                             DescribeKey(key.db, key.name)));
  }
  return {};
}

void WarnOfDoubts(const std::set<DbKey>& keys, Console* console) {
  if (keys.empty()) return;
  console->Warn(fmt::format(
      "a node failed during writes of {}, such as {}. When it returns, they may get an element or "
      "an increment twice; --verify-only shows that, and --replace mends it",
      Counted(keys.size(), "key"), DescribeKey(keys.begin()->db, keys.begin()->name)));
}

}  // namespace cartwheel::ctl
