// ElementClients push elements to queues, and wait for them. They also add members to sets, which
// must survive under Dynamo's rules, too. Each Add function adds operations to Requests.
#pragma once

#include <utility>
#include <vector>

#include "base/random.h"
#include "tests/simulation/strict/requests.h"

namespace cartwheel::sim::strict {

class ElementClients {
 public:
  ElementClients(World* world, Requests* requests, uint64_t seed)
      : world_(world), requests_(requests), random_(seed) {}

  void AddPush();
  void AddPop();
  // In database 0, the set shares the slot of a strict database.
  void AddMember(uint32_t db);
  // Fails the run if a client still waits for a queue that has elements.
  void AddLookAtWaits();
  void EndWaits();
  void AddLastReads();
  // `has_silences`: a living coordinator may have been out of the home's reach.
  Finding Check(bool has_silences) const;
  uint64_t popped() const { return pops_.size(); }

 private:
  void AddElement(uint32_t db, const Command& command);

  World* world_;
  Requests* requests_;
  Random random_;
  std::vector<Span> pushes_;
  std::vector<std::pair<uint64_t, Span>> pops_;
  std::map<uint64_t, std::string> waits_;  // each with its key
  std::vector<Span> abandoned_;            // pops whose clients got an error, or vanished
  Names left_;
};

}  // namespace cartwheel::sim::strict
