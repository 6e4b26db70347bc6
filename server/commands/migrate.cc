// MIGRATE reads its keys, sends them to the target with RESTORE, and deletes them. Other clients go
// on meanwhile. So MIGRATE deletes a key only if the key still has the version that was sent, as
// with WATCH.
#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "commands/argument_errors.h"
#include "commands/programs.h"
#include "commands/siblings/dyn_programs.h"
#include "commands/siblings/stored_value.h"
#include "server/commands/families.h"
#include "server/connections/conversation.h"
#include "server/execution/call_stats.h"
#include "server/execution/command.h"
#include "server/execution/key_transfer.h"
#include "server/execution/programs.h"

namespace cartwheel {
namespace {

constexpr int64_t kDefaultMigrateTimeoutMs = 1000;

struct Migration : CallState {
  struct Sent {
    Key key;
    uint64_t version;  // LiveVersion
  };

  bool copy = false;
  bool replace = false;
  std::vector<Key> keys;
  // Two batches: AUTH and SELECT, then a RESTORE for each of `sent`.
  std::shared_ptr<Conversation> conversation = std::make_shared<Conversation>();
  std::vector<Sent> sent;
  std::vector<Key> deleting;
  std::string error;  // the first one

  void NoteError(std::string line) {
    if (error.empty()) error = std::move(line);
  }
};

void AddToBatch(const std::vector<std::string_view>& words, Conversation::Batch* batch) {
  WriteCommand(words, &batch->bytes);
  ++batch->commands;
}

Result<void> ReadMigrateKeys(const Call& call, size_t first_listed, Migration* migration) {
  const bool listed = first_listed <= call.arg_count();
  if (listed && !call.arg(3).empty()) {
    return ErrorLine(
        "ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
  }
  std::set<std::string_view> seen;
  for (const std::string_view key :
       listed ? call.args().subspan(first_listed) : call.args().subspan(3, 1)) {
    if (seen.insert(key).second) migration->keys.push_back({call.db(), std::string(key)});
  }
  return {};
}

Result<void> ReadMigrateWords(const Call& call, Migration* migration) {
  const size_t first_listed = FirstMigratedOf(call.args());
  std::vector<std::string_view> auth;
  for (size_t index = 6; index + 1 < first_listed; ++index) {
    const std::string word = UpperCase(call.arg(index));
    const size_t secrets = SecretsAfter(word);
    if (word == "COPY") {
      migration->copy = true;
    } else if (word == "REPLACE") {
      migration->replace = true;
    } else if (secrets > 0 && index + secrets < call.arg_count()) {
      auth = {"AUTH"};
      while (auth.size() <= secrets) auth.push_back(call.arg(++index));
    } else {
      return SyntaxError();
    }
  }
  if (auto read = ReadMigrateKeys(call, first_listed, migration); !read) return read;
  const auto port = ParseInteger(call.arg(2));
  const auto timeout_ms = ParseInteger(call.arg(5));
  if (!port || *port < 0 || *port > UINT16_MAX || !ParseInteger(call.arg(4)) || !timeout_ms)
    return NotAnInteger();
  if (call.arg(1).empty() || !IsName(call.arg(1))) return ErrorLine("ERR invalid host");
  Conversation& conversation = *migration->conversation;
  conversation.server = {call.CopyOf(1), static_cast<uint16_t>(*port)};
  conversation.timeout_ms = *timeout_ms > 0 ? *timeout_ms : kDefaultMigrateTimeoutMs;
  conversation.batches.resize(2);
  if (!auth.empty()) AddToBatch(auth, &conversation.batches.front());
  AddToBatch({"SELECT", call.arg(4)}, &conversation.batches.front());
  return {};
}

void AddRestore(Call& call, const Key& key, Object object) {
  auto& migration = call.StateAs<Migration>();
  const View view = call.server().node->keys().ViewOf(key.db, call.now());
  const uint64_t version = LiveVersion(object, view);
  if (version == 0) return;
  Workspace workspace;
  workspace.Add(key, view, std::move(object));
  const std::string dump = ReplyOnWorkspace(call, "dump", key, &workspace);
  if (dump.starts_with('-')) return migration.NoteError(dump.substr(1));
  if (!migration.copy && HidesValue(SettingsOf(call.server()), key, call.now().wall_ms, &workspace))
    return migration.NoteError(SiblingsStayBehind(key.bytes));
  std::string ttl_ms = ReplyOnWorkspace(call, "pttl", key, &workspace).substr(1);
  if (ttl_ms == "0") ttl_ms = "1";  // RESTORE takes 0 for no expiry
  if (ttl_ms == "-1") ttl_ms = "0";
  const std::string_view payload = std::string_view(dump).substr(dump.find('\n') + 1);
  std::vector<std::string_view> words = {"RESTORE", key.bytes, ttl_ms, payload};
  if (migration.replace) words.emplace_back("REPLACE");
  AddToBatch(words, &migration.conversation->batches.back());
  migration.sent.push_back({key, version});
}

ProgramOperation DeleteUnlessChanged(Call& call, const Migration::Sent& sent) {
  return {sent.key, DeletionOfVersion(sent.key, sent.version, call.wants_events()), call.r(),
          call.w()};
}

void ReplyMigrated(Call& call) {
  const auto& migration = call.StateAs<Migration>();
  if (!migration.error.empty()) return call.Error(migration.error);
  call.Reply().Simple(migration.sent.empty() ? "NOKEY" : "OK");
}

void NoteDeleted(Call& call) {
  if (!call.ExpectAll<ProgramAnswer>()) return;
  auto& migration = call.StateAs<Migration>();
  for (size_t i = 0; i < migration.deleting.size(); ++i) {
    const ProgramOutcome& outcome = std::get<ProgramAnswer>(call.answers()[i].result).outcome;
    NoteOutcome(call, outcome);
    if (outcome.changed) continue;
    migration.NoteError(fmt::format(
        "ERR key '{}' changed during MIGRATE and was not deleted: the target has its earlier value",
        Shown(migration.deleting[i].bytes)));
  }
  ReplyMigrated(call);
}

void DeleteRestored(Call& call, Answer&) {
  auto& migration = call.StateAs<Migration>();
  const Conversation& conversation = *migration.conversation;
  const size_t first_restore = conversation.batches.front().commands;
  for (size_t i = 0; i < conversation.replies.size(); ++i) {
    const std::string& line = conversation.replies[i];
    if (line != "+OK") {
      migration.NoteError("ERR Target instance replied with error: " + line.substr(1));
    } else if (i >= first_restore && !migration.copy) {
      const Migration::Sent& sent = migration.sent[i - first_restore];
      migration.deleting.push_back(sent.key);
      call.Join(DeleteUnlessChanged(call, sent), NoteDeleted);
    }
  }
  if (!conversation.failure.empty()) {
    migration.NoteError("IOERR error or timeout talking to the target instance: " +
                        conversation.failure);
  }
  if (migration.deleting.empty()) ReplyMigrated(call);
}

void SendToTarget(Call& call) {
  if (!call.ExpectAll<ReadAnswer>()) return;
  auto& migration = call.StateAs<Migration>();
  for (size_t i = 0; i < migration.keys.size(); ++i) {
    AddRestore(call, migration.keys[i],
               std::move(std::get<ReadAnswer>(call.answers()[i].result).object));
  }
  if (migration.sent.empty()) return ReplyMigrated(call);
  call.server().converse(call.Await(DeleteRestored), migration.conversation);
}

void MigrateCommand(Call& call) {
  call.state = std::make_unique<Migration>();
  auto& migration = call.StateAs<Migration>();
  if (const auto read = ReadMigrateWords(call, &migration); !read)
    return call.Error(read.error().message);
  if (migration.keys.empty()) return ReplyMigrated(call);
  for (const Key& key : migration.keys)
    call.Join(ReadOperation{key, call.r(), false}, SendToTarget);
}

constexpr uint32_t kMigratedKey = kKeyReadWrite | kKeyAccess | kKeyDelete;

constexpr CommandRow kMigrateCommands[] = {
    {"migrate", -6, kWrite | kMovableKeys | kDangerous | kBarrier,
     KeyRanges({3, 3, 1, kMigratedKey}, MigratedKeys(kMigratedKey | kKeyIncomplete)),
     MigrateCommand, "2.6.0", "Moves keys to a Redis server or to another ring.",
     "host port key-selector:(key | empty-string='\"\"') destination-db timeout [COPY] "
     "[REPLACE] authentication:[AUTH auth=password | AUTH2 auth2:(username password)] [KEYS "
     "keys=key:key#1 ...]",
     "blocks no other client; if a key has siblings or changes on the way, it stays and the "
     "reply is an error; scripts cannot call it"},
};

}  // namespace

CommandFamily MigrateCommands() { return {"generic", kMigrateCommands}; }

}  // namespace cartwheel
