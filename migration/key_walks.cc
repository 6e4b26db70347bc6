#include "migration/key_walks.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "values/rdb/rdb_reader.h"

namespace cartwheel {
namespace {

// A script reads and sets a deadline in one step, so it cannot undo a client's EXPIRE. It takes the
// key, a cursor into its fields or "" for the key's own deadline, and the bounds of held deadlines.
// It returns the next cursor.
constexpr std::string_view kReleaseScript = R"(
local key, hold, last = KEYS[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local function release(deadline, command, ...)
  if deadline > hold and deadline < last then
    redis.call(command, key, string.format('%.0f', deadline - hold), ...)
  end
end
if ARGV[1] == '' then
  release(redis.call('PEXPIRETIME', key), 'PEXPIREAT')
  return '0'
end
if redis.call('TYPE', key).ok ~= 'hash' then return '0' end
local page = redis.call('HSCAN', key, ARGV[1], 'COUNT', 500, 'NOVALUES')
for _, field in ipairs(page[2]) do
  release(redis.call('HPEXPIRETIME', key, 'FIELDS', 1, field)[1], 'HPEXPIREAT', 'FIELDS', 1, field)
end
return page[1]
)";

class Releasing {
 public:
  Releasing(const RunCommands& run, uint32_t db) : run_(run), db_(db) {}

  // Reading is far cheaper than the script, and most keys may have no deadline.
  Result<void> ReleaseKeys(const KeyPage& page) {
    return Select(page, "PEXPIRETIME", [](const Reply& time) { return IsHeld(time.integer); })
        .and_then([this](const KeyPage& keys) { return RunScript(keys, ""); });
  }

  Result<void> ReleaseFields(const KeyPage& page) {
    return Select(page, "TYPE", [](const Reply& type) { return type.text == "hash"; })
        .and_then([this](const KeyPage& keys) { return RunScript(keys, "0"); });
  }

 private:
  Result<std::vector<Reply>> RunAll(const std::vector<OwnedCommand>& commands, size_t key_at) {
    auto replies = run_(commands);
    for (size_t index = 0; replies && index < commands.size(); ++index) {
      if (!(*replies)[index].is_error()) continue;
      return Error(ErrorCode::kInvalid,
                   fmt::format("cannot start the expiry of {}: {}",
                               DescribeKey(db_, commands[index][key_at]), (*replies)[index].text));
    }
    return replies;
  }

  Result<KeyPage> Select(const KeyPage& page, const char* question, bool (*takes)(const Reply&)) {
    std::vector<OwnedCommand> commands;
    commands.reserve(page.size());
    for (const std::string& key : page) commands.push_back({question, key});
    return RunAll(commands, 1).transform([&](const std::vector<Reply>& replies) {
      KeyPage keys;
      for (size_t index = 0; index < page.size(); ++index) {
        if (takes(replies[index])) keys.push_back(page[index]);
      }
      return keys;
    });
  }

  Result<void> RunScript(const KeyPage& keys, const char* first_cursor) {
    if (keys.empty()) return {};
    const auto script = run_({{"SCRIPT", "LOAD", std::string(kReleaseScript)}});
    if (!script) return std::unexpected(script.error());
    if (script->front().is_error()) {
      return Error(ErrorCode::kInvalid, "cannot start the expiries: " + script->front().text);
    }
    std::vector<OwnedCommand> calls;
    calls.reserve(keys.size());
    for (const std::string& key : keys) {
      calls.push_back({"EVALSHA", script->front().text, "1", key, first_cursor,
                       std::to_string(kHoldMs), std::to_string(kEndOfHeldMs)});
    }
    while (!calls.empty()) {
      const auto replies = RunAll(calls, 3);
      if (!replies) return std::unexpected(replies.error());
      std::vector<OwnedCommand> next;
      for (size_t index = 0; index < calls.size(); ++index) {
        const std::string& cursor = (*replies)[index].text;
        if (cursor != "0") next.emplace_back(std::move(calls[index]))[4] = cursor;
      }
      calls = std::move(next);
    }
    return {};
  }

  const RunCommands& run_;
  uint32_t db_;
};

}  // namespace

Result<void> ScanKeys(const RunCommands& run,
                      const std::function<Result<void>(const KeyPage&)>& visit) {
  std::string cursor = "0";
  do {
    auto replies = run({{"SCAN", cursor, "COUNT", "1000"}});
    if (!replies) return std::unexpected(replies.error());
    Reply& reply = replies->front();
    if (reply.elements.size() != 2) return Error(ErrorCode::kInvalid, "SCAN fails: " + reply.text);
    KeyPage page;
    for (Reply& key : reply.elements[1].elements) page.push_back(std::move(key.text));
    if (auto visited = visit(page); !visited) return visited;
    cursor = reply.elements[0].text;
  } while (cursor != "0");
  return {};
}

Result<void> ReleaseDeadlines(const RunCommands& run, uint32_t db, HeldKinds held,
                              const std::function<void(size_t keys)>& on_page) {
  if (!held.any()) return {};
  Releasing releasing(run, db);
  return ScanKeys(run, [&](const KeyPage& page) {
    on_page(page.size());
    auto keys = held.keys ? releasing.ReleaseKeys(page) : Result<void>();
    return keys && held.fields ? releasing.ReleaseFields(page) : keys;
  });
}

}  // namespace cartwheel
