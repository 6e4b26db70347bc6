// SiteClients, with values that travel in parts or segments where a world's parts are tiny.
#include <fmt/format.h>

#include "tests/simulation/sites/site_clients.h"

namespace cartwheel::sim {

void SiteClients::WriteLarge(int node, int round) {
  constexpr int kMembers = 300;
  const std::string set = fmt::format("large-set:{}", round);
  std::vector<std::string> words{"sadd", set};
  std::string text;
  for (int i = 0; i < kMembers; ++i) text += words.emplace_back(std::to_string(random_.Next()));
  Ask(node, 0, {words.begin(), words.end()}, [=, this](const Reply& reply) {
    if (reply.is_answered) last_replies_[{"scard", set}] = std::to_string(kMembers);
  });
  const std::string key = fmt::format("large-string:{}", round);
  Ask(node, 0, {"set", key, text, "nx"}, [=, this](const Reply& reply) {
    if (reply.is_answered) last_replies_[{"get", key}] = text;
  });
}

void SiteClients::DeleteLargeBesideAdd(int deleter, int adder, int round) {
  const std::string set = fmt::format("large-set:{}", round);
  last_replies_.erase({"scard", set});
  const auto then = [=, this, answers = std::make_shared<int>(0)](const Reply& reply) {
    if (reply.is_answered && ++*answers == 2) last_replies_[{"scard", set}] = "1";
  };
  Ask(deleter, 0, {"del", set}, then);
  Ask(adder, 0, {"sadd", set, "unseen"}, then);
}

void SiteClients::ReadLarge(int node) {
  for (const auto& entry : last_replies_) {
    Ask(node, 0, {entry.first.first, entry.first.second}, [entry, this](const Reply& reply) {
      if (reply.texts[0] == entry.second) return;
      Fail(fmt::format("{} gives {:.20}, and not {:.20}", entry.first.second, reply.texts[0],
                       entry.second));
    });
  }
}

}  // namespace cartwheel::sim
