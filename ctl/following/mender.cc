#include "ctl/following/mender.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace cartwheel::ctl {

Result<LoadCounts> LoadFollowed(const ImportJob& job, Record* record, RdbSource rdb,
                                const RdbContents& contents,
                                const std::function<void(const Loader&)>& show,
                                std::set<DbKey>* doubted) {
  for (const auto& [db, keys] : contents.keys) {
    const auto noted = record->NoteUse(job.choice.Target(db));
    if (!noted) return std::unexpected(noted.error());
  }
  LoadOptions options = job.unknown->With({});
  options.replace = true;
  options.only_db = job.choice.only;
  options.keeps_expired = true;
  size_t recorded = 0;
  const auto on_progress = [&](const Loader& loader) -> Result<void> {
    show(loader);
    if (std::exchange(recorded, doubted->size()) == doubted->size()) return {};
    return record->AddSuspects(*doubted);
  };
  return job.ring->Load(std::move(rdb), options, {job.choice.into, on_progress, doubted});
}

Mender::Mender(const ImportJob& job, const Source& source, Record* record, MayTake may_take)
    : job_(job), source_(source), record_(record), may_take_(std::move(may_take)) {
  for (const Source::Shard& shard : source.shards) shards_.emplace_back(shard.endpoint);
}

template <typename Use>
auto Mender::WithShard(size_t shard, uint32_t db, const Use& use) {
  auto result = shards_[shard].In(db).and_then(use);
  if (result || result.error().code != ErrorCode::kIo) return result;
  shards_[shard].Close();
  return shards_[shard].In(db).and_then(use);
}

Result<Reply> Mender::Ask(size_t shard, const Command& command) {
  return WithShard(shard, 0, [&](Connection* server) {
    return server->Call(std::vector<std::string_view>(command.begin(), command.end()));
  });
}

Result<void> Mender::CheckId(size_t shard, const std::string& id) const {
  if (id == record_->places[shard].id) return {};
  return Error(ErrorCode::kIo,
               source_.shards[shard].endpoint.Name() + " has restarted, or has changed its role");
}

Result<uint64_t> Mender::OffsetOf(size_t shard) {
  const auto info = Ask(shard, {"INFO", "replication"});
  if (!info) return std::unexpected(info.error());
  const StreamPlace place = PlaceInInfo(info->text).value_or(StreamPlace());
  return CheckId(shard, place.id).transform([&] { return place.offset; });
}

void Mender::MarkDoubted(const DbKey& key) {
  stale_.insert(key);
  doubted_.insert(key);
}

bool Mender::IsAhead(const DbKey& key, uint64_t offset) const {
  const auto found = ahead_.find(key);
  return found != ahead_.end() && found->second >= offset;
}

Result<void> Mender::Mend() {
  if (auto noted = record_->AddSuspects(std::exchange(doubted_, {})); !noted) return noted;
  std::map<std::pair<size_t, uint32_t>, std::vector<std::string>> groups;
  for (const DbKey& key : std::exchange(stale_, {})) {
    groups[{source_.ShardOf(key.name), key.db}].push_back(key.name);
  }
  for (const auto& [group, keys] : groups) {
    for (std::span<const std::string> rest = keys; !rest.empty();) {
      const auto names = rest.first(std::min(rest.size(), kKeysPerDump));
      if (auto done = Fetch(group.first, group.second, names); !done) return done;
      rest = rest.subspan(names.size());
    }
  }
  return {};
}

Result<void> Mender::MendSuspects() {
  if (!job_.ring->IsWhole()) return {};
  stale_.insert(record_->suspects().begin(), record_->suspects().end());
  return Mend();
}

Result<void> Mender::Fetch(size_t shard, uint32_t db, std::span<const std::string> names) {
  auto keys = WithShard(shard, db, [&](Connection* server) {
    return DumpKeysInPlace(server, names, source_.is_cluster());
  });
  if (!keys) return std::unexpected(keys.error());
  for (const DumpedKey& key : *keys) {
    if (auto same = CheckId(shard, key.place.id); !same) return same;
    if (auto may = may_take_(shard, key.place.offset); !may) return may;
    ahead_[{db, key.name}] = key.place.offset;
  }
  fetched_ += keys->size();
  return job_.unknown->LeaveOut(db, &*keys).and_then([&] { return Write(db, *keys); });
}

Result<void> Mender::Write(uint32_t db, const std::vector<DumpedKey>& keys) {
  const std::string rdb = RdbOfKeys(db, keys);
  const auto contents = CheckContents(SourceOfBytes(rdb), job_.choice.only);
  if (!contents) return std::unexpected(contents.error());
  std::vector<std::string> suspects;
  std::vector<Command> deletions;
  for (const DumpedKey& key : keys) {
    if (record_->suspects().contains({db, key.name})) suspects.push_back(key.name);
    if (key.dump.empty()) deletions.push_back({"DEL", key.name});
  }
  const uint32_t target = job_.choice.Target(db);
  if (auto owned = record_->CheckOwner(); !owned) return owned;
  if (!suspects.empty() && !job_.ring->Purge(target, suspects)) suspects.clear();
  const auto deleted = job_.ring->Run(target, deletions);
  if (!deleted) return std::unexpected(deleted.error());
  for (size_t index = 0; index < deletions.size(); ++index) {
    if (!(*deleted)[index].is_error()) continue;
    return Error(ErrorCode::kInvalid,
                 fmt::format("cannot delete {}: {}", DescribeKey(target, deletions[index][1]),
                             (*deleted)[index].text));
  }
  std::set<DbKey> doubted;
  const auto loaded = LoadFollowed(
      job_, record_, SourceOfBytes(rdb), *contents, [](const Loader&) {}, &doubted);
  if (!loaded) return std::unexpected(loaded.error());
  std::set<DbKey> cleared;
  for (const std::string& name : suspects) {
    if (!doubted.contains({db, name})) cleared.insert({db, name});
  }
  return record_->RemoveSuspects(cleared);
}

void Mender::Tidy() {
  std::erase_if(ahead_, [this](const auto& entry) {
    return entry.second <= record_->places[source_.ShardOf(entry.first.name)].offset;
  });
}

}  // namespace cartwheel::ctl
