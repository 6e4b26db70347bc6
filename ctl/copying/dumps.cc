#include "ctl/copying/dumps.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "base/coding.h"
#include "ctl/copying/databases.h"
#include "ctl/frame/stop.h"
#include "values/rdb/dump_reader.h"
#include "values/rdb/dump_writer.h"
#include "values/rdb/foreign_data.h"
#include "values/rdb/rdb_format.h"

namespace cartwheel::ctl {
namespace {

bool IsUnknownCommand(const Reply& reply) {
  return reply.is_error() && reply.text.starts_with("ERR unknown command");
}

// Redis 6 lacks PEXPIRETIME. Inside a MULTI, an unknown command would fail all the others.
Result<bool> KnowsPexpiretime(Connection* server, const std::string& key) {
  server->Send({"PEXPIRETIME", key});
  return server->Receive().transform([](const Reply& reply) { return !IsUnknownCommand(reply); });
}

void AskForKey(const std::string& name, bool is_exact, std::vector<Command>* commands) {
  commands->push_back({"DUMP", name});
  commands->push_back({is_exact ? "PEXPIRETIME" : "PTTL", name});
}

std::unexpected<Status> UnreadKey(const Connection& server, std::string_view name,
                                  std::string_view why) {
  const auto starts = [why](std::string_view code) { return why.starts_with(code); };
  constexpr std::string_view kPassing[] = {"LOADING",  "BUSY",        "MOVED",     "ASK",
                                           "TRYAGAIN", "CLUSTERDOWN", "MASTERDOWN"};
  return Error(std::ranges::any_of(kPassing, starts) ? ErrorCode::kIo : ErrorCode::kInvalid,
               fmt::format("cannot read the key {} from {}: {}", Quoted(name),
                           server.endpoint().Name(), why));
}

// `replies` begin with the two that AskForKey asks for.
Result<DumpedKey> KeyOfReplies(const Connection& server, const std::string& name, bool is_exact,
                               std::span<Reply> replies) {
  for (const Reply& reply : replies.first(2)) {
    if (reply.is_error()) return UnreadKey(server, name, reply.text);
  }
  DumpedKey key{name, {}, 0, is_exact, {}};
  const int64_t time = replies[1].integer;
  if (replies[0].type == Reply::Type::kNull || time == -2) return key;
  if (!IsWholeDump(replies[0].text) || ValueOfDump(replies[0].text).empty()) {
    return UnreadKey(server, name, "its dump is damaged");
  }
  key.dump = std::move(replies[0].text);
  if (time >= 0) key.expires_at_ms = is_exact ? time : WallMs() + time;
  return key;
}

// `replies` are those to MULTI, the queued commands and EXEC.
Result<void> TakeTransaction(const Connection& server, std::span<const std::string> names,
                             bool is_exact, std::span<Reply> replies,
                             std::vector<DumpedKey>* keys) {
  const auto error = std::ranges::find_if(replies, &Reply::is_error);
  if (error != replies.end()) return UnreadKey(server, names[0], error->text);
  const std::span<Reply> results = replies.back().elements;
  const auto place =
      results.size() == 1 + 2 * names.size() ? PlaceInInfo(results[0].text) : std::nullopt;
  if (!place) return UnreadKey(server, names[0], "its INFO tells no offset");
  for (size_t index = 0; index < names.size(); ++index) {
    auto key = KeyOfReplies(server, names[index], is_exact, results.subspan(1 + 2 * index));
    if (!key) return std::unexpected(key.error());
    keys->emplace_back(*std::move(key)).place = *place;
  }
  return {};
}

std::string WithoutTail(DumpWriter writer) {
  std::string bytes = writer.Finish();
  bytes.resize(bytes.size() - kDumpTailBytes);
  return bytes;
}

std::string RdbAround(uint16_t version, std::string_view entries) {
  std::string file = FamilyOfVersion(version) == RdbFamily::kValkey
                         ? fmt::format("VALKEY{:03}", version)
                         : fmt::format("REDIS{:04}", version);
  file.append(entries).push_back(static_cast<char>(kRdbEnd));
  PutFixed64(&file, 0);  // no checksum: each dump had its own
  return file;
}

}  // namespace

Result<std::vector<DumpedKey>> DumpKeys(Connection* server, std::span<const std::string> names) {
  std::vector<DumpedKey> keys;
  if (names.empty()) return keys;
  const auto is_exact = KnowsPexpiretime(server, names[0]);
  if (!is_exact) return std::unexpected(is_exact.error());
  std::vector<Command> commands;
  for (const std::string& name : names) AskForKey(name, *is_exact, &commands);
  auto replies = Pipeline(commands, server);
  if (!replies) return std::unexpected(replies.error());
  for (size_t index = 0; index < names.size(); ++index) {
    auto key =
        KeyOfReplies(*server, names[index], *is_exact, std::span(*replies).subspan(2 * index));
    if (!key) return std::unexpected(key.error());
    keys.push_back(*std::move(key));
  }
  return keys;
}

Result<std::vector<DumpedKey>> DumpKeysInPlace(Connection* server,
                                               std::span<const std::string> names,
                                               bool is_cluster) {
  std::vector<DumpedKey> keys;
  if (names.empty()) return keys;
  const auto is_exact = KnowsPexpiretime(server, names[0]);
  if (!is_exact) return std::unexpected(is_exact.error());
  std::map<uint16_t, std::vector<std::string>> groups;
  for (const std::string& name : names)
    groups[is_cluster ? ClusterSlotOf(name) : 0].push_back(name);
  std::vector<Command> commands;
  for (const auto& [slot, group] : groups) {
    commands.push_back({"MULTI"});
    commands.push_back({"INFO", "replication"});
    for (const std::string& name : group) AskForKey(name, *is_exact, &commands);
    commands.push_back({"EXEC"});
  }
  auto replies = Pipeline(commands, server);
  if (!replies) return std::unexpected(replies.error());
  std::span<Reply> rest = *replies;
  for (const auto& [slot, group] : groups) {
    const size_t count = 3 + 2 * group.size();
    const auto taken = TakeTransaction(*server, group, *is_exact, rest.first(count), &keys);
    if (!taken) return std::unexpected(taken.error());
    rest = rest.subspan(count);
  }
  return keys;
}

std::string RdbOfKeys(uint32_t db, std::span<const DumpedKey> keys) {
  uint16_t version = kDumpVersion;
  DumpWriter select(kRdbSelect);
  select.Count(db);
  std::string entries = WithoutTail(std::move(select));
  for (const DumpedKey& key : keys) {
    if (key.dump.empty()) continue;
    version = std::max(version, VersionOfDump(key.dump));
    DumpWriter head;
    if (key.expires_at_ms != 0) {
      head.Type(kRdbExpiryMs);
      head.Fixed64(static_cast<uint64_t>(key.expires_at_ms));
    }
    const std::string_view value = ValueOfDump(key.dump);
    head.Type(static_cast<uint8_t>(value[0]));
    head.String(key.name);
    entries += WithoutTail(std::move(head));
    entries += value.substr(1);
  }
  return RdbAround(version, entries);
}

Result<std::set<std::string>> ListLibraries(Connection* server) {
  server->Send({"FUNCTION", "LIST", "WITHCODE"});
  const auto reply = server->Receive();
  if (!reply) return std::unexpected(reply.error());
  if (reply->is_error() && !IsUnknownCommand(*reply)) {
    return Error(ErrorCode::kInvalid, fmt::format("{} refuses FUNCTION LIST: {}",
                                                  server->endpoint().Name(), reply->text));
  }
  std::set<std::string> libraries;
  for (const Reply& library : reply->elements) {
    if (const Reply* code = FieldOf(library, "library_code")) libraries.insert(code->text);
  }
  return libraries;
}

std::string RdbOfLibraries(const std::set<std::string>& libraries) {
  DumpWriter entries;
  for (const std::string& code : libraries) {
    entries.Type(kRdbLibrary);
    entries.String(code);
  }
  return RdbAround(kDumpVersion, WithoutTail(std::move(entries)));
}

}  // namespace cartwheel::ctl
