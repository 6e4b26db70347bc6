#include "tests/simulation/pipelines/pipeline_client.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/programs.h"

namespace cartwheel::sim {

PipelineClient::PipelineClient(Shared* shared, const Setting& setting, uint64_t seed)
    : shared_(shared), setting_(setting), random_(seed) {}

std::string PipelineClient::DrawKey(uint64_t tag) {
  return fmt::format("{{{}}}{}.{}", tag, name_, random_.Below(1 + random_.Below(3)));
}

CallWords PipelineClient::DrawCall(std::vector<Access>* accesses) {
  using Texts = std::vector<std::string>;
  const uint64_t tag = tag_ + (!streams() && random_.Chance(1, 5) ? 1 : 0);
  const std::string key = DrawKey(tag);
  const std::string other = DrawKey(tag);
  const auto read = [accesses](const std::string& name) {
    accesses->push_back({name});
    return name;
  };
  const auto write = [&](bool replaces) {
    accesses->push_back({key, fmt::format("{},", ++last_write_), replaces});
    return accesses->back().written;
  };
  // The scripts use a key that they need not name.
  constexpr const char* kReading = "return redis.call('get', ARGV[1])";
  constexpr const char* kWriting =
      "return {redis.call('append', ARGV[1], ARGV[2]), redis.call('get', ARGV[3])}";
  // A braced list is evaluated from left to right, so the accesses have the order of the words.
  const uint64_t choice = random_.Below(16);
  if (streams()) {
    if (choice < 2) return {Texts{"set", key, write(true), "keepttl"}};
    if (choice < 6) return {Texts{"append", key, write(false)}};
    if (choice < 10) return {Texts{"append", key, write(false)}, Texts{"get", read(other)}};
    return {Texts{"eval", kWriting, "1", other, key, write(false), read(key)}};
  }
  if (choice < 5) return {Texts{"get", read(key)}};
  if (choice < 9) return {Texts{"append", key, write(false)}};
  if (choice < 11) return {Texts{"set", key, write(true)}};
  if (choice < 12) return {Texts{"mget", read(key), read(other)}};
  if (choice < 13) return {Texts{"append", key, write(false)}, Texts{"get", read(other)}};
  if (choice < 15) return {Texts{"eval", kWriting, "1", other, key, write(false), read(key)}};
  if (random_.Chance(1, 2)) return {Texts{"eval_ro", kReading, "1", other, read(key)}};
  return {Texts{"get", read(key)}, Texts{"get", read(other)}};
}

bool PipelineClient::HasMore() const {
  return streams() ? shared_->world->now_us() < setting_.streams_until_us : pipelines_left_ > 0;
}

bool PipelineClient::MayBegin() const {
  if (!HasMore()) return false;
  if (!streams()) return open_.empty();
  const World& world = *shared_->world;
  return world.now_us() >= next_us_ && world.TakesInput(setting_.node) &&
         world.node(setting_.node).cluster().ready();
}

void PipelineClient::Begin() {
  World* const world = shared_->world;
  OpenPipeline& pipeline = open_.emplace_back();
  pipeline.accesses.resize(streams() ? 1 + random_.Below(2) : 2 + random_.Below(10));
  std::vector<CallWords> calls;
  calls.reserve(pipeline.accesses.size());
  for (std::vector<Access>& accesses : pipeline.accesses) {
    calls.push_back(DrawCall(&accesses));
    if (!world->is_traced()) continue;
    for (const auto& words : calls.back()) {
      world->Trace(fmt::format("client {} asks {} in call {}: {}", name_, setting_.node + 1,
                               calls.size(), fmt::join(words, " ")));
    }
  }
  shared_->counts.operations += calls.size();
  pipeline.sent = std::make_unique<SentPipeline>(world, setting_.node, setting_.db,
                                                 std::move(calls), shared_->next_id);
  shared_->next_id += SentPipeline::kMostIds;
  if (!streams()) {
    --pipelines_left_;
    return;
  }
  const uint64_t most_pause_us = random_.Chance(1, 2) ? 1'000 : 30'000;
  next_us_ = world->now_us() + static_cast<int64_t>(random_.Below(most_pause_us));
  world->Call(next_us_, [] {});
}

void PipelineClient::Advance() {
  if (is_over_) return;
  if (MayBegin()) Begin();
  if (!open_.empty()) open_.back().sent->Advance();
  for (; !open_.empty() && open_.front().sent->IsDone(); open_.pop_front()) Finish(open_.front());
  is_over_ = is_over_ || (open_.empty() && !HasMore());
}

bool PipelineClient::OnAnswer(const Answer& answer) {
  return std::ranges::any_of(
      open_, [&](const OpenPipeline& pipeline) { return pipeline.sent->OnAnswer(answer); });
}

void PipelineClient::Finish(const OpenPipeline& pipeline) {
  if (pipeline.sent->was_sloppy()) {
    ++shared_->counts.sloppy;
    setting_.promise = ReadPromise::kNothing;
  }
  const SentPipeline::Results results = pipeline.sent->Finish();
  for (size_t i = 0; i < results.size(); ++i) Judge(pipeline.accesses[i], results[i]);
}

void PipelineClient::Judge(const std::vector<Access>& accesses,
                           const std::optional<std::string>& reply) {
  const std::vector<std::string> texts = TextsOf(reply.value_or("-no reply\r\n"));
  if (shared_->world->is_traced())
    shared_->world->Trace(fmt::format("client {} gets {}", name_, fmt::join(texts, " ")));
  if (reply ? reply->starts_with('-') || texts.size() != accesses.size() : !setting_.may_fail)
    return Fail(fmt::format("a call on {} gets {}", accesses[0].key, fmt::join(texts, " ")));
  Checker::Counts& counts = shared_->counts;
  for (size_t i = 0; i < accesses.size(); ++i) {
    const Access& access = accesses[i];
    KeyHistory& history = histories_[access.key];
    if (!access.written.empty()) {
      ++(reply ? counts.acknowledged_writes : counts.unknown_writes);
      history.NoteWrite(access.written, access.replaces, reply.has_value());
      continue;
    }
    ++(reply ? counts.reads : counts.failed_reads);
    if (!reply) continue;
    if (const auto wrong = history.Judge(texts[i] == "(nil)" ? "" : texts[i], setting_.promise))
      Fail(fmt::format("a read of {} shows {} but {}", access.key, texts[i], *wrong));
  }
}

void PipelineClient::Fail(const std::string& what) {
  shared_->world->Trace("FAILED: " + what);
  if (!shared_->failure)
    shared_->failure = fmt::format("client {} of database {}: {}", name_, setting_.db, what);
}

}  // namespace cartwheel::sim
