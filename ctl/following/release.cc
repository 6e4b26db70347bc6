#include "ctl/following/release.h"

#include <fmt/format.h>

#include <string>
#include <vector>

#include "ctl/copying/held_deadline.h"
#include "ctl/frame/info.h"
#include "ctl/frame/progress.h"

namespace cartwheel::ctl {
namespace {

// A script reads and sets a deadline in one step, so it cannot undo a client's EXPIRE. It takes the
// key, a cursor into its fields or "" for the key's own deadline, and the bounds of held deadlines.
// It returns the next cursor.
constexpr std::string_view kReleaseScript = R"(
local key, hold, far = KEYS[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local function release(deadline, command, ...)
  if deadline > hold and deadline < hold + far then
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
  Releasing(Ring* ring, uint32_t db) : ring_(ring), db_(db) {}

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
  Result<std::vector<Reply>> RunAll(const std::vector<Command>& commands, size_t key_at) {
    auto replies = ring_->Run(db_, commands);
    for (size_t index = 0; replies && index < commands.size(); ++index) {
      if (!(*replies)[index].is_error()) continue;
      return Error(ErrorCode::kInvalid,
                   fmt::format("cannot start the expiry of {}: {}",
                               DescribeKey(db_, commands[index][key_at]), (*replies)[index].text));
    }
    return replies;
  }

  Result<KeyPage> Select(const KeyPage& page, const char* question, bool (*takes)(const Reply&)) {
    std::vector<Command> commands;
    commands.reserve(page.size());
    for (const std::string& key : page) commands.push_back({question, key});
    return RunAll(commands, 1).map([&](const std::vector<Reply>& replies) {
      KeyPage keys;
      for (size_t index = 0; index < page.size(); ++index) {
        if (takes(replies[index])) keys.push_back(page[index]);
      }
      return keys;
    });
  }

  Result<void> RunScript(const KeyPage& keys, const char* first_cursor) {
    if (keys.empty()) return {};
    const auto script = ring_->Call(db_, {"SCRIPT", "LOAD", std::string(kReleaseScript)});
    if (!script) return tl::unexpected(script.error());
    std::vector<Command> calls;
    calls.reserve(keys.size());
    for (const std::string& key : keys) {
      calls.push_back({"EVALSHA", script->text, "1", key, first_cursor, std::to_string(kHoldMs),
                       std::to_string(kFarDeadlineMs)});
    }
    while (!calls.empty()) {
      const auto replies = RunAll(calls, 3);
      if (!replies) return tl::unexpected(replies.error());
      std::vector<Command> next;
      for (size_t index = 0; index < calls.size(); ++index) {
        const std::string& cursor = (*replies)[index].text;
        if (cursor != "0") next.emplace_back(std::move(calls[index]))[4] = cursor;
      }
      calls = std::move(next);
    }
    return {};
  }

  Ring* ring_;
  uint32_t db_;
};

}  // namespace

Result<void> ReleaseDeadlines(const ImportJob& job, const Record& record) {
  if (!record.holds_keys && !record.holds_fields) return {};
  const auto info = job.ring->Call(0, {"INFO", "keyspace"});
  if (!info) return tl::unexpected(info.error());
  Progress::Total total;
  for (const auto& [db, keys] : KeysByDatabase(info->text)) {
    total.keys += record.used.contains(db) ? keys : 0;
  }
  Progress progress(job.console, "starting the expiries", total);
  uint64_t seen = 0;
  for (const uint32_t db : record.used) {
    Releasing releasing(job.ring, db);
    const auto call = [&](const Command& scan) { return job.ring->Call(db, scan); };
    const auto done = ScanKeys(call, [&](const KeyPage& page) {
      progress.Update(seen += page.size());
      auto keys = record.holds_keys ? releasing.ReleaseKeys(page) : Result<void>();
      return keys && record.holds_fields ? releasing.ReleaseFields(page) : keys;
    });
    if (!done) return done;
  }
  return {};
}

}  // namespace cartwheel::ctl
