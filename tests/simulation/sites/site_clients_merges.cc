// SiteClients, at the removals in collections (docs/internals/removals.md). A fault may meet one of
// their limits, so only runs without refusals are judged.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "tests/simulation/programs.h"
#include "tests/simulation/sites/site_clients.h"

namespace cartwheel::sim {
namespace {

constexpr int kBitsInTally = 40;

std::string TallyKey(size_t number) { return fmt::format("tally:{}", number); }
std::string RenewedKey(size_t number) { return fmt::format("renewed:{}", number); }
bool TallyIsHash(size_t number) { return number % 2 == 0; }
const char* TallyRead(size_t number) { return TallyIsHash(number) ? "hget" : "zscore"; }
int64_t TallyBits(const std::string& text) { return text == "(nil)" ? 0 : std::stoll(text); }

}  // namespace

void SiteClients::Exec(int node, const std::vector<std::vector<std::string>>& commands, Then then) {
  world_->Trace(fmt::format("client {} asks {}: {}", last_id_ + 1, node + 1, commands));
  Submit(node, {0, MakeTransaction({0, commands[0][1]}, commands)}, 0, std::move(then));
}

void SiteClients::UseTally(int node) {
  if (tallies_.empty() || tallies_.back().bits == kBitsInTally) tallies_.emplace_back();
  const size_t number = tallies_.size() - 1;
  const std::string key = TallyKey(number);
  if (random_.Chance(2, 3)) {
    const std::string bit = std::to_string(int64_t{1} << tallies_.back().bits++);
    const auto then = [](const Reply&) {};
    return TallyIsHash(number) ? Ask(node, 0, {"hincrby", key, "n", bit}, then)
                               : Ask(node, 0, {"zincrby", key, bit, "n"}, then);
  }
  std::vector<std::string> removal{TallyIsHash(number) ? "hdel" : "zrem", key, "n"};
  if (random_.Chance(1, 2)) removal = {"del", key};
  const int64_t before = tallies_.back().collected_in[world_->SiteOf(node)];
  Exec(node, {{TallyRead(number), key, "n"}, removal}, [=, this](const Reply& reply) {
    if (!promises_.never_refuses) return;
    const int64_t bits = TallyBits(reply.texts[0]);
    if ((bits & before) != 0) Fail(key + " shows increments that its site has removed");
    tallies_[number].collected_in[world_->SiteOf(node)] |= bits;
  });
}

// Each set is created, and gets an EXPIRE, a new value, and another EXPIRE.
void SiteClients::UseRenewed(int node) {
  constexpr int kSteps = 4;
  constexpr size_t kInUse = 4;
  if (renewed_.size() < kInUse) renewed_.resize(kInUse);
  size_t number = renewed_.size() - 1 - random_.Below(kInUse);
  if (renewed_[number].steps == kSteps) {
    number = renewed_.size();
    renewed_.emplace_back();
  }
  const std::string key = RenewedKey(number);
  const int step = renewed_[number].steps++;
  if (step == 0) return Ask(node, 0, {"sadd", key, "old"}, [](const Reply&) {});
  if (step == 2) {
    return Exec(node, {{"del", key}, {"sadd", key, "new"}}, [=, this](const Reply& reply) {
      renewed_[number].is_new = promises_.never_refuses && reply.texts[0] == "1";
    });
  }
  Exec(node, {{"sismember", key, "new"}, {"expire", key, "1000000"}},
       [=, this](const Reply& reply) {
         if (promises_.never_refuses && reply.texts[0] == "1") renewed_[number].expires = true;
       });
}

void SiteClients::ReadMerged(int node, const std::function<void()>& await_answers) {
  if (!promises_.never_refuses) return;
  for (size_t number = 0; number < tallies_.size(); ++number) {
    const std::string key = TallyKey(number);
    int64_t left = (int64_t{1} << tallies_[number].bits) - 1;
    for (const auto& [site, bits] : tallies_[number].collected_in) left &= ~bits;
    Ask(node, 0, {TallyRead(number), key, "n"}, [=, this](const Reply& reply) {
      if (TallyBits(reply.texts[0]) != left)
        Fail(fmt::format("{} is {}, and not {}", key, reply.texts[0], left));
    });
  }
  await_answers();
  for (size_t number = 0; number < renewed_.size(); ++number) {
    if (!renewed_[number].is_new) continue;
    const std::string key = RenewedKey(number);
    Ask(node, 0, {"ttl", key}, [=, this](const Reply& reply) {
      if (renewed_[number].expires ? reply.texts[0][0] == '-' : reply.texts[0] != "-1")
        Fail(fmt::format("{} has the wrong value's TTL: {}", key, reply.texts[0]));
    });
    if (open_.size() >= kMostOpenReads) await_answers();
  }
  await_answers();
}

}  // namespace cartwheel::sim
