#include "ctl/following/record.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <utility>

#include "base/text.h"
#include "ctl/frame/info.h"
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

Command Joined(Command head, const Command& tail) {
  head.insert(head.end(), tail.begin(), tail.end());
  return head;
}

std::set<uint32_t> DbsInRow(const Reply& row, std::string_view field) {
  std::set<uint32_t> dbs;
  for (const Reply& db : ValueOf(row, field).elements)
    dbs.insert(static_cast<uint32_t>(db.integer));
  return dbs;
}

std::string RiskOfSharing(uint32_t db) {
  return fmt::format(
      "database {} of the ring has keys: the source's keys overwrite them, the others stay "
      "(--mirror deletes them), and none expires until the import ends",
      db);
}

void WarnOfDeletedKeys(uint32_t db, std::string_view because, Console* console) {
  console->Warn(
      fmt::format("database {} of the ring {}, so keys that the source has deleted may stay there",
                  db, because));
}

std::unexpected<Status> WrittenByOthers(std::string_view db) {
  return Error(kImportIsOver,
               fmt::format("the source needs a new copy, but another client may have written to "
                           "database {} of the ring since the import began. The ring keeps its "
                           "keys, and is on its own now; --mirror deletes them",
                           db));
}

}  // namespace

std::unexpected<Status> NoSuchImport(const std::string& other) {
  return Error(ErrorCode::kInvalid, "the ring has no such import, but one from " + other);
}

std::set<uint32_t> DbsInField(const Reply& fields, std::string_view name) {
  std::set<uint32_t> dbs;
  for (const std::string_view db : SplitAt(ValueOf(fields, name).text, " "))
    dbs.insert(DbOfText(db));
  return dbs;
}

std::set<DbKey> SuspectsIn(const Reply& fields) {
  std::set<DbKey> suspects;
  for (size_t index = 0; index < fields.elements.size(); index += 2) {
    const std::string& name = fields.elements[index].text;
    const size_t colon = name.find(':');
    if (!name.starts_with('?') || colon == std::string::npos) continue;
    suspects.insert({DbOfText(name.substr(1, colon - 1)), name.substr(colon + 1)});
  }
  return suspects;
}

Record::Record(const ImportJob& job)
    : job_(job),
      name_(FollowerName(job).substr(kRecordPrefix.size())),
      owner_(fmt::format("{}@{}", getpid(), WallMs())) {}

Result<Reply> Record::Call(const std::string& verb, const Command& more) const {
  auto replies = job_.ring->Run(0, {Joined({"DYN.IMPORT", verb, name_}, more)});
  if (!replies) return std::unexpected(replies.error());
  Reply& reply = replies->front();
  // A repeated END finds no import.
  const bool is_gone = reply.text.starts_with("NOIMPORT");
  if (!reply.is_error() || (is_gone && verb == "END")) return std::move(reply);
  if (is_gone) return Error(ErrorCode::kCollision, "somebody has ended this import with --detach");
  if (reply.text.starts_with("TAKEN")) {
    return Error(ErrorCode::kCollision, "another cartwheelctl has taken this import over");
  }
  if (reply.text.starts_with("WRITTEN")) return WrittenByOthers(more.at(1));
  return Error(ErrorCode::kInvalid,
               fmt::format("the ring refuses DYN.IMPORT {}: {}", verb, reply.text));
}

Result<void> Record::Run(const std::string& verb, const Command& more) const {
  return Call(verb, more).transform([](const Reply&) {});
}

void Record::TakeFields(const Reply& fields) {
  layout = ValueOf(fields, "layout").text;
  const auto words = SplitAt(ValueOf(fields, "places").text, " ");
  for (size_t at = 0; at + 2 < words.size(); at += 3) {
    places.push_back({std::string(words[at]), ParseUnsigned(words[at + 1]).value_or(0),
                      DbOfText(words[at + 2])});
  }
  shared_ = DbsInField(fields, "shared");
  used_ = DbsInField(fields, "used");
  suspects_ = SuspectsIn(fields);
}

Command Record::Fields() const {
  std::string text;
  for (const StreamPlace& place : places) {
    text += fmt::format("{} {} {} ", place.id, place.offset, place.db);
  }
  return Command(
      {"layout", layout, "places", text, "shared", TextOfDbs(shared_), "used", TextOfDbs(used_)});
}

Result<void> Record::Write() { return Run("NOTE", Fields()); }

Result<void> Record::WriteAnew() {
  places.clear();
  return Run("NOTE", Joined({"owner", owner_}, Fields()));
}

Result<void> Record::Find() {
  return job_.ring->Call(0, {"DYN.IMPORT"}).transform([this](const Reply& rows) {
    others_.clear();
    of_others_.clear();
    for (const Reply& row : rows.elements) {
      const std::string& name = ValueOf(row, "name").text;
      exists_ = exists_ || name == name_;
      if (name == name_) continue;
      others_.push_back(name);
      of_others_.merge(DbsInRow(row, "databases"));
    }
  });
}

Result<void> Record::Begin() {
  job_.ring->WriteAs(name_);
  return Run("BEGIN", {owner_, job_.source.Name()}).transform([this] {
    exists_ = true;
    heartbeat_.emplace(Command{"DYN.IMPORT", "HEARD", name_, owner_}, job_.ring->Candidates());
  });
}

Result<void> Record::TakeOver() {
  if (auto begun = Begin(); !begun) return begun;
  job_.ring->Fence();
  const auto notes = Call("NOTES", {});
  if (!notes) return std::unexpected(notes.error());
  TakeFields(*notes);
  if (auto heard = Hear(); !heard) return heard;
  if (flushed_.empty()) return FieldOf(*notes, "owner") == nullptr ? WriteAnew() : Write();
  job_.console->Warn(
      fmt::format("somebody has flushed database {} of the ring", *flushed_.begin()));
  return WriteAnew();
}

Result<void> Record::Hear() {
  return Call("HEARD", {owner_}).transform([this](const Reply& row) {
    written_ = DbsInRow(row, "written");
    flushed_ = DbsInRow(row, "flushed");
  });
}

Result<void> Record::CheckOwner() {
  if (auto heard = Hear(); !heard) return heard;
  if (!flushed_.empty()) {
    return Error(kImportIsOver,
                 fmt::format("somebody has flushed database {} of the ring, so the import has "
                             "ended. Run this command again for a new copy",
                             *flushed_.begin()));
  }
  for (const uint32_t db : written_) {
    if (shared_.contains(db) || !warned_.insert(db).second) continue;
    job_.console->Warn(fmt::format(
        "another client may have written to database {} of the ring, where the source's writes "
        "overwrite or delete its keys",
        db));
  }
  return {};
}

// A cache whose nodes have all stopped still knows of the import, but has lost keys and notes.
Result<void> Record::Save() {
  const auto notes = CheckOwner().and_then([this] { return Call("NOTES", {}); });
  if (!notes) return std::unexpected(notes.error());
  if (heartbeat_) heartbeat_->set_nodes(job_.ring->Candidates());
  if (FieldOf(*notes, "owner") != nullptr) return Write();
  return Error(kImportIsOver,
               "the ring has lost its data or the import's notes, so the import has ended. Run "
               "this command again for a new copy, with --mirror if the ring has kept keys");
}

Result<void> Record::CheckDatabase(uint32_t db) const {
  if (db <= job_.ring->last_db()) return {};
  return Error(ErrorCode::kInvalid,
               fmt::format("the source writes to database {}, and the ring's last one is {}", db,
                           job_.ring->last_db()));
}

Result<bool> Record::DatabaseHasKeys(uint32_t db) const {
  return CheckDatabase(db).and_then([&] { return HasKeys(job_.ring->RunnerIn(db)); });
}

Result<void> Record::AskOnce(uint32_t db, const std::string& risk) {
  if (agreed_.contains(db)) return {};
  return NeedYes(job_, risk).transform([&] { agreed_.insert(db); });
}

Result<void> Record::AskToShare(const std::set<uint32_t>& dbs) {
  for (const uint32_t db : dbs) {
    if (used_.contains(db)) continue;
    const auto has_keys = DatabaseHasKeys(db);
    if (!has_keys) return std::unexpected(has_keys.error());
    if (!*has_keys) continue;
    auto agreed = job_.mirrors ? job_.console->WarnAndAsk(fmt::format(
                                     "database {} of the ring has keys: --mirror deletes them", db))
                               : AskOnce(db, RiskOfSharing(db));
    if (!agreed) return agreed;
  }
  return {};
}

Result<void> Record::AskToGoOn() {
  if (written_.empty() || job_.mirrors) return {};
  return NeedYes(job_, fmt::format("another client may have written to database {} of the ring, "
                                   "where the source's writes and expiries would overwrite or "
                                   "delete its keys",
                                   *written_.begin()));
}

Result<std::set<uint32_t>> Record::DatabasesToMirror(const Arrival& arrival) {
  std::set<uint32_t> wanted = used_;
  wanted.insert(arrival.dbs.begin(), arrival.dbs.end());
  const uint32_t usual = job_.choice.Target(job_.choice.only.value_or(0));
  const auto has_keys = Find().and_then([&] { return DatabaseHasKeys(usual); });
  if (!has_keys) return std::unexpected(has_keys.error());
  if (*has_keys) wanted.insert(usual);
  for (const uint32_t db : of_others_) {
    if (wanted.erase(db) > 0) WarnOfDeletedKeys(db, "has another follower", job_.console);
  }
  return wanted;
}

// Whether a used database holds nothing but the earlier copy. It fails if the new copy may not even
// overwrite keys there.
Result<bool> Record::IsOwn(uint32_t db) {
  if (!written_.contains(db) && !shared_.contains(db)) return true;
  auto has_keys = DatabaseHasKeys(db);
  if (has_keys != true) return has_keys;
  if (!shared_.contains(db)) return WrittenByOthers(std::to_string(db));
  WarnOfDeletedKeys(db, "had keys before this import", job_.console);
  if (!written_.contains(db)) return false;
  const std::string risk = fmt::format(
      "a new copy overwrites keys in database {} of the ring, where another client has written",
      db);
  return AskOnce(db, risk).transform([] { return false; });
}

Result<void> Record::CheckSourceHasItsKeys(const Arrival& arrival, uint64_t own_keys) const {
  if (job_.mirrors || arrival.keys * kFlushedBelowOneIn >= own_keys) return {};
  return Error(kImportIsOver,
               fmt::format("the source has only {} at offset {}, and the ring has {}: it was "
                           "flushed, or has lost its data. The ring keeps its keys; --mirror "
                           "deletes them",
                           Counted(arrival.keys, "key"), arrival.offset, own_keys));
}

Result<std::set<uint32_t>> Record::OwnDatabases(const Arrival& arrival) {
  const auto info = job_.ring->Call(0, {"INFO", "keyspace"});
  if (!info) return std::unexpected(info.error());
  auto present = KeysByDatabase(info->text);
  std::set<uint32_t> own;
  uint64_t own_keys = 0;
  for (const uint32_t db : used_) {
    const auto is_own = IsOwn(db);
    if (!is_own) return std::unexpected(is_own.error());
    if (*is_own) own.insert(db);
    if (*is_own) own_keys += present[db];
  }
  return CheckSourceHasItsKeys(arrival, own_keys)
      .and_then([&] { return AskToShare(arrival.dbs); })
      .transform([&] { return own; });
}

Result<void> Record::Empty(const std::set<uint32_t>& dbs) {
  used_.insert(dbs.begin(), dbs.end());
  for (const uint32_t db : used_) {
    // USE also makes the ring forget an earlier flush.
    Command words = {owner_, std::to_string(db)};
    if (auto noted = Run("USE", words); !noted) return noted;
    if (!dbs.contains(db)) continue;
    if (job_.mirrors) words.emplace_back("FORCE");
    if (auto emptied = Run("EMPTY", words); !emptied) return emptied;
    shared_.erase(db);
  }
  return Write();
}

Result<void> Record::MakeRoom(const Arrival& arrival) {
  if (auto heard = exists_ ? Hear() : Result<void>(); !heard) return heard;
  const auto own = job_.mirrors ? DatabasesToMirror(arrival) : OwnDatabases(arrival);
  if (!own) return std::unexpected(own.error());
  if (auto begun = heartbeat_ ? Result<void>() : Begin(); !begun) return begun;
  layout = arrival.layout;
  return WriteAnew().and_then([&] { return Empty(*own); });
}

// The ring notes other clients' writes only from USE on, so the second look finds all earlier ones.
Result<void> Record::NoteUse(uint32_t db) {
  if (used_.contains(db)) return {};
  if (!job_.has_yes && !job_.mirrors && !agreed_.contains(db)) {
    const auto had_keys = DatabaseHasKeys(db);
    if (!had_keys) return std::unexpected(had_keys.error());
    if (*had_keys) return LacksYes(RiskOfSharing(db));
  }
  const auto has_keys = CheckDatabase(db)
                            .and_then([&] {
                              return Run("USE", {owner_, std::to_string(db)});
                            })
                            .and_then([&] { return DatabaseHasKeys(db); });
  if (!has_keys) return std::unexpected(has_keys.error());
  if (*has_keys && !agreed_.contains(db)) job_.console->Warn(RiskOfSharing(db));
  if (*has_keys) shared_.insert(db);
  used_.insert(db);
  return Save();
}

Result<void> Record::End() {
  return Run("END", {owner_}).and_then([this] { return Find(); }).transform([this] {
    for (const uint32_t db : used_) {
      if (!of_others_.contains(db)) continue;
      leaves_others = true;
      job_.console->Warn(fmt::format(
          "database {} keeps its expired keys until its other import ends, too. The ring has: {}",
          db, Shown(fmt::format("{}", fmt::join(others_, ", ")))));
    }
  });
}

Result<void> Record::AddSuspects(const std::set<DbKey>& keys) {
  Command words;
  for (const DbKey& key : keys) {
    if (suspects_.insert(key).second) words.insert(words.end(), {FieldOfSuspect(key), ""});
  }
  return words.empty() ? Result<void>() : Run("NOTE", words);
}

Result<void> Record::RemoveSuspects(const std::set<DbKey>& keys) {
  Command words;
  for (const DbKey& key : keys) {
    if (suspects_.erase(key) > 0) words.push_back(FieldOfSuspect(key));
  }
  return words.empty() ? Result<void>() : Run("FORGET", words);
}

}  // namespace cartwheel::ctl
