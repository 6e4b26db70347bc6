// Keys that a test fills, and single commands that run on them as their home would run them.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "commands/program_call.h"
#include "commands/programs.h"
#include "tests/unit/storage/siblings.h"

namespace cartwheel {

using Words = std::vector<std::string_view>;

inline constexpr int64_t kWall = 1'000'000;
inline constexpr View kView{kWall, 0};
inline constexpr uint64_t kMaxValue = 64;
inline constexpr ProgramSettings kSettings{.max_value_bytes = kMaxValue};

inline constexpr char kOk[] = "+OK\r\n";
inline constexpr char kNull[] = "$-1\r\n";
inline std::string Number(int64_t value) { return ":" + std::to_string(value) + "\r\n"; }
inline std::string Bulk(const std::string& bytes) {
  return "$" + std::to_string(bytes.size()) + "\r\n" + bytes + "\r\n";
}
// All bulk strings of a reply, however deep. None may have a line break.
inline std::vector<std::string> BulksIn(const std::string& reply) {
  std::vector<std::string> bulks;
  std::istringstream lines(reply);
  bool is_bulk = false;
  for (std::string line; std::getline(lines, line);) {
    line.pop_back();
    if (is_bulk) bulks.push_back(line);
    is_bulk = !is_bulk && line.starts_with('$') && line != "$-1";
  }
  return bulks;
}
inline std::string ErrorLine(std::string_view line) { return "-" + std::string(line) + "\r\n"; }

inline Object Holding(std::string bytes, int64_t expires_at_ms = 0) {
  Object object;
  PutInto(&object, {}, MakeSibling(1, 10, std::move(bytes), expires_at_ms));
  return object;
}
// Two sides of a network partition have written. The second wrote later.
inline Object Siblings(std::string older, std::string newer) {
  Object object = Holding(std::move(older));
  PutInto(&object, {}, MakeSibling(2, 20, std::move(newer)));
  return object;
}

inline ProgramCall::Command CommandOf(const Words& words, uint32_t db = 0) {
  ProgramCall::Command command{db, FindProgram(words[0]), {}};
  command.words.assign(words.begin(), words.end());
  return command;
}
inline ProgramCall CallOf(const Words& words) {
  ProgramCall call;
  call.commands.push_back(CommandOf(words));
  return call;
}

// The versions that clients see after commands wrote a key. Nothing if they left the key alone.
using Written = std::optional<Versions>;
inline const Written kLeft = std::nullopt;
inline const Written kRemoved = Versions();
inline Written One(std::string bytes, int64_t expires_at_ms = 0) {
  return Versions{{expires_at_ms, std::move(bytes)}};
}

class KeyRunner {
 public:
  using Keys = std::initializer_list<std::pair<std::string_view, Object>>;
  explicit KeyRunner(const Keys& keys, const View& view = kView, const Actor& home = {9, 1}) {
    for (const auto& [name, object] : keys) workspace_.Add({0, name}, view, Object(object));
    workspace_.set_minter([home](const Workspace::Entry& entry) {
      Events events;
      events.next = {home, entry.object.context.HighestCounter(home) + 1};
      events.time = entry.object.LatestTime() + 1;
      return events;
    });
  }

  // The reply; nothing when the call needs keys that are not here.
  std::optional<std::string> Run(const ProgramCall& call) {
    outcome_ = {};
    if (!RunCall(call, settings, kWall, &workspace_, &outcome_)) return std::nullopt;
    return outcome_.reply;
  }
  std::string Run(const Words& words) { return Run(CallOf(words)).value_or("a key is missing"); }

  // "new k, sadd k"
  std::string EventsOf(const Words& words) {
    ProgramCall call = CallOf(words);
    call.wants_events = true;
    Run(call);
    std::string events;
    for (const KeyspaceEvent& event : outcome_.events) {
      events += (events.empty() ? "" : ", ") + event.name + " " + event.key.bytes;
    }
    return events;
  }

  // The object, with the commands' changes to its elements.
  const Object& ObjectOf(std::string_view key) { return workspace_.Find({0, key})->object; }
  Written WrittenTo(std::string_view key) {
    const Workspace::Entry* entry = workspace_.Find({0, key});
    if (!entry->changed) return kLeft;
    Versions versions;
    for (const SiblingCopy& version : entry->versions) {
      versions.push_back({version.expires_at_ms, version.bytes});
    }
    return versions;
  }
  const ProgramOutcome& outcome() const { return outcome_; }
  Workspace& workspace() { return workspace_; }

  ProgramSettings settings = kSettings;

 private:
  Workspace workspace_;
  ProgramOutcome outcome_;
};

// One command on the key "k".
struct Effect {
  std::string reply;
  Written written;

  std::string bytes() const {
    return written && !written->empty() ? std::string(written->front().bytes) : "";
  }
};
inline Effect Apply(const Words& words, const Object& object, const View& view = kView) {
  KeyRunner runner({{"k", object}}, view);
  std::string reply = runner.Run(words);
  return {std::move(reply), runner.WrittenTo("k")};
}
inline void Expect(const Effect& effect, const std::string& reply, const Written& written) {
  EXPECT_EQ(effect.reply, reply);
  EXPECT_EQ(effect.written, written);
}

}  // namespace cartwheel
