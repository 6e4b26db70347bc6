#include "tests/simulation/races/racers.h"

#include <fmt/format.h>

#include <algorithm>
#include <variant>

#include "base/text.h"
#include "storage/record.h"
#include "storage/renewal.h"
#include "storage/shown.h"
#include "tests/simulation/programs.h"
#include "tests/simulation/races/conflicts.h"
#include "tests/times.h"

namespace cartwheel::sim::races {

// The commands for a type, without their key. # is a new number, and ^ the race's last one.
// @ is one of two members, and % a new long value.
struct RacedType {
  std::string_view commands;
  std::string_view last_reads;
};

namespace {

constexpr RacedType kRacedTypes[] = {
    {"set #;set #;set # nx;set # xx;set # xx;set # ifeq ^;del;del;getset #;getdel;append #;get",
     "get"},
    {"set # nx;set # nx;getdel", "get"},
    {"incr;incr;incr;set #;del;get", "get"},
    {"hset @ #;hsetnx @ #;hincrby @ 1;hdel @;hget @;del", "hget a;hget b"},
    {"sadd @;srem @;sismember @;del;exists", "sismember a;sismember b"},
    {"zadd # @;zincrby 1 @;zrem @;zpopmin;zscore @;del", "zscore a;zscore b"},
    {"rpush #;rpush #;lpop;lpop;lrange 0 -1;del", "lrange 0 -1"},
    {"xadd # f v;xadd ^ f v;xlen;del", "xlen"},
    {"json.set . [] nx;json.arrappend . #;json.arrappend . #;json.arrpop . 0;json.get;del",
     "json.get"},
    {"bf.add @;bf.exists @;del", "bf.exists a;bf.exists b"},
    {"pfadd @;pfcount;del", "pfcount"},
};
constexpr size_t kRacedStringTypes = 3;  // they come first
constexpr RacedType kRenewedType = {
    "set %;set % nx;set % xx;getex ex #;getex ex #;getex ex #;getex ex #;getex persist;get;del",
    "get"};
constexpr RacedType kTypesForTwoFaults[] = {
    {"incr", "get"}, {"set # nx", "get"}, {"rpush #;lpop", "lrange 0 -1"}};
constexpr int kRacingClients = 3;
constexpr int kRequestsOfClient = 5;
// No race has so many increments, so a sum is never a new number.
constexpr uint64_t kNumbersApart = 1000;

bool IsPlainSet(const std::vector<Words>& commands) {
  return commands.size() == 1 && commands[0][0] == "set" && commands[0].size() == 3;
}

std::string ShownIn(Object object) {
  UniteSiblings(&object, {});
  const Sibling* const newest = object.Newest({});
  return newest != nullptr ? std::string(newest->bytes.view()) : "(nil)";
}

// Nothing if the outcome is unknown.
std::optional<Texts> RepliesIn(const Answer& answer) {
  if (std::holds_alternative<PutAnswer>(answer.result)) return Texts{"OK"};
  if (const auto* const read = std::get_if<ReadAnswer>(&answer.result))
    return Texts{ShownIn(read->object)};
  if (const auto* const removal = std::get_if<DeleteAnswer>(&answer.result))
    return Texts{removal->deleted ? "1" : "0"};
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  if (program == nullptr) return std::nullopt;
  Texts texts = TextsOf(program->outcome.reply);
  std::ranges::replace_if(
      texts, [](const std::string& text) { return text.starts_with("ERR "); }, kError);
  return texts;
}

}  // namespace

int Racers::AnyReadyNode() {
  std::vector<int> ready;
  for (int node = 0; node < world_->size(); ++node) {
    if (world_->IsUp(node) && !world_->Ends(node) && world_->node(node).cluster().ready())
      ready.push_back(node);
  }
  CHECK(!ready.empty());
  return ready[random_.Below(ready.size())];
}

Words Racers::Fill(std::string_view pattern, const RacedKey& key, Race* race) {
  const std::string last_value = race->last_value;
  Words words;
  for (const std::string_view word : SplitAt(pattern, " ")) {
    if (word == "#") {
      words.push_back(race->last_value = std::to_string(++last_number_ * kNumbersApart));
    } else if (word == "%") {
      words.push_back(fmt::format("{:-<{}}", ++last_number_, kLeastRenewedBytes));
    } else if (word == "@") {
      words.emplace_back(random_.Chance(1, 2) ? "a" : "b");
    } else {
      words.emplace_back(word == "^" ? last_value : word);
    }
  }
  words.insert(words.begin() + 1, key.name);
  return words;
}

Words Racers::Draw(Race* race) {
  const RacedKey& key =
      random_.Chance(habits_.goes_across ? 2 : 3, 4) ? race->keys.front() : race->keys.back();
  const auto patterns = SplitAt(key.type->commands, ";");
  return Fill(patterns[random_.Below(patterns.size())], key, race);
}

// As the server chooses.
AnyOperation Racers::OperationOf(const std::vector<Words>& commands) {
  const Words& words = commands[0];
  const Key key{habits_.db, words[1]};
  if (commands.size() > 1 && habits_.goes_across) return MakeAcross(key.db, commands);
  if (commands.size() > 1) return MakeTransaction(key, commands);
  if (IsPlainSet(commands)) return PutOperation{key, std::nullopt, Kind::kValue, Bytes(words[2])};
  if (words[0] == "del" && habits_.has_plain_dels) return DeleteOperation{key};
  if (words[0] == "get" && habits_.has_plain_gets) return ReadOperation{key};
  return MakeProgram(key, {words.begin(), words.end()});
}

void Racers::Send(Client client, std::vector<Words> commands) {
  AnyOperation operation = OperationOf(commands);
  client.node = AnyReadyNode();
  client.hold = 0;
  if (habits_.goes_across && commands.size() > 1 && random_.Chance(1, 8)) {
    std::vector<Words> looks;
    looks.reserve(commands.size());
    for (const Words& words : commands) looks.push_back({"exists", words[1]});
    client.hold = ++last_number_;
    operation = MakeAcross(habits_.db, looks, client.hold, true);
  }
  client.request = client.race->history.size();
  client.race->history.push_back({.commands = std::move(commands), .began = ++moment_});
  Submit(client, std::move(operation));
}

void Racers::Submit(const Client& client, AnyOperation operation) {
  const uint64_t id = ++counts_.operations;
  open_.emplace(id, client);
  world_->Submit(client.node, {id, std::move(operation)});
}

// If the EXEC runs, the keys must still have the values that WATCH has seen. So the history takes
// those reads as its first commands. A transfer that spends a balance twice would break that.
void Racers::Watch(Client client) {
  const std::vector<RacedKey>& keys = client.race->keys;
  client.node = AnyReadyNode();
  if (client.versions.size() < keys.size())
    return Submit(client, ReadOperation{{habits_.db, keys[client.versions.size()].name}});
  ProgramCall call;
  call.is_across = true;
  Request request{.commands = {}, .began = ++moment_};
  for (size_t i = 0; i < keys.size(); ++i) {
    call.watched.push_back({{habits_.db, keys[i].name}, client.versions[i]});
    request.commands.push_back({"get", keys[i].name});
  }
  const std::vector<Words> commands = std::exchange(client.watching, {});
  request.commands.append_range(commands);
  client.request = client.race->history.size();
  client.race->history.push_back(std::move(request));
  Submit(client, MakeTransactionLike(std::move(call), {habits_.db, keys[0].name}, commands));
}

void Racers::OnWatched(Client client, const Answer& answer) {
  const auto* const read = std::get_if<ReadAnswer>(&answer.result);
  if (read == nullptr) return GoOn(client);
  client.seen.push_back(ShownIn(read->object));
  client.versions.push_back(WatchedVersion(read->object, {world_->NowOf(client.node).wall_ms, 0}));
  world_->Call(world_->now_us() + 1, [client, this] { Watch(client); });
}

void Racers::GoOn(Client client) {
  client = {client.race, client.requests_left};
  if (client.requests_left-- == 0) {
    --racing_;
    return;
  }
  const int64_t longest_us = random_.Chance(1, 8) ? 100 * kMs : 2 * kMs;
  world_->Call(world_->now_us() + static_cast<int64_t>(random_.Below(longest_us)), [client, this] {
    std::vector<Words> commands{Draw(client.race)};
    while (commands.size() < 3 && random_.Chance(habits_.goes_across ? 3 : 1, 5))
      commands.push_back(Draw(client.race));
    if (habits_.watches && random_.Chance(1, 2))
      return Watch({client.race, client.requests_left, 0, 0, 0, std::move(commands)});
    Send(client, std::move(commands));
  });
}

void Racers::BeginRace() {
  Race& race = races_.emplace_back();
  const uint64_t tag = ++last_number_;
  race.last_value = std::to_string(tag * kNumbersApart);
  for (const char name : {'x', 'y'}) {
    // Most races are on strings, where plain writes meet programs.
    const size_t types = habits_.watches ? kRacedStringTypes : std::size(kRacedTypes);
    const size_t type = random_.Chance(1, 3) ? 0 : random_.Below(types);
    race.keys.push_back(
        {habits_.goes_across ? fmt::format("{}{}", tag, name) : fmt::format("{{{}}}{}", tag, name),
         &kRacedTypes[type]});
    if (habits_.renews && random_.Chance(3, 4)) race.keys.back().type = &kRenewedType;
  }
  if (habits_.meets_two_faults) {
    race.keys.pop_back();
    race.keys[0].type = &kTypesForTwoFaults[tag % std::size(kTypesForTwoFaults)];
  }
  racing_ += kRacingClients;
  for (int client = 0; client < kRacingClients; ++client) GoOn({&race, kRequestsOfClient});
}

void Racers::ReadResults() {
  for (Race& race : races_) {
    std::vector<Words> commands;
    for (const RacedKey& key : race.keys) {
      for (const std::string_view pattern : SplitAt(key.type->last_reads, ";"))
        commands.push_back(Fill(pattern, key, &race));
    }
    ++racing_;
    Send({&race, 0}, std::move(commands));
  }
}

void Racers::OnAnswer(const Answer& answer) {
  const auto found = open_.extract(answer.id);
  if (found.empty()) return;
  Client client = found.mapped();
  if (!client.watching.empty()) return OnWatched(client, answer);
  Request& request = client.race->history[client.request];
  if (const uint64_t hold = std::exchange(client.hold, 0)) {
    const uint64_t id = ++counts_.operations;
    open_.emplace(id, client);
    return world_->Call(world_->now_us() + 1, [=, this, commands = request.commands] {
      if (open_.contains(id))
        world_->Submit(client.node, {id, MakeAcross(habits_.db, commands, hold)});
    });
  }
  if (std::optional<Texts> replies = RepliesIn(answer)) {
    request.replies = std::move(client.seen);
    request.replies.append_range(*replies);
    if (!client.versions.empty()) {
      const bool has_run = !std::get<ProgramAnswer>(answer.result).outcome.ends.empty();
      ++(has_run ? counts_.watches_kept : counts_.watches_lost);
      if (!has_run) request = {.commands = {}, .began = request.began};
    }
    request.ended = ++moment_;
    request.is_sloppy = answer.sloppy;
    counts_.transactions += request.commands.size() > 1 ? 1 : 0;
  } else {
    ++counts_.unknown_writes;
  }
  counts_.sloppy += answer.sloppy ? 1 : 0;
  GoOn(client);
}

void Racers::OnNodeDown(int node) {
  std::erase_if(open_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    ++counts_.unknown_writes;
    GoOn(entry.second);
    return true;
  });
}

void Racers::OnPut(std::string_view image) {
  const auto record = ParseRecord(image);
  Object object;
  if (!record || !DecodeObject(record->object, &object)) return;
  for (const Sibling& version : object.siblings) {
    if (version.kind == Kind::kValue && !version.origin && !version.IsCounted())
      versions_[std::string(version.bytes.view())].emplace(version.operation, version.dot);
  }
}

void Racers::AddVersions(Request* request) const {
  if (!IsPlainSet(request->commands)) return;
  const auto found = versions_.find(request->commands[0][2]);
  if (found == versions_.end()) return;
  std::set<uint64_t> operations;
  for (const auto& [operation, dot] : found->second) operations.insert(operation);
  request->second_versions = static_cast<int>(operations.size() - 1);
  request->twins = static_cast<int>(found->second.size() - operations.size());
}

std::optional<std::string> Racers::Judge() {
  for (Race& race : races_) {
    for (Request& request : race.history) {
      AddVersions(&request);
      counts_.twins += static_cast<uint64_t>(request.twins);
    }
    if (race.history.back().ended == Request::kNever)
      return "a calm ring has failed the last read:" + Describe(race.history);
    if (habits_.meets_two_faults) {
      if (const auto conflict = FindConflict(race.history))
        return *conflict + ":" + Describe(race.history);
    } else if (!IsLinearizable(race.history)) {
      return "no order explains these replies:" + Describe(race.history);
    }
  }
  races_.clear();
  versions_.clear();
  return std::nullopt;
}

}  // namespace cartwheel::sim::races
