#include "ctl/following/record.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "base/text.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

uint32_t DbOfText(std::string_view text) {
  return static_cast<uint32_t>(ParseUnsigned(text).value_or(0));
}

std::string TextOfDbs(const std::set<uint32_t>& dbs) {
  std::string text;
  for (const uint32_t db : dbs) text += fmt::format("{} ", db);
  return text;
}

std::string FieldOfSuspect(const DbKey& key) { return fmt::format("?{}:{}", key.db, key.name); }

}  // namespace

Record::Record(const ImportJob& job)
    : ring_(job.ring), key_(FollowerName(job)), owner_(fmt::format("{}@{}", getpid(), WallMs())) {}

Result<void> Record::Run(const Command& command) {
  return ring_->Call(ring_->last_db(), command).map([](const Reply&) {});
}

Result<bool> Record::Read() {
  const auto hash = ring_->Call(ring_->last_db(), {"HGETALL", key_});
  if (!hash) return tl::unexpected(hash.error());
  places.clear();
  suspects_.clear();
  for (size_t index = 0; index + 1 < hash->elements.size(); index += 2) {
    TakeField(hash->elements[index].text, hash->elements[index + 1].text);
  }
  return !hash->elements.empty();
}

void Record::TakeField(std::string_view name, std::string_view value) {
  const auto words = SplitAt(value, " ");
  if (name == "layout") {
    layout = value;
  } else if (name == "places") {
    for (size_t at = 0; at + 2 < words.size(); at += 3) {
      places.push_back({std::string(words[at]), ParseUnsigned(words[at + 1]).value_or(0),
                        DbOfText(words[at + 2])});
    }
  } else if (name == "shared" || name == "used") {
    for (const std::string_view db : words) (name == "used" ? used : shared).insert(DbOfText(db));
  } else if (name == "held") {
    held = {.keys = value.starts_with("keys"), .fields = value.ends_with("fields")};
  } else if (const size_t colon = name.find(':'); name.starts_with('?') && colon != name.npos) {
    suspects_.insert({DbOfText(name.substr(1, colon - 1)), std::string(name.substr(colon + 1))});
  }
}

Result<void> Record::TakeOver() {
  if (auto claimed = Run({"HSET", key_, "owner", owner_}); !claimed) return claimed;
  ring_->Fence();
  // A last Write of the earlier owner may have put its own name back.
  return Run({"HSET", key_, "owner", owner_}).and_then([this] { return Read(); }).map([](bool) {});
}

Result<void> Record::Write() {
  std::string text;
  for (const StreamPlace& place : places) {
    text += fmt::format("{} {} {} ", place.id, place.offset, place.db);
  }
  const std::string kinds = std::string(held.keys ? "keys" : "") + (held.fields ? " fields" : "");
  return Run({"HSET", key_, "owner", owner_, "layout", layout, "places", text, "shared",
              TextOfDbs(shared), "used", TextOfDbs(used), "held", kinds});
}

Result<void> Record::CheckOwner() {
  const auto owner = ring_->Call(ring_->last_db(), {"HGET", key_, "owner"});
  if (!owner) return tl::unexpected(owner.error());
  if (owner->text == owner_) return {};
  if (owner->type != Reply::Type::kNull) {
    return Error(ErrorCode::kCollision, "another cartwheelctl has taken this import over");
  }
  return Error(ErrorCode::kCollision,
               fmt::format("{} is gone from the ring: somebody has flushed the ring, or has ended "
                           "this import",
                           DescribeKey(ring_->last_db(), key_)));
}

Result<void> Record::Save() {
  return CheckOwner().and_then([this] { return Write(); });
}

Result<void> Record::Remove() {
  const std::string all(kRecordPrefix);
  const auto fields = Run({"HDEL", all, key_}).and_then([&] {
    return ring_->Call(ring_->last_db(), {"HKEYS", all});
  });
  if (!fields) return tl::unexpected(fields.error());
  const auto is_record = [&all](const Reply& field) { return field.text.starts_with(all); };
  return std::ranges::any_of(fields->elements, is_record) ? Run({"DEL", key_})
                                                          : Run({"DEL", key_, all});
}

Result<bool> Record::Claim(uint32_t db) {
  const std::string all(kRecordPrefix);
  const std::string field = std::to_string(db);
  const auto first = Run({"HSET", all, key_, ""})
                         .and_then([&] {
                           return Run({"HSETNX", all, field, key_});
                         })
                         .and_then([&] {
                           return ring_->Call(ring_->last_db(), {"HGET", all, field});
                         });
  if (!first || first->text == key_) return first.map([](const Reply&) { return true; });
  return Run({"HSET", all, field, "several"}).map([] { return false; });
}

Result<void> Record::NoteUse(uint32_t db, HeldKinds holds) {
  if (used.contains(db) && held.With(holds) == held) return {};
  if (db > ring_->last_db()) {
    return Error(ErrorCode::kInvalid,
                 fmt::format("the source writes to database {}, and the ring's last one is {}", db,
                             ring_->last_db()));
  }
  if (auto claimed = Claim(db); !claimed) return tl::unexpected(claimed.error());
  used.insert(db);
  held = held.With(holds);
  return Save();
}

Result<void> Record::AddSuspects(const std::set<DbKey>& keys) {
  Command command = {"HSET", key_};
  for (const DbKey& key : keys) {
    if (suspects_.insert(key).second) command.insert(command.end(), {FieldOfSuspect(key), ""});
  }
  return command.size() > 2 ? Run(command) : Result<void>();
}

Result<void> Record::RemoveSuspects(const std::set<DbKey>& keys) {
  Command command = {"HDEL", key_};
  for (const DbKey& key : keys) {
    if (suspects_.erase(key) > 0) command.push_back(FieldOfSuspect(key));
  }
  return command.size() > 2 ? Run(command) : Result<void>();
}

}  // namespace cartwheel::ctl
