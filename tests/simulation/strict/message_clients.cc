#include "tests/simulation/strict/message_clients.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "tests/simulation/programs.h"
#include "tests/simulation/strict/ring_checks.h"
#include "tests/times.h"

namespace cartwheel::sim::strict {

void MessageClients::AddScript() {
  const std::vector<int> members = MembersOf(*world_);
  std::vector<uint64_t> listeners;
  for (const int node : members) {
    const auto reaches_node = [&](int other) {
      if (!world_->IsUp(other) || !world_->node(other).cluster().ready()) return other != node;
      const Node& peer = world_->node(other);
      return peer.cluster().state().Find(World::IdOf(node)) != nullptr &&
             peer.cluster().IsAlive(World::IdOf(node));
    };
    if (std::ranges::all_of(members, reaches_node)) listeners.push_back(requests_->LaneOf(node));
  }
  const std::string name = std::to_string(requests_->next_id());
  requests_->Add(MakeProgram({kMainDb, "news"},
                             {"eval", "redis.call('publish', 'news', ARGV[1])", "1", "news", name}),
                 [this, listeners](const Span& span, const std::vector<Reply>&) {
                   scripts_.push_back({span, listeners});
                 });
}

void MessageClients::OnPublished(int node, const Published& published) {
  const std::string text = fmt::format("node {} hears message {}", node + 1, published.message);
  world_->Trace(text);
  if (!heard_.emplace(std::stoull(published.message), requests_->LaneOf(node)).second)
    requests_->Fail(text + " twice");
}

Finding MessageClients::Check(bool loses_none) const {
  for (const auto& [span, listeners] : scripts_) {
    for (const uint64_t listener : listeners) {
      const bool has_heard = heard_.contains({span.id, listener});
      if (has_heard && span.fate == Fate::kRefused)
        return span.Text() + " was refused, but has published";
      if (!has_heard && loses_none && span.is_done() &&
          requests_->EndOf(listener) > span.ended_us + 10 * kSecond)
        return span.Text() + " was acknowledged, and a subscriber lacks its message";
    }
  }
  return std::nullopt;
}

}  // namespace cartwheel::sim::strict
