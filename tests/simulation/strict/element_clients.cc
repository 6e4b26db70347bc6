#include "tests/simulation/strict/element_clients.h"

#include <algorithm>

#include "tests/times.h"

namespace cartwheel::sim::strict {
namespace {

constexpr uint64_t kMemberSets = 6;

std::string MemberSet(uint64_t number) {
  return "{db" + std::to_string(number % 2 == 0 ? kMainDb : kFlushedDb) + "}" +
         std::to_string(number);
}

}  // namespace

void ElementClients::AddElement(uint32_t db, const Command& command) {
  requests_->Add(ProgramOf(db, command),
                 [this](const Span& span, const std::vector<Reply>&) { pushes_.push_back(span); });
}

void ElementClients::AddPush() {
  const std::string value = ValueOf(requests_->next_id());
  if (random_.Chance(1, 4)) return AddElement(kMainDb, {"zadd", "ranked", "1", value});
  AddElement(kMainDb, {"rpush", random_.Chance(1, 4) ? "incoming" : "queue", value});
}

void ElementClients::AddMember(uint32_t db) {
  AddElement(db, {"sadd", MemberSet(random_.Below(kMemberSets)), ValueOf(requests_->next_id())});
}

void ElementClients::AddPop() {
  const int64_t timeout_us =
      random_.Chance(1, 5) ? 0 : static_cast<int64_t>(10 + random_.Below(1500)) * kMs;
  const std::vector<Command> forms{{"blpop", "queue"},
                                   {"blpop", "queue"},
                                   {"brpop", "incoming", "queue"},
                                   {"bzpopmin", "ranked"},
                                   {"blmove", "incoming", "queue", "left", "right"}};
  Command command = forms[random_.Below(forms.size())];
  command.push_back(std::to_string(static_cast<double>(timeout_us) / 1e6));
  const bool moves = command[0] == "blmove";
  const uint64_t id = requests_->next_id();
  waits_[id] = command[1];
  requests_->Add(ProgramOf(kMainDb, command, true),
                 [=, this](const Span& span, const std::vector<Reply>& replies) {
                   const bool was_ended = waits_.erase(id) == 0;
                   if (!span.is_done() && !moves && (was_ended || span.ended_us != INT64_MAX))
                     abandoned_.push_back(span);
                   if (!span.is_done()) return;
                   const Names names = NamesIn(replies[0]);
                   if (!names.empty() && !moves) pops_.emplace_back(names[0], span);
                   const bool is_early = timeout_us == 0 || span.ended_us - span.began_us <
                                                                timeout_us * 99 / 100 - kMs;
                   if (names.empty() && is_early && !was_ended)
                     requests_->Fail(span.Text() + " did not wait");
                 });
  if (!random_.Chance(1, 4)) return;
  const auto how = static_cast<WaitEnd>(1 + random_.Below(3));
  const auto after_us =
      static_cast<int64_t>(random_.Below(random_.Chance(1, 2) ? 3 * kMs : kSecond));
  world_->Call(world_->now_us() + after_us, [=, this] {
    waits_.erase(id);
    requests_->EndWait(id, how);
  });
}

void ElementClients::AddLookAtWaits() {
  for (const auto& wait : waits_) {
    requests_->Add(ProgramOf(kMainDb, {"exists", wait.second}),
                   [this, id = wait.first](const Span& span, const std::vector<Reply>& replies) {
                     if (!span.is_done() || replies[0].integer == 0) return;
                     world_->Call(world_->now_us() + kSecond, [this, id] {
                       if (waits_.contains(id))
                         requests_->Fail("nobody wakes operation " + std::to_string(id));
                     });
                   });
  }
}

void ElementClients::EndWaits() {
  for (const auto& [id, key] : std::exchange(waits_, {})) requests_->EndWait(id, WaitEnd::kTimeout);
}

void ElementClients::AddLastReads() {
  left_.clear();
  const auto read = [this](uint32_t db, const Command& command) {
    requests_->Add(ProgramOf(db, command),
                   [this](const Span& span, const std::vector<Reply>& replies) {
                     if (!span.is_done())
                       return requests_->Fail("the last read fails: " + span.Text());
                     std::ranges::copy(NamesIn(replies[0]), std::back_inserter(left_));
                   });
  };
  read(kMainDb, {"lrange", "queue", "0", "-1"});
  read(kMainDb, {"lrange", "incoming", "0", "-1"});
  read(kMainDb, {"zrange", "ranked", "0", "-1"});
  for (uint64_t set = 0; set < kMemberSets; ++set) {
    for (const uint32_t db : {0U, kMainDb}) read(db, {"smembers", MemberSet(set)});
  }
}

Finding ElementClients::Check(bool has_silences) const {
  const int64_t silence_us = NodeOptions().node_timeout_ms * kMs * 9 / 10;
  std::map<uint64_t, int64_t> last_us;
  std::vector<Taking> takings;
  takings.reserve(pops_.size() + left_.size());
  for (const auto& [name, span] : pops_) last_us[name] = span.ended_us;
  for (const uint64_t name : left_) {
    last_us[name] = world_->now_us();
    takings.push_back({name, false});
  }
  for (const auto& [name, span] : pops_) {
    const bool was_silent = has_silences && last_us[name] - span.began_us > silence_us;
    takings.push_back({name, was_silent || requests_->EndOf(span.lane) <= last_us[name]});
  }
  const auto spare = std::ranges::count_if(
      abandoned_, [this](const Span& span) { return requests_->HasFailedSoonAfter(span); });
  return CheckElements(pushes_, takings, spare);
}

}  // namespace cartwheel::sim::strict
