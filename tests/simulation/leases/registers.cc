#include "tests/simulation/leases/registers.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/decimal.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {

void Registers::Read(int node, size_t key) {
  if (!world_->IsUp(node) || world_->now_us() < quiet_until_us_[node]) return;
  const Node& at = world_->node(node);
  if (!at.cluster().ready()) return;
  const uint8_t r = !rules_.only_sets && random_.Chance(1, 20) ? at.cluster().ring().n() : 0;
  const uint64_t id = ++last_id_;
  open_[id] = {.node = node,
               .key = key,
               .value = floors_[key],
               .flushed_before = flushed_before_,
               .epoch = r == 0 ? at.cluster().state().epoch : 0};
  const uint64_t leased = at.status().counters().leased_reads;
  submitted_ = id;
  leased_before_ = leased;
  world_->Submit(node, {id, ReadOperation{KeyOf(key), r}});
  submitted_ = 0;
  if (r != 0 && world_->IsUp(node) && world_->node(node).status().counters().leased_reads != leased)
    Fail({.node = node, .key = key}, "a lease has served a read that asked for all replicas");
}

void Registers::Write(int node, size_t key) {
  if (is_writing_[key] || !world_->IsUp(node) || !world_->node(node).cluster().ready()) return;
  is_writing_[key] = true;
  const uint64_t dice = rules_.only_sets ? 0 : random_.Below(20);
  const uint8_t w = dice == 19 && !rules_.is_cache ? 1 : 0;
  const uint64_t id = ++last_id_;
  open_[id] = {What::kWrite, node, key, ++last_value_, world_->now_us(), w == 0};
  const std::string value = std::to_string(last_value_);
  ClientOp op{id, PutOperation{KeyOf(key), std::nullopt, Kind::kValue, Bytes(value), 0, w}};
  if (dice > 13 && w == 0)
    op.operation = MakeProgram(KeyOf(key), {"getset", KeyOf(key).bytes, value});
  world_->Submit(node, std::move(op));
}

void Registers::Flush(int node) {
  if (!world_->IsUp(node)) return;
  const auto is_flush = [](const auto& entry) { return entry.second.what == What::kFlush; };
  // The state shows only the latest flush, so only a flush without a rival is checked.
  const bool has_rival = std::ranges::any_of(open_, is_flush);
  ++flushes_;
  open_[++last_id_] = {.what = What::kFlush, .node = node, .value = has_rival ? 0 : flushes_};
  world_->Submit(node, {last_id_, FlushOperation{}});
}

bool Registers::OnAnswer(const Answer& answer) {
  const auto found = open_.extract(answer.id);
  if (found.empty()) return false;
  ++counts_.operations;
  Asked& asked = found.mapped();
  if (asked.what == What::kWrite) OnWritten(asked, answer);
  if (asked.what == What::kFlush && asked.value == flushes_ &&
      std::holds_alternative<Done>(answer.result))
    OnFlushed(asked.node);
  if (asked.what != What::kRead) return true;
  asked.is_leased = answer.id == submitted_ &&
                    world_->node(asked.node).status().counters().leased_reads != leased_before_;
  const auto* const read = std::get_if<ReadAnswer>(&answer.result);
  ++(read != nullptr ? counts_.reads : counts_.failed_reads);
  if (read != nullptr) OnRead(answer.id, asked, *read, answer.sloppy);
  return true;
}

void Registers::OnWritten(const Asked& asked, const Answer& answer) {
  // A cache orders two minters' writes by clocks that count milliseconds.
  world_->Call(world_->now_us() + (rules_.is_cache ? 2000 : 0),
               [this, key = asked.key] { is_writing_[key] = false; });
  const bool is_done = std::holds_alternative<PutAnswer>(answer.result) ||
                       std::holds_alternative<ProgramAnswer>(answer.result);
  ++(is_done ? counts_.acknowledged_writes : counts_.unknown_writes);
  const int64_t took_us = world_->now_us() - asked.began_us;
  if (demand_ && asked.node != demand_->victim && (!is_done || took_us > demand_->longest_us))
    Fail(asked, fmt::format("a SET {} after {} us", is_done ? "succeeds" : "fails", took_us));
  counts_.sloppy += answer.sloppy ? 1 : 0;
  if (!is_done || answer.sloppy || !asked.binds) {
    unknown_.insert(asked.value);
    return;
  }
  floors_[asked.key] = asked.value;
  world_->Call(world_->now_us(), [this, key = asked.key] {
    for (int node = 0; node < world_->size(); ++node) Read(node, key);
  });
}

// Two members that both have not heard of the flush would also miss it as a quorum.
void Registers::OnFlushed(int node) {
  const uint64_t time = world_->node(node).cluster().state().FlushedBefore(0);
  int unaware = 0;
  for (int other = 0; other < world_->size(); ++other) {
    if (world_->IsUp(other) && world_->node(other).cluster().ready())
      unaware += world_->node(other).cluster().state().FlushedBefore(0) < time ? 1 : 0;
  }
  if (unaware > 1) return;
  flushed_before_ = std::max(flushed_before_, time);
  world_->Call(world_->now_us(), [this] {
    for (int at = 0; at < world_->size(); ++at) Read(at, random_.Below(kKeys));
  });
}

uint64_t Registers::LatestFlush() const {
  uint64_t latest = 0;
  for (int node = 0; node < world_->size(); ++node) {
    if (world_->IsUp(node) && world_->node(node).cluster().ready())
      latest = std::max(latest, world_->node(node).cluster().state().FlushedBefore(0));
  }
  return latest;
}

void Registers::OnRead(uint64_t id, const Asked& asked, const ReadAnswer& read, bool is_sloppy) {
  const uint64_t flush_known = world_->node(asked.node).cluster().state().FlushedBefore(0);
  int64_t value = 0;
  uint64_t time = 0;
  bool has_unknown = false;
  for (const Sibling& sibling : read.object.siblings) {
    if (!sibling.LiveAt({0, flush_known})) continue;
    const int64_t own = ParseInteger(sibling.bytes.view()).value_or(0);
    value = std::max(value, own);
    time = std::max(time, sibling.time);
    has_unknown = has_unknown || unknown_.contains(own);
    if (asked.is_leased && sibling.time < asked.flushed_before)
      Fail(asked, fmt::format("a read under a lease shows {}, which is flushed", own));
  }
  const bool may_miss = value == 0 && (rules_.is_cache || flushes_ != 0);
  if (is_sloppy || has_unknown || may_miss) return;
  if (value < asked.value) {
    // A peer has flushed the newer version. It sends the flush ahead of its answer, but this
    // network also loses and reorders the messages of one connection.
    if (value != 0 && !asked.is_leased && time < LatestFlush()) return;
    Fail(asked, fmt::format("a read{} shows {} after the acknowledged write of {}",
                            asked.is_leased ? " under a lease" : "", value, asked.value));
  }
  if (rules_.keeps_order && asked.epoch != 0) CheckOrder(id, asked, value);
}

// The reads of one node count as those of one connection.
void Registers::CheckOrder(uint64_t id, const Asked& asked, int64_t value) {
  constexpr size_t kMostKept = 64;
  std::map<uint64_t, Shown>& shown = shown_[{asked.node, asked.key}];
  for (const auto& [other_id, other] : shown) {
    const bool goes_back = other_id < id ? asked.is_leased && value < other.value
                                         : other.is_leased && other.value < value;
    if (goes_back && other.epoch == asked.epoch)
      Fail(asked, fmt::format("reads show {} and {} in the wrong order", value, other.value));
  }
  shown[id] = {value, asked.is_leased, asked.epoch};
  if (shown.size() > kMostKept) shown.erase(shown.begin());
}

void Registers::OnNodeDown(int node) {
  std::erase_if(shown_, [node](const auto& entry) { return entry.first.first == node; });
  std::erase_if(open_, [&](const auto& entry) {
    const Asked& asked = entry.second;
    if (asked.node == node && asked.what == What::kWrite) {
      is_writing_[asked.key] = false;
      unknown_.insert(asked.value);
    }
    return asked.node == node;
  });
}

void Registers::Fail(const Asked& asked, const std::string& what) {
  if (failure_) return;
  failure_ = fmt::format("{}: {} at node {}", what, KeyOf(asked.key).bytes, asked.node + 1);
  world_->Trace("FAILED: " + *failure_);
}

}  // namespace cartwheel::sim
