// LagCheck writes keys in all sites, and watches the disks for their arrival. No node may show a
// lag, or a time behind, that is below the age of a key that has not arrived.
//
// A mark speaks only for the replica that has compared (docs/internals/site-progress.md). So a key
// counts once all its site's replicas have it, unless the latest mark's replica got it too late.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "cluster/messages/frame.h"
#include "tests/simulation/world/world.h"

namespace cartwheel::sim {

class LagCheck {
 public:
  LagCheck(World* world, uint64_t seed) : world_(world), random_(seed) {}

  // Now and then it checks all nodes, and writes a key. Returns what is wrong.
  std::optional<std::string> Look();
  // Returns false for an answer to somebody else.
  bool OnAnswer(const Answer& answer);
  void OnFrame(const Delivery& delivery, Fields fields);
  // All sites now have the same keys. Remembers which.
  void NoteRest(int site);
  // For a site that was emptied since. While it lacks such a key, its nodes must show that. Unless
  // it is cut off, they must not serve.
  std::optional<std::string> CheckEmptied(int site, bool is_cut_off) const;

 private:
  static constexpr uint64_t kFirstId = uint64_t{1} << 50;

  struct Marker {
    int site = 0;
    Position position;
    int64_t written_us = 0;
    bool is_answered = false;
    int64_t spread_us = 0;  // since then all its site's replicas have it; 0: not yet
    bool was_everywhere = false;
    std::map<int, int64_t> stored_us = {};  // by node: when its copy was first seen
    std::set<int> overlooked_for = {};      // the sites whose latest mark does not cover the key
  };

  bool Has(int site, const Marker& marker) const;
  void NoteCopies(Marker* marker) const;
  bool IsSpread(const Marker& marker) const;
  // The age of the oldest key of one site that the other lacks.
  int64_t TrueLagMs(int from, int to) const;
  std::optional<std::string> CheckNode(int node) const;

  World* world_;
  Random random_;
  std::map<uint64_t, Marker> markers_;  // by the operation's id
  int64_t next_us_ = 0;
};

}  // namespace cartwheel::sim
