// HomeAndWitnesses: a ring in which a test sends programs on one slot through its last replica.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {

class HomeAndWitnesses : public testing::Test {
 protected:
  using Words = std::vector<std::string_view>;

  explicit HomeAndWitnesses(const WorldOptions& options) : ring_(options) {
    const uint16_t slot = PositionOf(key_.db, key_.bytes, ring_.world.keys()).slot;
    const auto nodes = ring_.world.node(0).cluster().ring().Replicas(slot);
    home_ = ring_.world.IndexOf(nodes[0]);
    asked_ = ring_.world.IndexOf(nodes[2]);
  }

  // Drops all messages of that type from now on. With 0, all messages arrive.
  void Lose(uint8_t type) {
    ring_.world.set_tamper([type](Delivery* delivery) {
      if (delivery->Is(type)) delivery->Lose();
    });
  }
  void Begin(const Words& words) {
    ring_.Begin(asked_, {0, MakeProgram(key_, words, words[0].starts_with('b'))});
    ring_.Run(15);
  }
  void KillHome(Loss loss = Loss::kNothing) {
    ring_.world.Crash(home_, loss);
    Lose(0);
  }
  // The last word of each answer, in the order of the commands.
  std::string Answers() {
    ring_.Run(1500);
    std::string texts;
    for (const auto& [id, answer] : ring_.Take()) {
      const auto* program = std::get_if<ProgramAnswer>(&answer.result);
      if (!texts.empty()) texts += ' ';
      texts += program != nullptr ? TextsOf(program->outcome.reply).back() : "unknown";
    }
    return texts;
  }
  std::string Ask(const Words& words) {
    Begin(words);
    return Answers();
  }

  const Key key_ = {1, "key"};  // its database stays together
  SmallWorld ring_;
  int home_ = 0;
  int asked_ = 0;
};

}  // namespace cartwheel::sim
