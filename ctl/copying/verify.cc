#include "ctl/copying/verify.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "ctl/copying/difference.h"
#include "ctl/copying/dumps.h"
#include "ctl/frame/progress.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

constexpr size_t kMostNamedDifferences = 20;
// A key may change or expire between its two reads, so a difference must show this often.
constexpr int kLooks = 3;
constexpr int64_t kLookPauseMs = 20;

Result<void> CheckCurrent(const Standing& standing) {
  if (standing.why_stale.empty()) return {};
  return Error(ErrorCode::kInvalid,
               standing.why_stale + ", so it may lack writes: compare the ring with the master");
}

class Verifying {
 public:
  Verifying(const ImportJob& job, const Source& source, std::string_view role)
      : job_(job),
        source_(source),
        role_(role),
        progress_(job.console, "comparing", {.keys = source.CountKeys(job.choice)}) {
    for (const Source::Shard& shard : source.shards) shards_.emplace_back(shard.endpoint);
  }

  Result<void> Run() {
    std::set<uint32_t> dbs = {job_.choice.only.value_or(0)};
    for (const Source::Shard& shard : source_.shards) {
      const auto found = CheckCurrent(shard.standing)
                             .and_then([&] { return AwaitCurrent(shard.endpoint, job_.console); })
                             .and_then([&](const Standing&) { return shard.FindDatabases(); });
      if (!found) return std::unexpected(found.error());
      for (const auto& [db, keys] : *found) dbs.insert(job_.choice.only.value_or(db));
    }
    for (const uint32_t db : dbs) {
      if (auto compared = CompareDatabase(db); !compared) return compared;
    }
    for (const Databases& shard : shards_) {
      auto is_current = Connection::Open(shard.endpoint())
                            .and_then([](const std::unique_ptr<Connection>& server) {
                              return AskStanding(server.get());
                            })
                            .and_then(CheckCurrent);
      if (!is_current) return is_current;
    }
    return CompareLibraries().and_then([this] { return Report(); });
  }

 private:
  Result<void> CompareDatabase(uint32_t db) {
    for (Databases& shard : shards_) {
      auto scanned = shard.In(db).and_then([&](Connection* server) {
        return ScanKeys(RunnerOf(server), [&](const KeyPage& page) {
          progress_.Update(compared_ += page.size());
          return Compare(server, db, page);
        });
      });
      if (!scanned) return scanned;
    }
    return ScanKeys(job_.ring->RunnerIn(job_.choice.Target(db)),
                    [&](const KeyPage& page) { return FindExtraKeys(db, page); });
  }

  Result<void> FindExtraKeys(uint32_t db, const KeyPage& page) {
    std::vector<std::vector<Command>> questions(shards_.size());
    for (const std::string& key : page) {
      questions[source_.ShardOf(key)].push_back({"EXISTS", key});
    }
    for (size_t shard = 0; shard < shards_.size(); ++shard) {
      const auto server = shards_[shard].In(db);
      if (!server) return std::unexpected(server.error());
      const auto answers = Pipeline(questions[shard], *server);
      if (!answers) return std::unexpected(answers.error());
      KeyPage extra;
      for (size_t index = 0; index < answers->size(); ++index) {
        if ((*answers)[index].integer == 0) extra.push_back(questions[shard][index][1]);
      }
      if (auto compared = Compare(*server, db, extra); !compared) return compared;
    }
    return {};
  }

  Result<void> Compare(Connection* server, uint32_t db, KeyPage keys) {
    if (StopRequested()) return Interrupted();
    std::erase_if(keys, [](const std::string& key) { return key.starts_with(kRecordPrefix); });
    for (int look = 1; look <= kLooks && !keys.empty(); ++look) {
      if (look > 1) SleepMs(kLookPauseMs);
      KeyPage differing;
      for (std::span<const std::string> rest = keys; !rest.empty();) {
        const auto names = rest.first(std::min(rest.size(), kKeysPerDump));
        if (auto seen = Look(server, db, names, look == kLooks, &differing); !seen) return seen;
        rest = rest.subspan(names.size());
      }
      keys = std::move(differing);
    }
    return {};
  }

  Result<void> Look(Connection* server, uint32_t db, std::span<const std::string> names,
                    bool is_last, KeyPage* differing) {
    auto originals = DumpKeys(server, names);
    if (!originals) return std::unexpected(originals.error());
    if (job_.skips_unknown) {
      if (auto known = job_.unknown->LeaveOut(db, &*originals); !known) return known;
    }
    KeyPage asked;
    for (const DumpedKey& key : *originals) asked.push_back(key.name);
    const auto copies = job_.ring->In(job_.choice.Target(db)).and_then([&](Connection* node) {
      return DumpKeys(node, asked);
    });
    if (!copies) return std::unexpected(copies.error());
    const int64_t now_ms = WallMs();
    for (size_t index = 0; index < asked.size(); ++index) {
      const std::string_view how = DifferenceOf((*originals)[index], (*copies)[index], now_ms);
      if (how.empty()) continue;
      differing->push_back(asked[index]);
      if (is_last) Note(fmt::format("{} {}", DescribeKey(db, asked[index]), how));
    }
    return {};
  }

  Result<void> CompareLibraries() {
    const auto originals = shards_[0].In(0).and_then(ListLibraries);
    if (!originals && originals.error().code == ErrorCode::kInvalid) {
      job_.console->Warn("the libraries are not compared: " + originals.error().message);
      return {};
    }
    if (!originals) return std::unexpected(originals.error());
    if (originals->empty()) return {};
    const auto copies = job_.ring->In(0).and_then(ListLibraries);
    if (!copies) return std::unexpected(copies.error());
    for (const std::string& code : *originals) {
      if (copies->contains(code)) continue;
      Note(fmt::format("the library {} is missing in the ring, or has other code",
                       Quoted(code.substr(0, code.find('\n')))));
    }
    return {};
  }

  void Note(std::string difference) {
    if (++differences_ <= kMostNamedDifferences) named_.push_back(std::move(difference));
  }

  Result<void> Report() {
    job_.console->result()
        .Add("compared", compared_)
        .Add("different", differences_)
        .AddList("differences", named_);
    for (const std::string& difference : named_) job_.console->Say(difference);
    if (differences_ > 0) {
      return Error(ErrorCode::kInvalid,
                   fmt::format("the ring is not equal to the {}: {}; the first: {}", role_,
                               Counted(differences_, "difference"), named_[0]));
    }
    const size_t unknown = job_.unknown->count();
    job_.console->Say(fmt::format(
        "Compared {}: the ring is equal to the {}{}.", Counted(compared_, "key"), role_,
        unknown == 0 ? "" : ", except for " + Counted(unknown, "key") + " that it cannot hold"));
    return {};
  }

  const ImportJob& job_;
  const Source& source_;
  std::string_view role_;
  Progress progress_;
  std::vector<Databases> shards_;
  uint64_t compared_ = 0;
  uint64_t differences_ = 0;
  std::vector<std::string> named_;
};

}  // namespace

Result<void> Verify(const ImportJob& job, std::string_view role) {
  return job.sentinels->Discover().and_then(
      [&](const Source& source) { return Verifying(job, source, role).Run(); });
}

}  // namespace cartwheel::ctl
