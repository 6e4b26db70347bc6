#include "ctl/changes/target.h"

#include <fmt/format.h>

#include <set>
#include <utility>

#include "base/decimal.h"
#include "ctl/copying/databases.h"
#include "ctl/copying/job.h"
#include "ctl/frame/info.h"
#include "ctl/frame/stop.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/rdb_reader.h"

namespace cartwheel::ctl {
namespace {

std::string PlaceKey() { return std::string(kRecordPrefix) + "export"; }

std::string_view WhyNoTarget(std::string_view info) {
  if (!InfoField(info, "cartwheel_version").empty())
    return "is a node of Cartwheel: use `backup` and `restore` between rings";
  if (InfoField(info, "redis_mode") == "sentinel" || InfoField(info, "server_mode") == "sentinel")
    return "is a Sentinel: name its master";
  if (InfoField(info, "cluster_enabled") == "1")
    return "is a node of a cluster, which runs no transaction over all keys: name a single server";
  if (InfoField(info, "role") == "slave") return "is a replica: name its master";
  return "";
}

}  // namespace

Result<Target> Target::Open(const Endpoint& endpoint) {
  Target target;
  auto server = Connection::Open(endpoint);
  if (!server) return std::unexpected(server.error());
  target.server_ = *std::move(server);
  const Result<Reply> info = target.server_->Call({"INFO"});
  if (!info) return std::unexpected(info.error());
  if (const std::string_view why = WhyNoTarget(info->text); !why.empty())
    return Error(ErrorCode::kInvalid, fmt::format("{} {}", endpoint.Name(), why));
  if (InfoField(info->text, "loading") == "1")
    return Error(ErrorCode::kIo, endpoint.Name() + " is loading");
  if (!InfoField(info->text, "valkey_version").empty()) target.family_ = RdbFamily::kValkey;
  if (auto counted = target.CountKeys(); !counted) return std::unexpected(counted.error());
  // Hosted servers refuse CONFIG, and some have only one database.
  const Reply options = target.server_->Call({"CONFIG", "GET", "databases"}).value_or(Reply());
  const int64_t last_db = ParseInteger(ValueOf(options, "databases").text).value_or(16) - 1;
  if (target.server_->Call({"SELECT", std::to_string(last_db)}))
    target.last_db_ = static_cast<uint32_t>(last_db);
  const Result<Reply> place = target.server_->Call({"GET", PlaceKey()});
  if (!place) return std::unexpected(place.error());
  if (place->type != Reply::Type::kNull) target.place_ = place->text;
  return target;
}

Result<void> Target::CountKeys() {
  return server_->Call({"INFO", "keyspace"}).transform([this](const Reply& info) {
    keys_ = 0;
    for (const auto& [db, count] : KeysByDatabase(info.text)) keys_ += count;
  });
}

std::unexpected<Status> Target::Refusal(const std::string& subject,
                                        const std::string& reply) const {
  const bool is_of_type = subject.starts_with("RESTORE") && reply.starts_with("ERR");
  return Error(reply.starts_with("LOADING") ? ErrorCode::kIo : ErrorCode::kInvalid,
               fmt::format("{} refuses {}: {}{}", server_->endpoint().Name(), subject, reply,
                           is_of_type ? ". It needs Redis 7.0, 7.4 for expiries of fields, and "
                                        "the modules for JSON documents and Bloom filters"
                                      : ""));
}

Result<void> Target::Send(uint32_t db, const std::vector<std::string>& words) {
  constexpr size_t kMostAwaited = 2000;
  constexpr size_t kMostUnsentBytes = 4 << 20;
  if (std::exchange(db_, db) != db) {
    server_->Send({"SELECT", std::to_string(db)});
    sent_.push_back(fmt::format("SELECT {}", db));
  }
  SendCommand(words, server_.get());
  const bool has_key = words.size() > 1 && words[0] != "FUNCTION" && words[0] != "XGROUP";
  sent_.push_back(has_key ? fmt::format("{} of {}", words[0], DescribeKey(db, words[1]))
                          : words[0]);
  if (sent_.size() < kMostAwaited && server_->queued_bytes() < kMostUnsentBytes) return {};
  return Collect().transform([](const Reply&) {});
}

Result<Reply> Target::Collect() {
  Result<Reply> reply;
  for (std::string& subject : std::exchange(sent_, {})) {
    reply = server_->Receive();
    if (!reply) return reply;
    if (reply->is_error()) return Refusal(subject, reply->text);
    if (reply->type == Reply::Type::kSimple && reply->text == "QUEUED")
      queued_.push_back(std::move(subject));
  }
  return reply;
}

Result<void> Target::SetPlace(const std::string& place) {
  return Send(last_db_, {"SET", PlaceKey(), place})
      .and_then([this] { return Collect(); })
      .transform([&](const Reply&) { place_ = place; });
}

// It tries the first key of each database and of each type, under another name.
Result<void> Target::CheckFit(RdbSource rdb, const std::function<void()>& on_key) {
  constexpr size_t kModuleHeadBytes = 10;  // with the module's id
  std::set<uint32_t> dbs;
  std::set<std::string> types;
  const std::string trial = PlaceKey() + ":trial";
  return ForEachRecordOf(std::move(rdb), [&](AofRecord* record) -> Result<void> {
    if (StopRequested()) return Interrupted();
    on_key();
    if (record->is_note || !record->Is("RESTORE")) return {};
    const std::string& dump = record->words[kRestoredDump];
    const bool is_new_type =
        types.insert(dump.substr(0, dump[0] == kDumpedModule ? kModuleHeadBytes : 1)).second;
    if (!dbs.insert(record->db).second && !is_new_type) return {};
    const std::string name = std::exchange(record->words[kRestoredKey], trial);
    record->words[kRestoredExpiry] = "0";
    db_ = record->db;
    const auto replies = Pipeline(
        {{"SELECT", std::to_string(record->db)}, record->words, {"DEL", trial}}, server_.get());
    if (!replies) return std::unexpected(replies.error());
    if ((*replies)[0].is_error())
      return Refusal(fmt::format("SELECT {}", record->db), (*replies)[0].text);
    if ((*replies)[1].is_error())
      return Refusal("RESTORE of " + DescribeKey(record->db, name), (*replies)[1].text);
    return {};
  });
}

Result<void> Target::WriteSnapshot(const RdbSource& rdb, const std::function<void()>& on_key) {
  const auto write = [&](AofRecord* record) -> Result<void> {
    on_key();
    if (StopRequested()) return Interrupted();
    return record->is_note ? Result<void>() : Send(record->db, record->words);
  };
  return CheckFit(rdb, on_key)
      .and_then([this] { return keys_ != 0 ? Send(last_db_, {"FLUSHALL"}) : Result<void>(); })
      .and_then([this] { return SetPlace(""); })
      .and_then([&] { return ForEachRecordOf(rdb, write); })
      .and_then([this] { return Collect(); })
      .transform([](const Reply&) {});
}

Result<void> Target::WriteStep(RdbSource rdb, const std::string& place) {
  const auto other_writer = [this] {
    return Error(ErrorCode::kInvalid,
                 fmt::format("{} has lost the export's place: another export writes to it, or it "
                             "was flushed or evicts keys",
                             server_->endpoint().Name()));
  };
  const Result<Reply> seen = Send(last_db_, {"WATCH", PlaceKey()})
                                 .and_then([this] {
                                   return Send(last_db_, {"GET", PlaceKey()});
                                 })
                                 .and_then([this] { return Collect(); });
  if (!seen) return std::unexpected(seen.error());
  if (seen->type == Reply::Type::kNull || seen->text != place_) return other_writer();
  const auto write = [&](AofRecord* record) {
    return record->is_note ? Result<void>() : Send(record->db, record->words);
  };
  queued_.clear();
  const Result<Reply> outcome =
      Send(last_db_, {"MULTI"})
          .and_then([&] { return ForEachRecordOf(std::move(rdb), write); })
          .and_then([&] {
            return Send(last_db_, {"SET", PlaceKey(), place});
          })
          .and_then([this] { return Collect(); })
          .and_then([this](const Reply&) { return server_->Call({"EXEC"}); });
  if (!outcome) return std::unexpected(outcome.error());
  if (outcome->elements.size() != queued_.size()) return other_writer();
  place_ = place;
  for (size_t index = 0; index < queued_.size(); ++index) {
    if (!outcome->elements[index].is_error()) continue;
    // The rest of the step has run, so the next export must begin anew.
    (void)SetPlace("");
    return Refusal(queued_[index], outcome->elements[index].text);
  }
  return {};
}

Result<void> Target::DropPlace() {
  return Send(last_db_, {"DEL", PlaceKey()})
      .and_then([this] { return Collect(); })
      .transform([](const Reply&) {});
}

}  // namespace cartwheel::ctl
