// The fixture of the written tests of sites. Nodes 0 to 2 are site a, and 3 to 5 site b.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/simulation/programs.h"
#include "tests/simulation/sites/site_worlds.h"
#include "tests/simulation/world/small_world.h"

namespace cartwheel::sim {

using SiteChange = SitesOperation::Change;

class TwoSites : public testing::Test {
 protected:
  static constexpr int kA = 0;
  static constexpr int kB = 3;
  static constexpr int64_t kAgeMs = 2000;  // of tombstones
  using Words = std::vector<std::string_view>;

  static WorldOptions Options(int sites, int64_t age_ms) {
    WorldOptions options;
    ShapeSites(sites, 3, &options);
    options.tombstone_min_age_ms = age_ms;
    return options;
  }
  explicit TwoSites(int nodes_of_b = 3, int sites = 2, int64_t age_ms = kAgeMs)
      : ring_(Options(sites, age_ms)) {
    EXPECT_EQ(Ask(kA, {"set", "old", "v"}), "OK");
    for (int node = kB; node < kB + nodes_of_b; ++node) world_.Start(node);
    nodes_of_b == 3 ? Rest() : ring_.Run(10'000);
  }
  void TearDown() override { EXPECT_EQ(world_.broken(), std::nullopt); }

  bool RunUntil(const std::function<bool()>& holds, int64_t step_ms = 100) {
    for (int64_t ms = 0; ms < 60'000 && !holds(); ms += step_ms) ring_.Run(step_ms);
    return holds();
  }
  void Rest() {
    EXPECT_TRUE(RunUntil([this] { return !WhySitesDiffer(world_); }))
        << WhySitesDiffer(world_).value_or("");
  }
  // Returns when all nodes have noticed.
  void Cut() {
    SetCutOff(&world_, 1, true);
    ring_.Run(5000);
  }
  void Meet() {
    SetCutOff(&world_, 1, false);
    Rest();
  }

  static std::string TextOfAnswer(const Answer& answer) {
    if (const auto* const ran = std::get_if<ProgramAnswer>(&answer.result)) {
      std::string all;
      for (const std::string& text : TextsOf(ran->outcome.reply))
        all += all.empty() ? text : " " + text;
      return all;
    }
    if (const auto* const status = std::get_if<Status>(&answer.result)) return status->message;
    if (const auto* const quorum = std::get_if<NoQuorum>(&answer.result)) {
      return std::string("no quorum ") + quorum->which;
    }
    if (std::holds_alternative<Loading>(answer.result)) return "loading";
    return std::holds_alternative<Unknown>(answer.result) ? "unknown" : "done";
  }
  // A strict database takes longer to refuse than SmallWorld::Ask waits.
  std::string Await(int node, ClientOp op) {
    return TextOfAnswer(ring_.Ask(node, std::move(op), 10'000));
  }
  std::string Ask(int node, const Words& words, uint32_t db = 0, uint8_t sites = 0) {
    return Await(node, {0, MakeProgram({db, std::string(words[1])}, words), sites});
  }
  std::string Order(int node, SitesOperation operation) {
    return Await(node, {0, std::move(operation)});
  }
  std::string Home(int node, const std::string& site, bool force = false) {
    return Order(node, {SiteChange::kHome, site, {}, 1, force});
  }
  bool HasRecord(int node, const std::string& key) {
    return !world_.engine(node).Written(world_.node(node).keys().Place({0, key})).empty();
  }
  uint64_t Sum(uint64_t StatusCounters::*counter) {
    uint64_t sum = 0;
    for (int node = 0; node < 6; ++node) sum += world_.node(node).status().counters().*counter;
    return sum;
  }
  SiteReport ReportOfB() { return world_.node(kA).status().SiteReports(world_.NowOf(kA)).at(1); }

  SmallWorld ring_;
  World& world_ = ring_.world;
};

class ThreeSites : public TwoSites {
 protected:
  static constexpr int kC = 6;
  ThreeSites() : TwoSites(3, 3) {
    for (int node = kC; node < kC + 3; ++node) world_.Start(node);
    Rest();
  }
};

}  // namespace cartwheel::sim
