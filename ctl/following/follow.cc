#include "ctl/following/follow.h"

#include <fmt/format.h>

#include <optional>
#include <set>
#include <string>
#include <utility>

#include "base/text.h"
#include "ctl/copying/copy.h"
#include "ctl/copying/dumps.h"
#include "ctl/following/attach.h"
#include "ctl/following/held_import.h"
#include "ctl/following/record.h"
#include "ctl/following/rights.h"
#include "ctl/following/streaming.h"
#include "ctl/frame/info.h"
#include "ctl/frame/stop.h"
#include "values/float_text.h"

namespace cartwheel::ctl {
namespace {

constexpr int64_t kRedialMs = 500;

// From a library's first line, such as "#!lua name=jobs".
std::string_view LibraryNameIn(std::string_view code) {
  for (const std::string_view word : SplitAt(code.substr(0, code.find('\n')), " \t\r")) {
    if (word.starts_with("name=")) return word.substr(word.find('=') + 1);
  }
  return {};
}

// A user that may not list the libraries has had a warning.
Result<void> AskToReplaceLibraries(const ImportJob& job, const Endpoint& server) {
  const auto present = job.ring->In(0).and_then(ListLibraries);
  if (job.mirrors || !present || present->empty()) return {};
  const auto coming = Connection::Open(server).and_then(
      [](const std::unique_ptr<Connection>& opened) { return ListLibraries(opened.get()); });
  if (!coming) return {};
  std::set<std::string_view> names;
  for (const std::string& code : *present) {
    if (!coming->contains(code)) names.insert(LibraryNameIn(code));
  }
  for (const std::string& code : *coming) {
    if (!names.contains(LibraryNameIn(code))) continue;
    return NeedYes(job, fmt::format("the ring has a library {} with other code, which the source's "
                                    "replaces",
                                    Quoted(LibraryNameIn(code))));
  }
  return {};
}

// A server that does not tell its options gets no warning.
void WarnOfBloomDefaults(const ImportJob& job, const Endpoint& server) {
  const Reply ours = job.ring->Call(0, {"CONFIG", "GET", "bf-*"}).value_or(Reply());
  const auto source = Connection::Open(server);
  if (!source) return;
  const Reply theirs = (*source)->Call({"CONFIG", "GET", "bf-*"}).value_or(Reply());
  for (const char* name : {"bf-error-rate", "bf-initial-size", "bf-expansion-factor"}) {
    const Reply* const here = FieldOf(ours, name);
    const Reply* const there = FieldOf(theirs, name);
    if (here == nullptr || there == nullptr) continue;
    if (ParseDouble(here->text) == ParseDouble(there->text)) continue;
    job.console->Warn(fmt::format(
        "{} is {} at the source, and {} in the ring: set it on all nodes, or BF.ADD makes other "
        "filters after the move",
        name, Quoted(there->text), Quoted(here->text)));
  }
}

void SayThatImportHasEnded(const Record& record, std::string_view before, Console* console) {
  console->Say(fmt::format(
      "{} {}", before,
      record.leaves_others ? "Another import goes on." : "The ring is on its own now."));
}

class Following {
 public:
  Following(const ImportJob& job, Record* record) : job_(job), record_(record) {}

  Result<void> Run() {
    auto followed = (record_->exists() ? record_->TakeOver() : Result<void>()).and_then([this] {
      return FollowUntilStop();
    });
    if (!record_->exists()) return followed;
    // After the other errors, a new start can go on. A collision leaves the ring to another.
    const bool is_over = followed || followed.error().code == kImportIsOver;
    const auto ended = is_over ? record_->End() : followed;
    if (ended) return followed.transform([this] { Report(); });
    Status failure = ended.error();
    if (!followed && is_over) failure.message = followed.error().message + "; " + failure.message;
    if (failure.code != ErrorCode::kCollision) {
      failure.message +=
          ". The ring keeps expired keys for now: run this command again, or end the import with "
          "--detach";
    }
    return std::unexpected(failure);
  }

 private:
  // A link may break just before the stop, so a stop tries the source once more.
  Result<void> FollowUntilStop() {
    for (;;) {
      const bool is_last_try = StopRequested();
      const auto end = FollowLinks();
      if (end == StreamEnd::kStopped) return {};
      if (end) continue;
      if (end.error().code != ErrorCode::kIo || !record_->exists()) {
        return std::unexpected(end.error());
      }
      if (is_last_try) {
        return Error(ErrorCode::kIo,
                     "the ring may lack the source's last writes: " + end.error().message);
      }
      if (!std::exchange(is_away_, true) && !StopRequested()) {
        job_.console->Warn("the source is away: " + end.error().message + "; trying again");
      }
      SleepMs(kRedialMs);
    }
  }

  Result<StreamEnd> FollowLinks() {
    auto found = job_.sentinels->Discover(source_ ? &*source_ : nullptr);
    if (!found) return std::unexpected(found.error());
    const Source& source = source_.emplace(*std::move(found));
    auto links = CheckRightsAtSource(job_, source)
                     .and_then([&] { return AskBeforeCopy(source); })
                     .and_then([&] { return ContinueLinks(job_, source, *record_); });
    const bool continues = links && !links->empty();
    if (links && !continues) links = CopyAnew(job_, source, record_);
    if (!links) return std::unexpected(links.error());
    if (!std::exchange(has_followed_, true) && continues) {
      if (auto may = record_->AskToGoOn(); !may) return std::unexpected(may.error());
    }
    is_away_ = false;
    const Endpoint& server = job_.sentinels->are_used() ? source.shards[0].endpoint : job_.source;
    job_.console->Say(fmt::format("{} {}. Ctrl-C stops that.",
                                  continues ? "Going on to follow" : "Following", server.Name()));
    return RunStream(job_, source, record_, *std::move(links), continues, &counts_);
  }

  Result<void> AskBeforeCopy(const Source& source) {
    if (record_->exists()) return {};
    if (!source.is_cluster()) {
      if (auto goes_on = WarnIfSpread(job_, source.shards[0].keys); !goes_on) return goes_on;
    }
    if (auto goes_on = AskToReplaceLibraries(job_, source.shards[0].endpoint); !goes_on) {
      return goes_on;
    }
    WarnOfBloomDefaults(job_, source.shards[0].endpoint);
    std::set<uint32_t> dbs;
    for (const Source::Shard& shard : source.shards) {
      for (const auto& [db, keys] : shard.keys) {
        const uint32_t target = job_.choice.Target(db);
        if (job_.choice.Takes(db) && target <= job_.ring->last_db()) dbs.insert(target);
      }
    }
    return record_->AskToShare(dbs);
  }

  void Report() {
    UnknownKeys::Report(job_.unknown->count(), job_.console);
    job_.console->result().Add("commands", counts_.commands).Add("fetched", counts_.fetched_keys);
    SayThatImportHasEnded(*record_,
                          fmt::format("Stopped after {}.", Counted(counts_.commands, "command")),
                          job_.console);
  }

  const ImportJob& job_;
  Record* record_;
  bool is_away_ = false;
  bool has_followed_ = false;
  std::optional<Source> source_;
  StreamCounts counts_;
};

Result<void> EndImport(const ImportJob& job, Record* record) {
  const auto is_held = HasHeldImport(job);
  if (!is_held) return std::unexpected(is_held.error());
  if (*is_held) return EndHeldImport(job);
  if (auto found = record->Find(); !found) return found;
  if (!record->exists()) {
    return record->others().empty() ? ReleaseAllDeadlines(job)
                                    : NoSuchImport(record->others().front());
  }
  if (auto taken = record->TakeOver(); !taken) return taken;
  WarnOfDoubts(record->suspects(), job.console);
  if (record->places.empty()) job.console->Warn(std::string(kNoCompleteCopy));
  return record->End();
}

}  // namespace

Result<void> Follow(const ImportJob& job) {
  IgnoreHangups();
  const auto is_held = HasHeldImport(job);
  if (!is_held) return std::unexpected(is_held.error());
  if (*is_held) {
    return Error(ErrorCode::kInvalid,
                 "this import began below level 2, and its keys have expiries that lie far ahead: "
                 "finish it with the cartwheelctl of 0.5.0, or end it with --detach, and then copy "
                 "anew");
  }
  Record record(job);
  return CheckRightsInRing(job).and_then([&] { return record.Find(); }).and_then([&] {
    return Following(job, &record).Run();
  });
}

Result<void> Detach(const ImportJob& job) {
  Record record(job);
  return EndImport(job, &record).transform([&] {
    SayThatImportHasEnded(record, record.leaves_others ? "Ended." : "The keys expire.",
                          job.console);
  });
}

}  // namespace cartwheel::ctl
