#include "ctl/following/attach.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/decimal.h"
#include "ctl/copying/copy.h"
#include "ctl/following/mender.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A source with less than this share of the ring's keys has probably lost its data.
constexpr uint64_t kFlushedBelowOneIn = 10;

Result<std::shared_ptr<Link>> StartLink(const ImportJob& job, std::unique_ptr<Connection> server,
                                        const StreamPlace& place) {
  auto spool = ScratchFile::Create(job.spool_directory);
  if (!spool) return tl::unexpected(spool.error());
  return std::make_shared<Link>(std::move(server), place, *std::move(spool));
}

// A PSYNC that the source cannot grant would make it begin a snapshot, so this asks INFO first.
// Returns why the stream cannot continue, or an empty string.
Result<std::string> TryToContinue(Connection* server, const StreamPlace& place) {
  const auto info = server->Call({"INFO", "replication"});
  if (!info) return tl::unexpected(info.error());
  if (InfoField(info->text, "master_replid") != place.id) {
    return "has restarted, or has changed its role";
  }
  const auto first = ParseUnsigned(InfoField(info->text, "repl_backlog_first_byte_offset"));
  const auto continues =
      first.value_or(0) <= place.offset + 1 ? AskToContinue(server, place) : false;
  return continues.map([](bool does) {
    return std::string(does ? "" : "has dropped the writes that follow (repl-backlog-size)");
  });
}

class NewCopy {
 public:
  NewCopy(const ImportJob& job, const Source& source, Record* record)
      : job_(job), source_(source), record_(record) {}

  Result<Links> Run(bool* has_record) {
    for (const Source::Shard& shard : source_.shards) {
      if (auto received = Receive(shard.endpoint); !received) {
        return tl::unexpected(received.error());
      }
    }
    return Clear(has_record).and_then([this] { return Load(); }).map([this] {
      return std::move(links_);
    });
  }

 private:
  Result<void> Receive(const Endpoint& endpoint) {
    auto server = Connection::Open(endpoint);
    if (!server) return tl::unexpected(server.error());
    const auto place = AskForSnapshot(server->get());
    if (!place && place.error().code == ErrorCode::kInvalid) {
      return Error(ErrorCode::kInvalid,
                   place.error().message + ". Without --follow, import copies by SCAN and DUMP");
    }
    if (!place) return tl::unexpected(place.error());
    auto snapshot = ReceiveSnapshot(server->get(), job_.spool_directory, job_.console);
    if (!snapshot) return tl::unexpected(snapshot.error());
    auto link = StartLink(job_, *std::move(server), *place);
    if (!link) return tl::unexpected(link.error());
    const auto contents = CheckSnapshot(*snapshot, job_.choice, job_.skips_unknown, job_.console);
    if (!contents) return tl::unexpected(contents.error());
    if (auto fits = CheckFit(job_, *contents); !fits) return fits;
    (*link)->set_db(contents->stream_db);
    links_.push_back(*std::move(link));
    snapshots_.emplace_back(*std::move(snapshot), *contents);
    keys_ += contents->CountKeys();
    return {};
  }

  // The databases of the ring that may hold keys which the source has deleted, and nothing else.
  Result<std::set<uint32_t>> OwnDatabases() const {
    std::set<uint32_t> wanted = record_->used;
    if (job_.mirrors) {
      wanted.insert(job_.choice.Target(job_.choice.only.value_or(0)));
      for (const auto& [snapshot, contents] : snapshots_) {
        for (const auto& [db, keys] : contents.keys) wanted.insert(job_.choice.Target(db));
      }
    }
    std::set<uint32_t> own;
    for (const uint32_t db : wanted) {
      const auto is_alone = record_->Claim(db);
      if (!is_alone) return tl::unexpected(is_alone.error());
      if (*is_alone && (job_.mirrors || !record_->shared.contains(db))) {
        own.insert(db);
        continue;
      }
      job_.console->Warn(fmt::format(
          "database {} of the ring {}, so keys that the source has deleted may stay there", db,
          *is_alone ? "had keys before this import" : "has had another follower"));
    }
    return own;
  }

  Result<void> Clear(bool* has_record) {
    const auto info = job_.ring->Call(0, {"INFO", "keyspace"});
    if (!info) return tl::unexpected(info.error());
    const auto found = OwnDatabases();
    if (!found) return tl::unexpected(found.error());
    const std::set<uint32_t>& own = *found;
    uint64_t own_keys = 0;
    for (const auto& [db, keys] : KeysByDatabase(info->text)) {
      if (!*has_record) record_->shared.insert(db);
      const uint64_t of_records = db == job_.ring->last_db() ? std::min<uint64_t>(keys, 2) : 0;
      if (own.contains(db)) own_keys += keys - of_records;
    }
    if (!job_.mirrors && keys_ * kFlushedBelowOneIn < own_keys) {
      return Error(kSourceLostKeys,
                   fmt::format("the source has only {} at offset {}, and the ring has {}: it was "
                               "flushed, or has lost its data. The ring keeps its keys; --mirror "
                               "deletes them",
                               Counted(keys_, "key"), links_[0]->place().offset, own_keys));
    }
    record_->layout = source_.layout;
    record_->places.clear();
    if (auto saved = *has_record ? record_->Save() : record_->Write(); !saved) return saved;
    *has_record = true;
    for (const uint32_t db : own) {
      const auto flushed = job_.ring->Call(db, {"FLUSHDB"});
      if (!flushed) return tl::unexpected(flushed.error());
      record_->shared.erase(db);
    }
    // The records lie in the last database, which the loop may have emptied.
    std::set<uint32_t> claimed = record_->used;
    claimed.insert(job_.ring->last_db());
    for (const uint32_t db : claimed) {
      if (auto noted = record_->Claim(db); !noted) return tl::unexpected(noted.error());
    }
    return record_->Write();
  }

  Result<void> Load() {
    const int64_t start_ms = SteadyMs();
    bool has_told = false;
    for (const auto& [snapshot, contents] : snapshots_) {
      Progress progress(job_.console, "copying", {.bytes = snapshot.bytes});
      const auto show = [&](const Loader& loader) {
        progress.Update(loader.counts().keys(), loader.offset());
        if (!StopRequested() || std::exchange(has_told, true)) return;
        job_.console->Say("Stopping after the copy. A second signal stops at once.");
      };
      std::set<DbKey> doubted;
      const auto loaded = LoadHeld(job_, record_, snapshot.Bytes(), contents, show, &doubted);
      if (!loaded) return tl::unexpected(loaded.error());
    }
    if (job_.choice.only) {  // a load of one database leaves the libraries out
      const auto copied = CopyLibraries(job_, source_.shards[0].endpoint, true);
      if (!copied) return tl::unexpected(copied.error());
    }
    for (const auto& link : links_) record_->places.push_back(link->place());
    if (auto saved = record_->Save(); !saved) return saved;
    job_.console->Say(fmt::format("Copied {} in {}.", Counted(keys_, "key"),
                                  FormatDuration(SteadyMs() - start_ms)));
    return {};
  }

  const ImportJob& job_;
  const Source& source_;
  Record* record_;
  Links links_;
  std::vector<std::pair<Snapshot, RdbContents>> snapshots_;
  uint64_t keys_ = 0;
};

}  // namespace

Result<Links> ContinueLinks(const ImportJob& job, const Source& source, const Record& record) {
  if (record.places.empty()) return Links();
  if (record.layout != source.layout || record.places.size() != source.shards.size()) {
    job.console->Warn("slots of the source have another master now; copying it anew");
    return Links();
  }
  Links links;
  for (const StreamPlace& place : record.places) {
    const Endpoint& endpoint = source.shards[links.size()].endpoint;
    auto server = Connection::Open(endpoint);
    if (!server) return tl::unexpected(server.error());
    const auto why_not = TryToContinue(server->get(), place);
    if (!why_not) return tl::unexpected(why_not.error());
    if (!why_not->empty()) {
      job.console->Warn(fmt::format("cannot continue at offset {}: {} {}; copying it anew",
                                    place.offset, endpoint.Name(), *why_not));
      return Links();
    }
    auto link = StartLink(job, *std::move(server), place);
    if (!link) return tl::unexpected(link.error());
    links.push_back(*std::move(link));
  }
  return links;
}

Result<Links> CopyAnew(const ImportJob& job, const Source& source, Record* record,
                       bool* has_record) {
  return NewCopy(job, source, record).Run(has_record);
}

}  // namespace cartwheel::ctl
