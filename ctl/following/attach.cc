#include "ctl/following/attach.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "base/decimal.h"
#include "ctl/copying/copy.h"
#include "ctl/following/mender.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

Result<std::shared_ptr<Link>> StartLink(const ImportJob& job, std::unique_ptr<Connection> server,
                                        const StreamPlace& place) {
  auto spool = ScratchFile::Create(job.spool_directory);
  if (!spool) return std::unexpected(spool.error());
  return std::make_shared<Link>(std::move(server), place, *std::move(spool));
}

// A PSYNC that the source cannot grant would make it begin a snapshot, so this asks INFO first.
// Returns why the stream cannot continue, or an empty string.
Result<std::string> TryToContinue(Connection* server, const StreamPlace& place) {
  const auto info = server->Call({"INFO", "replication"});
  if (!info) return std::unexpected(info.error());
  if (InfoField(info->text, "master_replid") != place.id) {
    return "has restarted, or has changed its role";
  }
  const auto first = ParseUnsigned(InfoField(info->text, "repl_backlog_first_byte_offset"));
  const auto continues =
      first.value_or(0) <= place.offset + 1 ? AskToContinue(server, place) : false;
  return continues.transform([](bool does) {
    return std::string(does ? "" : "has dropped the writes that follow (repl-backlog-size)");
  });
}

class NewCopy {
 public:
  NewCopy(const ImportJob& job, const Source& source, Record* record)
      : job_(job), source_(source), record_(record) {}

  Result<Links> Run() {
    for (const Source::Shard& shard : source_.shards) {
      if (auto received = Receive(shard.endpoint); !received) {
        return std::unexpected(received.error());
      }
    }
    return record_->MakeRoom(Arrived()).and_then([this] { return Load(); }).transform([this] {
      return std::move(links_);
    });
  }

 private:
  Result<void> Receive(const Endpoint& endpoint) {
    auto server = Connection::Open(endpoint);
    if (!server) return std::unexpected(server.error());
    const auto place = AskForSnapshot(server->get());
    if (!place && place.error().code == ErrorCode::kInvalid) {
      return Error(ErrorCode::kInvalid,
                   place.error().message + ". Without --follow, import copies by SCAN and DUMP");
    }
    if (!place) return std::unexpected(place.error());
    auto snapshot = ReceiveSnapshot(server->get(), job_.spool_directory, job_.console);
    if (!snapshot) return std::unexpected(snapshot.error());
    auto link = StartLink(job_, *std::move(server), *place);
    if (!link) return std::unexpected(link.error());
    const auto contents =
        CheckSnapshot(*snapshot, job_.choice, job_.unknown->With({}), job_.console);
    if (!contents) return std::unexpected(contents.error());
    if (auto fits = CheckFit(job_, *contents); !fits) return fits;
    (*link)->set_db(contents->stream_db);
    links_.push_back(*std::move(link));
    snapshots_.emplace_back(*std::move(snapshot), *contents);
    keys_ += contents->CountKeys();
    return {};
  }

  Record::Arrival Arrived() const {
    Record::Arrival arrival{{}, keys_, links_[0]->place().offset, source_.layout};
    for (const auto& [snapshot, contents] : snapshots_) {
      for (const auto& [db, keys] : contents.keys) arrival.dbs.insert(job_.choice.Target(db));
    }
    return arrival;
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
      const auto loaded = LoadFollowed(job_, record_, snapshot.Bytes(), contents, show, &doubted);
      if (!loaded) return std::unexpected(loaded.error());
    }
    if (job_.choice.only) {  // a load of one database leaves the libraries out
      const auto copied = CopyLibraries(job_, source_.shards[0].endpoint, true);
      if (!copied) return std::unexpected(copied.error());
    }
    for (const auto& link : links_) record_->places.push_back(link->place());
    if (auto saved = record_->Save(); !saved) return saved;
    NameIndexesOf(job_, source_);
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
    if (!server) return std::unexpected(server.error());
    const auto why_not = TryToContinue(server->get(), place);
    if (!why_not) return std::unexpected(why_not.error());
    if (!why_not->empty()) {
      job.console->Warn(fmt::format("cannot continue at offset {}: {} {}; copying it anew",
                                    place.offset, endpoint.Name(), *why_not));
      return Links();
    }
    auto link = StartLink(job, *std::move(server), place);
    if (!link) return std::unexpected(link.error());
    links.push_back(*std::move(link));
  }
  return links;
}

Result<Links> CopyAnew(const ImportJob& job, const Source& source, Record* record) {
  if (StopRequested()) return Interrupted();
  return NewCopy(job, source, record).Run();
}

}  // namespace cartwheel::ctl
