#include "tests/simulation/strict/transaction_clients.h"

#include <array>
#include <cstdlib>
#include <utility>

#include "tests/simulation/programs.h"

namespace cartwheel::sim::strict {
namespace {

using Verb = Transaction::Verb;

// The commands for each verb. `k` stands for the key, and `v` for the name.
struct TypeForms {
  std::array<std::string_view, 5> commands;
  bool is_sorted = false;
};
constexpr std::array<TypeForms, 6> kTypeForms{{
    {{"append k v", "", "del k", "get k", "strlen k"}},
    {{"rpush k v", "lrem k 0 v", "del k", "lrange k 0 -1", "llen k"}},
    {{"hset k v 1", "hdel k v", "unlink k", "hkeys k", "hlen k"}, true},
    {{"sadd k v", "srem k v", "del k", "smembers k", "scard k"}, true},
    {{"zadd k 1 v", "zrem k v", "zremrangebyrank k 0 -1", "zrange k 0 -1", "zcard k"}, true},
    {{"xadd k * f v", "", "xtrim k maxlen 0", "xrange k - +", "xlen k"}},
}};
constexpr size_t kTransactionKeys = 3 * kTypeForms.size() + 1;

// ARGV has a number of idle steps, and then each command behind its length.
constexpr const char* kCommandsScript =
    "local replies, at = {}, 2 "
    "while at <= #ARGV do "
    "  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + ARGV[at])) "
    "  if at == 2 then for i = 1, ARGV[1] do end end "
    "  at = at + ARGV[at] + 1 "
    "end "
    "return replies";

const TypeForms& FormsOf(size_t key) { return kTypeForms[key % kTypeForms.size()]; }
std::string_view FormOf(Verb verb, size_t key) {
  return FormsOf(key).commands[static_cast<size_t>(verb)];
}

Command CommandOf(const Transaction::Step& step, uint64_t id) {
  Command words(1);
  for (const char letter : FormOf(step.verb, step.key)) {
    letter == ' ' ? words.resize(words.size() + 1) : words.back().push_back(letter);
  }
  words[1] = "key" + std::to_string(step.key);
  std::ranges::replace(words, std::string("v"), ValueOf(step.verb == Verb::kAdd ? id : step.name));
  return words;
}

ProgramOperation ScriptOf(const std::vector<Command>& commands, bool is_long) {
  Command words{"eval", kCommandsScript, "1", commands[0][1], is_long ? "40000" : "0"};
  for (const Command& command : commands) {
    words.push_back(std::to_string(command.size()));
    words.insert(words.end(), command.begin(), command.end());
  }
  return MakeProgram({kMainDb, commands[0][1]}, {words.begin(), words.end()});
}

void NoteSeen(const Reply& reply, Transaction::Step* step) {
  step->is_sorted = FormsOf(step->key).is_sorted;
  if (step->verb == Verb::kShow) step->seen = NamesIn(reply);
  const size_t unit = step->key % kTypeForms.size() == 0 ? ValueOf(0).size() : 1;
  if (step->verb == Verb::kCount) step->seen = {static_cast<uint64_t>(reply.integer) / unit};
}

}  // namespace

Transaction::Step TransactionClients::AnyLook() {
  // The key 0 tells most, but it is long.
  if (random_.Chance(1, 2)) return {random_.Chance(1, 6) ? Verb::kShow : Verb::kCount, 0};
  return {random_.Chance(3, 4) ? Verb::kShow : Verb::kCount, random_.Below(kTransactionKeys)};
}

// The last keys seldom change, so a wrong copy of them stays wrong.
Transaction::Step TransactionClients::AnyChange() {
  const size_t key = 1 + random_.Below(1 + random_.Below(kTransactionKeys - 1));
  Names& added = added_[key];
  if (random_.Chance(1, 16)) {
    added.clear();
    return {Verb::kClear, key};
  }
  const bool is_added = !added.empty() && added.back() == requests_->next_id();
  if (is_added) return {Verb::kShow, key};
  if (!added.empty() && !FormOf(Verb::kRemove, key).empty() && random_.Chance(1, 4))
    return {Verb::kRemove, key, added[random_.Below(added.size())]};
  added.push_back(requests_->next_id());
  return {Verb::kAdd, key};
}

void TransactionClients::AddWrite() {
  Steps steps{{Verb::kAdd, 0}};
  for (uint64_t left = random_.Below(4); left > 0; --left) steps.push_back(AnyChange());
  if (steps.size() > 1) steps.push_back(AnyLook());
  Add(std::move(steps), true);
}

void TransactionClients::AddRead(bool as_program) {
  Steps steps{AnyLook()};
  while (random_.Chance(1, 3)) steps.push_back(AnyLook());
  // Under Dynamo's rules a read may be sent again, so only its connection keeps it in order.
  if (as_program) unordered_.insert(history_.size());
  Add(std::move(steps), !as_program);
}

void TransactionClients::AddLastReads() {
  Steps steps;
  steps.reserve(kTransactionKeys);
  for (size_t key = 0; key < kTransactionKeys; ++key) steps.push_back({Verb::kShow, key});
  last_read_ = history_.size();
  Add(std::move(steps), false);
  AddTally(false);
}

void TransactionClients::Add(Steps steps, bool may_be_plain) {
  std::vector<Command> commands;
  commands.reserve(steps.size());
  for (const Transaction::Step& step : steps)
    commands.push_back(CommandOf(step, requests_->next_id()));
  const Key key{kMainDb, commands[0][1]};
  const bool is_plain = may_be_plain && steps.size() == 1;
  const bool is_script = !is_plain && random_.Chance(1, 3);
  Operation operation = is_plain    ? ProgramOf(kMainDb, commands[0])
                        : is_script ? ScriptOf(commands, random_.Chance(1, 6))
                                    : MakeTransaction(key, commands);
  if (is_plain && commands[0][0] == "get" && random_.Chance(1, 2)) operation = ReadOperation{key};
  const size_t index = history_.size();
  history_.push_back({{}, std::move(steps)});
  requests_->Add(std::move(operation), [=, this](const Span& span, const std::vector<Reply>& all) {
    history_[index].span = span;
    if (unordered_.contains(index)) history_[index].span.lane = 0;
    if (!span.is_done()) return;
    Steps& asked = history_[index].steps;
    const std::vector<Reply>& replies = is_script ? all[0].elements : all;
    if (replies.size() != asked.size())
      return requests_->Fail(span.Text() + " got another's reply");
    for (size_t i = 0; i < asked.size(); ++i) NoteSeen(replies[i], &asked[i]);
    if (asked[0].verb != Verb::kAdd) return;
    // APPEND also tells the length.
    asked.push_back({Verb::kCount, 0});
    NoteSeen(replies[0], &asked.back());
  });
}

void TransactionClients::AddTally(bool adds) {
  requests_->Add(ProgramOf(kMainDb, {adds ? "incr" : "get", "counter"}),
                 [=, this](const Span& span, const std::vector<Reply>& replies) {
                   tallies_.push_back({span, adds});
                   if (!span.is_done()) return;
                   tallies_.back().seen = adds
                                              ? static_cast<uint64_t>(replies[0].integer)
                                              : std::strtoull(replies[0].text.c_str(), nullptr, 10);
                 });
}

Finding TransactionClients::Check() const {
  if (auto wrong = CheckTransactions(history_, history_[last_read_].steps[0].seen)) return wrong;
  return CheckCounter(tallies_);
}

}  // namespace cartwheel::sim::strict
