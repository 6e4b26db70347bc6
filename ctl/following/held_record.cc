#include "ctl/following/held_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"

namespace cartwheel::ctl {

Result<Reply> HeldRecord::Call(const Command& command) const {
  return job_.ring->Call(job_.ring->last_db(), command);
}

Result<void> HeldRecord::Run(const Command& command) const {
  return Call(command).map([](const Reply&) {});
}

Result<void> HeldRecord::PutFields(const Command& words) {
  return Run(Joined({"HSET", key_}, words));
}

Result<void> HeldRecord::EraseFields(const Command& words) {
  return Run(Joined({"HDEL", key_}, words));
}

Result<std::map<uint32_t, uint64_t>> HeldRecord::CountKeys() const {
  return job_.ring->Call(0, {"INFO", "keyspace"}).map([](const Reply& info) {
    return KeysByDatabase(info.text);
  });
}

// A user who may not look at the key has made no such record.
Result<void> HeldRecord::Find() {
  return job_.ring->Run(job_.ring->last_db(), {{"EXISTS", key_}})
      .map([this](const std::vector<Reply>& replies) { exists_ = replies[0].integer != 0; });
}

Result<void> HeldRecord::TakeOver() {
  const auto claim = [this] {
    return Call({"HGET", key_, "owner"}).and_then([this](const Reply& earlier) {
      Command words = {"owner", owner_};
      if (earlier.type == Reply::Type::kNull) words.insert(words.end(), {"places", ""});
      return PutFields(words);
    });
  };
  if (auto claimed = claim(); !claimed) return claimed;
  job_.ring->Fence();
  // A last write of the earlier owner may have put its own name back.
  if (auto claimed = claim(); !claimed) return claimed;
  return Call({"HGETALL", key_}).map([this](const Reply& fields) {
    TakeFields(fields);
    follows_another_ = !is_first_copy;
  });
}

Result<void> HeldRecord::CheckOwner() {
  const auto owner = Call({"HGET", key_, "owner"});
  if (!owner) return tl::unexpected(owner.error());
  if (owner->text == owner_) return {};
  if (owner->type != Reply::Type::kNull) return TakenOver();
  return Error(
      ErrorCode::kCollision,
      fmt::format("{} is gone from the ring: somebody has flushed the ring or has ended "
                  "this import, or a cache has evicted the key (DYN.UPGRADE prevents that)",
                  DescribeKey(job_.ring->last_db(), key_)));
}

Result<void> HeldRecord::Save() {
  return CheckOwner().and_then([this] { return Write(); });
}

Result<void> HeldRecord::AskToShare(const std::set<uint32_t>& dbs) {
  const auto present = CountKeys();
  if (!present) return tl::unexpected(present.error());
  for (const uint32_t db : dbs) {
    if (!present->contains(db)) continue;
    return job_.console->WarnAndAsk(
        fmt::format("database {} of the ring has keys: {}", db,
                    job_.mirrors ? "--mirror deletes them"
                                 : "the source's keys overwrite them, and the others stay"));
  }
  return {};
}

Result<bool> HeldRecord::Claim(uint32_t db) {
  const std::string all(kRecordPrefix);
  const std::string field = std::to_string(db);
  if (auto listed = Run({"HSET", all, key_, ""}); !listed) return tl::unexpected(listed.error());
  const auto first = Run({"HSETNX", all, field, key_}).and_then([&] {
    return Call({"HGET", all, field});
  });
  if (!first || first->text == key_) return first.map([](const Reply&) { return true; });
  return Run({"HSET", all, field, "several"}).map([] { return false; });
}

Result<std::set<uint32_t>> HeldRecord::OwnDatabases(const Arrival& arrival) {
  std::set<uint32_t> wanted = used_;
  if (job_.mirrors) {
    wanted.insert(job_.choice.Target(job_.choice.only.value_or(0)));
    wanted.insert(arrival.dbs.begin(), arrival.dbs.end());
  }
  std::set<uint32_t> own;
  for (const uint32_t db : wanted) {
    const auto is_alone = Claim(db);
    if (!is_alone) return tl::unexpected(is_alone.error());
    if (*is_alone && (job_.mirrors || !shared_.contains(db))) {
      own.insert(db);
      continue;
    }
    WarnOfDeletedKeys(db, *is_alone ? "had keys before this import" : "has had another follower");
  }
  return own;
}

Result<void> HeldRecord::CheckMayEmpty(const Arrival& arrival, uint64_t own_keys) {
  if (auto has = CheckSourceHasItsKeys(arrival, own_keys); !has) return has;
  if (job_.mirrors || own_keys == 0 || !std::exchange(follows_another_, false)) return {};
  return NeedYes(job_, fmt::format("a new copy deletes {} of the ring, which cannot tell whether "
                                   "clients have written any of them",
                                   Counted(own_keys, "key")));
}

Result<void> HeldRecord::MakeRoom(const Arrival& arrival) {
  const auto present = CountKeys();
  if (!present) return tl::unexpected(present.error());
  const auto own = OwnDatabases(arrival);
  if (!own) return tl::unexpected(own.error());
  uint64_t own_keys = 0;
  for (const auto& [db, keys] : *present) {
    if (!exists_) shared_.insert(db);
    const uint64_t of_records = db == job_.ring->last_db() ? std::min<uint64_t>(keys, 2) : 0;
    if (own->contains(db)) own_keys += keys - of_records;
  }
  if (auto may = CheckMayEmpty(arrival, own_keys); !may) return may;
  layout = arrival.layout;
  places.clear();
  if (auto saved = exists_ ? Save() : WriteAnew(); !saved) return saved;
  exists_ = true;
  for (const uint32_t db : *own) {
    const auto flushed = job_.ring->Call(db, {"FLUSHDB"});
    if (!flushed) return tl::unexpected(flushed.error());
    shared_.erase(db);
  }
  // The records lie in the last database, which the loop may have emptied.
  std::set<uint32_t> claimed = used_;
  claimed.insert(job_.ring->last_db());
  for (const uint32_t db : claimed) {
    if (auto noted = Claim(db); !noted) return tl::unexpected(noted.error());
  }
  return WriteAnew();
}

Result<void> HeldRecord::NoteUse(uint32_t db, HeldKinds holds) {
  if (used_.contains(db) && held_.With(holds) == held_) return {};
  const auto claimed = CheckDatabase(db).and_then([&] { return Claim(db); });
  if (!claimed) return tl::unexpected(claimed.error());
  used_.insert(db);
  held_ = held_.With(holds);
  return Save();
}

Result<void> HeldRecord::AssumeAllIsHeld() {
  const auto others = Call({"HKEYS", std::string(kRecordPrefix)});
  if (!others) return tl::unexpected(others.error());
  for (const Reply& field : others->elements) {
    if (!field.text.starts_with(kRecordPrefix) || field.text == key_) continue;
    return Error(ErrorCode::kInvalid, "the ring has no such import, but one from " +
                                          field.text.substr(kRecordPrefix.size()));
  }
  const auto present = CountKeys();
  if (!present) return tl::unexpected(present.error());
  for (const auto& [db, keys] : *present) used_.insert(db);
  held_ = {.keys = true, .fields = job_.ring->Has(Feature::kFieldExpiry)};
  is_first_copy = false;
  return WriteAnew();
}

Result<void> HeldRecord::End() {
  const auto present = CheckOwner().and_then([this] { return CountKeys(); });
  if (!present) return tl::unexpected(present.error());
  Progress::Total total;
  for (const auto& [db, keys] : *present) total.keys += used_.contains(db) ? keys : 0;
  // Once a key may expire, the stream cannot go on.
  places.clear();
  if (auto saved = Save(); !saved) return saved;
  Progress progress(job_.console, "starting the expiries", total);
  uint64_t seen = 0;
  for (const uint32_t db : used_) {
    auto released = ReleaseDeadlines(job_.ring->RunnerIn(db), db, held_,
                                     [&](size_t keys) { progress.Update(seen += keys); });
    if (!released) return released;
  }
  return Remove();
}

Result<void> HeldRecord::Remove() {
  const std::string all(kRecordPrefix);
  const auto fields = Run({"HDEL", all, key_}).and_then([&] { return Call({"HKEYS", all}); });
  if (!fields) return tl::unexpected(fields.error());
  const auto is_record = [&all](const Reply& field) { return field.text.starts_with(all); };
  return std::ranges::any_of(fields->elements, is_record) ? Run({"DEL", key_})
                                                          : Run({"DEL", key_, all});
}

}  // namespace cartwheel::ctl
