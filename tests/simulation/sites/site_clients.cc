#include "tests/simulation/sites/site_clients.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "tests/simulation/programs.h"

namespace cartwheel::sim {

void SiteClients::Fail(std::string why) {
  world_->Trace("FAILED: " + why);
  if (!failure_) failure_ = std::move(why);
}

void SiteClients::Submit(int node, ClientOp op, uint32_t db, Then then) {
  op.id = ++last_id_;
  op.sites = !promises_.never_refuses && !is_final_ && random_.Chance(1, 8) ? 2 : 0;
  const bool is_safe =
      db == kHomedDb ? !promises_.may_lose_home : world_->SiteOf(node) != promises_.lost_site;
  const bool must_succeed = is_final_ || (promises_.never_refuses && db != kHomedDb);
  open_[op.id] = {node, is_safe || op.sites != 0, must_succeed, std::move(then)};
  ++counts_.operations;
  world_->Submit(node, std::move(op));
}

void SiteClients::Ask(int node, uint32_t db, const std::vector<std::string_view>& words,
                      Then then) {
  world_->Trace(
      fmt::format("client {} asks {}: {}", last_id_ + 1, node + 1, fmt::join(words, " ")));
  Submit(node, {0, MakeProgram({db, std::string(words[1])}, words, words[0] == "blpop")}, db,
         std::move(then));
}

bool SiteClients::OnAnswer(const Answer& answer) {
  const auto node = open_.extract(answer.id);
  if (node.empty()) {
    if (answer.id <= last_id_) Fail(fmt::format("client {} has two answers", answer.id));
    return answer.id <= last_id_;
  }
  const Open& open = node.mapped();
  const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
  Reply reply{ran != nullptr || std::holds_alternative<PutAnswer>(answer.result)};
  reply.lasts = reply.is_answered && open.lasts;
  if (ran != nullptr) reply.texts = TextsOf(ran->outcome.reply);
  world_->Trace(fmt::format("client {} gets {}: {}", answer.id, answer.result.index(),
                            fmt::join(reply.texts, " ")));
  ++(reply.is_answered ? counts_.acknowledged_writes : counts_.unknown_writes);
  if (!reply.is_answered && open.must_succeed) {
    Fail(fmt::format("node {} has refused client {}", open.node + 1, answer.id));
  } else {
    open.then(reply);
  }
  return true;
}

void SiteClients::OnNodeDown(int node) {
  std::erase_if(open_, [node](const auto& entry) { return entry.second.node == node; });
}

void SiteClients::Act(int node) {
  const std::string number = std::to_string(last_id_);
  switch (random_.Below(15)) {
    case 0:
    case 1: return Count(node, 0, fmt::format("count:{}", random_.Below(3)));
    case 2: return Create(node, "element:" + number);
    case 3: return Create(node, "key:" + number);
    case 4: return Create(node, "plain:" + number);
    case 5:
    case 6: return Remove(node);
    case 7: return WritePair(node);
    case 8: return ReadPair(node);
    case 9: return UseQueue(node);
    case 10:
    case 11: return UseTally(node);
    case 12: return UseRenewed(node);
    default: return Count(node, kHomedDb, "number");
  }
}

void SiteClients::Count(int node, uint32_t db, const std::string& key) {
  Counted* const counted = &counters_[{db, key}];
  ++counted->most;
  const int64_t before = *drawn_.rbegin();
  Ask(node, db, {"incr", key}, [=, this](const Reply& reply) {
    counted->least += reply.lasts ? 1 : 0;
    if (db != kHomedDb || !reply.is_answered || !promises_.numbers_rise) return;
    const int64_t number = std::stoll(reply.texts[0]);
    if (!drawn_.insert(number).second) Fail("two clients have drawn " + reply.texts[0]);
    if (number <= before) Fail(fmt::format("{} was drawn after {}", number, before));
  });
}

void SiteClients::Create(int node, const std::string& name) {
  Thing* const thing = &things_[name];
  const auto then = [thing](const Reply& reply) { thing->must_stay = reply.lasts; };
  // A plain SET may be minted twice, so nobody deletes it.
  if (name[0] == 'p') {
    return Submit(node, {0, PutOperation{{0, name}, {}, Kind::kValue, name}}, 0, then);
  }
  names_.push_back(name);
  name[0] == 'e' ? Ask(node, 0, {"sadd", "set", name}, then)
                 : Ask(node, 0, {"set", name, name, "nx"}, then);
}

void SiteClients::Remove(int node) {
  if (names_.empty()) return;
  const size_t among = random_.Chance(1, 2) ? names_.size() : std::min<size_t>(names_.size(), 5);
  const std::string name = names_[names_.size() - 1 - random_.Below(among)];
  Thing* const thing = &things_[name];
  thing->is_removed = true;
  const auto then = [thing](const Reply& reply) {
    thing->must_go = thing->must_go || (reply.lasts && reply.texts[0] == "1");
  };
  name[0] == 'e' ? Ask(node, 0, {"srem", "set", name}, then) : Ask(node, 0, {"del", name}, then);
}

void SiteClients::WritePair(int node) {
  const std::string value = std::to_string(last_id_);
  Ask(node, 0, {"mset", "{pair}a", value, "{pair}b", value}, [](const Reply&) {});
}

void SiteClients::ReadPair(int node) {
  Ask(node, 0, {"mget", "{pair}a", "{pair}b"}, [this](const Reply& reply) {
    if (!reply.is_answered || !promises_.pairs_are_whole) return;
    ++counts_.whole_reads;
    if (reply.texts[0] != reply.texts[1]) {
      Fail(fmt::format("a pair shows {} and {}", reply.texts[0], reply.texts[1]));
    }
  });
}

void SiteClients::UseQueue(int node) {
  if (random_.Chance(1, 2)) {
    return Ask(node, kHomedDb, {"rpush", "jobs", std::to_string(last_id_)}, [](const Reply&) {});
  }
  Ask(node, kHomedDb, {"blpop", "jobs", "2"}, [this](const Reply& reply) {
    if (reply.texts.size() != 2) return;
    ++counts_.popped;
    if (!popped_.insert(reply.texts[1]).second && promises_.pops_once) {
      Fail("two clients have popped " + reply.texts[1]);
    }
  });
}

void SiteClients::ReadAll(int node, const std::function<void()>& await_answers) {
  is_final_ = true;
  ReadLarge(node);
  ReadMerged(node, await_answers);
  for (const auto& entry : counters_) {
    const std::string& key = entry.first.second;
    Ask(node, entry.first.first, {"get", key},
        [this, key, range = entry.second](const Reply& reply) {
          const int64_t value = reply.texts[0] == "(nil)" ? 0 : std::stoll(reply.texts[0]);
          if (value >= range.least && value <= range.most) return;
          Fail(fmt::format("{} is {}, and not {} to {}", key, value, range.least, range.most));
        });
  }
  for (const auto& entry : things_) {
    const auto then = [this, name = entry.first, thing = entry.second](const Reply& reply) {
      const bool exists = reply.texts[0] == "1";
      if (exists && thing.must_go) Fail(name + " is back");
      if (!exists && thing.must_stay && !thing.is_removed) Fail(name + " is lost");
    };
    const std::string& name = entry.first;
    name[0] == 'e' ? Ask(node, 0, {"sismember", "set", name}, then)
                   : Ask(node, 0, {"exists", name}, then);
    if (open_.size() >= kMostOpenReads) await_answers();
  }
  ReadPair(node);
  await_answers();
}

}  // namespace cartwheel::sim
