// Random commands on collections of each kind, and a way to play them on one object.
#pragma once

#include <gtest/gtest.h>

#include <array>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/random.h"
#include "commands/program_call.h"
#include "commands/programs.h"

namespace cartwheel::edits {

using Line = std::vector<std::string>;

inline constexpr int64_t kNowMs = 1'000'000;
inline constexpr std::array<std::string_view, 5> kKeys = {"hash", "set", "zset", "list", "stream"};

inline Line Split(std::string_view text) {
  Line words(1);
  for (const char letter : text)
    letter == ' ' ? void(words.emplace_back()) : words.back().push_back(letter);
  return words;
}

inline const CommandRow* RowOf(const Line& line) {
  const CommandRow* const row = FindProgram(line[0] == "xgroup" ? "xgroup|" + line[1] : line[0]);
  CHECK(row != nullptr);
  return row;
}

// No reply depends on chance, or on the dots of the writes.
class Chooser {
 public:
  Chooser(uint64_t seed, uint64_t names) : random_(seed), names_(names) {}

  Random* random() { return &random_; }
  // The key's name begins with its kind: one of kKeys, or "string".
  Line Next(std::string_view key) {
    std::vector<std::string_view> forms = FormsOf(key);
    if (random_.Chance(1, 30)) forms = {"pexpireat K T", "persist K"};
    Line line = Split(forms[random_.Below(forms.size())]);
    for (std::string& word : line) word = word == "K" ? std::string(key) : Fill(word);
    return line;
  }
  std::vector<Line> Some(std::string_view key, uint64_t most) {
    std::vector<Line> lines(1 + random_.Below(most));
    for (Line& line : lines) line = Next(key);
    return lines;
  }

 private:
  static std::vector<std::string_view> FormsOf(std::string_view key) {
    if (key.starts_with("hash")) {
      return {"hset K N V",
              "hset K N 5 N V",
              "hdel K N N",
              "hincrby K N D",
              "hpexpireat K T fields 1 N",
              "hpersist K fields 1 N"};
    }
    if (key.starts_with("set")) return {"sadd K N", "sadd K N N N", "srem K N N"};
    if (key.starts_with("zset"))
      return {"zadd K D N", "zadd K D N D N", "zincrby K D N", "zrem K N", "zpopmin K"};
    if (key.starts_with("list"))
      return {"lpush K V", "rpush K V V", "rpush K N",           "lpop K",
              "rpop K 2",  "lset K D V",  "linsert K before N V"};
    if (key.starts_with("stream")) {
      return {"xadd K I N V",
              "xadd K I N V",
              "xdel K O",
              "xgroup create K g 0 mkstream",
              "xreadgroup group g c count 2 streams K >",
              "xack K g O"};
    }
    return {"set K V", "set K D", "incr K", "incrby K D", "append K D", "get K", "getdel K"};
  }

  std::string Fill(const std::string& word) {
    if (word == "N") return "name" + std::to_string(random_.Below(names_));
    if (word == "V") return std::string(random_.Below(60), 'v');
    if (word == "D") return std::to_string(random_.Below(4));
    if (word == "T") return std::to_string(2 * kNowMs + static_cast<int64_t>(random_.Below(1000)));
    if (word == "I") return std::to_string(++entries_) + "-1";
    if (word == "O") return std::to_string(1 + random_.Below(entries_ + 1)) + "-1";
    return word;
  }

  Random random_;
  uint64_t names_;
  uint64_t entries_ = 0;
};

// The reply shows all elements, in the order that clients see.
inline Line ReadOfAll(std::string_view key) {
  const std::string name(key);
  if (key.starts_with("hash")) return {"hgetall", name};
  if (key.starts_with("set")) return {"smembers", name};
  if (key.starts_with("zset")) return {"zrange", name, "0", "-1", "withscores"};
  if (key.starts_with("list")) return {"lrange", name, "0", "-1"};
  if (key.starts_with("stream")) return {"xrange", name, "-", "+"};
  return {"get", name};
}

inline Events EventsFrom(const Dot& first, const Object& object) {
  const uint64_t time = object.LatestTime() + 1;
  return {.next = first, .time = time, .operation = time << 8};
}
inline Events EventsOf(const Actor& actor, const Object& object) {
  return EventsFrom({actor, object.context.HighestCounter(actor) + 1}, object);
}

// Runs commands that change only elements, and returns their replies.
inline std::string Play(std::string_view key, const std::vector<Line>& lines, Object* object,
                        Events* events, PageCache* pages = nullptr) {
  Workspace workspace;
  Workspace::Entry& entry = workspace.Add({0, key}, {kNowMs, 0});
  entry.object = std::move(*object);
  entry.events = std::move(*events);
  workspace.set_minter([](const Workspace::Entry&) { return Events(); });
  std::string replies;
  for (const Line& line : lines) {
    ProgramCall call;
    call.commands.push_back({0, RowOf(line), {line.begin(), line.end()}});
    ProgramOutcome outcome;
    EXPECT_TRUE(RunCall(call, {.pages = pages}, kNowMs, &workspace, &outcome));
    replies += outcome.reply;
  }
  EXPECT_FALSE(entry.changed);
  workspace.Detach();
  *object = std::move(entry.object);
  *events = std::move(*entry.events);
  return replies;
}

// All that tells two versions apart, also their derived orders.
inline std::string Traces(std::string_view key, Object object) {
  std::string traces = std::to_string(VersionHash({}, object));
  if (const Boxed<Elements>& elements = object.elements) {
    for (const int64_t later_ms : {250, 500, 1000})
      traces += " " + std::to_string(elements->CountExpired(2 * kNowMs + later_ms));
    traces += " " + std::to_string(elements->FirstDeadline());
  }
  Events unused;
  return traces + Play(key, {ReadOfAll(key)}, &object, &unused);
}

inline void ExpectSame(std::string_view key, const Object& object, const Object& expected) {
  EXPECT_TRUE(object == expected) << key;
  EXPECT_EQ(object.LatestTime(), expected.LatestTime()) << key;
  EXPECT_EQ(Traces(key, object), Traces(key, expected));
}

}  // namespace cartwheel::edits
