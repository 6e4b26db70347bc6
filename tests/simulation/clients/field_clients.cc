#include "tests/simulation/clients/field_clients.h"

#include <algorithm>
#include <utility>

#include "base/decimal.h"
#include "storage/collection/collection.h"
#include "storage/collection/liveness.h"
#include "tests/simulation/programs.h"

namespace cartwheel::sim {
namespace {

constexpr int kUsesOfAField = 6;

// From the reply of HPEXPIRETIME.
int64_t UntilOfReply(const std::string& reply) {
  if (reply == "-1") return FieldHistory::kNever;
  return std::max(ParseInteger(reply).value_or(0), FieldHistory::kRemoved);
}

}  // namespace

FieldClients::FieldClients(World* world, uint64_t seed) : world_(world), random_(seed) {
  for (const size_t width : {2, 4, 12, 12}) {
    const Key key{static_cast<uint32_t>(random_.Below(2)), "h" + std::to_string(hashes_.size())};
    hashes_.push_back({key, width < 12, std::vector<std::string>(width)});
  }
}

void FieldClients::Fail(const Hash& hash, const std::string& what) {
  if (failure_) return;
  failure_ = hash.key.bytes + ": " + what;
  world_->Trace("FAILED: " + *failure_);
}

void FieldClients::NoteClock(int node) {
  if (!world_->IsUp(node)) return;
  const int64_t wall_ms = world_->NowOf(node).wall_ms;
  latest_ms_ = std::max(latest_ms_, wall_ms);
  for (auto& [id, asked] : asked_) asked.earliest_ms = std::min(asked.earliest_ms, wall_ms);
}

void FieldClients::Ask(Asked asked, decltype(ClientOp::operation) operation) {
  const int node = asked.node;
  asked.began_us = world_->now_us();
  asked_.emplace(++last_id_, std::move(asked));
  ++counts_.operations;
  NoteClock(node);  // a home runs the program at once
  CHECK(world_->Submit(node, {last_id_, std::move(operation)}));
}

std::vector<std::string> FieldClients::DrawWrite(const Hash& hash, const std::string& name,
                                                 int node, FieldHistory::Write* write) {
  const std::string& key = hash.key.bytes;
  const auto within = [&](uint64_t ms) {
    write->until_ms = world_->NowOf(node).wall_ms + static_cast<int64_t>(random_.Below(ms));
    return std::to_string(write->until_ms);
  };
  const auto value = [&] { return write->value = std::to_string(last_id_); };
  const bool is_new = hash.fields.at(name).uses == 1;
  const uint64_t dice = is_new ? 0 : random_.Below(hash.is_brief ? 90 : 100);
  const uint64_t soon_ms = hash.is_brief ? 600 : 6000;
  if (dice < 20) return {"hsetex", key, "pxat", within(soon_ms), "fields", "1", name, value()};
  if (dice < 45) {
    return {"hpexpireat", key, within(hash.is_brief ? 3000 : 200'000), "gt", "fields", "1", name};
  }
  if (dice < 65) return {"hpexpireat", key, within(soon_ms), "fields", "1", name};
  if (dice < 85) {
    write->inherits = true;
    return {"hsetex", key, "fxx", "keepttl", "fields", "1", name, value()};
  }
  if (dice < 90) return {"hdel", key, name};
  write->until_ms = FieldHistory::kNever;
  if (dice < 95) return {"hpersist", key, "fields", "1", name};
  return {"hsetex", key, "fields", "1", name, value()};
}

void FieldClients::Act(int node) {
  const size_t number = random_.Below(hashes_.size());
  Hash& hash = hashes_[number];
  if (random_.Chance(1, 4)) return Ask({number, {}, node}, ReadOperation{hash.key});
  std::string& name = hash.in_use[random_.Below(hash.in_use.size())];
  if (name.empty() || hash.fields[name].uses == kUsesOfAField) {
    name = "f" + std::to_string(hash.fields.size());
  }
  Field& field = hash.fields[name];
  if (std::exchange(field.is_asked, true)) return;
  ++field.uses;
  FieldHistory::Write& write = field.history.writes().emplace_back();
  write.began_us = world_->now_us();
  const std::vector<std::string> words = DrawWrite(hash, name, node, &write);
  std::string line = "client " + std::to_string(last_id_ + 1) + " asks " + std::to_string(node + 1);
  for (const std::string& word : words) line += " " + word;
  world_->Trace(line);
  const std::vector<std::string> deadline = {"hpexpiretime", hash.key.bytes, "fields", "1", name};
  Ask({number, name, node},
      MakeTransaction(hash.key, {deadline, {"hget", hash.key.bytes, name}, words, deadline}));
}

void FieldClients::OnNodeDown(int node) {
  std::erase_if(asked_, [&](const auto& entry) {
    const Asked& asked = entry.second;
    if (asked.node != node) return false;
    if (!asked.field.empty()) hashes_[asked.hash].fields[asked.field].is_asked = false;
    return true;
  });
}

void FieldClients::OnAnswer(int node, const Answer& answer) {
  NoteClock(node);
  // A home may have run the program after a read from its disk, in a step that nobody observes.
  for (int other = 0; other < world_->size(); ++other) {
    if (world_->IsUp(other)) latest_ms_ = std::max(latest_ms_, world_->NowOf(other).wall_ms);
  }
  const auto found = asked_.extract(answer.id);
  if (found.empty()) return;
  const Asked& asked = found.mapped();
  Hash& hash = hashes_[asked.hash];
  counts_.sloppy += answer.sloppy ? 1 : 0;
  if (asked.field.empty()) {
    const auto* const read = std::get_if<ReadAnswer>(&answer.result);
    ++(read != nullptr ? counts_.reads : counts_.failed_reads);
    if (read == nullptr) return;
    const int64_t wall_ms = world_->NowOf(node).wall_ms;
    return CheckAll(
        hash, read->object,
        {.began_us = asked.began_us, .is_sure = !answer.sloppy, .earliest_ms = wall_ms});
  }
  hash.fields[asked.field].is_asked = false;
  const auto* const program = std::get_if<ProgramAnswer>(&answer.result);
  ++(program != nullptr ? counts_.acknowledged_writes : counts_.unknown_writes);
  if (program != nullptr) TakeReplies(asked, !answer.sloppy, TextsOf(program->outcome.reply));
}

// The deadline and the value before the write, its reply, and the deadline after it.
void FieldClients::TakeReplies(const Asked& asked, bool is_sure,
                               const std::vector<std::string>& replies) {
  Hash& hash = hashes_[asked.hash];
  if (replies.size() != 4) return Fail(hash, "a client got " + replies.front());
  world_->Trace(asked.field + (is_sure ? " surely" : " sloppily") + " went from " + replies[0] +
                " to " + replies[3] + " with the reply " + replies[2]);
  FieldHistory& history = hash.fields[asked.field].history;
  FieldHistory::Write write = std::move(history.writes().back());
  history.writes().pop_back();
  const FieldHistory::Look look{UntilOfReply(replies[0]), replies[1], asked.began_us, is_sure,
                                asked.earliest_ms,        latest_ms_};
  if (const auto wrong = history.Judge(look)) return Fail(hash, asked.field + " " + *wrong);
  const bool has_written = replies[2] == "1" || replies[2] == "2";
  if (write.inherits || !has_written) write.until_ms = look.until_ms;
  const int64_t until_ms = UntilOfReply(replies[3]);
  const bool may_be_over = until_ms == FieldHistory::kRemoved && write.until_ms <= latest_ms_;
  if (until_ms != write.until_ms && !may_be_over) {
    return Fail(hash, asked.field + " has the deadline " + replies[3] + " after a write");
  }
  if (!has_written) return;
  write.until_ms = until_ms;
  write.answered_us = world_->now_us();
  write.is_sure = is_sure;
  history.writes().push_back(std::move(write));
}

void FieldClients::CheckAll(const Hash& hash, const Object& object, FieldHistory::Look look) {
  const View view{look.earliest_ms, 0};
  Object copy = object;
  Collection fields(ElementKind::kHash, view, &copy);
  look.latest_ms = latest_ms_;
  size_t shown = 0;
  for (const auto& [name, field] : hash.fields) {
    const auto deadline_ms = fields.GetDeadline(name);
    look.until_ms = deadline_ms == 0 ? FieldHistory::kNever : deadline_ms.value_or(0);
    look.value = fields.Get(name).value_or("");
    shown += deadline_ms ? 1 : 0;
    if (const auto wrong = field.history.Judge(look)) return Fail(hash, name + " " + *wrong);
  }
  size_t listed = 0;
  for (auto at = fields.First(); !at.AtEnd(); at.Next()) ++listed;
  if (listed != shown || fields.Count() != shown || IsAlive(object, view) != (shown > 0)) {
    Fail(hash, "the length, the listing or the type disagrees with the fields");
  }
}

void FieldClients::Final(size_t hash, const Object& object) {
  NoteClock(0);
  CheckAll(hashes_[hash], object,
           {.began_us = FieldHistory::kNever, .earliest_ms = world_->NowOf(0).wall_ms});
}

}  // namespace cartwheel::sim
