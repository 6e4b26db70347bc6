#include "tests/simulation/clients/workload.h"

#include <utility>

#include "base/decimal.h"
#include "tests/simulation/programs.h"
#include "tests/times.h"

namespace cartwheel::sim {
namespace {

constexpr int kClients = 6;
constexpr size_t kRestingKeys = 12;
// The deadline is 2 x replica-timeout + 100 ms. Clocks and a turn may add the grace.
constexpr int64_t kDeadlineUs = 1100 * kMs;
constexpr int64_t kGraceUs = 60 * kMs;
// An expiry that no clock reaches.
constexpr int64_t kFarMs = 100'000'000;

// A long script moves the deadlines of its slot each time it runs, and several may stand in
// line. So this bound only finds programs that hang.
constexpr int64_t kScriptsUs = 20 * kDeadlineUs;

// Runs commands of three words each. The last word may be empty. It declares no key, and it
// becomes long at about the third command.
constexpr char kGroupScript[] = R"lua(
local replies = {}
for i = 1, #ARGV, 3 do
  replies[#replies + 1] = redis.call(unpack(ARGV, i, ARGV[i + 2] == '' and i + 1 or i + 2))
  for step = 1, 9000 do end
end
return replies)lua";

// A script that does what the EXEC does. So the checker's rules for an EXEC hold for it.
ProgramOperation AsScript(const ProgramOperation& transaction) {
  ProgramCall call;
  CHECK(DecodeCall(transaction.call, &call));
  std::vector<std::string> words = {"eval", kGroupScript, "0"};
  for (ProgramCall::Command& command : call.commands) {
    command.words.resize(3);
    words.insert(words.end(), command.words.begin(), command.words.end());
  }
  return MakeTransaction(transaction.key, {words}, call.watched);
}

}  // namespace

Workload::Workload(World* world, Checker* checker, uint32_t ops_per_second, uint64_t seed,
                   int64_t grace_us, bool resting)
    : world_(world),
      checker_(checker),
      random_(seed),
      mean_gap_us_(1'000'000 / static_cast<int64_t>(ops_per_second)),
      grace_us_(kGraceUs + grace_us) {
  checker_->set_lacks_data([world] {
    for (int node = 0; node < world->size(); ++node) {
      if (!world->IsOut(node) && world->MayHaveLost(node)) return true;
    }
    return false;
  });
  const size_t shared = 2 + random_.Below(8);
  for (size_t i = 0; i < shared; ++i) {
    AddKey(static_cast<uint32_t>(random_.Below(3)), "shared:" + std::to_string(i), Use::kShared);
  }
  for (size_t i = 0; resting && i < kRestingKeys; ++i) {
    AddKey(static_cast<uint32_t>(random_.Below(3)), "resting:" + std::to_string(i), Use::kShared);
    keys_.back().rests = true;
  }
  AddKey(0, "counter", Use::kCounter);
  AddKey(2, "appended", Use::kAppended);
  for (const char* name : {"exact:0", "exact:1"}) {
    AddKey(0, name, Use::kExactCounter);
    checker_->CountExactly(keys_.size() - 1);
  }
  counted_ = keys_.size() - 1;
  // No clock reaches this key's expiry, so its number stays exact.
  AddKey(0, "expiring", Use::kExpiringCounter);
  checker_->CountExactly(keys_.size() - 1);
  AddGroup();
  AddKey(0, "private:0", Use::kPrivate);
  AddKey(1, "private:1", Use::kPrivate);
  seen_.assign(kClients, std::vector<Seen>(keys_.size()));
}

void Workload::AddKey(uint32_t db, std::string name, Use use) {
  const Key key{db, std::move(name)};
  const size_t index = checker_->AddKey(key, PositionOf(key.db, key.bytes, world_->keys()));
  CHECK(index == keys_.size());
  keys_.push_back({key, use, std::nullopt, 0});
}

// The keys share a slot through a hash tag, or through a database that stays together.
void Workload::AddGroup() {
  const auto db = static_cast<uint32_t>(random_.Below(2));
  const std::string name = world_->keys().SlotOfAll(db) ? "group:" : "{group}:";
  has_scripts_ =
      !world_->keys().SlotOfAll(db) && world_->programs().inline_work == kSmallSlices.inline_work;
  group_ = keys_.size();
  group_size_ = 2 + random_.Below(2);
  for (size_t i = 0; i < group_size_; ++i) AddKey(db, name + std::to_string(i), Use::kGroup);
  AddKey(db, name + "count", Use::kExactCounter);
  checker_->CountExactly(keys_.size() - 1);
  checker_->AddGroup(group_, group_size_, keys_.size() - 1);
}

void Workload::Begin() {
  going_ = true;
  Next();
}

void Workload::Next() {
  const auto gap_us = static_cast<int64_t>(random_.Below(static_cast<uint64_t>(2 * mean_gap_us_)));
  world_->Call(world_->now_us() + gap_us, [this] {
    if (!going_) return;
    if (world_->has_runs() && random_.Chance(1, 16)) {
      random_.Chance(1, 2) ? AskToCount() : AskPipelined();
    } else if (has_pipelines_ && random_.Chance(1, 8)) {
      AskPipelined();
    } else {
      AskSomething();
    }
    Next();
  });
}

std::optional<int> Workload::AnyNodeUp() {
  for (int tries = 0; tries < 8; ++tries) {
    const int node = static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size())));
    if (world_->IsUp(node)) return node;
  }
  return std::nullopt;
}

void Workload::AskSomething() {
  const auto node = AnyNodeUp();
  if (!node) return;
  const int client = static_cast<int>(random_.Below(kClients));
  const size_t key = random_.Below(keys_.size());
  if (auto op = AnyOp(client, key, *node)) Ask(*node, client, key, *std::move(op));
}

void Workload::AskPipelined() {
  const auto node = AnyNodeUp();
  if (!node) return;
  const int client = static_cast<int>(random_.Below(kClients));
  const uint64_t reads_in_four = world_->has_runs() ? random_.Below(4) : 3;
  std::vector<ClientOp> ops;
  for (size_t left = 2 + random_.Below(15); left > 0; --left) {
    const size_t key = random_.Below(keys_.size());
    auto op = random_.Chance(reads_in_four, 4) ? ClientOp{0, ReadOperation{keys_[key].key}}
                                               : AnyOp(client, key, *node);
    if (op) ops.push_back(Announce(*node, client, key, *std::move(op)));
  }
  CHECK(world_->SubmitAll(*node, std::move(ops)));
}

void Workload::AskToCount() {
  const auto node = AnyNodeUp();
  if (!node) return;
  const Key& name = keys_[counted_].key;
  std::vector<ClientOp> ops;
  for (size_t left = 2 + random_.Below(7); left > 0; --left) {
    ops.push_back(Announce(*node, 0, counted_, {0, MakeProgram(name, {"incr", name.bytes})}));
    asked_[ops.back().id].pipeline = ops.front().id;
  }
  CHECK(world_->SubmitAll(*node, std::move(ops)));
}

void Workload::CheckCounted(const Asked& asked, const Answer& answer) {
  const auto* program = std::get_if<ProgramAnswer>(&answer.result);
  if (!checks_order_ || program == nullptr || answer.sloppy) return;
  const auto count = ParseInteger(TextOf(program->outcome.reply));
  if (!count) return;
  std::map<uint64_t, int64_t>& counts = counts_[asked.pipeline];
  for (const auto& [id, other] : counts) {
    if (id < answer.id ? other < *count : other > *count) continue;
    checker_->Fail("pipelined INCRs lost their order: operation " + std::to_string(id) + " got " +
                   std::to_string(other) + ", and " + std::to_string(answer.id) + " got " +
                   std::to_string(*count));
  }
  counts[answer.id] = *count;
}

std::optional<ClientOp> Workload::AnyOp(int client, size_t key, int node) {
  switch (keys_[key].use) {
    case Use::kShared:
      return keys_[key].rests ? RestingOp(client, key, node) : SharedOp(client, key, node);
    case Use::kCounter:
    case Use::kExactCounter:
    case Use::kExpiringCounter:
    case Use::kAppended: return ProgramOp(key, node);
    case Use::kGroup: return GroupOp(key);
    case Use::kPrivate: break;
  }
  return std::nullopt;
}

std::string Workload::UniqueValue() {
  std::string value = "v" + std::to_string(++last_value_);
  if (random_.Chance(1, 50)) value.append(random_.Below(4000), '.');
  return value;
}

PutOperation Workload::Put(size_t key, std::optional<CausalContext> context) {
  PutOperation put;
  put.key = keys_[key].key;
  put.context = std::move(context);
  put.bytes = UniqueValue();
  return put;
}

ClientOp Workload::SharedOp(int client, size_t key, int node) {
  const Seen& seen = seen_[static_cast<size_t>(client)][key];
  const uint64_t dice = random_.Below(100);
  if (dice < 30) return {0, ReadOperation{keys_[key].key}};
  if (dice < 55) return {0, Put(key, seen.read)};
  if (dice < 65) return {0, Put(key, seen.put)};
  if (dice < 70) return {0, Put(key, CausalContext())};
  if (dice < 80) return {0, Put(key, std::nullopt)};
  if (dice < 84) return {0, DeleteOperation{keys_[key].key}};
  if (dice < 90) {
    PutOperation put = Put(key, seen.read);
    put.kind = Kind::kTombstone;
    put.bytes.clear();
    return {0, std::move(put)};
  }
  const int64_t expires_at_ms =
      world_->NowOf(node).wall_ms + 50 + static_cast<int64_t>(random_.Below(10'000));
  if (dice < 94) {
    PutOperation put = Put(key, random_.Chance(1, 2) ? std::optional(seen.read) : std::nullopt);
    put.expires_at_ms = expires_at_ms;
    return {0, std::move(put)};
  }
  const Key& name = keys_[key].key;
  if (dice < 97) {
    if (random_.Chance(1, 3)) return {0, MakeProgram(name, {"persist", name.bytes})};
    return {0, MakeProgram(name, {"pexpireat", name.bytes, std::to_string(expires_at_ms)})};
  }
  if (dice < 98) return {0, MakeProgram(name, {"set", name.bytes, UniqueValue(), "NX"})};
  // Several versions at once, as RENAME and COPY write them.
  std::vector<SiblingCopy> copies(1 + random_.Below(3));
  for (SiblingCopy& copy : copies) copy.bytes = UniqueValue();
  return {0, MakeProgram(name, {"|overwrite", name.bytes, EncodeCopies(copies).Flatten()})};
}

std::optional<ClientOp> Workload::RestingOp(int client, size_t key, int node) {
  ClientKey& state = keys_[key];
  const int64_t now_us = world_->now_us();
  if (now_us >= state.asleep_until_us) {
    state.awake_until_us = now_us + kMs * static_cast<int64_t>(1 + random_.Below(3000));
    const uint64_t scale_ms = 1000ULL << random_.Below(6);
    state.asleep_until_us =
        state.awake_until_us + kMs * static_cast<int64_t>(2000 + random_.Below(scale_ms));
  }
  if (now_us < state.awake_until_us) {
    if (random_.Chance(2, 3)) return SharedOp(client, key, node);
    return ClientOp{0, DeleteOperation{state.key}};
  }
  if (!random_.Chance(1, 8)) return std::nullopt;
  return ClientOp{0, ReadOperation{state.key}};
}

ClientOp Workload::ProgramOp(size_t key, int node) {
  if (random_.Chance(1, 4)) return {0, ReadOperation{keys_[key].key}};
  const Use use = keys_[key].use;
  const Key& name = keys_[key].key;
  if (use == Use::kExactCounter) return {0, MakeProgram(name, {"incr", name.bytes})};
  if (use != Use::kAppended && random_.Chance(1, 8)) {
    if (random_.Chance(1, 3)) return {0, MakeProgram(name, {"persist", name.bytes})};
    const int64_t ttl_ms = use == Use::kExpiringCounter ? kFarMs : 50;
    const int64_t expires_at_ms =
        world_->NowOf(node).wall_ms + ttl_ms + static_cast<int64_t>(random_.Below(10'000));
    return {0, MakeProgram(name, {"pexpireat", name.bytes, std::to_string(expires_at_ms)})};
  }
  if (use == Use::kExpiringCounter) return {0, MakeProgram(name, {"incr", name.bytes})};
  if (random_.Chance(1, 12)) return {0, DeleteOperation{name}};
  if (use == Use::kCounter) return {0, MakeProgram(name, {"incr", name.bytes})};
  const std::string token = "v" + std::to_string(++last_value_) + ";";
  return {0, MakeProgram(name, {"append", name.bytes, token})};
}

ClientOp Workload::GroupOp(size_t key) {
  const Key& name = keys_[key].key;
  const uint64_t dice = random_.Below(10);
  if (dice < 4) return {0, ReadOperation{name}};
  if (dice < 7) return GroupTransaction(std::nullopt, 0);
  std::vector<std::vector<std::string>> gets;
  for (size_t i = group_; i < group_ + group_size_; ++i)
    gets.push_back({"get", keys_[i].key.bytes});
  return {0, MakeTransaction(name, gets)};
}

ClientOp Workload::GroupTransaction(std::optional<size_t> watched, int client) {
  const std::string value = UniqueValue();
  std::vector<std::vector<std::string>> commands;
  for (size_t i = group_; i < group_ + group_size_; ++i) {
    commands.push_back({"get", keys_[i].key.bytes});
  }
  for (size_t i = group_; i < group_ + group_size_; ++i) {
    commands.push_back({"set", keys_[i].key.bytes, value});
  }
  commands.push_back({"incr", keys_[group_ + group_size_].key.bytes});
  std::vector<ProgramCall::Watched> conditions;
  if (watched) {
    conditions.push_back(
        {keys_[*watched].key, seen_[static_cast<size_t>(client)][*watched].live_version});
  }
  return {0, MakeTransaction(keys_[group_].key, commands, std::move(conditions))};
}

// The client has read the key, which it watches, and now writes the group.
void Workload::AskWatched(int client, size_t key) {
  const auto node = AnyNodeUp();
  if (!node || !going_) return;
  Ask(*node, client, group_, GroupTransaction(key, client), false,
      {{key, seen_[static_cast<size_t>(client)][key].read}});
}

void Workload::Ask(int node, int client, size_t key, ClientOp op, bool ordered,
                   std::vector<Checker::Watched> watched) {
  CHECK(world_->Submit(node,
                       Announce(node, client, key, std::move(op), ordered, std::move(watched))));
}

ClientOp Workload::Announce(int node, int client, size_t key, ClientOp op, bool ordered,
                            std::vector<Checker::Watched> watched) {
  op.id = ++last_id_;
  auto* const program = std::get_if<ProgramOperation>(&op.operation);
  const bool meets_scripts =
      has_scripts_ && program != nullptr && key >= group_ && key <= group_ + group_size_;
  // A program that meets cold pages runs in slices. A write that it holds up gets its time anew.
  const bool may_be_held =
      world_->has_cold_records() && !std::holds_alternative<ReadOperation>(op.operation);
  const int64_t most_us =
      kDeadlineUs + grace_us_ + (meets_scripts ? kScriptsUs : 0) + (may_be_held ? kDeadlineUs : 0);
  checker_->Begin(op.id, key, op, world_->now_us(), world_->now_us() + most_us);
  if (meets_scripts && keys_[key].use == Use::kGroup && random_.Chance(1, 4)) {
    *program = AsScript(*program);
  }
  if (!watched.empty()) checker_->Watch(op.id, std::move(watched));
  world_->Trace("client " + std::to_string(op.id) + " asks " + std::to_string(node + 1) + " for " +
                keys_[key].key.bytes);
  asked_[op.id] = {node, client, key, world_->PausedUs(node), ordered};
  return op;
}

void Workload::OnAnswer(int node, const Answer& answer) {
  const auto it = asked_.find(answer.id);
  if (it == asked_.end()) {
    checker_->Fail("an answer to nothing: " + std::to_string(answer.id));
    return;
  }
  const Asked asked = it->second;
  asked_.erase(it);
  const bool written = std::holds_alternative<PutAnswer>(answer.result);
  checker_->End(answer.id, answer, world_->now_us(), world_->PausedUs(node) - asked.stood_still_us);
  if (asked.pipeline != 0) CheckCounted(asked, answer);
  Seen& seen = seen_[static_cast<size_t>(asked.client)][asked.key];
  if (const auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    seen.read = read->object.context;
    if (keys_[asked.key].use == Use::kGroup && going_) {
      seen.live_version = WatchedVersion(read->object, {world_->NowOf(node).wall_ms, 0});
      const int64_t at_us = world_->now_us() + static_cast<int64_t>(random_.Below(20 * kMs));
      world_->Call(at_us, [this, asked] { AskWatched(asked.client, asked.key); });
    }
  }
  if (written) seen.put = std::get<PutAnswer>(answer.result).context;
  if (!asked.ordered) return;
  if (!written) checker_->Fail("a plain SET failed in a whole ring");
  if (--keys_[asked.key].ordered_rounds == 0) {
    --ordered_left_;
    return;
  }
  world_->Call(world_->now_us(), [this, key = asked.key] { AskOrdered(key); });
}

void Workload::OnNodeDown(int node) {
  std::erase_if(asked_, [&](const auto& entry) {
    if (entry.second.node != node) return false;
    checker_->Abandoned(entry.first);
    return true;
  });
}

void Workload::ReadAll() {
  for (size_t key = 0; key < keys_.size(); ++key) {
    for (int node = 0; node < world_->size(); ++node) {
      if (!world_->IsUp(node)) continue;
      Ask(node, 0, key, {0, ReadOperation{keys_[key].key}});
    }
  }
}

void Workload::BeginOrdered(int rounds) {
  for (size_t key = 0; key < keys_.size(); ++key) {
    if (keys_[key].use != Use::kPrivate) continue;
    keys_[key].ordered_rounds = rounds;
    ++ordered_left_;
    AskOrdered(key);
  }
}

void Workload::AskOrdered(size_t key) {
  int node = 0;
  do {
    node = static_cast<int>(random_.Below(static_cast<uint64_t>(world_->size())));
  } while (!world_->IsUp(node));
  PutOperation put = Put(key, std::nullopt);
  keys_[key].last_ordered = put.bytes;
  Ask(node, 0, key, {0, std::move(put)}, true);
}

}  // namespace cartwheel::sim
