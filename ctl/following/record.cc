#include "ctl/following/record.h"

#include <fmt/format.h>
#include <unistd.h>

#include "base/text.h"
#include "ctl/frame/stop.h"

namespace cartwheel::ctl {
namespace {

// A source with less than this share of the ring's keys has probably lost its data.
constexpr uint64_t kFlushedBelowOneIn = 10;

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
    : job_(job), owner_(fmt::format("{}@{}", getpid(), WallMs())) {}

void Record::TakeFields(const Reply& fields) {
  is_first_copy = false;
  for (size_t index = 0; index + 1 < fields.elements.size(); index += 2) {
    TakeField(fields.elements[index].text, fields.elements[index + 1].text);
  }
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
  } else if (name == "first") {
    is_first_copy = value == "yes";
  } else if (name == "shared" || name == "used") {
    for (const std::string_view db : words) (name == "used" ? used_ : shared_).insert(DbOfText(db));
  } else if (name == "held") {
    held_ = {.keys = value.starts_with("keys"), .fields = value.ends_with("fields")};
  } else if (const size_t colon = name.find(':'); name.starts_with('?') && colon != name.npos) {
    suspects_.insert({DbOfText(name.substr(1, colon - 1)), std::string(name.substr(colon + 1))});
  }
}

Command Record::Fields() const {
  std::string text;
  for (const StreamPlace& place : places) {
    text += fmt::format("{} {} {} ", place.id, place.offset, place.db);
  }
  const std::string kinds = std::string(held_.keys ? "keys" : "") + (held_.fields ? " fields" : "");
  return Command({"layout", layout, "places", text, "first", is_first_copy ? "yes" : "no", "shared",
                  TextOfDbs(shared_), "used", TextOfDbs(used_), "held", kinds});
}

Result<void> Record::Write() { return PutFields(Fields()); }

Result<void> Record::WriteAnew() {
  places.clear();
  return PutFields(Joined({"owner", owner_}, Fields()));
}

Result<void> Record::CheckDatabase(uint32_t db) const {
  if (db <= job_.ring->last_db()) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("the source writes to database {}, and the ring's last one is {}", db,
                           job_.ring->last_db()));
}

Result<void> Record::CheckSourceHasItsKeys(const Arrival& arrival, uint64_t own_keys) const {
  if (job_.mirrors || arrival.keys * kFlushedBelowOneIn >= own_keys) return {};
  return Error(kImportIsOver,
               fmt::format("the source has only {} at offset {}, and the ring has {}: it was "
                           "flushed, or has lost its data. The ring keeps its keys; --mirror "
                           "deletes them",
                           Counted(arrival.keys, "key"), arrival.offset, own_keys));
}

void Record::WarnOfDeletedKeys(uint32_t db, std::string_view because) const {
  job_.console->Warn(
      fmt::format("database {} of the ring {}, so keys that the source has deleted may stay there",
                  db, because));
}

tl::unexpected<Status> Record::TakenOver() {
  return Error(ErrorCode::kCollision, "another cartwheelctl has taken this import over");
}

Command Record::Joined(Command head, const Command& tail) {
  head.insert(head.end(), tail.begin(), tail.end());
  return head;
}

Result<void> Record::AddSuspects(const std::set<DbKey>& keys) {
  Command words;
  for (const DbKey& key : keys) {
    if (suspects_.insert(key).second) words.insert(words.end(), {FieldOfSuspect(key), ""});
  }
  return words.empty() ? Result<void>() : PutFields(words);
}

Result<void> Record::RemoveSuspects(const std::set<DbKey>& keys) {
  Command words;
  for (const DbKey& key : keys) {
    if (suspects_.erase(key) > 0) words.push_back(FieldOfSuspect(key));
  }
  return words.empty() ? Result<void>() : EraseFields(words);
}

}  // namespace cartwheel::ctl
