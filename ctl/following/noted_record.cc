#include "ctl/following/noted_record.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "base/text.h"
#include "ctl/frame/info.h"

namespace cartwheel::ctl {
namespace {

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

tl::unexpected<Status> WrittenByOthers(std::string_view db) {
  return Error(kImportIsOver,
               fmt::format("the source needs a new copy, but another client may have written to "
                           "database {} of the ring since the import began. The ring keeps its "
                           "keys, and is on its own now; --mirror deletes them",
                           db));
}

}  // namespace

NotedRecord::NotedRecord(const ImportJob& job)
    : Record(job), name_(FollowerName(job).substr(kRecordPrefix.size())) {}

Result<Reply> NotedRecord::Call(const std::string& verb, const Command& more) const {
  auto replies = job_.ring->Run(0, {Joined({"DYN.IMPORT", verb, name_}, more)});
  if (!replies) return tl::unexpected(replies.error());
  Reply& reply = replies->front();
  // A repeated END finds no import.
  const bool is_gone = reply.text.starts_with("NOIMPORT");
  if (!reply.is_error() || (is_gone && verb == "END")) return std::move(reply);
  if (is_gone) return Error(ErrorCode::kCollision, "somebody has ended this import with --detach");
  if (reply.text.starts_with("TAKEN")) return TakenOver();
  if (reply.text.starts_with("WRITTEN")) return WrittenByOthers(more.at(1));
  return Error(ErrorCode::kInvalid,
               fmt::format("the ring refuses DYN.IMPORT {}: {}", verb, reply.text));
}

Result<void> NotedRecord::Run(const std::string& verb, const Command& more) const {
  return Call(verb, more).map([](const Reply&) {});
}

Result<void> NotedRecord::PutFields(const Command& words) { return Run("NOTE", words); }

Result<void> NotedRecord::EraseFields(const Command& words) { return Run("FORGET", words); }

Result<void> NotedRecord::Find() {
  return job_.ring->Call(0, {"DYN.IMPORT"}).map([this](const Reply& rows) {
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

Result<void> NotedRecord::Begin() {
  job_.ring->WriteAs(name_);
  return Run("BEGIN", {owner_, job_.source.Name()}).map([this] {
    exists_ = true;
    heartbeat_.emplace(Command{"DYN.IMPORT", "HEARD", name_, owner_}, job_.ring->Candidates());
  });
}

Result<void> NotedRecord::TakeOver() {
  if (auto begun = Begin(); !begun) return begun;
  job_.ring->Fence();
  const auto notes = Call("NOTES", {});
  if (!notes) return tl::unexpected(notes.error());
  TakeFields(*notes);
  if (auto heard = Hear(); !heard) return heard;
  if (flushed_.empty()) return FieldOf(*notes, "owner") == nullptr ? WriteAnew() : Write();
  job_.console->Warn(
      fmt::format("somebody has flushed database {} of the ring", *flushed_.begin()));
  return WriteAnew();
}

Result<void> NotedRecord::Hear() {
  return Call("HEARD", {owner_}).map([this](const Reply& row) {
    written_ = DbsInRow(row, "written");
    flushed_ = DbsInRow(row, "flushed");
  });
}

Result<void> NotedRecord::CheckOwner() {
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
Result<void> NotedRecord::Save() {
  const auto notes = CheckOwner().and_then([this] { return Call("NOTES", {}); });
  if (!notes) return tl::unexpected(notes.error());
  if (heartbeat_) heartbeat_->set_nodes(job_.ring->Candidates());
  if (FieldOf(*notes, "owner") != nullptr) return Write();
  return Error(kImportIsOver,
               "the ring has lost its data or the import's notes, so the import has ended. Run "
               "this command again for a new copy, with --mirror if the ring has kept keys");
}

Result<bool> NotedRecord::DatabaseHasKeys(uint32_t db) const {
  return CheckDatabase(db).and_then([&] { return HasKeys(job_.ring->RunnerIn(db)); });
}

Result<void> NotedRecord::AskOnce(uint32_t db, const std::string& risk) {
  if (agreed_.contains(db)) return {};
  return NeedYes(job_, risk).map([&] { agreed_.insert(db); });
}

Result<void> NotedRecord::AskToShare(const std::set<uint32_t>& dbs) {
  for (const uint32_t db : dbs) {
    if (used_.contains(db)) continue;
    const auto has_keys = DatabaseHasKeys(db);
    if (!has_keys) return tl::unexpected(has_keys.error());
    if (!*has_keys) continue;
    auto agreed = job_.mirrors ? job_.console->WarnAndAsk(fmt::format(
                                     "database {} of the ring has keys: --mirror deletes them", db))
                               : AskOnce(db, RiskOfSharing(db));
    if (!agreed) return agreed;
  }
  return {};
}

Result<void> NotedRecord::AskToGoOn() {
  if (written_.empty() || job_.mirrors) return {};
  return NeedYes(job_, fmt::format("another client may have written to database {} of the ring, "
                                   "where the source's writes and expiries would overwrite or "
                                   "delete its keys",
                                   *written_.begin()));
}

Result<std::set<uint32_t>> NotedRecord::DatabasesToMirror(const Arrival& arrival) {
  std::set<uint32_t> wanted = used_;
  wanted.insert(arrival.dbs.begin(), arrival.dbs.end());
  const uint32_t usual = job_.choice.Target(job_.choice.only.value_or(0));
  const auto has_keys = Find().and_then([&] { return DatabaseHasKeys(usual); });
  if (!has_keys) return tl::unexpected(has_keys.error());
  if (*has_keys) wanted.insert(usual);
  for (const uint32_t db : of_others_) {
    if (wanted.erase(db) > 0) WarnOfDeletedKeys(db, "has another follower");
  }
  return wanted;
}

// Whether a used database holds nothing but the earlier copy. It fails if the new copy may not even
// overwrite keys there.
Result<bool> NotedRecord::IsOwn(uint32_t db) {
  if (!written_.contains(db) && !shared_.contains(db)) return true;
  auto has_keys = DatabaseHasKeys(db);
  if (has_keys != true) return has_keys;
  if (!shared_.contains(db)) return WrittenByOthers(std::to_string(db));
  WarnOfDeletedKeys(db, "had keys before this import");
  if (!written_.contains(db)) return false;
  const std::string risk = fmt::format(
      "a new copy overwrites keys in database {} of the ring, where another client has written",
      db);
  return AskOnce(db, risk).map([] { return false; });
}

Result<std::set<uint32_t>> NotedRecord::OwnDatabases(const Arrival& arrival) {
  const auto info = job_.ring->Call(0, {"INFO", "keyspace"});
  if (!info) return tl::unexpected(info.error());
  auto present = KeysByDatabase(info->text);
  std::set<uint32_t> own;
  uint64_t own_keys = 0;
  for (const uint32_t db : used_) {
    const auto is_own = IsOwn(db);
    if (!is_own) return tl::unexpected(is_own.error());
    if (*is_own) own.insert(db);
    if (*is_own) own_keys += present[db];
  }
  return CheckSourceHasItsKeys(arrival, own_keys)
      .and_then([&] { return AskToShare(arrival.dbs); })
      .map([&] { return own; });
}

Result<void> NotedRecord::Empty(const std::set<uint32_t>& dbs) {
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

Result<void> NotedRecord::MakeRoom(const Arrival& arrival) {
  if (auto heard = exists_ ? Hear() : Result<void>(); !heard) return heard;
  const auto own = job_.mirrors ? DatabasesToMirror(arrival) : OwnDatabases(arrival);
  if (!own) return tl::unexpected(own.error());
  if (auto begun = heartbeat_ ? Result<void>() : Begin(); !begun) return begun;
  layout = arrival.layout;
  return WriteAnew().and_then([&] { return Empty(*own); });
}

// The ring notes other clients' writes only from USE on, so the second look finds all earlier ones.
Result<void> NotedRecord::NoteUse(uint32_t db, HeldKinds /*holds*/) {
  if (used_.contains(db)) return {};
  if (!job_.has_yes && !job_.mirrors && !agreed_.contains(db)) {
    const auto had_keys = DatabaseHasKeys(db);
    if (!had_keys) return tl::unexpected(had_keys.error());
    if (*had_keys) return LacksYes(RiskOfSharing(db));
  }
  const auto has_keys = CheckDatabase(db)
                            .and_then([&] {
                              return Run("USE", {owner_, std::to_string(db)});
                            })
                            .and_then([&] { return DatabaseHasKeys(db); });
  if (!has_keys) return tl::unexpected(has_keys.error());
  if (*has_keys && !agreed_.contains(db)) job_.console->Warn(RiskOfSharing(db));
  if (*has_keys) shared_.insert(db);
  used_.insert(db);
  return Save();
}

Result<void> NotedRecord::End() {
  return Run("END", {owner_}).and_then([this] { return Find(); }).map([this] {
    for (const uint32_t db : used_) {
      if (!of_others_.contains(db)) continue;
      leaves_others = true;
      job_.console->Warn(fmt::format(
          "no key of database {} expires until its other import ends, too. The ring has: {}", db,
          Shown(fmt::format("{}", fmt::join(others_, ", ")))));
    }
  });
}

}  // namespace cartwheel::ctl
