#include "tests/simulation/cache/cache_clients.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "tests/simulation/programs.h"

namespace cartwheel::sim {

void CacheClients::Act(int node) {
  constexpr uint64_t kKeysOfAType = 12;
  // A string, a counter or a hash. Keys with high numbers are cold.
  const char type = is_volatile_ ? 's' : "ssch"[random_.Below(4)];
  const Key key{0, type + std::to_string(random_.Below(1 + random_.Below(kKeysOfAType)))};
  ClientOp op{++counts_.operations, ReadOperation{key}};
  Asked asked{key.bytes, world_->now_us()};
  if (random_.Chance(1, 4)) {
    auto& writes = histories_[key.bytes].writes;
    asked.write = writes.size();
    held_.erase(key.bytes);
    writes.push_back({.began_us = asked.began_us});
    op.operation = MakeWrite(node, key, &asked, &writes.back());
  } else if (random_.Chance(1, 4)) {
    op.operation = MakeProgram(key, {type == 'h' ? "hkeys" : "get", key.bytes});
  }
  asked.must_hit = held_.contains(key.bytes);
  asked_[op.id] = asked;
  world_->Submit(node, std::move(op));
}

CacheClients::Operation CacheClients::MakeWrite(int node, const Key& key, Asked* asked,
                                                CacheHistory::Write* write) {
  if (random_.Chance(1, 8)) return DeleteOperation{key};
  if (random_.Chance(1, 10)) return MakeProgram(key, {"del", key.bytes});
  const std::string unique = "v" + std::to_string(counts_.operations);
  asked->lasts = true;
  asked->tells_value = key.bytes[0] != 's';
  if (key.bytes[0] == 'c') {
    return MakeProgram(key, {"incrby", key.bytes, std::to_string(random_.Next() >> 16)});
  }
  if (key.bytes[0] == 'h') {
    return MakeTransaction(key, {{"hset", key.bytes, unique, "1"}, {"hkeys", key.bytes}});
  }
  write->left = unique;
  const int64_t long_ms = is_volatile_ && random_.Chance(2, 3) ? 3'600'000 : 0;
  const int64_t ttl_ms = random_.Chance(1, 5) ? 300 : long_ms;
  asked->lasts = ttl_ms != 300;
  write->stays = is_volatile_ && ttl_ms == 0;
  return PutOperation{key, std::nullopt, Kind::kValue, unique,
                      ttl_ms == 0 ? 0 : world_->NowOf(node).wall_ms + ttl_ms};
}

// A string's value, or a hash's fields. Empty for a miss.
std::string CacheClients::ShownBy(int node, const Asked& asked, const Answer& answer) const {
  std::vector<std::string> parts;
  if (const auto* read = std::get_if<ReadAnswer>(&answer.result)) {
    const Sibling* const value = read->object.Newest({world_->NowOf(node).wall_ms, 0});
    if (!read->object.elements) return value != nullptr ? std::string(value->bytes) : "";
    read->object.elements->ForEach([&](ElementKind, const ElementKey& key, const Element& element) {
      if (!element.entries.empty()) parts.emplace_back(key.rest);
    });
  } else {
    parts = TextsOf(std::get<ProgramAnswer>(answer.result).outcome.reply);
    if (asked.write && asked.key[0] == 'h') parts.erase(parts.begin());  // HSET's reply
    std::erase(parts, "(nil)");
  }
  std::ranges::sort(parts);
  return fmt::format("{}", fmt::join(parts, " "));
}

void CacheClients::OnAnswer(int node, const Answer& answer) {
  const auto entry = asked_.extract(answer.id);
  if (!entry) return;
  const Asked& asked = entry.mapped();
  const auto& result = answer.result;
  if (!std::holds_alternative<ReadAnswer>(result) && !std::holds_alternative<PutAnswer>(result) &&
      !std::holds_alternative<DeleteAnswer>(result) &&
      !std::holds_alternative<ProgramAnswer>(result)) {
    ++(asked.write ? counts_.unknown_writes : counts_.failed_reads);
    return;
  }
  counts_.sloppy += answer.sloppy ? 1 : 0;
  CacheHistory& history = histories_[asked.key];
  if (!asked.write) {
    ++counts_.reads;
    std::string shown = ShownBy(node, asked, answer);
    if (asked.must_hit && held_.contains(asked.key)) {
      ++owed_hits_;
      lost_hits_ += shown.empty() ? 1 : 0;
    }
    if (!shown.empty()) history.hits.push_back({asked.began_us, node, std::move(shown)});
    return;
  }
  ++counts_.acknowledged_writes;
  CacheHistory::Write& write = history.writes[*asked.write];
  write.acknowledged_us = world_->now_us();
  write.binds_us = answer.sloppy ? sloppy_binds_us(node) : world_->now_us();
  write.is_only_a_hint = answer.sloppy && world_->node(node).cluster().ring().n() == 1;
  const bool is_last = *asked.write + 1 == history.writes.size();
  if (asked.lasts && is_last && asked.began_us > std::max(calm_us_, evicted_us_[asked.key])) {
    held_.insert(asked.key);
  }
  // Hints and repair bring a value that stays, in their own time.
  if (!write.stays) write.noted_us = notes_taken_us();
  if (asked.tells_value) write.left = ShownBy(node, asked, answer);
}

void CacheClients::NoteEviction(const std::string& key) {
  evicted_us_[key] = world_->now_us();
  held_.erase(key);
}

void CacheClients::NoteFault(int64_t until_us) {
  calm_us_ = until_us;
  held_.clear();
}

std::optional<std::string> CacheClients::Violation() const {
  for (const auto& [key, history] : histories_) {
    if (const auto violation = history.Violation()) return "key " + key + ": " + *violation;
  }
  // A cache that always misses would keep all other rules. Overlapping writes may cost a key.
  constexpr uint64_t kFewReads = 5;
  if (lost_hits_ <= owed_hits_ / 2 + kFewReads) return std::nullopt;
  return fmt::format("{} of {} reads missed without an eviction or a fault", lost_hits_,
                     owed_hits_);
}

}  // namespace cartwheel::sim
