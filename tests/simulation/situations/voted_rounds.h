// VotedRounds: a ring whose peers vote on the rounds of one key.
#pragma once

#include <string>
#include <variant>

#include "tests/simulation/situations/home_and_witnesses.h"
#include "tests/times.h"

namespace cartwheel::sim {

class VotedRounds : public HomeAndWitnesses {
 protected:
  explicit VotedRounds(int nodes = 3, const ClusterSettings& settings = {})
      : HomeAndWitnesses({.nodes = nodes, .settings = settings, .programs = {}}) {
    ring_.Run(5000);  // the first rounds after a start confirm their keys
  }

  int second() const { return 3 - home_ - asked_; }
  std::string AskAt(int node, const Words& words) {
    const Answer answer = ring_.Ask(node, {0, MakeProgram(key_, words)});
    const auto* const ran = std::get_if<ProgramAnswer>(&answer.result);
    if (ran == nullptr) return "no quorum";
    std::string texts;
    for (const std::string& text : TextsOf(ran->outcome.reply))
      texts.append(texts.empty() ? "" : " ").append(text);
    return texts;
  }
  void Clog(int one, int other, int64_t ms) {
    ring_.world.network().Clog(one, other, ring_.world.now_us() + ms * kMs);
    ring_.world.network().Clog(other, one, ring_.world.now_us() + ms * kMs);
  }
  // No repair spreads the key afterwards.
  void PutAtOnly(int node, const std::string& key) {
    ring_.world.set_anti_entropy(false);
    ring_.world.set_tamper([node](Delivery* delivery) {
      if (delivery->from == node) delivery->Lose();
    });
    ring_.Ask(node,
              {0, PutOperation{.key = {1, key}, .context = CausalContext(), .bytes = "1", .w = 1}});
    ring_.Run(5);
    ring_.world.set_tamper({});
  }
  void StartHome() {
    ring_.world.Start(home_);
    ring_.Run(10'000);
  }
};

}  // namespace cartwheel::sim
