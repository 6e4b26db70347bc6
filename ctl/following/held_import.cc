#include "ctl/following/held_import.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ctl/copying/copy.h"
#include "ctl/following/record.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"
#include "migration/key_walks.h"

namespace cartwheel::ctl {
namespace {

Result<Reply> CallInLastDb(const ImportJob& job, const Command& command) {
  return job.ring->Call(job.ring->last_db(), command);
}

// The name of a held import of another source, if the ring has one.
Result<std::optional<std::string>> OtherHeldImport(const ImportJob& job) {
  const auto fields = CallInLastDb(job, {"HKEYS", std::string(kRecordPrefix)});
  if (!fields) return std::unexpected(fields.error());
  for (const Reply& field : fields->elements) {
    if (field.text.starts_with(kRecordPrefix) && field.text != FollowerName(job)) {
      return field.text.substr(kRecordPrefix.size());
    }
  }
  return std::nullopt;
}

// Once a key may expire, the stream cannot go on. So the record loses its places.
Result<Reply> TakeHeldRecord(const ImportJob& job) {
  const std::string key = FollowerName(job);
  const Command claim = {"HSET", key, "owner", "detach", "places", ""};
  if (auto claimed = CallInLastDb(job, claim); !claimed) return claimed;
  job.ring->Fence();
  // A last write of the follower may have put its own name and places back.
  if (auto claimed = CallInLastDb(job, claim); !claimed) return claimed;
  return CallInLastDb(job, {"HGETALL", key});
}

// Without `only`, it takes all databases that have keys.
Result<void> ReleaseDatabases(const ImportJob& job, const std::optional<std::set<uint32_t>>& only,
                              HeldKinds held) {
  const auto info = job.ring->Call(0, {"INFO", "keyspace"});
  if (!info) return std::unexpected(info.error());
  std::set<uint32_t> dbs = only.value_or(std::set<uint32_t>());
  Progress::Total total;
  for (const auto& [db, keys] : KeysByDatabase(info->text)) {
    if (!only) dbs.insert(db);
    if (dbs.contains(db)) total.keys += keys;
  }
  Progress progress(job.console, "starting the expiries", total);
  uint64_t seen = 0;
  for (const uint32_t db : dbs) {
    auto released = ReleaseDeadlines(job.ring->RunnerIn(db), db, held,
                                     [&](size_t keys) { progress.Update(seen += keys); });
    if (!released) return released;
  }
  return {};
}

Result<void> RemoveHeldRecord(const ImportJob& job) {
  const std::string key = FollowerName(job);
  const std::string all(kRecordPrefix);
  return CallInLastDb(job, {"HDEL", all, key})
      .and_then([&](const Reply&) { return OtherHeldImport(job); })
      .and_then([&](const std::optional<std::string>& other) {
        return CallInLastDb(job, other ? Command{"DEL", key} : Command{"DEL", key, all});
      })
      .transform([](const Reply&) {});
}

}  // namespace

// A user who may not look at the key has made no such record.
Result<bool> HasHeldImport(const ImportJob& job) {
  return job.ring->Run(job.ring->last_db(), {{"EXISTS", FollowerName(job)}})
      .transform([](const std::vector<Reply>& replies) { return replies[0].integer != 0; });
}

Result<void> EndHeldImport(const ImportJob& job) {
  const auto fields = TakeHeldRecord(job);
  if (!fields) return std::unexpected(fields.error());
  WarnOfDoubts(SuspectsIn(*fields), job.console);
  if (ValueOf(*fields, "first").text == "yes") job.console->Warn(std::string(kNoCompleteCopy));
  const std::string& kinds = ValueOf(*fields, "held").text;
  const HeldKinds held = {.keys = kinds.starts_with("keys"), .fields = kinds.ends_with("fields")};
  return ReleaseDatabases(job, DbsInField(*fields, "used"), held).and_then([&] {
    return RemoveHeldRecord(job);
  });
}

Result<void> ReleaseAllDeadlines(const ImportJob& job) {
  const auto other = OtherHeldImport(job);
  if (!other) return std::unexpected(other.error());
  if (const std::optional<std::string>& name = *other) return NoSuchImport(*name);
  return ReleaseDatabases(job, std::nullopt, {.keys = true, .fields = true}).and_then([&] {
    return RemoveHeldRecord(job);
  });
}

}  // namespace cartwheel::ctl
